import EtcdBase
import EtcdForwarding
import EtcdHTTP

/// Finds gRPC clients that log in at another endpoint whenever this one refuses their token.
///
/// Go's client takes its endpoints in turn. With two of them, each login goes to the same one and each retry to the other, without end.
/// After `UNAVAILABLE` instead, it sends the request to the endpoint that has issued the token.
struct LoginRedirects {
  private var refusedTokens: Set<Key> = []
  private var refusedAt: [ObjectIdentifier: Instant] = [:]

  /// Call it for each token that is refused. True, once for each token, if its connection has just been refused another one.
  mutating func isAlternating(_ call: ProxyCall, now: Instant) -> Bool {
    guard call.head.encoding == .grpc, let token = call.head.token, let connection = call.exchange.connection
    else { return false }
    if max(refusedTokens.count, refusedAt.count) >= Limits.KnownClients.tokens { self = LoginRedirects() }
    let isNew: Bool = refusedTokens.insert(Key(Bytes(token.utf8.prefix(256)))).inserted
    let last: Instant? = refusedAt.updateValue(now, forKey: ObjectIdentifier(connection))
    return isNew && last.map { now - $0 < Limits.KnownClients.loginTime } == true
  }
}
