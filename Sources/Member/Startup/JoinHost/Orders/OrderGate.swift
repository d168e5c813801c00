import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdHTTP
import EtcdJoin
import EtcdJoinSecret
import EtcdMonitoring
import EtcdTLS
import EtcdTelemetry

/// Calls its closure if a request has root's credentials, and refuses the request otherwise.
package typealias RootCheck = (PageRequest, @escaping () -> Void) -> Void

/// Decides who may give recovery orders: the holder of the join secret, of a peer certificate, or of root's credentials.
struct OrderGate {
  /// Nil without a secret.
  let credentials: JoinCredentials?
  private(set) var challenge: String = ""
  private let verifiesPeers: Bool
  /// With a shared CA, nothing else tells a peer's certificate from a client's.
  private let needsHosts: Bool
  private let requireRoot: RootCheck?

  /// - Parameter requireRoot: nil if the process has no open store, and so no users.
  init(_ settings: Settings, requireRoot: RootCheck?) throws {
    credentials =
      settings.join.secretFile.isEmpty
      ? nil
      : try JoinCredentials(forOrders: settings.join.secretFile, trustedFile: settings.join.trustedSecretFile)
    verifiesPeers = !settings.peerTLS.trustedCAFile.isEmpty
    needsHosts =
      settings.peerTLS.allowedCommonNames.isEmpty && settings.peerTLS.outgoingCertificateFile.isEmpty
      && !settings.peerTLS.skipsNameCheck
    self.requireRoot = requireRoot
    renewChallenge()
  }

  mutating func renewChallenge() { challenge = hex(secureRandomBytes(16)) }

  /// False if the request was refused. Go's proxy forwards any path, under its own certificate.
  func isDirect(_ exchange: Exchange, isPeerPort: Bool) -> Bool {
    guard isPeerPort || exchange.isOnClientPort else {
      PlainText.notFound(exchange)
      return false
    }
    guard exchange.isForwarded || exchange.headers.contains("origin") else { return true }
    PlainText.reply(
      exchange, 403, "recovery commands must go directly to a member, not through a proxy or a browser\n")
    return false
  }

  /// For a command without a body, whose signature covers its target. A GET gets the challenge. True for a PUT that is to be carried out;
  /// any other request has its reply.
  mutating func admitsCommand(_ request: PageRequest, target: String, isPeerPort: Bool) -> Bool {
    guard isDirect(request.exchange, isPeerPort: isPeerPort) else { return false }
    var isAdmitted: Bool = false
    switch request.exchange.method {
    case .get:
      var reply = RecoveryReply()
      reply.challenge = challenge
      request.reply(200, reply.json)
    case .put: admit(request, target.bytes, isPeerPort: isPeerPort) { isAdmitted = true }
    default: PlainText.methodNotAllowed(request.exchange, allow: "GET, PUT")
    }
    if isAdmitted { renewChallenge() }
    return isAdmitted
  }

  /// Calls `serve`, or refuses the request.
  func admit(_ request: PageRequest, _ body: Bytes, isPeerPort: Bool, _ serve: @escaping () -> Void) {
    let exchange = request.exchange
    let hasCertificate = isPeerPort && verifiesPeers && exchange.connection?.certificateName != nil
    if hasCertificate, exchange.connection?.certificateNamesHosts == true || !needsHosts { return serve() }
    let signatures = exchange.headers.values(RecoveryOrder.signatureField)
    if let credentials, !signatures.isEmpty {
      if credentials.verifies(signatures, of: body, replyingTo: challenge.bytes) { return serve() }
      return PlainText.reply(
        exchange, 403, "the join secret differs, or another recovery command ran at the same time\n")
    }
    if hasCertificate {
      return PlainText.reply(
        exchange, 401,
        "the certificate lists no address or host name, so it is not accepted as that of a peer\n")
    }
    if let requireRoot, !isPeerPort { return requireRoot(request, serve) }
    PlainText.reply(
      exchange, 401,
      isPeerPort
        ? "the peer port does not check users\n" : "this process has no open store, so it cannot check users\n")
  }
}
