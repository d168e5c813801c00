import EtcdBase
import EtcdForwarding
import EtcdHTTP

/// Finds gRPC clients that log in at another endpoint whenever this one refuses their token.
///
/// Go's client takes its endpoints in turn. With two of them, each login goes to the same one and each retry to the other, without end.
/// After `UNAVAILABLE` instead, it sends the request to the endpoint that has issued the token.
struct LoginRedirects {
  /// For each token that was refused, the time until which its client is sent to another endpoint.
  private var redirectedUntil: [Key: Instant] = [:]
  private var refusedAt: [ObjectIdentifier: Instant] = [:]

  /// Call it for each token that is refused. True for `redirectTime` if its connection had just been refused another one.
  mutating func isAlternating(_ call: ProxyCall, now: Instant) -> Bool {
    typealias Bounds = Limits.KnownClients
    guard call.head.encoding == .grpc, let token = call.head.token, let connection = call.exchange.connection
    else { return false }
    if max(redirectedUntil.count, refusedAt.count) >= Bounds.tokens { self = LoginRedirects() }
    let key = Key(Bytes(token.utf8.prefix(256)))
    let last: Instant? = refusedAt.updateValue(now, forKey: ObjectIdentifier(connection))
    let followsRefusal: Bool = last.map { now - $0 < Bounds.loginTime } == true
    let end: Instant = redirectedUntil[key] ?? (followsRefusal ? now + Bounds.redirectTime : now)
    redirectedUntil[key] = end
    return now < end
  }
}
