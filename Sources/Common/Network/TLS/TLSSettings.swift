import EtcdBase

/// An operator's settings for TLS. As etcd 3.4: pkg/transport/listener.go, TLSInfo.
package struct TLSSettings: Equatable, Sendable {
  package var certFile = ""
  package var keyFile = ""
  /// Read again when the file changes. Empty for the system's CAs, which are not.
  package var trustedCAFile = ""
  /// The content of the three files, for certificates that exist only in memory.
  package struct Material: Equatable, Sendable {
    package let certificatePEM: Bytes
    package let keyPEM: Bytes
    package let trustedPEM: Bytes

    /// For a client that shows no certificate.
    package var withoutKeyPair: Material { Material(certificatePEM: [], keyPEM: [], trustedPEM: trustedPEM) }
  }
  /// Replaces the three files.
  package var material: Material?
  package var clientCertAuth = false
  /// What a server that verifies its clients asks of their certificates.
  package enum ClientCertificate: Sendable {
    case required
    /// A missing one is accepted, but an invalid one fails the handshake.
    case optional
    /// An invalid one is accepted too. Only `TLSSession.isPeerVerified` tells the clients apart.
    case advisory
  }
  package var clientCertificate: ClientCertificate = .required
  /// The revocation lists, in DER or PEM. Read again when the file changes.
  package var crlFile = ""
  /// The files of a member's client port for its peer port, and the reverse.
  package struct OtherPort: Equatable, Sendable {
    package let trustedCAFile: String
    package let crlFile: String

    package init(trustedCAFile: String, crlFile: String) {
      self.trustedCAFile = trustedCAFile
      self.crlFile = crlFile
    }
  }
  /// Its revocation lists also apply to the certificates that its CAs have issued.
  package var otherPort: OtherPort?
  /// The common names of which a peer's certificate must have one; empty for any. Cannot be combined with `allowedHostnames`.
  package var allowedCNs: [String] = []
  /// The names or addresses of which a peer's certificate must be valid for one.
  package var allowedHostnames: [String] = []
  /// Clients only: do not verify the server's certificate.
  package var insecureSkipVerify = false
  /// Clients only: the name to verify instead of the one dialled.
  package var serverName = ""
  /// Clients only: a second name that is accepted if the host was dialled by name.
  package var alternativeName = ""
  /// Client: a name that all servers share. Unlike `alternativeName`, it is also accepted from a server that is dialed by its address.
  /// Server: a client with this name may read the member list from any address.
  package var sharedName: String = ""
  /// Names as in `--cipher-suites`; empty for OpenSSL's own choice. TLS 1.3 chooses for itself.
  package var cipherSuites: [String] = []
  /// `SelfSigned` created the pair. Clients that use it trust any server.
  package var isSelfSigned = false
  /// Refuses to start a client whose certificate has a common name (etcdctl's and the proxy's own).
  package var requiresEmptyCN = false
  /// The versions that can be set. Older ones are never used.
  package enum Version: Sendable { case tls12, tls13 }
  package var minVersion = Version.tls12
  /// Nil for no limit.
  package var maxVersion: Version?
  /// Protocols for ALPN, the preferred first.
  package var protocols = ["h2", "http/1.1"]

  package init(certFile: String = "", keyFile: String = "", trustedCAFile: String = "") {
    self.certFile = certFile
    self.keyFile = keyFile
    self.trustedCAFile = trustedCAFile
  }

  package init(_ directory: CertificateDirectory) {
    self.init(certFile: directory.certFile, keyFile: directory.keyFile, trustedCAFile: directory.caFile)
  }

  /// True without a certificate and key.
  package var isEmpty: Bool { certFile.isEmpty && keyFile.isEmpty && material?.keyPEM.isEmpty != false }

  package var isClientCertificateOptional: Bool {
    get { clientCertificate != .required }
    set { clientCertificate = newValue ? .optional : .required }
  }

  /// Clients: accepts a server with `ClusterSecrets.memberName` at any address.
  ///
  /// - Parameter only: no other name is accepted, not even that of the dialed host.
  package mutating func acceptMemberName(only: Bool) {
    if only { serverName = ClusterSecrets.memberName } else { sharedName = ClusterSecrets.memberName }
  }
}
