import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdTLS
import EtcdWire

/// The calls of `auth apply`. It chooses its credentials again whenever a step may have invalidated them.
final class AuthSession {
  private let invocation: Invocation
  private let file: AuthFile
  /// Has no user, so that it never renews a token with an outdated password.
  private let client: Client
  /// In the order in which they are tried. Without a valid one, `--auth-jwt-token` or the certificate identifies the caller.
  private var logins: [(user: AuthName, password: String)] = []
  private let givenToken: String
  private var caller: AuthName?
  /// Users for whom a password change has had no effect.
  private var passwordless: Set<AuthName> = []

  init(_ invocation: Invocation, _ file: AuthFile) throws(Failure) {
    let given = try invocation.unsignedClient(for: invocation.endpoints())
    defer { given.close() }
    let settings = try invocation.settings(for: invocation.endpoints())
    client = try Failure.describing { try Client(invocation.loop, settings) }
    (self.invocation, self.file, givenToken) = (invocation, file, given.token)
    let user = AuthName(given.settings.user)
    for name in user == .root ? [user] : [.root, user] {
      guard let password = file.password(of: name) else { continue }
      logins.append((name, password.text))
      if let marked = password.markedText { logins.append((name, marked)) }
    }
    if !given.settings.password.isEmpty { logins.append((user, given.settings.password)) }
    if let marked = given.settings.markedPassword { logins.append((user, marked)) }
  }

  deinit { client.close() }

  func readState() throws(RPCFailure) -> AuthState {
    var state = AuthState(isEnabled: try authenticate(), caller: caller)
    for role in try call(EtcdRPC.roleList, AuthRoleListRequest()).roles {
      state.roles[AuthName(role)] = try call(EtcdRPC.roleGet, AuthRoleGetRequest(role: role)).perm
    }
    for name in try call(EtcdRPC.userList, AuthUserListRequest()).users.map(AuthName.init) {
      let roles = try call(EtcdRPC.userGet, AuthUserGetRequest(name: name.text)).roles
      state.users[name] = AuthState.User(
        roles: roles.map(AuthName.init), password: state.isEnabled ? try comparePassword(of: name) : .unknown)
    }
    return state
  }

  /// Returns false if the step has had no effect, which voids the rest of the plan.
  func perform(_ step: AuthStep) throws(RPCFailure) -> Bool {
    switch step {
    case .addRole(let role): try call(EtcdRPC.roleAdd, .init(name: role.text))
    case .deleteRole(let role): try call(EtcdRPC.roleDelete, .init(role: role.text))
    case .grantPermission(let permission, let role):
      try call(EtcdRPC.roleGrantPermission, .init(name: role.text, perm: permission))
    case .revokePermission(let permission, let role):
      try call(
        EtcdRPC.roleRevokePermission, .init(role: role.text, key: permission.key, rangeEnd: permission.rangeEnd)
      )
    case .addUser(let user):
      let password = file.password(of: user)?.text
      try call(
        EtcdRPC.userAdd,
        .init(name: user.text, password: password ?? "", options: UserAddOptions(noPassword: password == nil)))
    case .deleteUser(let user): try call(EtcdRPC.userDelete, .init(name: user.text))
    case .setPassword(let user): return try setPassword(of: user)
    case .grantRole(let role, let user):
      try call(EtcdRPC.userGrantRole, .init(user: user.text, role: role.text))
    case .revokeRole(let role, let user):
      try call(EtcdRPC.userRevokeRole, .init(name: user.text, role: role.text))
    case .enable: try call(EtcdRPC.authEnable, .init())
    case .disable: try call(EtcdRPC.authDisable, .init())
    }
    return true
  }

  // MARK: Passwords

  private func setPassword(of user: AuthName) throws(RPCFailure) -> Bool {
    guard let password = file.password(of: user)?.text else {
      broken("the plan sets a password that the file lacks")
    }
    do throws(RPCFailure) {
      try call(EtcdRPC.userChangePassword, .init(name: user.text, password: password))
    } catch {
      guard error.means(.noPasswordUser) else { throw error }
    }
    guard let token = try token(of: user, password) else {
      passwordless.insert(user)
      return false
    }
    if user == .root || user == caller { (client.token, caller) = (token, user) }
    return true
  }

  /// Authenticating changes neither the auth revision nor other tokens.
  private func comparePassword(of user: AuthName) throws(RPCFailure) -> AuthState.Password {
    guard let password = file.password(of: user) else { return .unknown }
    if try token(of: user, password.text) != nil { return .matches }
    // Applications may send the content of the same file, so such a password is not changed.
    if let marked = password.markedText, try token(of: user, marked) != nil {
      Output.errorLine(
        "warning: the stored password of \(user) includes the byte order mark of its file, so it cannot be typed. "
          + "Set it again with `etcdctl user passwd`. `--user` reads the present one from standard input")
      return .matches
    }
    return passwordless.contains(user) ? .impossible : .differs
  }

  /// Nil if the password is refused.
  private func token(of user: AuthName, _ password: String) throws(RPCFailure) -> String? {
    // Go etcd checks the token of this call too, which may just have become invalid.
    let own = exchange(&client.token, with: "")
    defer { client.token = own }
    do throws(RPCFailure) {
      return try send(EtcdRPC.authenticate, .init(name: user.text, password: password)).token
    } catch {
      // As etcd 3.4: auth/store.go, ErrNoPasswordUser. It has no status code of its own.
      if error.means(.authFailed) || error.status.message.hasSuffix("password was given for no password user") {
        return nil
      }
      throw error
    }
  }

  // MARK: The caller

  /// Returns whether authentication is enabled.
  private func authenticate() throws(RPCFailure) -> Bool {
    (client.token, caller) = ("", nil)
    do throws(RPCFailure) {
      for (number, (user, password)) in logins.enumerated() {
        do throws(RPCFailure) {
          guard let token = try token(of: user, password) else { continue }
          (client.token, caller) = (token, user)
          // While only v2 authentication is enabled, its root gets a token of this form.
          return !token.hasPrefix("Basic ")
        } catch {
          guard error.means(.authNotEnabled), number < logins.count - 1 else { throw error }
        }
      }
      // Go etcd 3.4 has no AuthStatus. A failed authentication reveals the state too, but members log it.
      if logins.isEmpty, (try? send(EtcdRPC.authStatus, .init()))?.enabled != true {
        _ = try token(of: AuthName(""), "")
      }
    } catch {
      if error.means(.authNotEnabled) { return false }
      throw error
    }
    client.token = givenToken
    if givenToken.isEmpty {
      caller = (client.settings.secretTLS.first ?? client.settings.tls)?.commonName.map(AuthName.init)
    }
    return true
  }

  /// Renews a token that has expired, or that an earlier step has outdated.
  @discardableResult
  private func call<Query, Reply>(_ unary: Unary<Query, Reply>, _ query: Query) throws(RPCFailure) -> Reply {
    do throws(RPCFailure) { return try send(unary, query) } catch {
      guard error.means(.invalidAuthToken), let former = caller, try authenticate(), caller == former else {
        throw error
      }
      return try send(unary, query)
    }
  }

  private func send<Query, Reply>(_ unary: Unary<Query, Reply>, _ query: Query) throws(RPCFailure) -> Reply {
    try invocation.loop.wait {
      client.call(unary, query, deadline: invocation.deadline, requiresLeader: true, $0)
    }.get()
  }
}
