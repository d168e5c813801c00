import EtcdBase

/// Forwards requests that only the leader can handle, to the leader's peer port.
package protocol LeaderClient: AnyObject {
  /// Makes one attempt. It ends without an answer if there is no leader, or as soon as the leader changes.
  func call(_ request: LeaderPost, _ done: @escaping (CallOutcome<Bytes>) -> Void)
  /// Calls back when another attempt is worth making: at a change of leader, or with the next tick.
  func whenWorthRepeating(_ work: @escaping () -> Void)
}

/// A POST to the leader.
package struct LeaderPost {
  package var path: String
  /// An encoded message.
  package var body: Bytes
  /// The client's, for a leader that checks its rights again.
  package var token: String?

  package init(path: String, body: Bytes = [], token: String? = nil) {
    self.path = path
    self.body = body
    self.token = token
  }
}

extension CallOutcome {
  /// The leader's word that a lease does not exist. Any other 404 says nothing about the lease.
  package var isLeaseNotFound: Bool {
    if case .refused(404, "lease not found") = self { true } else { false }
  }
}
