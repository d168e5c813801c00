/// Where a proxy's certificate comes from, which decides how it recognizes the members, and they it.
package enum ProxyCertificate: Sendable, Equatable {
  /// The flags that name single files, if any.
  case flags
  /// `--certs-dir`, before its files are read, or with an external CA.
  case directory(mayForwardIdentity: Bool)
  /// `--certs-dir` with the files of `etcdctl cert --proxy`. The proxy has a user of its own.
  case issued
  /// A standby makes its certificates from the join secret.
  case standby

  /// Members recognize the proxy without `--identity-proxies`.
  package var isFromSecret: Bool { self == .issued || self == .standby }
}
