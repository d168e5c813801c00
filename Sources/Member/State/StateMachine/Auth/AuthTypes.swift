import EtcdBase
import EtcdWire

/// A user, and the auth revision at which the member verified the user.
///
/// The header of each entry carries it, so that every member decides alike. As etcd 3.4: auth/store.go, AuthInfo.
package struct Credential: Hashable, Sendable {
  package var user: String
  package var revision: UInt64
  package init(user: String, revision: UInt64) {
    self.user = user
    self.revision = revision
  }

  /// A request without a user.
  package static let nobody = Credential(user: "", revision: 0)
}

/// How a member recognises a user who has signed in.
package enum TokenKind: Sendable {
  /// Kept in memory, and forgotten if unused for this long.
  case simple(ttl: TimeSpan)
  /// Signed by the member that replies. Nothing is kept.
  case signed
  /// There are no tokens.
  case none
}

/// Hashes a new password. Entries of members of 3.4 carry the password itself.
package typealias PasswordHasher = @Sendable (_ password: String) -> Bytes?

/// A reply of the Auth service. All have the same header.
package protocol AuthReply: WireMessage {
  var header: ResponseHeader? { get set }
}

extension AuthEnableResponse: AuthReply {}
extension AuthDisableResponse: AuthReply {}
extension AuthStatusResponse: AuthReply {}
extension AuthUserAddResponse: AuthReply {}
extension AuthUserGetResponse: AuthReply {}
extension AuthUserDeleteResponse: AuthReply {}
extension AuthUserChangePasswordResponse: AuthReply {}
extension AuthUserGrantRoleResponse: AuthReply {}
extension AuthUserRevokeRoleResponse: AuthReply {}
extension AuthUserListResponse: AuthReply {}
extension AuthRoleAddResponse: AuthReply {}
extension AuthRoleGetResponse: AuthReply {}
extension AuthRoleListResponse: AuthReply {}
extension AuthRoleDeleteResponse: AuthReply {}
extension AuthRoleGrantPermissionResponse: AuthReply {}
extension AuthRoleRevokePermissionResponse: AuthReply {}
extension AuthenticateResponse: AuthReply {}
