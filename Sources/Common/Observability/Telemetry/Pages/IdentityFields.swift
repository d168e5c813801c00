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
  /// The claim with which a proxy acts as the user in its own certificate, if `etcdctl cert` has issued that. It differs from `ownRequest`,
  /// which the calls that anonymous clients share also carry.
  package static var ownUser: String { "Etcd-Self-User" }
  /// In a member's reply to the check of a new connection. Its value is a `Listing`.
  package static var listing: String { "etcd-identity-proxy" }
  fileprivate static var userScheme: String { "Etcd-User " }
  /// Precedes the ID of the client's certificate. Percent-encoding keeps it out of the name.
  fileprivate static var idSeparator: UInt8 { UInt8(ascii: ";") }

  /// Whether a member has a connection's certificate in `--identity-proxies`, or recognizes it as that of an issued proxy or a standby.
  package enum Listing: String, Sendable { case listed, unlisted }
}

extension HeaderList {
  /// Adds `Etcd-User NAME`, or `Etcd-User NAME;ID` for a certificate with an ID.
  package mutating func addClaim(ofUser name: String, certificateID: String? = nil) {
    var claim: String = IdentityFields.userScheme + PercentEncoding.component(name.utf8)
    if let certificateID { claim += ";" + PercentEncoding.component(certificateID.utf8) }
    add(IdentityFields.claim, claim)
  }

  /// Nil without a claim of a user. The name is empty if the claim is malformed.
  package var claimedUser: (name: String, certificateID: String?)? {
    guard let index = index(of: IdentityFields.claim) else { return nil }
    return withValue(at: index) { value -> (String, String?)? in
      let scheme = IdentityFields.userScheme.bytes
      guard value.starts(with: scheme) else { return nil }
      let parts: [String] = Bytes(value).dropFirst(scheme.count)
        .split(separator: IdentityFields.idSeparator, maxSplits: 1, omittingEmptySubsequences: false)
        .map { String(utf8: PercentEncoding.decoded($0) ?? []) }
      return (parts[0], parts.dropFirst().first)
    }
  }
}
