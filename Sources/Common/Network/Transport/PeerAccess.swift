import EtcdBase
import EtcdHTTP
import EtcdTLS

/// Knows the hosts of a process's peers. A peer port asks it about certificates from a CA that the client port trusts too.
package protocol PeerHosts: AnyObject {
  /// Whether the certificate covers the host of a peer.
  func recognizes(_ certificate: PeerCertificate) -> Bool
  /// A server certificate that is not recognized has sent a request for peers. Returns true if the handler does not rely on the
  /// certificate for that request.
  func admitsStranger(_ exchange: Exchange) -> Bool
}

/// What a connection may request, according to its certificate. Only peer ports limit that.
///
/// Proxies read the member list, and anyone whose certificate is valid may do that. For all else the caller must be a peer:
/// - It must connect from an address that its certificate covers. `Handshake` lets in others only with the certificate for `--join`.
/// - If clients have certificates from the same CA, it must have `serverAuth`, and cover one of the `PeerHosts`.
///
/// At a port with a `PeerGate`, a caller that has not proved the secret may request more than the member list only while the gate is open.
struct PeerAccess {
  enum Level {
    case full
    case memberList
    /// `didEnter`: the client has requested more than the member list while the gate was open.
    case unproven(PeerGate, didEnter: Bool)
    /// The client has requested something else. It may be a member whose DNS record is late, or whose addition is not applied here yet,
    /// and members act on status codes (403 means "you were removed"). The connection is therefore closed without a response.
    case rejected(TLSError)
  }

  private(set) var level: Level = .full
  let certificate: VerifiedPeer?
  private let addressMismatch: TLSError?
  private let isPeerPort: Bool

  init(_ session: TLSSession?, isPeerPort: Bool, gate: PeerGate?) {
    certificate = session?.verifiedPeer
    addressMismatch = session?.addressMismatch
    self.isPeerPort = isPeerPort
    if addressMismatch != nil || isPeerPort && certificate?.isShared == true { level = .memberList }
    if let gate, session?.isPeerVerified != true { level = .unproven(gate, didEnter: false) }
  }

  /// The gate has closed behind the client.
  var isShutOut: Bool { if case .unproven(let gate, didEnter: true) = level { gate.isClosed } else { false } }

  var isLimited: Bool { if case .full = level { false } else { true } }

  /// If it returns false, the exchange is finished. At the level `rejected`, the connection must be closed in place of the next flush.
  mutating func admits(_ exchange: Exchange, _ sources: [any PeerHosts]) -> Bool {
    switch level {
    case .full: return true
    case .memberList where Self.isProxySurvey(exchange), .unproven where Self.isProxySurvey(exchange):
      return true
    case .unproven(let gate, _) where gate.isClosed:
      Self.refuseUnproven(exchange)
      return false
    case .unproven(let gate, _):
      level = .unproven(gate, didEnter: true)
      return true
    case .memberList:
      guard let error = objection(sources) else {
        level = .full
        return true
      }
      let mayBePeer: Bool = addressMismatch == nil && certificate?.allows(.server) == true
      if mayBePeer, sources.contains(where: { $0.admitsStranger(exchange) }) { return true }
      level = .rejected(error)
    case .rejected: break
    }
    exchange.respond(421)
    return false
  }

  /// Why the client is no peer; nil if it is one, or need not be one.
  ///
  /// - Parameter sources: empty while the process does not know its peers. It then reports nothing but its status.
  func objection(_ sources: [any PeerHosts]) -> TLSError? {
    if let addressMismatch { return addressMismatch }
    guard isPeerPort, let certificate, certificate.isShared else { return nil }
    let isServer: Bool = certificate.allows(.server)
    if isServer, sources.isEmpty || sources.contains(where: { $0.recognizes(certificate.names) }) { return nil }
    return TLSError(
      "the certificate \(goQuoted(certificate.names.commonName)) is not that of a peer",
      explanation: "clients have certificates from the same CA, and this one "
        + (isServer ? "covers no member's peer host" : "lacks serverAuth")
        + ". If it does belong to a member, name the members in --peer-cert-allowed-cn or --peer-cert-allowed-hostname"
    )
  }

  private static func refuseUnproven(_ exchange: Exchange) {
    let permissionDenied: Int = 7
    if exchange.isGRPC { return exchange.replyError(permissionDenied, PeerGate.closedText) }
    exchange.respond(
      PeerGate.closedStatus, ["content-type": "text/plain; charset=utf-8"],
      body: (PeerGate.closedText + "\n").bytes)
  }

  /// A request that names a member as its sender can also announce that member's history.
  private static func isProxySurvey(_ exchange: Exchange) -> Bool {
    exchange.method == .get && ["/members", History.path, "/version"].contains(exchange.path)
      && !exchange.headers.contains("x-server-from")
  }
}

extension PeerCertificate {
  /// Whether a client that dials the URL would accept the certificate's names.
  package func covers(_ url: EndpointURL) -> Bool {
    isGood(for: url.scheme.isUnix ? "localhost" : withoutZone(url.host))
  }
}
