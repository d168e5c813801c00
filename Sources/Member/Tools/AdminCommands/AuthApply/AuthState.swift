import EtcdWire

/// The users and roles of a cluster, as far as the API shows them.
struct AuthState {
  /// How a user's password compares with the one in the file.
  enum Password {
    /// Authentication is disabled, or the file has no password to try.
    case unknown
    case matches
    case differs
    /// The user was created without a password. Members accept a password change for such a user, but it has no effect.
    case impossible
  }

  struct User {
    var roles: [AuthName] = []
    var password: Password = .unknown
  }

  var isEnabled: Bool = false
  var roles: [AuthName: [Permission]] = [:]
  var users: [AuthName: User] = [:]
  /// The user that the command acts as; nil if that is unknown.
  var caller: AuthName?
}
