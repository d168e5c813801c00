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
/// Stricter than etcd: with v3's authentication on, every write needs a name. It must be v3's root, or, with v2's authentication
/// on too, a v2 user with the right.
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

  private var isV3Enabled: Bool { api.member.stateMachine.auth.isEnabled }

  /// Checks access to a key; everything is allowed while authentication is off. If too many password checks are waiting, the
  /// call ends with 503 and `done` is not called.
  func authorize(
    _ call: V2Call, toKey key: String, recursive: Bool, isWrite: Bool, _ done: @escaping (Bool) -> Void
  ) {
    let needsName = isV3Enabled && isWrite && !isRegistration(call, key)
    guard store.isEnabled || needsName else { return done(true) }
    caller(of: call) { [self] caller in
      let roles: [String]
      switch caller {
      case .busy: return call.refuse(503, "etcdserver: too many requests")
      case .refused(let status): return call.refuse(403, status.message)
      case .root(let user):
        call.caller = .root(user)
        return done(true)
      case .impostor: return done(false)
      case .nobody: (call.caller, roles) = (.guest, needsName ? [] : [V2Role.guest.name])
      case .user(let user): (call.caller, roles) = (standingCaller(user, call), user.roles ?? [])
      }
      let isAllowed = roles.contains { name in
        (try? store.role(name))?.allows(key, isWrite: isWrite, recursive: recursive) ?? false
      }
      if !isAllowed { warn(caller, key) }
      done(isAllowed)
    }
  }

  /// Runs `serve` for a page that is for root only, or refuses the call.
  func requireRoot(_ call: V2Call, _ serve: @escaping () -> Void) {
    guard store.isEnabled || isV3Enabled && call.isWrite else { return serve() }
    caller(of: call) { [self] caller in
      switch caller {
      case .busy: return call.refuse(503, "etcdserver: too many requests")
      case .refused(let status): return call.refuse(403, status.message)
      case .root: return serve()
      case .nobody, .impostor: break
      case .user(let user):
        if user.roles?.contains(V2Role.root.name) == true { return serve() }
        log.paced(by: user.name)?(
          .warning, "auth: user \(user.name) does not have the root role for resource \(call.path).")
      }
      call.refuse(401, "Insufficient credentials")
    }
  }

  /// With `--serve-discovery` a new member registers itself below a token. It has no user yet; knowing the token, which root has
  /// created, is enough.
  private func isRegistration(_ call: V2Call, _ key: String) -> Bool {
    guard api.member.settings.servesDiscovery, call.method == .put,
      let token = DiscoveryToken.ofRegistration(key)
    else { return false }
    return api.tree.value(at: V2KeyRequest.root + DiscoveryToken.sizeKey(token)) != nil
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
    caller(of: call) { caller in
      switch caller {
      case .nobody: done(.guest)
      case .user(let user): done(standingCaller(user, call))
      case .root(let user): done(.root(user))
      case .impostor, .busy, .refused: done(nil)
      }
    }
  }

  private func caller(of call: V2Call, _ done: @escaping (Caller) -> Void) {
    guard let field = call.exchange.headers["authorization"], !field.isEmpty else {
      return done(certifiedCaller(call))
    }
    guard let credentials = BasicCredentials(field) else {
      log.paced()?(.warning, "auth: malformed basic auth encoding")
      return done(.impostor)
    }
    guard store.isEnabled, let user = try? store.user(credentials.name) else {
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
    let revision: UInt64 = api.member.stateMachine.auth.revision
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
    case .certificate(let name), .forwarded(let name):
      guard store.isEnabled, !name.isEmpty, let user = try? store.user(name) else { return .nobody }
      let isRoot = user.roles?.contains(V2Role.root.name) == true
      return isRoot && !mayBeRoot(call) ? .refused(.forwardedRoot) : .user(user)
    }
  }

  private func mayBeRoot(_ call: V2Call) -> Bool {
    passwords.proxiesMayBeRoot || call.exchange.headers.claimedUser == nil
  }

  /// The caller whose roles are checked again while a watch is open.
  private func standingCaller(_ user: V2User, _ call: V2Call) -> V2Caller {
    mayBeRoot(call) ? .user(user.name) : .nonRootUser(user.name)
  }
}
