/// What a verified certificate says about its holder, if the client CA of a join secret has issued it. The same fields of another CA's
/// certificate have no meaning.
package struct IssuedCertificate: Hashable, Sendable {
  /// The raw values of proxies and standbys are the subject's organizational unit.
  package enum Kind: String, Sendable { case client, proxy, standby }

  package let kind: Kind
  /// The subject's `serialNumber`. Nil for the certificates that a holder of the secret makes for itself: root's and a standby's.
  package let id: String?

  package init(kind: Kind, id: String?) {
    self.kind = kind
    self.id = id
  }
}

/// The roles in which a cluster with a join secret records its state. Their names are a stored format.
package enum SecretRoles {
  /// Clients must use TLS while this role exists.
  package static let clientTLS: String = "etcd:client-tls"
  private static let certificatePrefix: String = "cert-"

  /// A certificate with an ID counts only while its user has this role.
  package static func name(forCertificate id: String) -> String { certificatePrefix + id }

  /// The inverse of `name(forCertificate:)`; nil for another role.
  package static func certificateID(ofRole role: String) -> String? {
    role.hasPrefix(certificatePrefix) ? String(role.dropFirst(certificatePrefix.count)) : nil
  }
}
