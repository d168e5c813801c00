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
import EtcdStateMachine
import EtcdTLS
import EtcdUpstream
import EtcdWire

/// Authenticates the proxy's known users while the mirror serves through an outage. A proxy with an issued certificate does so for
/// certificate users, and `--cache-credentials` for all.
///
/// At any other time it only observes. Its tokens are random, exist only in this process, and are dropped when the cluster is back. A member
/// rejects them like any invalid token, after which clients log in again.
package final class OfflineLogins: AnswerSource, PendingAnswer {
  /// What a watch stream may see. It must end as soon as `isValid` returns false, before any new event.
  package struct Pass {
    package let readable: KeyIntervals
    package let isValid: () -> Bool
  }

  let users: SavedUsers
  private unowned let host: MirrorHost
  private let members: UpstreamMembers
  private let passwords: PasswordPool
  private let wakeWatch: WakeWatch
  /// Nil unless it has issued a token in this outage.
  private var tokens: SimpleTokens?

  init(_ host: MirrorHost, _ members: UpstreamMembers, savesPasswords: Bool) {
    let wake = Wake()
    let completions = Completions(wake)
    self.host = host
    self.members = members
    passwords = PasswordPool(keys: [], completions)
    users = SavedUsers(host.unownedSelf, passwords, savesPasswords: savesPasswords)
    wakeWatch = wake.watch(on: host.loop, completions.deliver)
  }

  func close() { passwords.stop() }

  func tick() {
    if !host.mirror.isClusterAway { tokens = nil }
    users.tick()
  }

  package func dropState(_ reason: StateLoss) { if reason == .permissionsChanged { users.reviewSoon() } }

  // MARK: Logins

  package func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    if let user = call.head.user, !host.rights.wasOpen { users.note(SavedUser.ID(user), password: nil) }
    guard users.savesPasswords, call.kind == .other, call.server.method.name == "Authenticate" else {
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
        call.onReply = { [weak self] in self?.loggedIn(request, reply: $0) }
        original.withSpan(call.passOn)
      }
    }
    return true
  }

  package func ended(_ call: ProxyCall) {}

  /// An endpoint has accepted a login.
  package func loggedIn(_ request: AuthenticateRequest, reply: Bytes) {
    // Another mirror may have answered from its own records.
    guard users.savesPasswords, (try? AuthenticateResponse(decoding: reply))?.header?.staleSeconds == 0 else {
      return
    }
    users.note(SavedUser.ID(name: Key(request.name), hasPassword: true), password: request.password)
  }

  /// `done` gets a token, an error, or nil if the cluster has to decide. It may be called at once.
  package func logIn(
    _ request: AuthenticateRequest, _ exchange: Exchange, isCancelled: @escaping () -> Bool = { false },
    _ done: @escaping (Result<String, RPCStatus>?) -> Void
  ) {
    let id = SavedUser.ID(name: Key(request.name), hasPassword: true)
    guard host.rights.wasOpen || users[id] != nil else { return done(nil) }
    // An outage may just have begun. A forwarded login would time out, and some clients never try a second one.
    host.checkSilence { [self] _ in
      guard host.isServingOutage else { return done(nil) }
      guard !host.rights.wasOpen else { return done(.failure(.authNotEnabled)) }
      check(request, of: id, exchange, isCancelled: isCancelled, done)
    }
  }

  private func check(
    _ request: AuthenticateRequest, of id: SavedUser.ID, _ exchange: Exchange,
    isCancelled: @escaping () -> Bool,
    _ done: @escaping (Result<String, RPCStatus>?) -> Void
  ) {
    guard let hash = users[id]?.hash else { return done(nil) }
    let finish: (PasswordPool.Outcome) -> Void = { [self] outcome in
      guard case .checked(let isGood) = outcome else { return done(.failure(.tooManyRequests)) }
      // The cluster may have come back while the password was waiting.
      guard host.isServingOutage, users[id]?.hash == hash else { return done(nil) }
      done(isGood ? .success(issueToken(to: request.name)) : refuse(request.name))
    }
    if passwords.isVerified(request.password, hash) {
      finish(.checked(isGood: true))
    } else {
      passwords.begin(
        .check(password: request.password, hash: hash), from: .client(of: exchange, user: request.name),
        isCancelled: isCancelled, finish)
    }
  }

  private func refuse(_ user: String) -> Result<String, RPCStatus> {
    host.log.paced(by: user)?(.warning, "invalid authentication request to user \(user) was issued")
    return .failure(.authFailed)
  }

  /// It has no dot, so no member waits for a Raft index in it.
  private func issueToken(to user: String) -> String {
    let token: String = "offline-" + secureRandomLetters(32)
    if tokens == nil { tokens = SimpleTokens(ttl: Limits.SavedUsers.tokenTime) }
    tokens?.assign(token, to: user, now: host.now)
    return token
  }

  // MARK: Callers

  private var isActive: Bool { host.isServingOutage && !host.rights.wasOpen }

  /// The user of a token, or the error that makes its client log in again. Nil if the cluster has to decide.
  package func user(ofToken token: String) -> Result<String, RPCStatus>? {
    guard isActive, users.savesPasswords else { return nil }
    return tokens?.user(of: token, now: host.now).map { .success($0) } ?? demandLogin(.invalidAuthToken)
  }

  /// An endpoint that can serve, such as another mirror, may know the caller.
  private func demandLogin<Value>(_ status: RPCStatus) -> Result<Value, RPCStatus>? {
    users.hasUsable && !members.table.reachesLeader ? .failure(status) : nil
  }

  /// The keys that a caller may read. Nil if the cluster has to decide.
  func readable(by head: CallHead) -> Result<KeyIntervals, RPCStatus>? {
    guard isActive else { return nil }
    if let user = head.user { return users[SavedUser.ID(user)].map { .success($0.readable) } }
    guard let token = head.token, !token.isEmpty else { return demandLogin(.userEmpty) }
    switch user(ofToken: token) {
    case .success(let name)?:
      return users[SavedUser.ID(name: Key(name), hasPassword: true)].map { .success($0.readable) }
    case .failure(let status)?: return .failure(status)
    case nil: return nil
    }
  }

  /// Nil unless the mirror has to serve this caller's watches.
  package func pass(for head: CallHead) -> Pass? {
    guard !head.requiresLeader, case .success(let keys)? = readable(by: head) else { return nil }
    return Pass(readable: keys) { [host, revision = host.mirror.header.revision] in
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
