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
    case "AuthStatus": try authStatus(decode(AuthStatusRequest.self, message), call)
    case "UserAdd": try addUser(decode(AuthUserAddRequest.self, message), call)
    case "UserChangePassword": try changePassword(decode(AuthUserChangePasswordRequest.self, message), call)
    case "UserGrantRole": try grantRole(decode(AuthUserGrantRoleRequest.self, message), call)
    case "RoleGrantPermission": try grantPermission(decode(AuthRoleGrantPermissionRequest.self, message), call)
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
    case "UserRevokeRole": .authUserRevokeRole(try decode(AuthUserRevokeRoleRequest.self, bytes))
    case "RoleAdd": .authRoleAdd(try decode(AuthRoleAddRequest.self, bytes))
    case "RoleGet": .authRoleGet(try decode(AuthRoleGetRequest.self, bytes))
    case "RoleList": .authRoleList(try decode(AuthRoleListRequest.self, bytes))
    case "RoleDelete": .authRoleDelete(try decode(AuthRoleDeleteRequest.self, bytes))
    case "RoleRevokePermission":
      .authRoleRevokePermission(try decode(AuthRoleRevokePermissionRequest.self, bytes))
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  /// etcd 3.5 sends it through the log. Members of 3.4 stop at such an entry, so it is a linearizable read here.
  private func authStatus(_ request: AuthStatusRequest, _ call: ServerCall) throws(RPCStatus) {
    guard request.users.count <= Limits.Auth.usersPerStatus else { throw .tooManyUsers }
    // As etcd 3.7: everybody may ask, but a token must be valid.
    do throws(RPCStatus) { _ = try authorizer.credential(of: call) } catch {
      guard error == .certificateRevoked || error == .proxyCertificateRevoked else { throw error }
    }
    call.hold(request.encodedSize + request.users.count * MemoryLayout<String>.stride)
    proposer.awaitReadIndex { [status, authorizer] failure in
      if let failure { return call.fail(failure) }
      let auth = authorizer.stateMachine.auth
      var reply = AuthStatusResponse(
        header: status.header(), enabled: auth.isEnabled, authRevision: auth.revision)
      // The caller is identified again, because the entries up to the read index may have revoked its token.
      if !request.users.isEmpty, !call.isFinished, let caller = try? authorizer.credential(of: call),
        !caller.user.isEmpty
      {
        reply.restrictedAt = request.users.map(auth.restrictions.revision(of:))
        reply.caller = caller.user
      }
      call.reply(reply)
    }
  }

  // MARK: Grants

  /// The user root needs no guard against becoming root: only a v2 root can have set its password.
  private func grantRole(_ request: AuthUserGrantRoleRequest, _ call: ServerCall) throws(RPCStatus) {
    guard request.role == AuthStore.root, request.user != AuthStore.root else {
      return try requests.propose(.authUserGrantRole(request), for: call)
    }
    try authorizer.requireV2Root(call) { [unowned self] () throws(RPCStatus) in
      try requests.propose(.authUserGrantRole(request), for: call)
    }
  }

  private func grantPermission(_ request: AuthRoleGrantPermissionRequest, _ call: ServerCall) throws(RPCStatus)
  {
    if case .unrecognized(let number)? = request.perm?.permType { throw .unknown("permission type", number) }
    try authorizer.requireAdmin(call)
    // Go etcd before 3.4.25 would store a range that other members refuse, and crashes without a permission.
    _ = try request.validPermission()
    try requests.propose(.authRoleGrantPermission(request), for: call)
  }

  // MARK: New passwords

  private func addUser(_ request: AuthUserAddRequest, _ call: ServerCall) throws(RPCStatus) {
    // Checked before the costly hash, and again when the entry is applied.
    try authorizer.requireAdmin(call)
    if request.name.isEmpty { throw .userEmpty }
    guard request.name == AuthStore.root else { return try add(request, call) }
    // Giving root the password of the v2 root proves as much as authenticating with it.
    let hasToken: Bool = if case .token = call.identity { true } else { false }
    let isProof: Bool = !hasToken && !request.password.isEmpty && !authorizer.hasV2RootCertificate(call)
    let token: String? = isProof ? Authorizer.v2Token(request.name, password: request.password) : nil
    try authorizer.requireV2Root(call, token: token) { [unowned self] () throws(RPCStatus) in
      try add(request, call)
    }
  }

  private func add(_ request: AuthUserAddRequest, _ call: ServerCall) throws(RPCStatus) {
    if request.options?.noPassword == true {
      guard request.password.isEmpty, request.hashedPassword.isEmpty else { throw .passwordWithNoPassword }
      return try requests.propose(.authUserAdd(request), for: call)
    }
    try propose(password: request.password, hash: request.hashedPassword, call) { password, hash in
      .authUserAdd(
        AuthUserAddRequest(
          name: request.name, password: password, options: request.options, hashedPassword: hash))
    }
  }

  private func changePassword(_ request: AuthUserChangePasswordRequest, _ call: ServerCall) throws(RPCStatus) {
    try authorizer.requireAdmin(call)
    try authorizer.requireV2Root(call) { [unowned self] () throws(RPCStatus) in
      if authorizer.stateMachine.auth.isWithoutPassword(request.name) { throw .noPasswordUser }
      try propose(password: request.password, hash: request.hashedPassword, call) { password, hash in
        .authUserChangePassword(
          AuthUserChangePasswordRequest(name: request.name, password: password, hashedPassword: hash))
      }
    }
  }

  /// Proposes an entry with a new password, which the client has given either as clear text or as its hash in Base64.
  private func propose(
    password: String, hash given: String, _ call: ServerCall,
    _ entry: @escaping (_ password: String, _ hash: String) -> InternalRaftRequest.Body
  ) throws(RPCStatus) {
    let propose: (String) throws(RPCStatus) -> Void = { [unowned self] hash throws(RPCStatus) in
      let fields: (password: String, hash: String) = logged(password, hash)
      try requests.propose(entry(fields.password, fields.hash), for: call)
    }
    switch (password.isEmpty, given.isEmpty) {
    case (true, true): throw .passwordEmpty
    case (false, false): throw .passwordAndHash
    case (false, true): hash(password, call, propose)
    case (true, false):
      let costs: ClosedRange<Int> = 4...max(bcryptCost, Limits.Auth.givenHashCost)
      guard let hash: Bytes = try? Base64.decode(given), Passwords.isHash(hash, costs: costs) else {
        throw .invalidHash(costs: costs)
      }
      guard proposer.releases.logsOnlyPasswordHash else { throw .hashNotSupported }
      try propose(String(utf8: hash))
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
    // Random letters, not none: a member of 3.4 that reads this entry later would create a user with an empty password.
    let plaintext: String = proposer.releases.logsOnlyPasswordHash ? secureRandomLetters(43) : password
    return (plaintext, Base64.encode(hash.bytes))
  }
}

extension RPCStatus {
  fileprivate static let tooManyUsers: RPCStatus = RPCStatus(
    .invalidArgument, "etcdserver: AuthStatus takes at most \(Limits.Auth.usersPerStatus) users")
  fileprivate static let passwordEmpty: RPCStatus = RPCStatus(
    .invalidArgument,
    "etcdserver: the password is empty; a user who authenticates with a certificate is added with no_password")
  fileprivate static let passwordAndHash: RPCStatus = RPCStatus(
    .invalidArgument, "etcdserver: give either password or hashedPassword")
  fileprivate static let passwordWithNoPassword: RPCStatus = RPCStatus(
    .invalidArgument, "etcdserver: no_password excludes password and hashedPassword")
  fileprivate static let hashNotSupported: RPCStatus = RPCStatus(
    .failedPrecondition,
    "etcdserver: hashedPassword needs cluster version 3.5 or later; give the password instead")

  fileprivate static func invalidHash(costs: ClosedRange<Int>) -> RPCStatus {
    RPCStatus(
      .invalidArgument,
      "etcdserver: hashedPassword must be the Base64 encoding of a bcrypt hash with a cost from \(costs.lowerBound) to \(costs.upperBound)"
    )
  }
}
