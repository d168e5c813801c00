import EtcdBase
import EtcdStateMachine
import EtcdWire

/// The rights of callers. A server without users of its own has none of these.
package final class CallerRights {
  let users: AuthStore
  private unowned let checks: any RightsChecks

  package init(users: AuthStore, checks: any RightsChecks) {
    self.users = users
    self.checks = checks
  }

  /// Nil while authentication is off: everyone may do everything. This is one test of a flag, since each request needs it.
  var enforced: (any RightsChecks)? { users.isEnabled ? checks : nil }
}

/// Checks the rights of a call's user. Used only while authentication is on.
package protocol RightsChecks: AnyObject {
  /// Refuses users without the role root.
  func requireAdmin(_ call: ServerCall) throws(RPCStatus)
  /// Refuses callers without the rights that a write needs. Call it before the store is read for the request: a refusal must
  /// not tell anything about keys, neither by its text nor by its time, and must cost little.
  func requireRights(to body: InternalRaftRequest.Body, _ call: ServerCall) throws(RPCStatus)
  /// Checks a read at the moment it is served.
  func requireRights(toRead query: ReadQuery, _ call: ServerCall) throws(RPCStatus)
  /// Returns the user, whose permissions are checked again while the watcher lives.
  func requireRights(toWatch request: WatchCreateRequest, _ call: ServerCall) throws(RPCStatus) -> Credential
  /// The present permissions of the caller of a long-running call. `user` is who was authenticated for it, and is filled in if the
  /// call began while authentication was off.
  func standingAccess(of user: inout Credential?, _ call: ServerCall) -> StandingAccess
}

/// Holds request messages back until this server has applied everything that was committed when they arrived.
package protocol MessageDeferral: AnyObject {
  /// Defers a message whose caller cannot be judged by outdated users; true if it did. Used only while `AuthStore.hasRoot`.
  func deferUntilUsersAreCurrent(_ message: ByteSpan, _ call: ServerCall) -> Bool
  /// Defers a message whose refusal may be due to outdated state; true if it did.
  func retryWhenCaughtUp(
    _ message: ByteSpan, _ call: ServerCall, after refusal: RPCStatus
  ) -> Bool
}
