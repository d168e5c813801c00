import EtcdWire

/// The user that a client certificate names, directly or through a proxy. Whoever knows the users has to check the certificate IDs.
package struct CertifiedUser {
  /// Who vouches for the name.
  package enum Sender {
    /// The certificate's holder, a standby, or a listed proxy with `--identity-proxies-allow-root`.
    case trusted
    /// A proxy in `--identity-proxies`.
    case listedProxy
    /// A proxy whose own certificate has an ID.
    case issuedProxy(name: String, certificateID: String)
  }

  /// Empty if the certificate has no common name, or if a proxy names no user.
  package let name: String
  /// Nil unless `etcdctl cert` has issued the certificate.
  package let certificateID: String?
  package let sender: Sender

  /// The error if this user has the root role. Nil if the sender may act as root.
  package var rootRefusal: RPCStatus? {
    if name.isEmpty { return nil }
    switch sender {
    case .trusted: return nil
    case .listedProxy: return .forwardedRoot
    case .issuedProxy: return .rootThroughIssuedProxy
    }
  }
}

extension RPCStatus {
  package static let forwardedRoot: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdserver: a proxy may act for a user with the root role only with --identity-proxies-allow-root")
  package static let rootThroughIssuedProxy: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdserver: a proxy may not act for a user with the root role; connect to a member, or use a password")
}
