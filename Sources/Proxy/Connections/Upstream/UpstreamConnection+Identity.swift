import EtcdBase
import EtcdHTTP
import EtcdSettings
import EtcdTelemetry

extension UpstreamConnection {
  /// The member accepts the users that the proxy names, and does not take the proxy's certificate for a user.
  package var isListed: Bool { finding?.listing == .listed }

  package var leadsToProxy: Bool { finding?.isProxy == true }
  /// False for a Go member too.
  package var leadsToOwnMember: Bool { finding?.member != nil }

  /// Why a connection that is not listed cannot carry the request of a certificate user.
  var identityRefusal: String {
    let reason: String =
      if !pool.url.scheme.isSecure {
        "is not reached over TLS"
      } else if finding?.listing == .unlisted {
        "does not list the common name of this proxy's certificate in --identity-proxies"
      } else {
        "does not support --identity-proxies (it is Go etcd or another proxy)"
      }
    return "cannot forward the identity in the client's certificate: \(pool.label) \(reason)"
  }

  /// Marks a request that the proxy has composed, where its certificate may have a common name.
  func markedAsOwn(_ request: Request) -> Request {
    var request = request
    // Anonymous clients share these calls, which must not run as the user in the certificate. As etcd 3.4: auth/store.go, AuthInfoFromTLS.
    if !isListed { request.headers.add("grpcgateway-accept", "*/*") }
    if !request.headers.contains(IdentityFields.claim), !request.headers.contains("x-forwarded-for") {
      // Only the mirror acts as the proxy's user. The replies to many other calls reach anonymous clients.
      let isMirror: Bool = lane == .mirror && !request.headers.contains(ConnectionCheck.field)
      request.headers.add(
        IdentityFields.claim,
        isMirror && certificate == .issued ? IdentityFields.ownUser : IdentityFields.ownRequest)
    }
    return request
  }
}

extension ProxyFeatures {
  /// Members recognize such a proxy by its certificate.
  package var needsListing: Bool { forwardsIdentity || hasTenants || certificate.isFromSecret }
}
