import EtcdBase

/// Behavior of Go etcd's three proxy commands that no flag of `etcd proxy` selects. The defaults are those of `etcd proxy`.
package struct ProxyCompatibility: Sendable {
  /// For which use the files of `--cert` must be valid at the start.
  package enum CertificateCheck: Sendable { case calls, metrics }
  /// The names of the empty files that record in which modes an HTTP proxy has run on its directory.
  package enum ModeFile: String, Sendable { case readonly, writable }

  // Finding the members
  /// No flag names the cluster, so the peers in the data directory apply, whichever flags have saved them.
  package var usesSavedPeers: Bool = false
  /// The member list replaces the endpoints instead of adding to them.
  package var syncsEndpoints: Bool = false
  /// Whether the endpoints in SRV records must show a valid certificate before they are used. Nil leaves that to the TLS settings.
  package var checksRecords: Bool?
  /// What `--join` means on a member's command line, where the peer flags supply the port and the scheme of a name.
  package var joinTarget: JoinTarget?

  // Members
  package var certificateCheck: CertificateCheck = .calls
  package var limitsMemberCiphers: Bool = true
  /// The dial timeout applies to HTTP/2 connections too.
  package var sharesDialTimeout: Bool = true

  // Clients
  package var servesKeys: Bool = true
  /// A listen address is replaced by its IP address even if its host is `localhost`.
  package var resolvesListenHost: Bool = false
  /// With ordered reads, clients wait in the backlog for the first read instead of being refused.
  package var bindsEarly: Bool = false
  /// Replaces `maxRequestBytes` for gRPC.
  package var grpcRequestBytes: Int?
  /// The only member that gRPC clients are told of.
  package var listedAddress: String?
  /// Where the data directory keeps the key pair of `--auto-tls`.
  package var pairFolder: String?
  /// Nil unless the directory can start the proxy without its flag.
  package var modeFile: ModeFile?

  package var wording: ProxyWording = ProxyWording()

  package init() {}
}

/// The log lines and flag names by which Go's commands are known to scripts and operators.
package struct ProxyWording: Sendable {
  /// Each has its own lines about the state of an endpoint.
  package enum Style: Sendable { case httpProxy, grpcProxy, gateway }

  /// Nil selects one by `ProxySettings.isTCP`.
  package var style: Style?
  package var logPackage: String = "etcdmain"
  /// The package that logs the problems of client connections.
  package var portsPackage: String?
  /// The reason for a failed start goes to the log instead of the standard error.
  package var logsFailure: Bool = false
  package var linesAtLaunch: [ConfigNote] = []
  package var linesAtListening: [ConfigNote] = []
  package var linesAtStart: [ConfigNote] = []
  package var memberCertificate: CertificateFlag = CertificateFlag("--cert")
  package var peerCertificate: CertificateFlag = CertificateFlag("--peer-cert-file")
}
