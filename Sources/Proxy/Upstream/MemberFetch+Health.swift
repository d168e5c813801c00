import EtcdBase
import EtcdHTTP

extension MemberFetch {
  /// Fetches a member's `/health`. Calls back once, with nil if the member is healthy, otherwise with the reason.
  ///
  /// - Parameter query: empty, or with its question mark.
  package static func health(_ members: UpstreamMembers, query: String, _ done: @escaping (String?) -> Void) {
    // The member may wait for a test write, and then for a read.
    page(members, "/health" + query, timeout: Limits.Fitness.probeTimeout + Limits.Page.healthTimeout) {
      status, body in
      if status == 200 { return done(nil) }
      if members.servesOnlyGRPC { return members.checkHealthOverGRPC(done) }
      done((try? JSONValue(parsing: body))?["reason"]?.string ?? "no member reports that it is healthy")
    }
  }

  /// Fetches a short response. Calls back once; the status is 0 if no member has responded.
  package static func page(
    _ members: UpstreamMembers, _ path: String, timeout: TimeSpan,
    _ done: @escaping (_ status: Int, Bytes) -> Void
  ) {
    var (status, body): (Int, Bytes) = (0, [])
    // The closure keeps the fetch until its last event.
    var fetch: MemberFetch?
    fetch = MemberFetch(members, path, [:], timeout: timeout) { event in
      switch event {
      case .began(let code, _): status = code
      case .body(let bytes): if body.count + bytes.count <= Limits.Page.bodyBytes { body += bytes }
      case .ended: withExtendedLifetime(fetch.take()) { done(status, body) }
      }
    }
  }
}
