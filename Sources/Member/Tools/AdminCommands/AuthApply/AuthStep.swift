import EtcdBase
import EtcdWire

/// One call that changes users or roles. Passwords stay in the `AuthFile`, so that a step can be printed.
enum AuthStep: Equatable, CustomStringConvertible {
  case addRole(AuthName)
  case deleteRole(AuthName)
  case grantPermission(Permission, role: AuthName)
  case revokePermission(Permission, role: AuthName)
  case addUser(AuthName)
  case deleteUser(AuthName)
  case setPassword(AuthName)
  case grantRole(AuthName, user: AuthName)
  case revokeRole(AuthName, user: AuthName)
  case enable
  case disable

  var description: String {
    switch self {
    case .addRole(let role): "add role \(role)"
    case .deleteRole(let role): "delete role \(role)"
    case .grantPermission(let permission, let role): "grant \(permission.summary) to role \(role)"
    case .revokePermission(let permission, let role): "revoke \(permission.summary) from role \(role)"
    case .addUser(let user): "add user \(user)"
    case .deleteUser(let user): "delete user \(user)"
    case .setPassword(let user): "change the password of user \(user)"
    case .grantRole(let role, let user): "grant role \(role) to user \(user)"
    case .revokeRole(let role, let user): "revoke role \(role) from user \(user)"
    case .enable: "enable authentication"
    case .disable: "disable authentication"
    }
  }
}

extension Permission {
  /// `read on prefix "/a"`
  package var summary: String {
    let key = goQuoted(self.key)
    let keys =
      switch rangeEnd {
      case []: "key \(key)"
      case RangeEnd.open: self.key == [0] ? "all keys" : "keys from \(key)"
      case RangeEnd.ofPrefix(self.key): "prefix \(key)"
      default: "range [\(key), \(goQuoted(rangeEnd)))"
      }
    return "\(permType) on \(keys)"
  }
}
