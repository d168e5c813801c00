import CEtcdShim
import EtcdBase
import Glibc

/// The key pair for `--auto-tls` and `--peer-auto-tls`. As etcd 3.4: pkg/transport/listener.go, SelfCert.
package enum SelfSigned {
  /// The settings for the pair in `directory`. Creates the pair if there is none: ECDSA P-521, `O=etcd`.
  ///
  /// - Parameters:
  ///   - hosts: names or addresses without port.
  ///   - years: how long a new pair is valid.
  package static func settings(
    in directory: String, hosts: [String], forClientsToo: Bool, years: Int = 1
  ) throws(TLSError) -> TLSSettings {
    var settings = files(in: directory)
    settings.isSelfSigned = true
    if access(settings.certFile, F_OK) == 0, access(settings.keyFile, F_OK) == 0 { return settings }
    try makeDirectories(directory)
    let made: GeneratedPair = try GeneratedPair(
      curve: "P-521", hosts: hosts, forClientsToo: forClientsToo, validSeconds: years * 365 * 24 * 3600)
    try write(made.certificatePEM, to: settings.certFile, mode: 0o644)
    try write(made.keyPEM, to: settings.keyFile, mode: 0o600)
    return settings
  }

  /// The paths of the pair in `directory`, which may not exist yet.
  package static func files(in directory: String) -> TLSSettings {
    TLSSettings(certFile: "\(directory)/cert.pem", keyFile: "\(directory)/key.pem")
  }

  private static func makeDirectories(_ path: String) throws(TLSError) {
    var made = path.hasPrefix("/") ? "/" : ""
    for part in path.split(separator: "/") {
      made += part
      if mkdir(made, 0o700) != 0, errno != EEXIST { throw TLSError("mkdir \(made): \(systemText(errno))") }
      made += "/"
    }
  }

  private static func write(_ bytes: Bytes, to path: String, mode: mode_t) throws(TLSError) {
    let descriptor = cshim_open(path, O_WRONLY | O_CREAT | O_TRUNC, mode)
    guard descriptor >= 0 else { throw TLSError("open \(path): \(systemText(errno))") }
    defer { close(descriptor) }
    guard Glibc.write(descriptor, bytes, bytes.count) == bytes.count, fsync(descriptor) == 0 else {
      throw TLSError("write \(path): \(systemText(errno))")
    }
  }
}
