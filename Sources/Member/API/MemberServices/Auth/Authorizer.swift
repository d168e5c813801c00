import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdRecovery
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Finds the user of a call and checks that user's rights. While authentication is off, each check is one test of a flag.
package final class Authorizer: RightsChecks {
  let stateMachine: StateMachine
  let tokens: TokenProvider
  let passwords: PasswordPool
  package let certificateUsers: CertificateUsers
  let verifiesPeers: Bool
  private let loop: EventLoop
  private let history: HistoryKeeper
  /// Nil unless tokens are signed.
  private var signedTokens: TokenVerifier?

  package init(_ member: MemberContext, tokens: TokenProvider) {
    stateMachine = member.stateMachine
    self.tokens = tokens
    passwords = PasswordPool(keys: tokens.signingKeys, member.completions)
    let settings = member.settings
    certificateUsers = CertificateUsers(
      isEnabled: settings.clientTLS.requiresClientCertificate || settings.securesClientsWithSecret,
      proxies: settings.identityProxies, proxiesMayBeRoot: settings.identityProxiesMayBeRoot)
    verifiesPeers = !settings.peerTLS.trustedCAFile.isEmpty || settings.securesPeersWithSecret
    loop = member.loop
    history = member.history
    signedTokens = tokens.key.map { TokenVerifier($0) }
  }

  private var auth: AuthStore { stateMachine.auth }
  var isEnabled: Bool { auth.isEnabled }
  var timeline: RandomID? { history.current?.timeline }

  // MARK: The user of a call

  /// The user by token, else by certificate; nil for an anonymous call, and while authentication is off.
  /// As etcd 3.4.45: etcdserver/v3_server.go and auth/store.go, AuthInfoFromCtx.
  func credential(of call: ServerCall) throws(RPCStatus) -> Credential? {
    guard isEnabled else { return nil }
    let identity = call.identity
    guard case .token(let token) = identity else { return try credential(ofCertified: identity) }
    guard let found = credential(ofToken: token, for: call.exchange) else { throw .invalidAuthToken }
    if !call.isFinished { call.exchange.noteUser(found.user) }
    return found
  }

  /// Nil if the token is not valid.
  func credential(ofToken token: String, for exchange: Exchange) -> Credential? {
    guard signedTokens != nil else { return auth.credential(ofToken: token, now: loop.now) }
    return subject(ofSigned: token, for: exchange).flatMap { auth.credential(of: $0, timeline: timeline) }
  }

  /// Nil unless the token is signed and has not expired. Each new signature counts as work of the connection, so that a client with forged
  /// tokens slows only itself.
  func subject(ofSigned token: String, for exchange: Exchange) -> WebToken.Subject? {
    let before = signedTokens?.checkCount
    let found = signedTokens?.subject(of: token, unixSeconds: loop.wallSeconds)
    if signedTokens?.checkCount != before { exchange.noteMessage(weight: Limits.Auth.signatureWeight) }
    return found
  }

  // MARK: Rights

  /// Refuses anonymous calls. As etcd 3.4.45: etcdserver/v3_server.go, requireAuthInfo.
  func requireUser(_ call: ServerCall) throws(RPCStatus) { try require(call) { _, _ in } }

  /// Refuses users without the role root. As etcd 3.4.45: api/v3rpc/auth.go, AuthAdmin.
  package func requireAdmin(_ call: ServerCall) throws(RPCStatus) {
    guard isEnabled else { return }
    try auth.checkAdmin(try credential(of: call) ?? .nobody)
  }

  package func requireRights(to body: InternalRaftRequest.Body, _ call: ServerCall) throws(RPCStatus) {
    guard isEnabled else { return }
    try stateMachine.permit(body, by: try credential(of: call) ?? .nobody)
  }

  /// Runs `check` for the user of a call; for replies from this member's own state. Refuses anonymous calls.
  func require(
    _ call: ServerCall, _ check: (AuthStore, Credential) throws(RPCStatus) -> Void
  ) throws(RPCStatus) {
    guard isEnabled else { return }
    guard let user = try credential(of: call) else { throw .userEmpty }
    try check(auth, user)
  }

  /// Checks a read at the moment it is served. As etcd 3.4: etcdserver/v3_server.go, doSerialize.
  package func requireRights(toRead query: ReadQuery, _ call: ServerCall) throws(RPCStatus) {
    let user = try credential(of: call) ?? .nobody
    switch query {
    case .range(let range):
      try auth.checkRead(user, key: range.key, rangeEnd: range.rangeEnd)
    case .txn(let txn): try auth.check(user, txn, stateMachine.store)
    }
  }

  package func requireRights(toWatch request: WatchCreateRequest, _ call: ServerCall) throws(RPCStatus)
    -> Credential
  {
    let user: Credential = try credential(of: call) ?? .nobody
    // An empty key means the smallest key.
    try auth.checkRead(user, key: request.key.isEmpty ? [0] : request.key, rangeEnd: request.rangeEnd)
    return user
  }

  package func standingAccess(of user: inout Credential?, _ call: ServerCall) -> StandingAccess {
    // Since the call began, a certificate may have been revoked, or the user of a proxy's client may have become root.
    if isEnabled, case .certified(let holder) = call.identity, let refusal = refusal(of: holder) {
      return .refused(refusal)
    }
    if user == nil { user = try? credential(of: call) }
    let hasToken: Bool = if case .token = call.identity { true } else { false }
    return auth.standingAccess(of: user, byPassword: hasToken)
  }

  /// The header of a proposal, with the name of its caller.
  /// As etcd 3.4: etcdserver/v3_server.go, processInternalRaftRequestOnce.
  package func proposalHeader(
    id: UInt64, _ body: InternalRaftRequest.Body, _ call: ServerCall
  ) throws(RPCStatus) -> RequestHeader {
    var header = RequestHeader(id: id)
    guard isEnabled else { return header }
    if case .authenticate = body { return header }
    let user = try credential(of: call)
    // Every member checks again when it applies the entry; this check keeps refused requests out of the log. It is the only one
    // for ranges in transactions: members of 3.4 check those only where they propose them.
    try stateMachine.permit(body, by: user ?? .nobody)
    guard let user else { return header }
    header.username = user.user
    header.authRevision = user.revision
    return header
  }
}
