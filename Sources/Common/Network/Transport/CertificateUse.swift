import EtcdSettings
import EtcdTLS

/// A key pair and a CA file, either of which may be absent, and what a program uses them for.
package struct CertificateUse: Sendable {
  package enum Purpose: Sendable { case servingClients, servingPeers, callingMembers, callingPeers }

  package let purpose: Purpose
  private let files: TLSSettings
  private let flag: CertificateFlag

  package init(_ purpose: Purpose, _ files: TLSSettings, _ flag: CertificateFlag) {
    self.purpose = purpose
    self.files = files
    self.flag = flag
  }

  /// Loads the files for inspection, not for connections. Nil if there are none, or if they cannot be used.
  package func load() -> TLSContext? {
    if files.isEmpty, files.trustedCAFile.isEmpty { return nil }
    var files = files
    // Avoids loading the system's CAs.
    files.insecureSkipVerify = true
    return try? TLSContext(.client, files)
  }

  /// Why the certificate does not fit its purpose, and the remedy. Nil if it fits. That is only a warning, because the remote side may
  /// not verify the certificate.
  package var misuse: String? {
    let isServer = purpose == .servingClients || purpose == .servingPeers
    guard load()?.lacksUsage(for: isServer ? .server : .client) == true else { return nil }
    let usage = isServer ? "serverAuth" : "clientAuth"
    let remedy =
      flag.separate.map { "both serverAuth and clientAuth, or add a client certificate with \($0)" } ?? usage
    return "the certificate \(files.certFile) (\(flag.name)) lacks the extended key usage \(usage), "
      + "so \(verifiers) will reject it. Use a certificate with \(remedy)"
  }

  private var verifiers: String {
    switch purpose {
    case .servingClients: "clients"
    case .servingPeers: "other members"
    case .callingMembers: "members that require client certificates"
    case .callingPeers: "peer ports that require client certificates"
    }
  }
}

extension TLSFiles {
  package var serving: TLSSettings {
    TLSSettings(certFile: certificateFile, keyFile: keyFile, trustedCAFile: trustedCAFile)
  }
  /// The key pair and the CA file for connections that this program opens.
  package var outgoing: TLSSettings { outgoingFiles.serving }
}
