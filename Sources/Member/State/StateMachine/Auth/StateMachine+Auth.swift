import EtcdBackend
import EtcdBase
import EtcdWire

// Entries under authentication: checks whether the proposer is allowed, and applies changes of users and roles. As
// etcd 3.4: etcdserver/apply_auth.go.

extension StateMachine {
  /// Checks an entry by the credential in its header, on every member alike. Called only while authentication is
  /// enabled.
  ///
  /// The member that proposes compactions, lease grants and alarms checks them before, as 3.4.45 does: members of 3.4
  /// propose some of these without a user.
  func permit(_ body: InternalRaftRequest.Body, _ header: RequestHeader?) throws(RPCStatus) {
    let caller = header.map { Credential(user: $0.username, revision: $0.authRevision) } ?? .nobody
    try permit(body, by: caller, skipsRanges: skipsTopLevelRanges)
  }

  /// The same for a request that is about to be proposed.
  ///
  /// - Parameter skipsRanges: see `AuthStore.check(_:_:_:skipsRanges:)`.
  package func permit(
    _ body: InternalRaftRequest.Body, by caller: Credential, skipsRanges: Bool = false
  ) throws(RPCStatus) {
    switch body {
    case .put(let put): try auth.check(caller, put, store)
    case .range(let range): try auth.checkRead(caller, key: range.key, rangeEnd: range.rangeEnd)
    case .deleteRange(let delete): try auth.check(caller, delete)
    case .txn(let txn): try auth.check(caller, txn, store, skipsRanges: skipsRanges)
    case .leaseRevoke(let revoke): try auth.checkLeaseWrite(caller, LeaseID(revoke.id), store)
    case .authUserGet(let get):
      if !caller.user.utf8.elementsEqual(get.name.utf8) { try auth.checkAdmin(caller) }
    // A user may read its own roles.
    case .authRoleGet(let get):
      if auth.users[Key(caller.user)]?.record.hasRole(get.role) != true { try auth.checkAdmin(caller) }
    case .authEnable, .authDisable, .authUserAdd, .authUserDelete, .authUserChangePassword,
      .authUserGrantRole, .authUserRevokeRole, .authUserList, .authRoleAdd, .authRoleDelete,
      .authRoleGrantPermission, .authRoleRevokePermission, .authRoleList:
      try auth.checkAdmin(caller)
    default: break
    }
  }

  /// Applies an entry about users, roles or tokens.
  func applyAuth(_ body: InternalRaftRequest.Body, now: Instant) throws(RPCStatus) -> ApplyResult {
    switch body {
    case .authEnable:
      try auth.enable()
      return .auth(AuthEnableResponse())
    case .authDisable:
      auth.disable()
      return .auth(AuthDisableResponse())
    // Members of 3.5 read the status through the log.
    case .authStatus:
      return .auth(AuthStatusResponse(enabled: auth.isEnabled, authRevision: auth.revision))
    case .authenticate(let request): return try authenticate(request, now: now)
    case .authUserAdd(let request): return .auth(try auth.addUser(request))
    case .authUserDelete(let request): return .auth(try auth.deleteUser(request))
    case .authUserGet(let request): return .auth(try auth.user(request))
    case .authUserChangePassword(let request): return .auth(try auth.changePassword(request))
    case .authUserGrantRole(let request): return .auth(try auth.grantRole(request))
    case .authUserRevokeRole(let request): return .auth(try auth.revokeRole(request))
    case .authUserList: return .auth(auth.listUsers())
    case .authRoleList: return .auth(auth.listRoles())
    case .authRoleAdd(let request): return .auth(try auth.addRole(request))
    case .authRoleDelete(let request): return .auth(try auth.deleteRole(request))
    case .authRoleGet(let request): return .auth(try auth.role(request))
    case .authRoleGrantPermission(let request): return .auth(try auth.grantPermission(request))
    case .authRoleRevokePermission(let request): return .auth(try auth.revokePermission(request))
    default:
      throw RPCStatus(.unimplemented, "etcdserver: an unknown request in the log")
    }
  }

  /// The proposer has checked the password. A simple token ends in the index of its entry, so that no two are alike,
  /// and a member can see that it is behind. As etcd 3.4: auth/store.go, Authenticate.
  private func authenticate(
    _ request: InternalAuthenticateRequest, now: Instant
  ) throws(RPCStatus) -> ApplyResult {
    guard auth.isEnabled else { throw .authNotEnabled }
    guard let user = auth.users[Key(request.name)], !user.hasNoPassword else { throw .authFailed }
    let caller = Credential(user: request.name, revision: auth.revision)
    switch auth.tokenKind {
    case .simple:
      // Members of 3.5 put the number of the entry before into it. A client may use its token at any member, so both are good.
      let index = backend.consistentIndex
      let tokens = [index, index - 1].map { "\(request.simpleToken).\($0)" }
      for token in tokens { auth.tokens.assign(token, to: request.name, now: now) }
      return .signedIn(caller, token: tokens[membership.isBefore35 ? 0 : 1])
    case .signed: return .signedIn(caller, token: "")
    case .none: throw .authFailed
    }
  }
}
