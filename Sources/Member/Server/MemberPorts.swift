import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMemberServices
import EtcdMonitoring
import EtcdServices
import EtcdTLS
import EtcdTransport

/// The listeners of a member: for clients, for metrics and for other members.
final class MemberPorts {
  /// Also serves the ports for metrics.
  let clients: HTTPServer
  /// Has a memory budget of its own: clients must not be able to end the links.
  let peers: HTTPServer
  private var contexts: [ServerContext] = []
  private let settings: Settings
  private let loop: EventLoop
  private let log: Log

  init(_ member: MemberContext, _ tls: MemberTLS) {
    settings = member.settings
    loop = member.loop
    log = member.log.named("embed")
    clients = HTTPServer(
      loop, clients: settings.clientPorts, log: log,
      ioThreads: IOThreads(loop, count: settings.clientPorts.threads.forMember))
    peers = HTTPServer(
      loop, clients: settings.clientPorts.forPeerPorts, log: log,
      checksClientAddress: !settings.peerTLS.skipsNameCheck, isPeerPort: true)
    clients.clientGate = tls.clientGate
    peers.gate = tls.peers.gate
    peers.stalledOutputTime = settings.peerWriteTimeout
    for server in servers { server.reusesPort = settings.reusesPort }
  }

  var servers: [HTTPServer] { [clients, peers] }

  /// Binds all ports. Connections are accepted after `openToPeers` and `openToClients`.
  func listen(
    _ services: ClientServices, clientPages: any ExchangeHandler, peerPages: any ExchangeHandler,
    metricsPages: any ExchangeHandler, _ tls: MemberTLS
  ) throws(ListenError) {
    let isSplit: Bool = !settings.listenClientHTTPURLs.isEmpty
    let calls: CallDispatcher = services.clientDispatcher(pages: clientPages, serving: isSplit ? .grpc : .all)
    try listen(clients, settings.listenClientURLs, calls, tls.clients)
    if isSplit {
      try listen(
        clients, settings.listenClientHTTPURLs, services.clientDispatcher(pages: clientPages, serving: .http),
        tls.clients)
    }
    try listen(
      peers, settings.listenPeerURLs, services.peerDispatcher(pages: peerPages), tls.peers.server,
      isReserved: true)
    try listen(clients, settings.listenMetricsURLs, metricsPages, tls.clients, isReserved: true)
  }

  private func listen(
    _ server: HTTPServer, _ urls: [EndpointURL], _ handler: any ExchangeHandler, _ tls: TLSContext?,
    isReserved: Bool = false
  ) throws(ListenError) {
    let context: ServerContext = ServerContext(handler: handler)
    context.budget = server.bytes
    context.maxConcurrentStreams = min(
      settings.clientPorts.maxConcurrentStreams, Limits.HTTP2.concurrentStreams)
    context.pingPolicy = PingPolicy(minTime: settings.clientPorts.keepAliveMinTime)
    context.keepalive = Keepalive(
      interval: settings.clientPorts.keepAliveInterval, timeout: settings.clientPorts.keepAliveTimeout)
    context.setDate(unixSeconds: loop.wallSeconds)
    contexts.append(context)
    for url in urls { try server.listen(url, context: context, tls: tls, isReserved: isReserved) }
  }

  /// As etcd 3.4: embed/etcd.go, servePeers and serveMetrics.
  func openToPeers() {
    peers.start()
    for url in settings.listenPeerURLs {
      log(
        .info, "listening for peers on \(url.authority)",
        zap: ZapLine(.info, "serving peer traffic", LogField("address", url.authority)))
    }
    for url in settings.listenMetricsURLs {
      log(
        .info, "listening for metrics on \(url.text)",
        zap: ZapLine(.info, "serving metrics", LogField("address", url.text)))
    }
  }

  func openToClients() {
    log(.info, "ready to serve client requests")
    clients.start()
    for url in settings.listenClientURLs + settings.listenClientHTTPURLs {
      let address = LogField("address", url.authority)
      if url.scheme.isSecure || clients.clientGate?.requiresTLS == true {
        log(
          .info, "serving client requests on \(url.authority)",
          zap: ZapLine(.info, "serving client traffic securely", address))
      } else {
        log(
          .notice, "serving insecure client requests on \(url.authority), this is strongly discouraged!",
          zap: ZapLine(.info, "serving client traffic insecurely; this is strongly discouraged!", address))
      }
    }
  }

  /// Call it once a second.
  func tick(now: Instant) {
    for context in contexts { context.setDate(unixSeconds: loop.wallSeconds) }
    for server in servers { server.tick(at: now) }
  }
}
