import EtcdInternalClient
import EtcdWire

extension Result where Failure == RPCFailure {
  /// Turns a reply that a mirror has saved into a failure. It carries a member's ID, but does not show that this member is running.
  func rejectingStale(_ header: (Success) -> ResponseHeader?) -> Self {
    guard case .success(let reply) = self, header(reply)?.staleSeconds ?? 0 > 0 else { return self }
    return .failure(
      RPCFailure(RPCStatus(.unavailable, "the proxy has only a saved reply. Name the members with --endpoints"))
    )
  }
}
