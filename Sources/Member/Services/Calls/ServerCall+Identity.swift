import EtcdBase
import EtcdHTTP

/// The identity that a call presents. Whoever knows the users has to check it.
package enum ClaimedIdentity {
  case none
  case token(String)
  case certified(CertifiedUser)
  /// A sender that is not listed has named a user.
  case forged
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

  private var presentedIdentity: ClaimedIdentity {
    if let token = exchange.headers.token { return .token(token) }
    let users = owner.certificateUsers
    return json == nil ? users.identity(of: exchange) : users.identity(ofJSON: exchange)
  }

  /// The user that a proxy names, even while authentication is off.
  package var forwardedUser: String? { isFinished ? nil : owner.certificateUsers.forwardedUser(of: exchange) }
}

extension Exchange {
  /// The common name of the client's certificate.
  var certificateName: String? { connection?.certificateName }
  package var issuedCertificate: IssuedCertificate? { connection?.issuedCertificate }
}

extension HeaderList {
  /// The token in a call's metadata. As etcd 3.7: auth/store.go, AuthInfoFromCtx.
  package var token: String? {
    guard let index = index(of: "token") ?? index(of: "authorization") else { return nil }
    let (value, scheme) = (value(at: index), "Bearer ")
    return value.utf8.starts(with: scheme.utf8) ? String(value.dropFirst(scheme.count)) : value
  }
}
