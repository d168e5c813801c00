import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdMonitoring
import EtcdPlatform
import EtcdTLS
import EtcdTransport

/// Reports the status on the member's ports while the main thread blocks: on discovery, on opening the data, or on a repair.
///
/// For all other requests, a port behaves as it would without this thread. On a socket from systemd or from before an upgrade, clients wait
/// and are passed on to the member. On any other port they are disconnected. The thread closes its listeners before the member binds its own,
/// so an unusable address is reported only by the member.
final class StatusThread {
  /// The connections that wait for the member.
  typealias Held = (clients: [DetachedClient], peers: [DetachedClient])

  private let stop: Wake = Wake()
  private let result: Mailbox<TransferBox<Held>> = Mailbox()
  private var thread: Thread?

  /// The thread only sleeps during `Limits.Server.quietStartTime`.
  init(_ settings: Settings, _ tls: MemberTLS, _ phases: PhaseTracker, peerPort: PeerPortState, log: Log) {
    // Threads may share a TLS context.
    let given = TransferBox((settings: settings, tls: tls))
    thread = Thread(name: "etcd-status") { [stop, result] in
      if stop.wait(for: phases.remainingQuietTime) { return }
      let loop = EventLoop()
      defer { loop.close() }
      let ports = Self.open(given.value.settings, given.value.tls, phases, peerPort, loop, log)
      withExtendedLifetime(stop.watch(on: loop, loop.stop)) { loop.run() }
      result.post(TransferBox(Self.close(ports, loop)))
    }
  }

  /// Ends the thread and frees the ports.
  func finish() -> Held {
    stop.signal()
    thread.take()?.join()
    return result.takeAll().first?.value ?? ([], [])
  }

  /// For a start that has failed. It does nothing after `finish`.
  func cancel() {
    let held = finish()
    for client in held.clients + held.peers { client.close() }
  }

  private static func open(
    _ settings: Settings, _ tls: MemberTLS, _ phases: PhaseTracker, _ peerPort: PeerPortState,
    _ loop: EventLoop, _ log: Log
  ) -> WaitingPorts {
    func isInherited(_ urls: [EndpointURL]) -> Bool {
      urls.compactMap(\.listeningAddress).contains(where: ListeningSockets.isInherited)
    }
    let holdsClients = isInherited(settings.listenClientURLs + settings.listenClientHTTPURLs)
    let holdsPeers = isInherited(settings.listenPeerURLs)
    let ports = WaitingPorts(withUncontestedPorts(settings), loop, log: log)
    try? ports.listenForClients(tls: tls.clients, gate: tls.clientGate)
    try? ports.listenForPeers(tls: tls.peers.server, gate: tls.peers.gate)
    let pages = WaitingPages(settings) {
      var status = phases.status()
      status.peerPort = tls.peers.gate == nil ? nil : peerPort
      return status
    }
    ports.clients.start(
      standIn: pages.clientStandIn(
        patience: holdsClients ? settings.restartPatience : .zero, then: holdsClients ? .hold : .refuse, loop,
        log: log))
    ports.peers.start(standIn: pages.peerStandIn(holdsPeers ? .hold : .refuse, log: log))
    return ports
  }

  /// This process has not locked the data directory yet, so it must not take connections from one that has.
  private static func withUncontestedPorts(_ settings: Settings) -> Settings {
    var settings = settings
    for urls in [\Settings.listenClientURLs, \.listenClientHTTPURLs, \.listenMetricsURLs, \.listenPeerURLs] {
      settings[keyPath: urls].removeAll { $0.listeningAddress.map(localNetwork.value.isUncontested) != true }
    }
    return settings
  }

  private static func close(_ ports: WaitingPorts, _ loop: EventLoop) -> Held {
    for server in ports.servers { server.stopAccepting() }
    ListeningSockets.giveBack()
    // A connection cannot be passed on in the middle of its TLS handshake.
    let deadline = Timer(loop, after: Limits.Server.silentTime) {}
    while deadline.isRunning, ports.servers.contains(where: \.awaitsFirstRequest) { loop.turn(waits: true) }
    let held = (ports.clients.detachEarlyClients(), ports.peers.detachEarlyClients())
    for server in ports.servers { server.close() }
    withExtendedLifetime(ports) { loop.turn(waits: false) }
    return held
  }
}

extension Settings {
  /// An ordinary restart takes less time than this.
  var restartPatience: TimeSpan { electionTimeout * 2 }
}
