import EtcdDiagnosis
import EtcdTLS
import EtcdTelemetry
import EtcdTransport

extension CertificateFacts {
  package init(_ use: Use, _ validity: CertificateValidity) {
    self.init(use, subject: validity.subject, start: validity.start, end: validity.end, file: validity.file)
  }

  /// The current certificates and CAs of these contexts, without duplicates.
  package static func all(in contexts: [(CertificateUse.Purpose, TLSContext?)]) -> [CertificateFacts] {
    var found: [CertificateFacts] = []
    for case (let purpose, let context?) in contexts {
      let (own, authority): (Use, Use) =
        switch purpose {
        case .servingClients: (.server, .clientCA)
        case .callingMembers: (.client, .clientCA)
        case .servingPeers, .callingPeers: (.peer, .peerCA)
        }
      let both = [
        context.ownValidity().map { CertificateFacts(own, $0) },
        context.authorityValidity().map { CertificateFacts(authority, $0) },
      ]
      for case let certificate? in both where !found.contains(certificate) { found.append(certificate) }
    }
    return found
  }
}

extension MetricsText {
  /// Writes one sample for each use. If a use has several certificates, the first to expire counts.
  package mutating func samples(expiryOf certificates: [CertificateFacts]) {
    let ends = Dictionary(certificates.map { ($0.use, $0.end) }) { min($0, $1) }
    for (use, end) in ends.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
      let port = use == .peer || use == .peerCA ? "peer" : "client"
      sample("port=\"\(port)\",certificate=\"\(use.rawValue)\"", Double(end))
    }
  }
}
