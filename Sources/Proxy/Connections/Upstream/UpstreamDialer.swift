import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdTransport

/// Makes the connections to all endpoints, and holds what they share.
final class UpstreamDialer {
  let loop: EventLoop
  let resolver: Resolver
  let tls: UpstreamTLS
  let via: ViaMark
  let history: UpstreamHistory
  var settings: UpstreamSettings
  let output: FlushQueue = FlushQueue()
  /// Bounds the HTTP/1.1 connections to all endpoints: they share the process's descriptors with the clients' connections.
  let http1Limit: Int
  var http1Count: Int = 0
  /// Asks the `LatenessMonitor` to examine the connections by this time.
  var review: (_ by: Instant) -> Void = { _ in }
  /// Carry the bytes of busy HTTP/2 connections; nil: the loop does.
  private let ioThreads: IOThreads?

  init(
    _ loop: EventLoop, _ settings: UpstreamSettings, _ tls: UpstreamTLS, _ via: ViaMark,
    _ history: UpstreamHistory,
    ioThreads: IOThreads?, http1Limit: Int
  ) {
    (self.loop, self.settings, self.tls, self.via, self.history) = (loop, settings, tls, via, history)
    (self.ioThreads, self.http1Limit, resolver) = (ioThreads, http1Limit, Resolver(loop))
  }

  func connect(_ pool: ConnectionPool, _ lane: Lane, owner: any OutgoingConnectionOwner) throws(TLSError)
    -> OutgoingConnection
  {
    let context: TLSContext? = pool.usesTLS ? try tls.context(lane.isHTTP2 ? .back2 : .back1) : nil
    var own = OutgoingConnection.Settings(lane.isHTTP2 ? .http2 : .http1, dialTimeout: settings.dialTimeout)
    own.flushQueue = output
    if lane.isHTTP2 {
      (own.keepalive, own.ioThreads, own.awaitsSettings) = (settings.keepalive, ioThreads, true)
      own.dialTimeout = settings.sharedDialTimeout ?? settings.dialTimeout
    }
    if settings.sendsProxyProtocol { own.preface = ProxyHeader.withoutAddresses }
    guard let address = pool.endpoint.address else {
      return OutgoingConnection(
        to: .init(pool.url), own, tls: context, loop: loop, resolver: resolver, owner: owner)
    }
    return OutgoingConnection(to: [address], of: pool.url.host, own, tls: context, loop: loop, owner: owner)
  }
}
