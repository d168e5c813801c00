import EtcdBase
import EtcdHTTP

extension UpstreamMembers {
  /// A GET to any member, which has yet to be started.
  package func page(_ path: String, _ fields: HeaderList = HeaderList(), needsVoter: Bool = false)
    -> MemberFetch
  {
    MemberFetch(path, fields, needsVoter: needsVoter, to: .route(MemberRoute(self)))
  }

  /// Fetches a member's `/health`. Calls back once, with nil if the member is healthy, otherwise with the reason.
  ///
  /// - Parameter query: empty, or with its question mark.
  package func fetchHealth(query: String, _ done: @escaping (String?) -> Void) {
    // The member may wait for a test write, and then for a read.
    let timeout: TimeSpan = Limits.Fitness.probeTimeout + Limits.Page.healthTimeout
    page("/health" + query, needsVoter: true).start(timeout: timeout) { [self] reply in
      if reply.status == 200 { return done(nil) }
      if servesOnlyGRPC { return checkHealth(done) }
      done((try? JSONValue(parsing: reply.body))?["reason"]?.string ?? "no member reports that it is healthy")
    }
  }
}
