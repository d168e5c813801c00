import EtcdBase
import Glibc

/// The variables of a child, as `NAME=value`. They are bytes, because a value need not be UTF-8.
struct ChildEnvironment {
  /// The endings of those of our variables that hold a credential or say where one is.
  private static let credentialEndings: [String] = [
    "_USER", "_USERNAME", "_PASSWORD", "_PASSWORD_FILE", "_SECRET", "_SECRET_FILE", "_TOKEN", "_KEY",
    "_KEY_FILE", "_CERT",
    "_CERT_FILE", "_CERTS_DIR",
  ]
  /// These name a key of the store.
  private static let exceptions: Set<String> = ["ETCD_LOCK_KEY", "ETCD_WATCH_KEY", "ETCDCTL_WATCH_KEY"]

  let added: [Bytes]
  let entries: [Bytes]

  init(_ changes: [String: Bytes?], keepsCredentials: Bool) {
    added = changes.compactMap { name, value in value.map { "\(name)=".bytes + $0 } }
    let inherited: [Bytes] = (0...).prefix { environ[$0] != nil }.compactMap { place in
      environ[place].map { Bytes(UnsafeRawBufferPointer(start: $0, count: strlen($0))) }
    }
    entries =
      inherited.filter { entry in
        let name = String(utf8: entry.prefix { $0 != UInt8(ascii: "=") })
        return !changes.keys.contains(name) && (keepsCredentials || !Self.isCredential(name))
      } + added
  }

  static func isCredential(_ name: String) -> Bool {
    let isOurs: Bool = ["ETCD_", "ETCDCTL_", "ETCDUTL_"].contains(where: name.hasPrefix)
    return isOurs && credentialEndings.contains(where: name.hasSuffix) && !exceptions.contains(name)
  }
}
