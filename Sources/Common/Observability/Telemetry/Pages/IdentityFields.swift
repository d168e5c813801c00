import EtcdBase
import EtcdHTTP

/// The header fields in which a proxy tells a member whose request it sends.
///
/// The claim travels in `Proxy-Authorization`, because that field is hop-by-hop. Every etcd proxy removes it from its clients' requests,
/// including Go's. A claim therefore always comes from the holder of the connection's certificate.
package enum IdentityFields {
  package static var claim: String { "proxy-authorization" }
  /// The claim of a request that a proxy or a member makes for itself.
  package static var ownRequest: String { "Etcd-Self" }
  /// In a member's reply to the check of a new connection. Its value is a `Listing`.
  package static var listing: String { "etcd-identity-proxy" }
  fileprivate static var userScheme: String { "Etcd-User " }

  /// Whether a member has a connection's certificate in `--identity-proxies`.
  package enum Listing: String, Sendable { case listed, unlisted }
}

extension HeaderList {
  package mutating func addClaim(ofUser name: String) {
    add(IdentityFields.claim, IdentityFields.userScheme + PercentEncoding.component(name.utf8))
  }

  /// Nil without a claim of a user, and empty if the claim is malformed.
  package var claimedUser: String? {
    guard let index = index(of: IdentityFields.claim) else { return nil }
    return withValue(at: index) { value -> String? in
      let scheme = IdentityFields.userScheme.bytes
      guard value.starts(with: scheme) else { return nil }
      return String(utf8: PercentEncoding.decoded(Bytes(value).dropFirst(scheme.count)) ?? [])
    }
  }
}
