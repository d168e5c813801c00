import EtcdBase
import EtcdHTTP
import EtcdTelemetry
import EtcdWire

/// Decides which user a request without a token or password stands for: the one in its certificate, or the one that a proxy names.
///
/// A proxy is the holder of a listed certificate, or of one that a join secret's CA has issued for a proxy or a standby. Its certificate
/// counts as one without a common name, so that its anonymous clients never have the permissions of a user with the same name.
package final class CertificateUsers {
  /// `--client-cert-auth`, or a client port that the join secret secures. False on the peer port, where a certificate names a member.
  let isEnabled: Bool
  /// `--identity-proxies`.
  private let proxies: [String]
  /// `--identity-proxies-allow-root`.
  private let proxiesMayBeRoot: Bool

  package init(isEnabled: Bool = false, proxies: [String] = [], proxiesMayBeRoot: Bool = false) {
    self.isEnabled = isEnabled
    self.proxies = isEnabled ? proxies : []
    self.proxiesMayBeRoot = proxiesMayBeRoot
  }

  /// For gRPC calls and HTTP endpoints.
  package func identity(of exchange: Exchange) -> ClaimedIdentity {
    forwardedIdentity(of: exchange) ?? identity(ofHolder: exchange.certificateHolder, exchange)
  }

  /// As etcd 3.4: v2http/client_auth.go, which does not ask who made the request.
  package func identity(ofV2 exchange: Exchange) -> ClaimedIdentity {
    forwardedIdentity(of: exchange) ?? identity(ofHolder: exchange.certificateName, exchange)
  }

  /// Go's JSON gateway ignores certificates. Here they count if the request asks for that, as the console does, if a join secret's CA
  /// has issued them, and at a member with `--identity-proxies`, so that a client gets the same verdict there as through a proxy.
  ///
  /// Asking works only over HTTP/2, where the connection could make gRPC calls as that user anyway. Otherwise the clients of an existing
  /// HTTP/1.1 reverse proxy would gain the permissions of its certificate.
  package func identity(ofJSON exchange: Exchange) -> ClaimedIdentity {
    if let forwarded = forwardedIdentity(of: exchange) { return forwarded }
    let isAsked: Bool = exchange.asksForCertificateUser && exchange.isHTTP2
    guard isAsked || !proxies.isEmpty || exchange.issuedCertificate != nil, namesUser(exchange) else {
      return .none
    }
    return identity(ofHolder: exchange.certificateHolder, exchange)
  }

  /// True if the certificate of a JSON request has a user's name that does not count.
  func ignoresCertificate(ofJSON exchange: Exchange) -> Bool {
    guard namesUser(exchange), !Gateway.hasOwnCredentials(exchange), case .none = identity(ofJSON: exchange)
    else {
      return false
    }
    return true
  }

  private func identity(ofHolder name: String?, _ exchange: Exchange) -> ClaimedIdentity {
    guard isEnabled, let name else { return .none }
    if let proxy = proxy(of: exchange) {
      return .certified(CertifiedUser(name: "", certificateID: nil, sender: proxy))
    }
    return .certified(
      CertifiedUser(name: name, certificateID: exchange.issuedCertificate?.id, sender: .trusted))
  }

  private func namesUser(_ exchange: Exchange) -> Bool {
    isEnabled && exchange.certificateName?.isEmpty == false && proxy(of: exchange) == nil
  }

  // MARK: Proxies

  /// Nil unless the connection's certificate is that of a proxy.
  package func proxy(of exchange: Exchange) -> CertifiedUser.Sender? {
    guard isEnabled, let name = exchange.certificateName else { return nil }
    let issued: IssuedCertificate? = exchange.issuedCertificate
    if issued?.kind == .standby { return .trusted }
    guard issued?.kind == .proxy || isListed(name) else { return nil }
    if let issued { return .issuedProxy(name: name, certificateID: issued.id ?? "") }
    return proxiesMayBeRoot ? .trusted : .listedProxy
  }

  /// Nil if the request claims no user.
  private func forwardedIdentity(of exchange: Exchange) -> ClaimedIdentity? {
    guard exchange.headers.contains(IdentityFields.claim) else { return nil }
    let sender: CertifiedUser.Sender? = proxy(of: exchange)
    guard let user = exchange.headers.claimedUser else {
      guard let sender, case .issuedProxy(let name, let id) = sender,
        exchange.headers.has(IdentityFields.claim, IdentityFields.ownUser)
      else { return nil }
      return .certified(CertifiedUser(name: name, certificateID: id, sender: sender))
    }
    guard let sender else { return .forged }
    if user.name.isEmpty || isListed(user.name) { return ClaimedIdentity.none }
    return .certified(CertifiedUser(name: user.name, certificateID: user.certificateID, sender: sender))
  }

  /// The user that a proxy names, for logs. It is known while authentication is off, too.
  func forwardedUser(of exchange: Exchange) -> String? {
    if isEnabled, case .certified(let user)? = forwardedIdentity(of: exchange) { user.name } else { nil }
  }

  /// For the access log.
  func noteForwardedUser(of exchange: Exchange) {
    guard proxy(of: exchange) != nil, exchange.headers.contains(IdentityFields.claim),
      !exchange.headers.contains("authorization")
    else {
      return
    }
    exchange.noteUser(forwardedUser(of: exchange) ?? "")
  }

  /// Compares bytes, because `==` takes different spellings of an accented letter for the same.
  private func isListed(_ name: String) -> Bool {
    proxies.contains { $0.utf8.elementsEqual(name.utf8) }
  }

  /// True if a proxy makes the request for itself, and not for a client.
  package func isListedProxy(_ exchange: Exchange) -> Bool {
    proxy(of: exchange) != nil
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
}
