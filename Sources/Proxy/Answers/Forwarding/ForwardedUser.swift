import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdTelemetry
import EtcdWire

/// The user in a client's certificate, for whom a proxy that forwards identities sends a request.
///
/// Requests that need no user get none, so that health checks and passwords also work in front of members that accept no forwarded users.
package struct ForwardedUser {
  package let name: String
  /// Tells the certificate from those of an earlier user of that name, so whatever the proxy keeps for a user is kept by both.
  package let certificateID: String?

  /// Nil if the client is anonymous. That includes one without a common name, and another proxy, whose requests may be anyone's.
  package init?(holderOf exchange: Exchange) {
    let issued: IssuedCertificate? = exchange.connection?.issuedCertificate
    guard let name = exchange.certificateHolder, !name.isEmpty, issued?.kind ?? .client == .client else {
      return nil
    }
    self.name = name
    certificateID = issued?.id
  }

  /// For a call without a token.
  static func ofCall(_ exchange: Exchange, _ route: CallRoute) -> ForwardedUser? {
    route.kind == .health || route.method.name == "Authenticate" ? nil : ForwardedUser(holderOf: exchange)
  }

  /// For a request that calls no known method.
  static func ofOther(_ exchange: Exchange) -> ForwardedUser? {
    guard let user = ForwardedUser(holderOf: exchange), (exchange.headers["authorization"] ?? "").isEmpty else {
      return nil
    }
    let path = exchange.path
    let isPublic = RouteTable.entry(page: path)?.scope == .namespace && path != "/console/user"
    return isPublic ? nil : user
  }

  package func addClaim(to fields: inout HeaderList) {
    fields.addClaim(ofUser: name, certificateID: certificateID)
  }
}
