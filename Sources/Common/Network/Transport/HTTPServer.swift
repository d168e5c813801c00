import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import EtcdTLS

/// Serves a program's ports: accepts connections, keeps them, and flushes them at the end of each turn.
package final class HTTPServer {
  private let loop: EventLoop
  let log: Log
  let ports: Ports
  private var evictions: [ConnectionEviction] = []
  /// Bytes held by all connections. The contexts of all ports share it.
  package let bytes: ByteBudget
  private(set) var connections: [Connection] = []
  private var handshakes: [Handshake] = []
  private lazy var early: EarlyClients = EarlyClients(self)
  private var isDraining = false
  let handshakeThreads: HandshakeThreads
  let review: AccessReview
  private var dirty: [Connection] = []
  private let ioThreads: IOThreads?
  /// Gives a new client to another thread that serves the same ports, by the port's index there. Returns false to keep it here. Set it before
  /// `start`.
  package var passOn: ((Socket, _ port: Int) -> Bool)?
  /// Another thread accepts the clients (`adopt`): `listen` only prepares the ports. Set it before `listen`.
  package var isFed = false
  /// Called after the end of each connection.
  package var onConnectionEnd: (() -> Void)?
  /// Other processes may listen on the same ports. Set it before `listen`.
  package var reusesPort = false
  /// A connection that accepts no output for this long is closed. Set it before `listen`.
  package var stalledOutputTime = Limits.Connection.stalledOutputTime
  /// Called with each request when it is over, whatever its outcome, the client's address, and the common name of its certificate.
  /// Set it before `start` or `reconfigure`.
  package var onRequestEnd: ((Exchange, SocketAddress, _ certificateName: String) -> Void)?
  /// Called about once a second for each connection with requests since then, and at its end. The client is its address and, with a
  /// certificate, a space and the common name. Set it before `start`.
  package var onActivity: ((_ client: String, _ requests: Int, _ bytes: Int) -> Void)?

  /// - Parameters:
  ///   - clients: what holds for all ports but the reserved ones.
  ///   - checksClientAddress: clients with a certificate must connect from an address that it names.
  ///   - isPeerPort: clients may connect too, and are evicted when members need the connections.
  ///   - descriptorsPerConnection: 2 where each client needs a connection of its own to somewhere else.
  ///   - share: this is one of so many servers in the process, which share its descriptors and memory.
  ///   - limits: those of another server in the process; nil for limits of its own.
  package init(
    _ loop: EventLoop, clients: ClientPortSettings = ClientPortSettings(), log: Log,
    checksClientAddress: Bool = false, isPeerPort: Bool = false, descriptorsPerConnection: Int = 1,
    share: Int = 1, limits: ClientLimits? = nil, ioThreads: IOThreads? = nil
  ) {
    self.loop = loop
    self.log = log
    self.ioThreads = ioThreads
    ports = Ports(
      loop, clients, limits: limits, checksClientAddress: checksClientAddress, isPeerPort: isPeerPort,
      share: descriptorsPerConnection * share, log: log)
    bytes = ByteBudget(tight: Limits.Server.tightHeldBytes / share, limit: Limits.Server.heldBytes / share)
    handshakeThreads = HandshakeThreads(loop, isPeerPort: isPeerPort, log: log)
    review = AccessReview(loop)
    bytes.relieve = { [unowned self] in endGreediest() }
    evictions = [ports.budget, ports.reserve].map { budget in
      ConnectionEviction(loop, budget) { [unowned self, unowned budget] in
        var all: [any EvictableConnection] = connections.filter { $0.port.budget === budget }
        for handshake in handshakes where handshake.port.budget === budget { all.append(handshake) }
        for client in early.all where client.port.budget === budget { all.append(client) }
        return all
      }
    }
  }

  /// Secures a peer port in place of the `tls` of `listen`, whatever its URL says. Set it before `listen`.
  package var gate: PeerGate? {
    get { ports.peerGate }
    set { ports.peerGate = newValue }
  }

  /// Secures the client ports, and the reserved ones with a secure URL, in place of the `tls` of `listen`. Set it before `listen`.
  package var clientGate: ClientGate? {
    get { ports.clientGate }
    set { ports.clientGate = newValue }
  }

  /// The error if the system's limit on descriptors is too low to serve clients; nil if it is not. As etcd 3.4: embed/etcd.go,
  /// configureClientListeners.
  package static func tooFewDescriptors() -> String? {
    guard let limit = Ports.descriptorLimit, limit <= Limits.Server.reservedDescriptors else { return nil }
    return "file descriptor limit[\(limit)] of etcd process is too low, and should be set higher than "
      + "\(Limits.Server.reservedDescriptors) to ensure internal usage"
  }

  /// Binds one URL. `start` begins to accept connections.
  ///
  /// - Parameter isReserved: the port is not for clients and has its own limit on connections.
  package func listen(
    _ url: EndpointURL, context: ServerContext, tls: TLSContext?, isReserved: Bool = false
  ) throws(ListenError) {
    let index: Int = ports.all.count
    guard let port = try ports.add(url, context, tls, isReserved: isReserved) else { return }
    port.stalledOutputTime = stalledOutputTime
    if isFed { return }
    try ports.bind(port, reusesPort: reusesPort) { [unowned self] socket in
      if !isReserved, let passOn, passOn(socket, index) { return port.budget.release() }
      accept(socket, port)
    }
  }

  /// For a peer port: adds a source of its peers' hosts. Call it before `start`.
  package func recognizePeers(by hosts: any PeerHosts) { review.peerHosts.append(hosts) }

  /// Accepts connections from now on, and serves those that a stand-in has held.
  ///
  /// - Parameter standIn: handles all ports until `start` is called without one.
  package func start(standIn: StandIn? = nil) {
    standIn?.context.budget = bytes
    early.standIn = standIn
    ports.start()
    // Posted, because the caller may be in the middle of work that requests must not interrupt.
    if !early.all.isEmpty { loop.post { [early] in early.review() } }
  }

  /// Applies the per-client limits and `onRequestEnd` to open connections too.
  ///
  /// - Parameter limits: those of another server in the process, as in `init`.
  package func reconfigure(_ clients: ClientPortSettings, limits: ClientLimits? = nil) {
    ports.clientLimits = limits ?? ports.clientLimits ?? ClientLimits(clients)
    ports.clientLimits?.update(clients, at: loop.now)
    for connection in connections { connection.reconfigure() }
  }

  /// The ports have started with their own handlers.
  package var isServing: Bool { ports.isStarted && early.standIn == nil }

  /// Serves a client that another thread has accepted on one of the same ports.
  package func adopt(_ descriptor: Int32, peer: SocketAddress, port index: Int) {
    let socket = Socket(loop, descriptor, peer: peer)
    let port = ports.all[index]
    guard !isDraining, port.budget.take() else {
      socket.close()
      onConnectionEnd?()
      return
    }
    accept(socket, port)
  }

  private func accept(_ socket: Socket, _ port: Port) {
    guard port.tls != nil || port.proxyProtocol != .off else {
      if early.standIn == nil { open(socket, port, nil) } else { early.add(socket, port, nil) }
      return
    }
    let handshake = Handshake(socket, port, owner: self)
    handshakes.add(handshake)
    handshake.begin()
  }

  @discardableResult
  private func open(_ socket: Socket, _ port: Port, _ tls: TLSSession?, standIn: ServerContext? = nil)
    -> Connection
  {
    let connection: Connection = Connection(socket, port, standIn ?? port.context, tls: tls, owner: self)
    connections.add(connection)
    return connection
  }

  // MARK: Stand-ins

  func tls(of port: Port) -> TLSContext? { early.standIn == nil ? port.tls : port.standInTLS }

  func open(_ client: EarlyClient, standIn: ServerContext?) {
    if client.tls == nil, client.port.gateRefusesPlain { return refusePlain(client.socket, client.port) }
    let connection = open(client.socket, client.port, client.tls, standIn: standIn)
    // It may have waited for minutes.
    if client.tls?.verifiedPeer?.revocation(at: loop.now) != nil { return connection.close() }
    // The client's next request may be one for the real handler.
    if standIn != nil { connection.drain() }
    client.input.withSpan { connection.server.receive($0, at: loop.now) }
  }

  /// Closes the listeners, and no connection.
  package func stopAccepting() { ports.close() }

  /// Gives up the clients that the stand-in holds.
  package func detachEarlyClients() -> [DetachedClient] { early.detach() }

  /// Continues with the clients that another server's stand-in has held. Call it after `start`.
  package func adopt(_ clients: [DetachedClient]) {
    for client in clients {
      let socket = Socket(loop, client.descriptor, peer: client.peer)
      if let port = ports.all.first(where: { $0.address == client.portAddress }), port.budget.take() {
        early.add(socket, port, client.tls, input: client.input)
      } else {
        socket.close()
      }
    }
  }

  // MARK: Facts

  package var connectionCount: Int { connections.count + handshakes.count }
  /// A client has connected, but has not sent its first request yet.
  package var awaitsFirstRequest: Bool { !handshakes.isEmpty || connections.contains { !$0.server.didBegin } }
  /// The maximum number of connections. Further ones wait in the kernel's backlog.
  package var connectionLimit: Int { ports.budget.limit }
  package var clientLimits: ClientLimits? { ports.clientLimits }
  /// Output that waits in the buffers of connections.
  package var bufferedBytes: Int { connections.reduce(0) { $0 + $1.server.output.count } }

  // MARK: Handshakes and connections

  /// `session` is established, or nil if the client does not use TLS and the port allows that. `first` holds bytes that followed.
  func handshakeFinished(_ handshake: Handshake, _ session: TLSSession?, first: Bytes) {
    handshakes.remove(handshake)
    if session == nil, handshake.port.gateRefusesPlain { return refusePlain(handshake.socket, handshake.port) }
    if early.standIn != nil { return early.add(handshake.socket, handshake.port, session, first: first) }
    let connection: Connection = open(handshake.socket, handshake.port, session)
    if isDraining { connection.drain() }
    connection.begin(with: first)
  }

  /// A gRPC client gets no status, because it would first have to send its request, and perhaps a password, in plain text.
  private func refusePlain(_ socket: Socket, _ port: Port) {
    log.rejected(socket.peer, isPeerPort: false, nil, socket.refusePlainText(advice: ClientGate.advice))
    socket.close()
    port.budget.release()
    onConnectionEnd?()
  }

  /// The handshake failed; the socket is closed.
  func handshakeEnded(_ handshake: Handshake) {
    handshakes.remove(handshake)
    handshake.port.budget.release()
    onConnectionEnd?()
  }

  /// Call it once per turn at most.
  func connectionWantsFlush(_ connection: Connection) { dirty.append(connection) }

  func connectionClosed(_ connection: Connection) {
    connections.remove(connection)
    reportActivity(of: connection)
    connection.port.budget.release()
    onConnectionEnd?()
  }

  private func reportActivity(of connection: Connection) {
    guard let onActivity, let (requests, bytes) = connection.takeActivity() else { return }
    let name = connection.certificateName
    onActivity(name.isEmpty ? connection.clientAddress : "\(connection.clientAddress) \(name)", requests, bytes)
  }

  /// Called when all connections together hold too many bytes. Ends a call or connection of the client that holds most.
  private func endGreediest() {
    let open = connections.filter { !$0.server.wantsClose }
    guard let (client, held) = ServerConnection.greediestClient(of: open.map { $0.server }),
      let (greediest, _) = open.lazy.map({ ($0, $0.server.heldBytes(of: client)) }).max(by: { $0.1 < $1.1 })
    else { return }
    let used = bytes.used
    let ended =
      greediest.server.endLargestCall(of: client) ? "ended the largest call" : "dropped the connection"
    log.paced(by: greediest.socket.peer.host)?(
      .warning, "\(ended) of \(greediest.socket.peer), which held most of \(used) bytes: \(held)")
  }

  /// Sends the output of this turn.
  package func flush() {
    var next = 0
    while next < dirty.count {
      let connection = dirty[next]
      next += 1
      connection.flush()
    }
    ioThreads?.endTurn(dirty)
    if next > 0 { dirty.removeAll(keepingCapacity: true) }
  }

  /// Ends slow handshakes and requests, and sends pings. Call about once a second.
  package func tick(at now: Instant) {
    ports.watchConnections()
    clientLimits?.tick(at: now, log)
    for eviction in evictions { eviction.forget() }
    early.review()
    review.begin(connections)
    // Copy the lists: connections that end remove themselves.
    for connection in Array(connections) {
      reportActivity(of: connection)
      connection.tick(at: now)
    }
    for handshake in Array(handshakes) {
      handshake.tick(at: now)
      if isDraining { handshake.closeIfSilent(at: now) }
    }
  }

  /// Stops accepting. Closes each connection after the replies to its open requests, and a new one after its first.
  package func drain() {
    isDraining = true
    ports.close()
    for handshake in Array(handshakes) { handshake.closeIfSilent(at: loop.now) }
    for connection in connections { connection.drain() }
  }

  /// Ends everything at once.
  package func close() {
    ports.close()
    early.close()
    for handshake in Array(handshakes) { handshake.close() }
    for connection in Array(connections) { connection.leave() }
    ioThreads?.stop()
  }
}
