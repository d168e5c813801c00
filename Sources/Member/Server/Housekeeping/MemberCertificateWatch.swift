import EtcdBase
import EtcdCertificateExpiry
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdPeers
import EtcdStateMachine
import EtcdTLS
import EtcdTelemetry
import EtcdTransport

/// Knows when the certificates end that this member depends on: its own, those of the authorities, and those of the other members.
/// Warns in time.
final class MemberCertificateWatch {
  private let client: TLSContext?
  private let peers: PeerTLS
  private let transport: PeerTransport
  private let membership: ClusterMembership
  private let loop: EventLoop
  private let log: Log
  private var warnings = ExpiryWarnings()
  /// The certificates that other members have shown.
  private var looks: [MemberID: Look] = [:]
  private var probes: [MemberID: CertificateProbe] = [:]
  private var timer: Timer?

  private struct Look {
    var certificate: CertificateFacts?
    /// When to look again.
    var next: Instant
  }

  init(_ member: MemberContext, _ tls: MemberTLS, _ transport: PeerTransport) {
    client = tls.clients
    peers = tls.peers
    self.transport = transport
    membership = member.stateMachine.membership
    loop = member.loop
    log = member.log
  }

  func start() {
    guard client != nil || peers.client != nil else { return }
    warn()
    timer = Timer(loop, every: Limits.Server.certificateCheckInterval) { [unowned self] in
      lookAtOthers()
      warn()
    }
  }

  func stop() {
    timer = nil
    for probe in probes.values { probe.cancel() }
    probes = [:]
  }

  // MARK: Certificates

  /// This member's certificates, and the authorities that it trusts.
  var own: [CertificateFacts] {
    CertificateFacts.all(in: [
      (.servingClients, client), (.servingPeers, peers.server), (.callingPeers, peers.client),
    ])
  }

  /// What the other members have shown, ascending by id.
  var others: [(id: MemberID, certificate: CertificateFacts)] {
    looks.sorted { $0.key < $1.key }.compactMap { id, look in look.certificate.map { (id, $0) } }
  }

  private func warn() {
    let own = own
    // Members may share one certificate.
    let others = others.filter { other in !own.contains { $0.isSame(as: other.certificate) } }
    let names = Dictionary(others.map { ($0.certificate, membership[$0.id]?.shownName ?? $0.id.hex) }) { $1 }
    warnings.warn(of: own + others.map(\.certificate), owners: names, now: loop.wallSeconds, log: log)
  }

  // MARK: Other members

  private func lookAtOthers() {
    let now = loop.now
    looks = looks.filter { transport.url(of: $0.key) != nil }
    for (id, url) in transport.activeURLs where url.scheme.isSecure {
      guard probes[id] == nil, now >= looks[id]?.next ?? now else { continue }
      probes[id] = CertificateProbe(transport.dialer, url) { [unowned self] found in
        probes[id] = nil
        let certificate = found.map { CertificateFacts(.peer, $0) } ?? looks[id]?.certificate
        looks[id] = Look(certificate: certificate, next: loop.now + Limits.Server.certificateLookInterval)
      }
    }
  }
}

extension CertificateFacts {
  fileprivate func isSame(as other: CertificateFacts) -> Bool {
    (subject, start, end) == (other.subject, other.start, other.end)
  }
}
