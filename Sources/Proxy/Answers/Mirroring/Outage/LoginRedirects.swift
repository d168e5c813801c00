import EtcdBase
import EtcdForwarding
import EtcdHTTP

/// Finds gRPC clients that log in at another endpoint whenever this one refuses their token.
///
/// Go's client takes its endpoints in turn. With two of them, each login goes to the same one and each retry to the other, without end.
/// After `UNAVAILABLE` instead, it sends the request to the endpoint that has issued the token.
struct LoginRedirects {
  private struct Refusal {
    /// A later connection may get the same address.
    weak var connection: AnyObject?
    let time: Instant
  }

  /// For each token that was refused, the time until which its client is sent to another endpoint.
  private var redirectedUntil: [Key: Instant] = [:]
  private var refusals: [ObjectIdentifier: Refusal] = [:]

  /// Call it for each token that is refused. True for `redirectTime` if its connection had just been refused another one.
  mutating func isAlternating(_ call: ProxyCall, now: Instant) -> Bool {
    // The clients of another proxy share its connection.
    guard call.head.encoding == .grpc, let token = call.head.token, let connection = call.exchange.connection,
      !call.exchange.headers.contains("via")
    else { return false }
    if max(redirectedUntil.count, refusals.count) >= Limits.KnownClients.tokens { self = LoginRedirects() }
    let key = Key(Bytes(token.utf8.prefix(256)))
    let last: Refusal? = refusals.updateValue(
      Refusal(connection: connection, time: now), forKey: ObjectIdentifier(connection))
    let followsRefusal: Bool =
      last.map { $0.connection != nil && now - $0.time < Limits.KnownClients.loginTime } == true
    let end: Instant = redirectedUntil[key] ?? (followsRefusal ? now + Limits.KnownClients.redirectTime : now)
    redirectedUntil[key] = end
    return now < end
  }
}
