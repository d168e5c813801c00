import EtcdBase
import Glibc

/// The one certificate of a run with tenants, in which members must recognize the proxies by their common name.
///
/// Keys and signatures of Ed25519 have fixed lengths, so a run does not depend on them or on the random numbers of OpenSSL.
enum Certificate {
  static let commonName: String = "etcd-proxy"
  static let path: String = "/etc/simulated/etcd.crt"
  static let keyPath: String = "/etc/simulated/etcd.key"
  /// The members' client port with TLS.
  static let port: UInt16 = 2381

  /// The contents by path.
  static let files: [String: String] = {
    let command =
      "openssl req -x509 -newkey ed25519 -nodes -subj /CN=\(commonName) -set_serial 1 -days 36500 -keyout - 2> /dev/null"
    guard let pipe = popen(command, "r") else { broken("cannot run openssl") }
    var bytes = Bytes(repeating: 0, count: 4_096)
    let count = fread(&bytes, 1, bytes.count, pipe)
    invariant(pclose(pipe) == 0, "the simulator needs the program openssl")
    let start = bytes.offset(of: "-----BEGIN CERTIFICATE".bytes) ?? 0
    return [keyPath: String(utf8: bytes[..<start]), path: String(utf8: bytes[start..<count])]
  }()
}
