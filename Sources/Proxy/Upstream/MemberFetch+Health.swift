import EtcdBase
import EtcdHTTP

extension MemberFetch {
  /// Fetches a member's `/health`. Calls back once, with nil if the member is healthy, otherwise with the reason.
  ///
  /// - Parameter query: empty, or with its question mark.
  package static func health(_ members: UpstreamMembers, query: String, _ done: @escaping (String?) -> Void) {
    var (status, body): (Int, Bytes) = (0, [])
    // The member may wait for a test write, and then for a read.
    let timeout: TimeSpan = Limits.Fitness.probeTimeout + Limits.Page.healthTimeout
    // The closure keeps the fetch until its last event.
    var fetch: MemberFetch?
    fetch = MemberFetch(members, "/health" + query, [:], timeout: timeout) { event in
      switch event {
      case .began(let code, _): status = code
      case .body(let bytes): if body.count + bytes.count <= Limits.Page.bodyBytes { body += bytes }
      case .ended where status != 200 && members.servesOnlyGRPC:
        withExtendedLifetime(fetch.take()) { members.checkHealthOverGRPC(done) }
      case .ended:
        let reason: String =
          (try? JSONValue(parsing: body))?["reason"]?.string ?? "no member reports that it is healthy"
        withExtendedLifetime(fetch.take()) { done(status == 200 ? nil : reason) }
      }
    }
  }
}
