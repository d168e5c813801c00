/// TLS settings of one side: towards clients, or between members.
package struct TLSFiles: Hashable, Sendable {
  package var certificateFile = ""
  package var keyFile = ""
  package var trustedCAFile = ""
  package var revocationFile = ""
  package var requiresClientCertificate = false
  /// For connections that this program opens. Empty: the pair above.
  package var outgoingCertificateFile = ""
  package var outgoingKeyFile = ""
  /// A client certificate must carry one of these names. Empty accepts all.
  package var allowedHostnames: [String] = []
  package var allowedCommonNames: [String] = []
  /// Create a self-signed certificate in the data directory if no files are given.
  package var isAutomatic = false
  /// Do not compare a peer's address with the names in its certificate.
  package var skipsNameCheck = false

  package init() {}

  /// True if neither certificate nor key is set. As etcd 3.4: transport.TLSInfo.Empty.
  package var isEmpty: Bool { certificateFile.isEmpty && keyFile.isEmpty }

  /// For peers: the operator has said which certificates belong to members, or has given members a client certificate that need not
  /// look like a server's.
  package var identifiesPeers: Bool {
    !allowedCommonNames.isEmpty || !allowedHostnames.isEmpty || !outgoingCertificateFile.isEmpty
  }

  /// Only the key pair and the CA file for connections that this program opens.
  package var outgoingFiles: TLSFiles {
    let isShared: Bool = outgoingCertificateFile.isEmpty
    var files = TLSFiles()
    files.certificateFile = isShared ? certificateFile : outgoingCertificateFile
    files.keyFile = isShared ? keyFile : outgoingKeyFile
    files.trustedCAFile = trustedCAFile
    return files
  }

  /// Which of a member's flags with this prefix names the certificate for outgoing connections.
  package func certificateFlag(prefix: String) -> CertificateFlag {
    guard outgoingCertificateFile.isEmpty else { return CertificateFlag(prefix + "client-cert-file") }
    return CertificateFlag(
      prefix + "cert-file", separate: "\(prefix)client-cert-file and \(prefix)client-key-file")
  }
}

/// How a message refers to the flag of a certificate.
package struct CertificateFlag: Sendable {
  package let name: String
  /// The flags that would give outgoing connections a key pair of their own.
  package let separate: String?

  package init(_ name: String, separate: String? = nil) {
    self.name = name
    self.separate = separate
  }
}

/// The TLS settings that apply to all ports of a program.
package struct TLSOptions: Sendable {
  /// IANA names, best first. Empty: the TLS library chooses.
  package var cipherSuites: [String] = []
  package var minVersion: String = ""
  package var maxVersion: String = ""
  /// Years that a certificate of `--auto-tls` is valid.
  package var selfSignedYears: Int = 0

  package init() {}
}
