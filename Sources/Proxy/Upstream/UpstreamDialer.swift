import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdTransport

/// How a proxy stays connected to all members. Proxies whose clients share calls do so: a shared call must never wait for a member that
/// is away, or lead back to the proxy.
package struct StandingConnections {
  let keepalive: Keepalive
  /// Carry the bytes of busy connections; nil: the loop does.
  let ioThreads: IOThreads?
  /// The longest wait between attempts to connect.
  let failureWait: TimeSpan

  package init(_ features: ProxyFeatures, keepAlives: ProxyKeepAlives? = nil, ioThreads: IOThreads? = nil) {
    keepalive = Keepalive(
      interval: max(keepAlives?.memberInterval ?? .zero, Limits.Client.pingInterval),
      timeout: keepAlives?.memberTimeout ?? .seconds(20), onlyWithStreams: keepAlives?.pingsIdleMembers != true)
    self.ioThreads = ioThreads
    failureWait = features.mirror.isOn ? Limits.Mirror.failureWait : Limits.GRPCProxy.failureWait
  }
}

/// Makes the connections to all endpoints, and holds what they share.
final class UpstreamDialer {
  unowned(unsafe) let loop: EventLoop
  let resolver: Resolver
  let tls: UpstreamTLS
  let via: ViaMark
  let history: UpstreamHistory
  /// Nil where only requests make connections.
  var standing: StandingConnections?
  private(set) var readTimeout: TimeSpan = .zero
  private(set) var writeTimeout: TimeSpan = .zero
  private var dialTimeout: TimeSpan = .zero
  let output: FlushQueue = FlushQueue()
  /// Bounds the HTTP/1.1 connections to all endpoints: they share the process's descriptors with the clients' connections.
  let http1Limit: Int
  var http1Count: Int = 0

  init(
    _ loop: EventLoop, _ settings: Settings, tls: UpstreamTLS, via: ViaMark, standing: StandingConnections?,
    history: UpstreamHistory, http1Limit: Int
  ) {
    self.history = history
    self.loop = loop
    self.tls = tls
    self.via = via
    self.standing = standing
    self.http1Limit = http1Limit
    resolver = Resolver(loop)
    setTimeouts(settings)
  }

  func setTimeouts(_ settings: Settings) {
    readTimeout = settings.proxyReadTimeout
    writeTimeout = settings.proxyWriteTimeout
    dialTimeout = settings.proxyDialTimeout > .zero ? settings.proxyDialTimeout : .seconds(3600)
  }

  /// Connections of this lane follow `standing`.
  func keeps(_ lane: Lane) -> Bool { standing != nil && lane.isHTTP2 }

  func connect(to url: EndpointURL, _ lane: Lane, owner: any OutgoingConnectionOwner) throws(TLSError)
    -> OutgoingConnection
  {
    let context: TLSContext? = url.scheme.isSecure ? try tls.context(lane.isHTTP2 ? .back2 : .back1) : nil
    var settings: OutgoingConnection.Settings = .init(lane.isHTTP2 ? .http2 : .http1, dialTimeout: dialTimeout)
    settings.flushQueue = output
    if let standing, lane.isHTTP2 {
      settings.dialTimeout = Limits.Client.connectTimeout
      settings.keepalive = standing.keepalive
      settings.ioThreads = standing.ioThreads
      settings.awaitsSettings = true
    } else if lane.isHTTP2 {
      settings.keepalive = Keepalive(
        interval: Limits.HTTPProxy.pingInterval, timeout: Limits.HTTPProxy.pingTimeout, onlyWithStreams: true)
    }
    return OutgoingConnection(
      to: .init(url), settings, tls: context, loop: loop, resolver: resolver, owner: owner)
  }
}
