import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdTelemetry
import EtcdTransport

/// The listeners of the lobby. They are those of a member, which inherits the sockets.
final class LobbyPorts {
  private let settings: Settings
  private let loop: EventLoop
  private let log: Log
  private var servers: [HTTPServer] = []
  private var timers: [Timer] = []

  init(_ settings: Settings, _ loop: EventLoop, log: Log) {
    self.settings = settings
    self.loop = loop
    self.log = log
    timers = [
      Timer(loop, every: .seconds(1)) { [unowned self] in for server in servers { server.tick(at: loop.now) } }
    ]
    // A standby proxy shares the loop.
    loop.onTurnEnd = { [unowned self, proxyTurn = loop.onTurnEnd] in
      proxyTurn?()
      for server in servers { server.flush() }
    }
  }

  func servePeers(_ join: Route, tls: TLSContext?) throws {
    var table = PageTable()
    table[Surveyor.path] = join
    table["/"] = .any { PlainText.reply($0.exchange, 503, "this process is not a member yet\n") }
    let server = add(
      HTTPServer(loop, log: log, checksClientAddress: !settings.peerTLS.skipsNameCheck, isPeerPort: true))
    let context = ServerContext(handler: Pages(table, access: nil, log: log))
    context.budget = server.bytes
    for url in settings.listenPeerURLs { try server.listen(url, context: context, tls: tls, isReserved: true) }
    server.start()
  }

  func serveClients(_ pages: WaitingPages, after delay: TimeSpan) throws {
    let server = add(HTTPServer(loop, clients: settings.clientPorts, log: log))
    let (context, tls) = (pages.context(log: log), try makeTLS(settings, log))
    for url in settings.listenClientURLs + settings.listenClientHTTPURLs {
      try server.listen(url, context: context, tls: tls)
    }
    for url in settings.listenMetricsURLs {
      try server.listen(url, context: context, tls: tls, isReserved: true)
    }
    timers.append(Timer(loop, after: delay) { server.start(standIn: context) })
  }

  private func add(_ server: HTTPServer) -> HTTPServer {
    server.reusesPort = settings.reusesPort
    servers.append(server)
    return server
  }
}
