import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdTelemetry
import EtcdTransport

/// The listeners of a process that does not take part in Raft yet. They have the addresses of the member that it will become.
package final class WaitingPorts {
  /// Also serves the metrics ports.
  package let clients: HTTPServer
  package let peers: HTTPServer
  private let settings: Settings
  private let log: Log
  private var timer: Timer?

  package init(_ settings: Settings, _ loop: EventLoop, log: Log) {
    (self.settings, self.log) = (settings, log)
    clients = HTTPServer(loop, clients: settings.clientPorts, log: log)
    peers = HTTPServer(
      loop, clients: settings.clientPorts.forPeerPorts, log: log,
      checksClientAddress: !settings.peerTLS.skipsNameCheck, isPeerPort: true)
    for server in servers { server.reusesPort = settings.reusesPort }
    timer = Timer(loop, every: .seconds(1)) { [unowned self] in
      for server in servers { server.tick(at: loop.now) }
    }
    // A standby proxy shares the loop.
    loop.onTurnEnd = { [unowned self, proxyTurn = loop.onTurnEnd] in
      proxyTurn?()
      for server in servers { server.flush() }
    }
  }

  package var servers: [HTTPServer] { [clients, peers] }

  /// - Parameter table: the endpoints if the server is started without a stand-in.
  package func listenForPeers(_ table: PageTable = PageTable(), tls: TLSContext?, gate: PeerGate? = nil)
    throws(ListenError)
  {
    peers.gate = gate
    let context = ServerContext(handler: Pages(table, access: nil, log: log))
    context.budget = peers.bytes
    for url in settings.listenPeerURLs { try peers.listen(url, context: context, tls: tls, isReserved: true) }
  }

  /// The server must be started with a stand-in.
  package func listenForClients(tls: TLSContext?, gate: ClientGate? = nil) throws(ListenError) {
    clients.clientGate = gate
    let context = ServerContext(handler: Pages(PageTable(), access: nil, log: log))
    for url in settings.listenClientURLs + settings.listenClientHTTPURLs {
      try clients.listen(url, context: context, tls: tls)
    }
    for url in settings.listenMetricsURLs {
      try clients.listen(url, context: context, tls: tls, isReserved: true)
    }
  }
}
