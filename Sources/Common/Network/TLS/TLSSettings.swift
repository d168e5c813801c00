/// An operator's settings for TLS. As etcd 3.4: pkg/transport/listener.go, TLSInfo.
package struct TLSSettings: Equatable, Sendable {
  package var certFile = ""
  package var keyFile = ""
  /// Read again when the file changes. Empty for the system's CAs, which are not.
  package var trustedCAFile = ""
  package var clientCertAuth = false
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

  /// True without a certificate and key.
  package var isEmpty: Bool { certFile.isEmpty && keyFile.isEmpty }
}
