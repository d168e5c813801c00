import Base
import HTTP

/// Checks names and passwords that come with plain HTTP requests.
protocol PasswordChecks: AnyObject {
  /// Checks a password against a user's stored hash; `hash` is nil for an unknown user. `done` may be called at once, and is
  /// not called when the client has gone.
  func checkPassword(
    _ password: String, of user: String, hash: Bytes?, for exchange: Exchange,
    _ done: @escaping (PasswordVerdict) -> Void)
  /// Checks that this is a user of v3 with the role root.
  func checkRootPassword(
    _ credentials: BasicCredentials, for exchange: Exchange, _ done: @escaping (PasswordVerdict) -> Void)
}

extension Authorizer: PasswordChecks {}
