import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdTLS
import EtcdTelemetry
import EtcdTransport

/// Warns before a proxy's certificates or their CAs expire, and reports the expiration times. It runs until it is released.
///
/// Create it after the listeners, which generate the certificate of `--auto-tls`.
package final class CertificateWatch {
  private let loop: EventLoop
  private let log: Log
  /// These reload changed files as the contexts of connections do, and keep the previous certificate while a new one is unusable.
  private let contexts: [(CertificateUse.Purpose, TLSContext?)]
  private var warnings: ExpiryWarnings = ExpiryWarnings()
  private var timer: Timer?

  package init(_ loop: EventLoop, _ uses: [CertificateUse], log: Log) {
    self.loop = loop
    self.log = log
    contexts = uses.map { ($0.purpose, $0.load()) }
    guard contexts.contains(where: { $0.1 != nil }) else { return }
    warn()
    timer = Timer(loop, every: Limits.Server.certificateCheckInterval) { [unowned self] in warn() }
  }

  /// The name differs from the member's metric, because a proxy's `/metrics` can include a member's metrics.
  package func appendMetrics(to page: inout MetricsText) {
    page.begin(
      "etcd_proxy_certificate_expiry_timestamp_seconds", .gauge,
      "Expiry time, as Unix time, of this proxy's certificates and its CA certificates.")
    page.samples(expiryOf: CertificateFacts.all(in: contexts))
  }

  private func warn() {
    warnings.warn(of: CertificateFacts.all(in: contexts), now: loop.wallSeconds, log: log)
  }
}
