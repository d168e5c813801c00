import EtcdBase
import EtcdDiagnosis

/// Decides when to warn of the end of a certificate: at each step of its urgency, and once a day after its end. A process that has
/// just started warns at once.
package struct ExpiryWarnings {
  private static let day: Int64 = 24 * 3600

  /// The last warning about each certificate.
  private var said: [CertificateFacts: Stage] = [:]

  private struct Stage: Equatable {
    var urgency: CertificateFacts.Urgency
    /// Whole days since the end.
    var daysOver: Int64
  }

  package init() {}

  /// Logs the warnings that are due at `now`, in seconds since 1970. `owners` names the member of each certificate that a peer presented.
  package mutating func warn(
    of certificates: [CertificateFacts], owners: [CertificateFacts: String] = [:], now: Int64, log: Log
  ) {
    for certificate in due(certificates, now: now) {
      guard let finding = certificate.finding(member: owners[certificate] ?? "", at: now) else { continue }
      log(.warning, (finding.member.isEmpty ? "" : "member \(finding.member): ") + finding.line)
    }
  }

  /// Returns those of which to warn now, in seconds since 1970.
  mutating func due(_ certificates: [CertificateFacts], now: Int64) -> [CertificateFacts] {
    let former = said
    // A renewed certificate is another one.
    said = [:]
    return certificates.filter { certificate in
      guard let urgency = certificate.urgency(at: now) else { return false }
      let stage = Stage(urgency: urgency, daysOver: max(0, now - certificate.end) / Self.day)
      defer { said[certificate] = stage }
      return former[certificate] != stage && said[certificate] == nil
    }
  }
}
