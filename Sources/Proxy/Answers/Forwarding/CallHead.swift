import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdWire

/// What the headers of a call say: its method, its encoding, its caller and the caller's namespace.
///
/// gRPC clients repeat their headers, so their calls share one head, which is identified and admitted only once.
package final class CallHead {
  package enum Encoding { case grpc, json, webSocket }

  package let route: CallRoute
  package let encoding: Encoding
  package private(set) var rules: NamespaceRules
  private(set) var prefix: Bytes
  /// The caller's `TenantUser`, and the `Tenants.round` in which it was found.
  package private(set) var tenantUser: AnyObject?
  package private(set) var tenantRound: Int = 0
  /// Why the namespace does not allow the method; nil if it does.
  package private(set) var namespaceRefusal: RPCStatus?
  /// Only anonymous calls share answers. A member judges each of the others by its user's permissions.
  package let isAnonymous: Bool
  /// The client wants this stream to end while there is no leader. So does a proxy in front that reads to detect an outage: it would take
  /// this proxy's denial for a member's.
  package let requiresLeader: Bool
  package let token: String?
  /// The user in the client's certificate, if the proxy forwards it. Nil for a call with a token, which takes precedence.
  package let user: ForwardedUser?
  /// The `TokenRefresher.round` in which the token was last noted.
  var tokenRound: Int = 0
  /// The headers for a member, as far as they are the same for all calls. They are kept once a second call has needed them.
  var forwardedFields: HeaderList?
  var wasForwarded: Bool = false

  package init(
    _ exchange: Exchange, _ route: CallRoute, _ encoding: Encoding, _ rules: NamespaceRules,
    forwardsIdentity: Bool = false
  ) {
    (self.route, self.encoding, self.rules) = (route, encoding, rules)
    prefix = rules.namespace.prefix
    namespaceRefusal = rules.refusal(of: route.method)
    let metadata =
      encoding == .grpc ? exchange.headers : Gateway.metadata(of: exchange, isSocket: encoding == .webSocket)
    let namesCaller = metadata.namesCaller
    token = namesCaller ? metadata.token : nil
    user = forwardsIdentity && token == nil ? ForwardedUser.ofCall(exchange, route) : nil
    isAnonymous = !namesCaller && user == nil
    let isLeaderBound: Bool =
      route.method.kind != .unary || route.kind == .range && metadata.contains(History.checkField)
    requiresLeader = isLeaderBound && metadata.has("hasleader", "true")
  }

  package func assign(to user: AnyObject, _ rules: NamespaceRules, round: Int) {
    (tenantUser, tenantRound, self.rules, prefix) = (user, round, rules, rules.namespace.prefix)
    namespaceRefusal = rules.refusal(of: route.method)
  }

  /// The caller has no namespace at all.
  package func refuse(_ status: RPCStatus) { namespaceRefusal = status }
}
