/// The files of `--certs-dir`. They are named as in a Kubernetes Secret.
package struct CertificateDirectory: Sendable {
  private let prefix: String

  package init(_ path: String) { prefix = path.hasSuffix("/") ? path : path + "/" }

  package var caFile: String { prefix + "ca.crt" }
  package var certFile: String { prefix + "tls.crt" }
  package var keyFile: String { prefix + "tls.key" }
}
