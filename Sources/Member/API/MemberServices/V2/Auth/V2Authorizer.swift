import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdHTTP
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

/// Identifies the caller of a v2 page, and checks its rights. The name comes from basic authentication, else from the client's
/// certificate; a caller without a name is a guest. As etcd 3.4: v2http/client_auth.go.
///
/// Stricter than etcd: the authentication of v3 closes these pages too. Of its users only those with the root role count, since v3
/// permissions say nothing about v2 keys. v2 users count only while v2's authentication is on, and the role guest under either.
struct V2Authorizer {
  unowned let api: V2API
  unowned let passwords: Authorizer

  private var log: Log { api.log }
  private var store: V2AuthStore { api.auth }

  private enum Caller {
    case nobody
    case user(V2User)
    /// A v3 user with the role root.
    case root(Credential)
    /// The password does not belong to the name.
    case impostor
    case busy
    /// The sender may not act for the user that it names.
    case refused(RPCStatus)
  }

  private var v3: AuthStore { api.member.stateMachine.auth }
  var isEnforced: Bool { v3.isEnabled || store.isEnabled }

  /// Checks access to a key; everything is allowed while authentication is off. If too many password checks are waiting, the
  /// call ends with 503 and `done` is not called.
  func authorize(
    _ call: V2Call, toKey key: String, recursive: Bool, isWrite: Bool, _ done: @escaping (Bool) -> Void
  ) {
    guard isEnforced else { return done(true) }
    // Permissions are compared with the path as it is spelled.
    if V2Path.parts(key).contains(where: { $0 == "." || $0 == ".." }) { return done(false) }
    if isWrite ? isRegistration(call, key) : isBelowKnownToken(key) { return done(true) }
    caller(of: call) { [self] caller in
      if case .busy = caller { return call.refuse(503, "etcdserver: too many requests") }
      if case .refused(let status) = caller { return call.refuse(403, status.message) }
      guard let standing: V2Caller = standingCaller(caller, call) else { return done(false) }
      call.caller = standing
      let isAllowed: Bool = permits(standing, roles(of: standing), key, isWrite: isWrite, recursive: recursive)
      if !isAllowed { warn(caller, key) }
      done(isAllowed)
    }
  }

  /// Runs `serve` for a page that is for root only, or refuses the call.
  func requireRoot(_ call: V2Call, _ serve: @escaping () -> Void) {
    guard isEnforced else { return serve() }
    caller(of: call) { [self] caller in
      switch caller {
      case .busy: return call.refuse(503, "etcdserver: too many requests")
      case .refused(let status): return call.refuse(403, status.message)
      case .root: return serve()
      case .nobody, .impostor: break
      case .user(let user):
        if user.isRoot { return serve() }
        log.paced(by: user.name)?(
          .warning, "auth: user \(user.name) does not have the root role for resource \(call.path).")
      }
      call.refuse(401, "Insufficient credentials")
    }
  }

  // MARK: Permissions

  /// The roles that a caller has now. It has none once its password has changed.
  func roles(of caller: V2Caller) -> [V2Role] {
    let names: [String]
    switch caller {
    case .guest: names = [V2Role.guest.name]
    case .user(let name, let hash):
      guard store.isEnabled, let user = api.tree.user(name), hash == nil || hash == user.password else {
        return []
      }
      names = user.roles ?? []
    case .nonRootUser(let name):
      let granted: [V2Role] = roles(of: .user(name, hash: nil))
      return granted.contains { $0.name == V2Role.root.name } ? [] : granted
    case .root(let user):
      return v3.isEnabled && v3.standingAccess(of: user, byPassword: true) == .unrestricted ? [.root] : []
    }
    return names.compactMap { try? store.role($0) }
  }

  func permits(_ caller: V2Caller, _ roles: [V2Role], _ key: String, isWrite: Bool, recursive: Bool) -> Bool {
    if caller == .guest, !isWrite, Self.listsTokens(key) { return false }
    return roles.contains { $0.allows(key, isWrite: isWrite, recursive: recursive) }
  }

  // MARK: Discovery

  /// Its first name is hidden, so a read of the root directory does not show it.
  private static let registry: [Substring] = ["_etcd", "registry"]

  private static func listsTokens(_ key: String) -> Bool {
    let parts: [Substring] = V2Path.parts(key)
    return !parts.isEmpty && registry.starts(with: parts)
  }

  /// A new member has no user yet. It reads the directory of a token and registers there, and knowing the token is enough for that.
  func isBelowKnownToken(_ key: String) -> Bool {
    let parts: [Substring] = V2Path.parts(key)
    guard parts.starts(with: Self.registry), let token = parts.dropFirst(Self.registry.count).first else {
      return false
    }
    return token.utf8.count >= Limits.Auth.secretTokenBytes
      || api.member.settings.servesDiscovery && exists(token: String(token))
  }

