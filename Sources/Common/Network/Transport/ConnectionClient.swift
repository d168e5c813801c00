import EtcdBase
import EtcdEvent
import EtcdHTTP

/// The client of one connection. Counts its requests against its limits. If it is a trusted proxy, they count against the
/// limits of the clients that it names.
struct ConnectionClient {
  /// Nil where clients have no limits.
  private let counted: (limits: ClientLimits, own: ClientLimits.Client)?
  /// Nil unless the client is a trusted proxy.
  private let forwarded: ForwardedClient?

  /// `leave` must follow.
  init(
    _ peer: SocketAddress, certificateName: String, limits: ClientLimits?, forwarded: ForwardedClient,
    at now: Instant
  ) {
    counted = limits.map { ($0, $0.joined(peer, certificateName: certificateName, at: now)) }
    self.forwarded = forwarded.isProxy(peer) ? forwarded : nil
  }

  var hasLimits: Bool { counted != nil }

  /// The client's address as a trusted proxy names it.
  func forwardedAddress(of exchange: Exchange) -> SocketAddress? { forwarded?.client(in: exchange.headers) }

  /// Counts a request. Returns false, after a reply to it, if it is above the limits.
  func admits(_ exchange: Exchange, at now: Instant) -> Bool {
    guard let (limits, client) = sender(of: exchange, now) else { return true }
    // A proxy needs these most when its clients have used up its limits. Members bound them separately.
    if LedgerRoute(exchange) != nil { return true }
    guard let reason = limits.refusal(of: client, at: now) else {
      exchange.report.isCounted = true
      return true
    }
    exchange.refuseForNow(reason)
    return false
  }

  func ended(_ exchange: Exchange, at now: Instant) {
    if exchange.report.isCounted, let (limits, client) = sender(of: exchange, now) { limits.ended(client) }
  }

  func leave(at now: Instant) { if let (limits, own) = counted { limits.left(own, at: now) } }

  /// The client whose limits count; nil without limits.
  private func sender(of exchange: Exchange, _ now: Instant) -> (ClientLimits, ClientLimits.Client)? {
    guard let (limits, own) = counted else { return nil }
    return (limits, forwardedAddress(of: exchange).map { limits.client(at: $0, now: now) } ?? own)
  }
}
