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

  let added: [Bytes]
  let entries: [Bytes]

  init(_ changes: [String: Bytes?], _ traits: ChildTraits) {
    added = changes.compactMap { name, value in value.map { "\(name)=".bytes + $0 } }
    let inherited: [Bytes] = (0...).prefix { environ[$0] != nil }.compactMap { place in
      environ[place].map { Bytes(UnsafeRawBufferPointer(start: $0, count: strlen($0))) }
    }
    entries =
      inherited.filter { entry in
        let name = String(utf8: entry.prefix { $0 != UInt8(ascii: "=") })
        return !changes.keys.contains(name) && !Self.isWithheld(name, traits)
      } + added
  }

  private static func isWithheld(_ name: String, _ traits: ChildTraits) -> Bool {
    guard !traits.contains(.keepsCredentials) else { return false }
    // Of a server's variables, the tools read only the secrets. The others may be the child's own.
    let isOurs: Bool =
      name.hasPrefix("ETCD_")
      ? traits.contains(.ofServer) || name.hasSuffix("_SECRET_FILE")
      : ["ETCDCTL_", "ETCDUTL_"].contains(where: name.hasPrefix)
    return isOurs && credentialEndings.contains(where: name.hasSuffix) && !name.hasSuffix("_WATCH_KEY")
  }
}