  private func isRegistration(_ call: V2Call, _ key: String) -> Bool {
    guard call.method == .put, let token = DiscoveryToken.ofRegistration(key) else { return false }
    return isBelowKnownToken(key) && exists(token: token)
  }

  private func exists(token: String) -> Bool {
    api.tree.value(at: V2KeyRequest.root + DiscoveryToken.sizeKey(token)) != nil
  }

  private func warn(_ caller: Caller, _ key: String) {
    if case .user(let user) = caller {
      log.paced(by: user.name)?(.warning, "auth: invalid access for user \(user.name) on key \(key).")
    } else {
      log.paced()?(.warning, "auth: invalid access for unauthenticated user on resource \(key).")
    }
  }

  // MARK: Identification

  /// The caller of a request that began while authentication was off; nil if its credentials are wrong or cannot be checked now.
  func identify(_ call: V2Call, _ done: @escaping (V2Caller?) -> Void) {
    caller(of: call) { done(standingCaller($0, call)) }
  }

  private func caller(of call: V2Call, _ done: @escaping (Caller) -> Void) {
    guard let field = call.exchange.headers["authorization"], !field.isEmpty else {
      return done(certifiedCaller(call))
    }
    guard let credentials = BasicCredentials(field) else {
      log.paced()?(.warning, "auth: malformed basic auth encoding")
      return done(.impostor)
    }
    guard store.isEnabled, let user = api.tree.user(credentials.name) else {
      return checkRoot(credentials, call, done)
    }
    passwords.checkPassword(
      credentials.password, of: user.name, hash: user.password.bytes, for: call.exchange
    ) { [self] verdict in
      switch verdict {
      case .good: done(.user(user))
      case .bad: checkRoot(credentials, call, done)
      case .busy: done(.busy)
      }
    }
  }

  private func checkRoot(_ credentials: BasicCredentials, _ call: V2Call, _ done: @escaping (Caller) -> Void) {
    let revision: UInt64 = v3.revision
    passwords.checkRootPassword(credentials, for: call.exchange) { [log] verdict in
      switch verdict {
      case .good: done(.root(Credential(user: credentials.name, revision: revision)))
      case .bad:
        log.paced(by: credentials.name)?(.warning, "auth: incorrect password for user: \(credentials.name)")
        done(.impostor)
      case .busy: done(.busy)
      }
    }
  }

  private func certifiedCaller(_ call: V2Call) -> Caller {
    switch passwords.certificateUsers.identity(ofV2: call.exchange) {
    case .none, .token: return .nobody
    case .forged: return .refused(.forgedIdentity)
    case .certified(let holder):
      if let refusal = passwords.refusal(of: holder) { return .refused(refusal) }
      if let root = issuedRoot(call.exchange) { return .root(root) }
      guard store.isEnabled, !holder.name.isEmpty, let user = api.tree.user(holder.name) else { return .nobody }
      if user.isRoot, let refusal = holder.rootRefusal { return .refused(refusal) }
      return .user(user)
    }
  }

  /// A v3 user with the root role and a certificate from the join secret's CA. Such a user need not have a password.
  private func issuedRoot(_ exchange: Exchange) -> Credential? {
    guard v3.isEnabled, exchange.issuedCertificate != nil,
      let user = try? passwords.credential(ofCertified: passwords.certificateUsers.identity(of: exchange))
    else { return nil }
    return v3.isAdmin(user) ? user : nil
  }

  /// The user that the request's certificate names; nil if the request has a password instead.
  private func certifiedUser(_ call: V2Call) -> CertifiedUser? {
    guard (call.exchange.headers["authorization"] ?? "").isEmpty,
      case .certified(let user) = passwords.certificateUsers.identity(ofV2: call.exchange)
    else { return nil }
    return user
  }

  /// Whether the certificate of an open call no longer counts.
  func isRevoked(_ call: V2Call) -> Bool { certifiedUser(call).flatMap(passwords.refusal(of:)) != nil }

  /// The caller whose roles are checked again while a watch is open; nil if nobody was identified.
  private func standingCaller(_ caller: Caller, _ call: V2Call) -> V2Caller? {
    switch caller {
    case .nobody: return .guest
    case .root(let user): return .root(user)
    case .user(let user):
      guard let holder = certifiedUser(call) else { return .user(user.name, hash: user.password) }
      return holder.rootRefusal == nil ? .user(user.name, hash: nil) : .nonRootUser(user.name)
    case .impostor, .busy, .refused: return nil
    }
  }
}
