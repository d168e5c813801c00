import EtcdHTTP
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

// Users that certificates name, directly or through a proxy.

extension Authorizer {
  /// Nil unless the identity comes from a certificate.
  func credential(ofCertified identity: ClaimedIdentity) throws(RPCStatus) -> Credential? {
    switch identity {
    case .none, .token: return nil
    case .forged: throw .forgedIdentity
    case .certified(let user):
      if let refusal = refusal(of: user) { throw refusal }
      return Credential(user: user.name, revision: stateMachine.auth.revision)
    }
  }

  /// Why a certificate does not stand for its user now; nil if it does.
  ///
  /// Entries carry only the user and the auth revision. A revocation advances that revision, so a write that it overtakes is checked again.
  func refusal(of user: CertifiedUser) -> RPCStatus? {
    let auth: AuthStore = stateMachine.auth
    if let refusal = refusal(of: user.sender) { return refusal }
    if let id = user.certificateID, !auth.hasCertificate(id, user: user.name) { return .certificateRevoked }
    if let refusal = user.rootRefusal, auth.isEnabled,
      auth.isAdmin(Credential(user: user.name, revision: auth.revision))
    {
      return refusal
    }
    // All clients of such a proxy have an ID. A proxy that dropped it would revive their revoked certificates.
    if case .issuedProxy = user.sender, user.certificateID == nil, !user.name.isEmpty {
      return .certificateRevoked
    }
    return nil
  }

  func refusal(of sender: CertifiedUser.Sender) -> RPCStatus? {
    guard case .issuedProxy(let name, let id) = sender else { return nil }
    return stateMachine.auth.hasCertificate(id, user: name) ? nil : .proxyCertificateRevoked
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
