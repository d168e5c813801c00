import EtcdHTTP

/// The identity that a call presents. Whoever knows the users has to check it.
package enum ClaimedIdentity {
  case none
  case token(String)
  /// The common name of the client's certificate.
  case certificate(String)
}

extension ServerCall {
  package var identity: ClaimedIdentity {
    if let claimedIdentity { return claimedIdentity }
    // The exchange of a finished call may serve another call by now. Work that goes on for it was authorized before.
    if isFinished { return .none }
    let identity = presentedIdentity
    claimedIdentity = identity
    return identity
  }

  /// A JSON gateway's certificate names no user, neither for ours nor for one in front of us, which adds a header of its own.
  /// As etcd 3.4: auth/store.go, AuthInfoFromTLS.
  private var presentedIdentity: ClaimedIdentity {
    let headers = exchange.headers
    if let token = headers.token { return .token(token) }
    guard json == nil, owner.acceptsCertificateUsers, !headers.contains("grpcgateway-accept"),
      let name = exchange.certificateName
    else { return .none }
    return .certificate(name)
  }
}

extension Exchange {
  /// The common name of the client's certificate.
  var certificateName: String? { connection?.certificateName }
}

extension HeaderList {
  /// The token in a call's metadata. As etcd 3.7: auth/store.go, AuthInfoFromCtx.
  package var token: String? {
    guard let index = index(of: "token") ?? index(of: "authorization") else { return nil }
    let (value, scheme) = (value(at: index), "Bearer ")
    return value.utf8.starts(with: scheme.utf8) ? String(value.dropFirst(scheme.count)) : value
  }
}
