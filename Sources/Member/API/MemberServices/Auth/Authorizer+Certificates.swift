import EtcdHTTP
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

// Users that certificates name, directly or through a proxy.

extension Authorizer {
  /// True if a proxy in `--identity-proxies` makes the request for itself, and not for a client.
  package func isListedProxy(_ exchange: Exchange) -> Bool { certificateUsers.isListedProxy(exchange) }

  /// Nil unless the identity comes from a certificate.
  func credential(ofCertified identity: ClaimedIdentity) throws(RPCStatus) -> Credential? {
    let auth = stateMachine.auth
    switch identity {
    case .none, .token: return nil
    case .forged: throw .forgedIdentity
    case .certificate(let name): return Credential(user: name, revision: auth.revision)
    case .forwarded(let name):
      let user = Credential(user: name, revision: auth.revision)
      if !proxiesMayBeRoot, (try? auth.checkAdmin(user)) != nil { throw .forwardedRoot }
      return user
    }
  }

  /// The existing user for whom the console can act without a sign-in. Nil while authentication is off.
  package func consoleUser(of exchange: Exchange) -> String? {
    guard isEnabled, let user = try? credential(ofCertified: certificateUsers.identity(ofJSON: exchange)) else {
      return nil
    }
    if case .refused = stateMachine.auth.standingAccess(of: user) { return nil }
    return user.user
  }

  /// As `rootPage`, on the peer port. A member has no token to pass on for a certificate user, so it asks in its own name.
  package func peerPage(_ page: @escaping (PageRequest) -> Void) -> Route {
    .get { [self] request in
      let exchange = request.exchange
      let isPeer = verifiesPeers && exchange.certificateHolder != nil
      if isPeer, exchange.headers.has(IdentityFields.claim, IdentityFields.ownRequest) { return page(request) }
      requireRoot(request) { page(request) }
    }
  }
}
