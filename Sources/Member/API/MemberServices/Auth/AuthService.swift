import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdTLS
import EtcdWire

/// Auth RPCs. As etcd 3.4: etcdserver/api/v3rpc/auth.go and etcdserver/v3_server.go.
///
/// All but Authenticate and AuthStatus go through the log, reads too. Each member checks the caller's rights when it applies the entry.
final class AuthService: Service {
  static let name = "etcdserverpb.Auth"
  unowned let requests: any ClientRequests
  unowned let proposer: any Proposer
  unowned let status: any ReplicaStatus
  let authorizer: Authorizer
  let loop: EventLoop
  let log: Log
  /// `--bcrypt-cost`.
  private let bcryptCost: Int

  init(_ member: MemberContext, _ requests: any ClientRequests, _ authorizer: Authorizer) {
    self.requests = requests
    proposer = member.proposer
    status = member.status
    self.authorizer = authorizer
    bcryptCost = member.settings.bcryptCost
    loop = member.loop
    log = member.log
  }

  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    switch call.method.name {
    case "Authenticate": try AuthenticateCall(self, call, decode(AuthenticateRequest.self, message)).begin()
    case "AuthStatus": try authStatus(call)
    case "UserAdd": try addUser(decode(AuthUserAddRequest.self, message), call)
    case "UserChangePassword": try changePassword(decode(AuthUserChangePasswordRequest.self, message), call)
    default: try requests.propose(body(message, call), for: call)
    }
  }

  private func body(_ bytes: ByteSpan, _ call: ServerCall) throws(RPCStatus)
    -> InternalRaftRequest.Body
  {
    switch call.method.name {
    case "AuthEnable": .authEnable(try decode(AuthEnableRequest.self, bytes))
    case "AuthDisable": .authDisable(try decode(AuthDisableRequest.self, bytes))
    case "UserGet": .authUserGet(try decode(AuthUserGetRequest.self, bytes))
    case "UserList": .authUserList(try decode(AuthUserListRequest.self, bytes))
    case "UserDelete": .authUserDelete(try decode(AuthUserDeleteRequest.self, bytes))
    case "UserGrantRole": .authUserGrantRole(try decode(AuthUserGrantRoleRequest.self, bytes))
    case "UserRevokeRole": .authUserRevokeRole(try decode(AuthUserRevokeRoleRequest.self, bytes))
    case "RoleAdd": .authRoleAdd(try decode(AuthRoleAddRequest.self, bytes))
    case "RoleGet": .authRoleGet(try decode(AuthRoleGetRequest.self, bytes))
    case "RoleList": .authRoleList(try decode(AuthRoleListRequest.self, bytes))
    case "RoleDelete": .authRoleDelete(try decode(AuthRoleDeleteRequest.self, bytes))
    case "RoleGrantPermission": .authRoleGrantPermission(try decode(AuthRoleGrantPermissionRequest.self, bytes))
    case "RoleRevokePermission":
      .authRoleRevokePermission(try decode(AuthRoleRevokePermissionRequest.self, bytes))
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  /// etcd 3.5 sends it through the log. Members of 3.4 stop at such an entry, so it is a linearizable read here.
  private func authStatus(_ call: ServerCall) throws(RPCStatus) {
    // As etcd 3.7: everybody may ask, but a token must be valid.
    _ = try authorizer.credential(of: call)
    proposer.awaitReadIndex { [status, authorizer] failure in
      if let failure { return call.fail(failure) }
      let auth = authorizer.stateMachine.auth
      call.reply(
        AuthStatusResponse(header: status.header(), enabled: auth.isEnabled, authRevision: auth.revision))
    }
  }

  // MARK: New passwords

  private func addUser(_ request: AuthUserAddRequest, _ call: ServerCall) throws(RPCStatus) {
    // Checked before the costly hash, and again when the entry is applied.
    try authorizer.requireAdmin(call)
    if request.name.isEmpty { throw .userEmpty }
    var request = request
    request.hashedPassword = ""
    if request.options?.noPassword == true {
      request.password = ""
      return try requests.propose(.authUserAdd(request), for: call)
    }
    hash(request.password, call) { [unowned self] hash throws(RPCStatus) in
      (request.password, request.hashedPassword) = logged(request.password, hash)
      try requests.propose(.authUserAdd(request), for: call)
    }
  }

  private func changePassword(_ request: AuthUserChangePasswordRequest, _ call: ServerCall) throws(RPCStatus) {
    try authorizer.requireAdmin(call)
    var request = request
    hash(request.password, call) { [unowned self] hash throws(RPCStatus) in
      (request.password, request.hashedPassword) = logged(request.password, hash)
      try requests.propose(.authUserChangePassword(request), for: call)
    }
  }

  /// Hashes a password on another thread, then runs `next`; its error fails the call.
  private func hash(
    _ password: String, _ call: ServerCall, _ next: @escaping (String) throws(RPCStatus) -> Void
  ) {
    call.hold(password.utf8.count)
    authorizer.passwords.begin(
      .hash(password: password, cost: bcryptCost),
      from: .client(of: call.exchange), isCancelled: { call.isFinished }
    ) { outcome in
      guard case .hashed(let result) = outcome else { return call.fail(.tooManyRequests) }
      do throws(RPCStatus) { try next(String(utf8: result.get())) } catch { call.fail(error) }
    }
  }

  /// The entry's fields for a new password, in a form that all members read.
  private func logged(_ password: String, _ hash: String) -> (password: String, hash: String) {
    switch proposer.releases.passwordKind {
    // Random letters, not none: a member of 3.4 that reads this entry later would create a user with an empty password.
    case .passwordHash: (secureRandomLetters(43), Base64.encode(hash.bytes))
    case .passwordAndHash: (password, Base64.encode(hash.bytes))
    default: (password, "")
    }
  }
}
