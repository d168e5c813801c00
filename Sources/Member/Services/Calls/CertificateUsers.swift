import EtcdBase
import EtcdHTTP
import EtcdTelemetry
import EtcdWire

/// Decides which user a request without a token or password stands for: the one in its certificate, or the one that a listed proxy names.
///
/// A listed certificate counts as one without a common name, so that a proxy never has the permissions of a user with the same name.
package final class CertificateUsers {
  /// `--client-cert-auth`. False on the peer port, where a certificate names a member.
  private let isEnabled: Bool
  /// `--identity-proxies`.
  private let proxies: [String]
  let hasProxies: Bool

  package init(isEnabled: Bool = false, proxies: [String] = []) {
    (self.isEnabled, self.proxies, hasProxies) = (isEnabled, proxies, isEnabled && !proxies.isEmpty)
  }

  /// For gRPC calls and HTTP endpoints.
  package func identity(of exchange: Exchange) -> ClaimedIdentity {
    forwardedIdentity(of: exchange) ?? identity(ofHolder: exchange.certificateHolder)
  }

  /// As etcd 3.4: v2http/client_auth.go, which does not ask who made the request.
  package func identity(ofV2 exchange: Exchange) -> ClaimedIdentity {
    forwardedIdentity(of: exchange) ?? identity(ofHolder: exchange.certificateName)
  }

  /// Go's JSON gateway ignores certificates. Here they count if the request asks for that, as the console does, and at a member with
  /// `--identity-proxies`, so that a client gets the same verdict there as through a proxy.
  ///
  /// Asking works only over HTTP/2, where the connection could make gRPC calls as that user anyway. Otherwise the clients of an existing
  /// HTTP/1.1 reverse proxy would gain the permissions of its certificate.
  package func identity(ofJSON exchange: Exchange) -> ClaimedIdentity {
    if let forwarded = forwardedIdentity(of: exchange) { return forwarded }
    guard isEnabled, hasProxies || exchange.asksForCertificateUser && exchange.isHTTP2,
      let name = exchange.certificateHolder, namesUser(name)
    else { return .none }
    return .certificate(name)
  }

  /// True if the certificate of a JSON request has a user's name that does not count.
  func ignoresCertificate(ofJSON exchange: Exchange) -> Bool {
    guard isEnabled, namesUser(exchange.certificateName ?? ""), !Gateway.hasOwnCredentials(exchange),
      case .none = identity(ofJSON: exchange)
    else { return false }
    return true
  }

  private func identity(ofHolder name: String?) -> ClaimedIdentity {
    guard isEnabled, let name else { return .none }
    return .certificate(isListed(name) ? "" : name)
  }

  private func namesUser(_ name: String) -> Bool { !name.isEmpty && !isListed(name) }

  // MARK: Proxies

  /// Nil if the request claims no user.
  private func forwardedIdentity(of exchange: Exchange) -> ClaimedIdentity? {
    guard let user = exchange.headers.claimedUser?.name else { return nil }
    guard isListed(exchange.certificateName ?? "") else { return .forged }
    return namesUser(user) ? .forwarded(user) : ClaimedIdentity.none
  }

  /// The user that a listed proxy names, for logs. It is known while authentication is off, too.
  func forwardedUser(of exchange: Exchange) -> String? {
    if hasProxies, case .forwarded(let user)? = forwardedIdentity(of: exchange) { user } else { nil }
  }

  /// For the access log.
  func noteForwardedUser(of exchange: Exchange) {
    guard exchange.headers.contains(IdentityFields.claim), !exchange.headers.contains("authorization") else {
      return
    }
    exchange.noteUser(forwardedUser(of: exchange) ?? "")
  }

  /// Compares bytes, because `==` takes different spellings of an accented letter for the same.
  private func isListed(_ name: String) -> Bool {
    hasProxies && proxies.contains { $0.utf8.elementsEqual(name.utf8) }
  }

  /// True if a listed proxy makes the request for itself, and not for a client.
  package func isListedProxy(_ exchange: Exchange) -> Bool {
    isListed(exchange.certificateName ?? "")
      && (exchange.headers.has(IdentityFields.claim, IdentityFields.ownRequest)
        || exchange.certificateHolder != nil && !exchange.isForwarded)
  }

  /// The reply fields that tell a proxy whether it may name users on this connection. Empty for other clients.
  package func listingFields(for exchange: Exchange) -> HeaderList {
    guard exchange.headers.has(IdentityFields.claim, IdentityFields.ownRequest) else { return HeaderList() }
    let listing: IdentityFields.Listing = isListedProxy(exchange) ? .listed : .unlisted
    return [IdentityFields.listing: listing.rawValue]
  }
}

extension RPCStatus {
  package static let forgedIdentity: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdserver: the request names a user, but its certificate is not listed in --identity-proxies")
  package static let forwardedRoot: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdserver: a proxy may act for a user with the root role only with --identity-proxies-allow-root")
}
