import EtcdBase
import EtcdTLS

/// The role that `etcdctl cert` creates for a user. Its name has the ID of the user's certificates: 32 hexadecimal digits, after `proxy`
/// for a proxy. That form tells it from an operator's own role, such as `cert-manager`.
package struct CertificateRole: Equatable {
  private static let proxyMark: String = "proxy"
  private static let randomBytes: Int = 16
  package let id: String

  /// Draws a new ID.
  package init(isProxy: Bool) {
    id = (isProxy ? Self.proxyMark : "") + hex(secureRandomBytes(Self.randomBytes))
  }

  package init?(name: String) {
    guard let id = SecretRoles.certificateID(ofRole: name) else { return nil }
    let digits = id.trimmingPrefix(Self.proxyMark).utf8
    guard digits.count == 2 * Self.randomBytes, digits.allSatisfy("0123456789abcdef".utf8.contains) else {
      return nil
    }
    self.id = id
  }

  package var name: String { SecretRoles.name(forCertificate: id) }
  package var isProxy: Bool { id.hasPrefix(Self.proxyMark) }
}
