import EtcdBase
import EtcdMVCC
import EtcdV2Tree
import EtcdWire

extension AuthUser {
  /// Ignores the order of roles, whether default options are stored, and the password, which each member salts if it came as clear text.
  var digest: UInt64 {
    let roles: UInt64 = Set(roles.map(\.comparableBytes)).reduce(0) { $0 &+ mixed(checksum($1), 0) }
    let name: Int64 = checksum(String(utf8: name).comparableBytes)
    return mixed(name << 1 | (options?.noPassword == true ? 1 : 0), Int64(bitPattern: roles))
  }
}

extension AuthRole {
  /// A hash of the ranges that the role may read and write. Go sorts more than twelve permissions with an unstable algorithm, and the order
  /// decides whether a repeated grant changes a permission or adds a second one. So neither the order nor repetitions count.
  var digest: UInt64 {
    var grants: Set<UInt64> = []
    for permission in keyPermission {
      let range: Int64 = checksum(permission.key) << 32 | checksum(permission.rangeEnd)
      // An unknown type counts as both, which keeps the hash equal in all releases. It grants neither.
      if permission.permType != .write { grants.insert(mixed(range, 0)) }
      if permission.permType != .read { grants.insert(mixed(range, 1)) }
    }
    return mixed(~checksum(String(utf8: name).comparableBytes), Int64(bitPattern: grants.reduce(0, &+)))
  }
}

private func checksum(_ bytes: Bytes) -> Int64 { Int64(CRC32C.of(bytes)) }
