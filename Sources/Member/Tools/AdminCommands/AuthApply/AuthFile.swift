import EtcdBase
import EtcdTLS
import EtcdWire

/// The users and roles that `auth apply` establishes.
struct AuthFile {
  struct Role {
    var name: AuthName
    var permissions: [Permission]
  }

  struct User {
    var name: AuthName
    /// Nil for a user who authenticates only with a certificate.
    var password: Secret?
    var roles: [AuthName]
    /// The file and line of `roles`, for errors.
    var place: String
  }

  /// Nil leaves the state as it is.
  var isEnabled: Bool?
  var roles: [Role] = []
  var users: [User] = []

  func password(of name: AuthName) -> Secret? { users.first { $0.name == name }?.password }
}

/// The name of a user or role. Members compare names as bytes, whereas `String` treats two encodings of an accent as equal.
struct AuthName: Hashable, Comparable, CustomStringConvertible {
  static let root: AuthName = AuthName("root")
  private let bytes: Bytes

  init(_ text: String) { bytes = text.bytes }

  var text: String { String(utf8: bytes) }
  var description: String { goQuoted(bytes) }

  static func < (a: AuthName, b: AuthName) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
}

extension Permission {
  package func hasRange(of other: Permission) -> Bool { key == other.key && rangeEnd == other.rangeEnd }
}
