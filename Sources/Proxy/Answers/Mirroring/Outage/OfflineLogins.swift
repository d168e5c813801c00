import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMirror
import EtcdPlatform
import EtcdPolicy
import EtcdServices
import EtcdTLS
import EtcdUpstream
import EtcdWire

/// Identifies callers while the mirror serves through an outage, and with `--cache-credentials` logs them in. At any other time it only
/// observes.
package final class OfflineLogins: AnswerSource, PendingAnswer {
  /// What a watch stream may see. It must end as soon as `isValid` returns false, before any new event.
  package struct Pass {
    package let readable: KeyIntervals
    package let isValid: () -> Bool
  }

  private unowned let host: MirrorHost
  private let members: UpstreamMembers
  private let passwords: PasswordPool
  private let wakeWatch: WakeWatch
  private var clients: KnownClients { host.clients }
  /// The `OutageToken`s that have been verified in this outage, each with its public key.
  private var verified: [Key: Bytes] = [:]
  private var redirects: LoginRedirects = LoginRedirects()

  init(_ host: MirrorHost, _ members: UpstreamMembers) {
    let wake = Wake()
    let completions = Completions(wake)
    self.host = host
    self.members = members
    passwords = PasswordPool(keys: [], completions)
    wakeWatch = wake.watch(on: host.loop, completions.deliver)
  }

  package var savesPasswords: Bool { clients.saves.secrets }

  func close() { passwords.stop() }

  package func dropState(_ reason: StateLoss) {
    if reason == .permissionsChanged { clients.needsReview = true }
  }

  // MARK: Logins

  package func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    if let user = call.head.user, !clients.isOpen { clients.used(Self.id(of: user), name: user.name) }
    if call.kind == .watch, let token = call.head.token {
      // The probe makes a client known that only watches.
      let keys: KeyRange = host.mirror.options.coverage.ranges[0]
      host.refreshPermission(ReadRights.Read(keys.key, keys.rangeEnd, token: token.bytes))
    }
    guard call.kind == .other, call.server.method.name == "Authenticate" else {
      // Members refuse the token of a mirror that is cut off from them.
      if !host.mirror.isClusterAway, call.head.token?.utf8.starts(with: OutageToken.prefix.utf8) == true,
        redirects.isAlternating(call, now: host.now)
      {
        throw OutageRule.unknownCaller
      }
      return false
    }
    let request: AuthenticateRequest = try message.decoded(AuthenticateRequest.self)
    let original = Bytes(message)
    call.answer = self
    logIn(request, call.exchange, isCancelled: { call.server.isFinished }) { [self] in
      guard !call.server.isFinished else { return }
      switch $0 {
      case .failure(let status)?: call.server.fail(status)
      case .success(let token)?:
        host.markOld(call.exchange)
        call.server.reply(AuthenticateResponse(header: host.header, token: token))
      case nil:
        call.onReply = observer(of: request)
        original.withSpan(call.passOn)
      }
    }
    return true
  }

  package func ended(_ call: ProxyCall) {}

  /// Call it before the login is sent, and its result with the reply of an endpoint that has accepted it.
  package func observer(of request: AuthenticateRequest) -> (Bytes) -> Void {
    { [weak self, stamp = clients.stamp] in self?.loggedIn(request, reply: $0, stamp) }
  }

  private func loggedIn(_ request: AuthenticateRequest, reply: Bytes, _ stamp: KnownClient.Stamp) {
    // Another mirror may have answered from its own records.
    guard let reply = try? AuthenticateResponse(decoding: reply), let header = reply.header,
      header.staleSeconds == 0
    else { return }
    host.noteAuthenticationEnabled()
    clients.used(token: reply.token, name: request.name, stamp).isFromLogin = true
    guard clients.saves.secrets else { return }
    var user: KnownClient = clients.used(.password(user: Key(request.name)), name: request.name)
    guard user.password?.bytes != request.password.bytes else { return }
    // The password may be a new one. The old hash stays with the old grant until it is replaced.
    user = clients.add(KnownClient(replacing: user, at: host.now))
    user.password = request.password
    hash(request.password, of: user, salt: secureRandomBytes(16)) { [self] hash in
      if let hash { deriveKey(of: user, request.password, hash: hash, cluster: header.clusterID) {} }
    }
  }

  /// - Parameter hash: of this password.
  private func deriveKey(
    of user: KnownClient, _ password: String, hash: Bytes, cluster: UInt64, _ done: @escaping () -> Void
  ) {
    self.hash(password, of: user, salt: OutageToken.salt(user: user.name ?? "", cluster: cluster)) {
      [self] secret in
      defer { done() }
      guard let key = secret?.withSpan({ SigningKey(seed: Digest256.of($0)) }) else { return }
      user.password = password
      user.signingKey = key
      user.verifier = (hash, key.publicKey)
      clients.changed(user)
      clients.needsReview = true
    }
  }

  /// After a failure, the user's next login tries again.
  private func hash(_ password: String, of user: KnownClient, salt: Bytes, _ done: @escaping (Bytes?) -> Void) {
    // Members ignore what follows the first 72 bytes of a login's password.
    let significant: String = String(validating: password.utf8.prefix(72), as: UTF8.self) ?? password
    passwords.begin(.hash(password: significant, cost: Limits.KnownClients.hashCost, salt: salt)) {
      [weak self] in
      guard let self, !host.isClosed else { return }
      if case .hashed(.success(let hash)) = $0 { return done(hash) }
      user.password = nil
      if user.verifier == nil { clients.suspend(user, because: "its password cannot be hashed") }
      done(nil)
    }
  }

  /// `done` gets a token, an error, or nil if an endpoint has to decide. It may be called at once.
  package func logIn(
    _ request: AuthenticateRequest, _ exchange: Exchange, isCancelled: @escaping () -> Bool = { false },
    _ done: @escaping (Result<String, RPCStatus>?) -> Void
  ) {
    let id: KnownClient.ID = .password(user: Key(request.name))
    guard host.isServingOutage else { return done(nil) }
    guard !clients.isOpen else { return done(.failure(.authNotEnabled)) }
    guard let user = clients[id], let hash = user.verifier?.hash else {
      return done(members.table.reachesLeader ? nil : .failure(OutageRule.unknownCaller))
    }
    func issueToken() {
      // The cluster may have come back while the password was waiting.
      guard host.isServingOutage, clients[id] === user, user.verifier?.hash == hash, let key = user.signingKey
      else { return done(nil) }
      done(.success(OutageToken.text(user: request.name, issuedAt: host.loop.wallNanoseconds, key)))
    }
    let finish: (PasswordPool.Outcome) -> Void = { [self] outcome in
      guard case .checked(let isGood) = outcome else { return done(.failure(.tooManyRequests)) }
      guard isGood else { return done(host.isServingOutage ? refuse(request.name) : nil) }
      guard user.signingKey == nil, user.verifier?.hash == hash else { return issueToken() }
      deriveKey(of: user, request.password, hash: hash, cluster: host.header.clusterID, issueToken)
    }
    guard !passwords.isVerified(request.password, hash) else { return finish(.checked(isGood: true)) }
    passwords.begin(
      .check(password: request.password, hash: hash), from: .client(of: exchange, user: request.name),
      isCancelled: isCancelled, finish)
  }

  private func refuse(_ user: String) -> Result<String, RPCStatus> {
    host.log.paced(by: user)?(.warning, "invalid authentication request to user \(user) was issued")
    return .failure(.authFailed)
  }

  // MARK: Callers

  private static func id(of user: ForwardedUser) -> KnownClient.ID {
    .certificate(user: Key(user.name), id: user.certificateID ?? "")
  }

  private func identify(token text: String?, _ user: ForwardedUser?) -> (OutageRule.Caller, KnownClient?) {
    if clients.isOpen { return (.anonymous, clients[.anonymous]) }
    if let user { return (.user, clients[Self.id(of: user)]) }
    guard let text, !text.isEmpty else { return (.anonymous, clients[.anonymous]) }
    guard let token = OutageToken(text) else { return (.token, clients[KnownClients.id(ofToken: text.bytes)]) }
    guard let user = clients[.password(user: Key(token.user))] else { return (.user, nil) }
    // A token from an earlier outage may have reached a member's log.
    let age = TimeSpan(nanoseconds: host.loop.wallNanoseconds - max(0, token.issuedAt))
    guard age - Limits.KnownClients.clockSkew <= host.mirror.age(now: host.now), let key = user.verifier?.key,
      verified[Key(text)] == key || token.isSigned(by: key)
    else { return (.token, nil) }
    if verified.count >= Limits.KnownClients.tokens { verified = [:] }
    verified[Key(text)] = key
    return (.token, user)
  }

  /// The user of a token, or the error that makes its client log in again. Nil if the cluster has to decide.
  package func user(ofToken token: String) -> Result<String, RPCStatus>? {
    guard host.isServingOutage, !clients.isOpen else { return nil }
    if let name = identify(token: token, nil).1?.name { return .success(name) }
    return clients.hasPassword && !members.table.reachesLeader ? .failure(.invalidAuthToken) : nil
  }

  /// Applies `OutageRule` to a request that the mirror could answer during an outage.
  ///
  /// - Parameter needsLeader: false if a member without a quorum would answer it too.
  func decide(_ call: ProxyCall, needsLeader: Bool, covers: (KeyIntervals) -> Bool) -> OutageRule.Decision {
    let (caller, client) = identify(token: call.head.token, call.head.user)
    let isOwnToken: Bool = call.head.token?.utf8.starts(with: OutageToken.prefix.utf8) == true
    let rule = OutageRule(
      caller, client?.grant?.permissions, canLogIn: self.clients.hasPassword,
      canForward: members.table.reachesLeader || !needsLeader && !isOwnToken && members.table.hasResponding)
    let decision: OutageRule.Decision = rule.decide(covers: covers)
    let isAlternating: Bool =
      decision == .refuse(.invalidAuthToken) && redirects.isAlternating(call, now: host.now)
    return isAlternating ? .refuse(OutageRule.unknownCaller) : decision
  }

  /// Nil unless the mirror has to serve this caller's watches. A client never retries a refused watch, so all its permissions must be known.
  package func pass(for head: CallHead) -> Pass? {
    guard host.isServingOutage, !clients.isOpen, !head.requiresLeader,
      let permissions = identify(token: head.token, head.user).1?.grant?.permissions, permissions.isComplete
    else { return nil }
    return Pass(readable: permissions.readable) { [host, revision = host.mirror.header.revision] in
      host.isServingOutage && host.mirror.header.revision == revision
    }
  }
}

extension KeyIntervals {
  /// Whether a query reads only keys of this set, in whichever branch.
  func covers(_ query: ReadQuery) -> Bool {
    switch query {
    case .range(let range): contains(key: range.key, rangeEnd: range.rangeEnd)
    case .txn(let txn):
      txn.compare.allSatisfy { contains(key: $0.key, rangeEnd: $0.rangeEnd) }
        && (txn.success + txn.failure).allSatisfy {
          switch $0.request {
          case .requestRange(let range)?: covers(.range(range))
          case .requestTxn(let inner)?: covers(.txn(inner))
          case .requestPut?, .requestDeleteRange?: false
          case nil: true
          }
        }
    }
  }
}
