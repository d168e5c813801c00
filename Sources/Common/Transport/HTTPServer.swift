import Base
import Config
import Event
import Glibc
import HTTP
import TLS

/// The listeners of a program's ports, their connections, and the flush at the end of each turn.
package final class HTTPServer: ConnectionOwner {
  private unowned let loop: EventLoop
  private let log: Log
  private let budget: ConnectionBudget
  /// The budget for ports that clients must not be able to fill up.
  private let reserve: ConnectionBudget
  private var evictions: [ConnectionEviction] = []
  /// Bytes held by all connections. The contexts of all ports share it.
  package let bytes: ByteBudget
  private var didWarn = false
  /// Limits log lines about GOAWAYs; counts those that were not written.
  private var goAwayLines: TokenBucket
  private var skippedGoAwayLines = 0
  private var listeners: [Listener] = []
  private var ports: [Port] = []
  private(set) var connections: [Connection] = []
  private var handshakes: [Handshake] = []
  private var isDraining = false
  private let threads: HandshakeThreads
  private var dirty: [Connection] = []
  private let ioThreads: IOThreads?
  /// Gives a new client to another thread that serves the same ports, by the port's index there. Returns false to keep it here. Set it before
  /// `start`.
  package var passOn: ((Socket, _ port: Int) -> Bool)?
  /// Another thread accepts the clients (`adopt`): `listen` only prepares the ports. Set it before `listen`.
  package var isFed = false
  /// Called after the end of each connection.
  package var onConnectionEnd: (() -> Void)?
  /// Starts a thread at the first certificate whose names must be looked up.
  private lazy var names = ClientNameCache(loop)
  /// Clients with a certificate must connect from an address that it names.
  private let checksClientAddress: Bool
  private let isPeerPort: Bool
  private let proxyProtocol: ProxyProtocolUse
  package let clientLimits: ClientLimits?
  /// Other processes may listen on the same ports. Set it before `listen`.
  package var reusesPort = false
  /// A connection that accepts no output for this long is closed. Set it before `listen`.
  package var stalledOutputTime = Limits.Connection.stalledOutputTime
  private let forwardedClient: ForwardedClient
  /// Called with each request when it is over, whatever its outcome, the client's address, and the common name of its certificate.
  /// Set it before `start`.
  package var onRequestEnd: ((Exchange, SocketAddress, _ certificateName: String) -> Void)?
  /// Called about once a second for each connection with requests since then, and at its end. The client is the common name of its
  /// certificate, or else its address. Set it before `start`.
  package var onActivity: ((_ client: String, _ requests: Int, _ bytes: Int) -> Void)?

  /// - Parameters:
  ///   - clients: what holds for all ports but the reserved ones.
  ///   - isPeerPort: clients may connect too, and are evicted when members need the connections.
  ///   - descriptorsPerConnection: 2 where each client needs a connection of its own to somewhere else.
  ///   - share: this is one of so many servers in the process, which share its descriptors and memory.
  ///   - limits: those of another server in the process; nil for limits of its own.
  package init(
    _ loop: EventLoop, clients: ClientPortSettings = ClientPortSettings(), log: Log,
    checksClientAddress: Bool = false, isPeerPort: Bool = false, descriptorsPerConnection: Int = 1,
    share: Int = 1, limits: ClientLimits? = nil, ioThreads: IOThreads? = nil
  ) {
    proxyProtocol = ProxyProtocolUse(rawValue: clients.proxyProtocol) ?? .off
    clientLimits = limits ?? ClientLimits(clients)
    bytes = ByteBudget(tight: Limits.Server.tightHeldBytes / share, limit: Limits.Server.heldBytes / share)
    forwardedClient = ForwardedClient(clients)
    self.checksClientAddress = checksClientAddress
    self.isPeerPort = isPeerPort
    reserve = ConnectionBudget(
      limit: isPeerPort
        ? Limits.Server.peerPortConnections + Self.descriptors.forwarding : Limits.Server.metricsPortConnections
    )
    threads = HandshakeThreads(loop, count: isPeerPort ? 1 : Limits.Server.handshakeThreads, log: log)
    self.ioThreads = ioThreads
    self.loop = loop
    self.log = log
    goAwayLines = TokenBucket(
      burst: Limits.Server.goAwayLineBurst, perSecond: Limits.Server.goAwayLinesPerSecond, at: loop.now)
    budget = ConnectionBudget(limit: max(1, Self.descriptors.clients / descriptorsPerConnection / share))
    bytes.relieve = { [unowned self] in endGreediest() }
    evictions = [budget, reserve].map { budget in
      ConnectionEviction(loop, budget) { [unowned self, unowned budget] in
        var all: [any EvictableConnection] = connections.filter { $0.port.budget === budget }
        for handshake in handshakes where handshake.port.budget === budget { all.append(handshake) }
        return all
      }
    }
  }

  /// The descriptors left after files and links: for clients, and for requests that peers forward.
  /// As etcd 3.4: embed/etcd.go, startClientListeners.
  private static var descriptors: (clients: Int, forwarding: Int) {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return (1024, 0) }
    let all: Int = Int(clamping: limit.rlim_cur)
    let forwarding: Int = all >= Limits.Server.manyDescriptors ? Limits.Server.forwardingConnections : 0
    return (max(all - Limits.Server.reservedDescriptors - forwarding, 1), forwarding)
  }

  /// The error if the system's limit on descriptors is too low to serve clients; nil if it is not. As etcd 3.4: embed/etcd.go,
  /// configureClientListeners.
  package static func tooFewDescriptors() -> String? {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0,
      limit.rlim_cur <= UInt64(Limits.Server.reservedDescriptors)
    else { return nil }
    return "file descriptor limit[\(limit.rlim_cur)] of etcd process is too low, and should be set higher than "
      + "\(Limits.Server.reservedDescriptors) to ensure internal usage"
  }

  /// Binds one URL. `start` begins to accept connections.
  ///
  /// - Parameter isReserved: the port is not for clients and has its own limit on connections.
  package func listen(
    _ url: EndpointURL, context: ServerContext, tls: TLSContext?, isReserved: Bool = false
  ) throws(ListenError) {
    let address = try Self.address(of: url)
    // `0.0.0.0` has the port on the IPv6 addresses too, which may be listed beside it.
    let wildcard: Port? = ports.first {
      $0.address.isWildcard && $0.address.port == address.port && $0.context === context
    }
    if let wildcard, url.host.contains(":"), url.scheme.isSecure ? wildcard.tls != nil : wildcard.takesPlain {
      return
    }
    let tls = url.scheme.isSecure ? tls : nil
    // As etcd's cmux: one address may serve http and https. The first byte tells them apart.
    if !isReserved, let port = ports.first(where: { $0.address == address && $0.context === context }) {
      port.tls = port.tls ?? tls
      port.takesPlain = port.takesPlain || !url.scheme.isSecure
      return
    }
    let port = Port(address, context, tls, isReserved ? reserve : budget, isPeerPort: isPeerPort)
    port.stalledOutputTime = stalledOutputTime
    if !isReserved { port.proxyProtocol = proxyProtocol }
    let index = ports.count
    ports.append(port)
    if isFed { return }
    do throws(EventError) {
      let listener = try Listener(loop, address, budget: port.budget, reusesPort: reusesPort)
      listener.onAccept = { [unowned self] socket in
        if !isReserved, let passOn, passOn(socket, index) { return port.budget.release() }
        accept(socket, port)
      }
      listener.onError = { [log] error in log(.warning, "\(error)") }
      listeners.append(listener)
    } catch { throw .cannotListen(error) }
  }

  package func start() { for listener in listeners { listener.start() } }

  /// Serves a client that another thread has accepted on one of the same ports.
  package func adopt(_ descriptor: Int32, peer: SocketAddress, port index: Int) {
    let socket = Socket(loop, descriptor, peer: peer, isNew: false)
    let port = ports[index]
    guard !isDraining, port.budget.take() else {
      socket.close()
      onConnectionEnd?()
      return
    }
    accept(socket, port)
  }

  private func accept(_ socket: Socket, _ port: Port) {
    guard port.tls != nil || port.proxyProtocol != .off else {
      open(socket, port, nil)
      return
    }
    let handshake = Handshake(
      socket, port, threads, names: checksClientAddress ? names : nil, owner: self, log: log)
    handshakes.add(handshake)
    handshake.begin()
  }

  @discardableResult
  private func open(_ socket: Socket, _ port: Port, _ tls: TLSSession?) -> Connection {
    let connection = Connection(socket, port, tls: tls, owner: self, log: log)
    if port.budget !== reserve {
      connection.client = clientLimits?.joined(
        socket.peer, certificateName: connection.certificateName, at: loop.now)
    }
    connection.isTrustedProxy = forwardedClient.isProxy(socket.peer)
    connection.server.reportsExchanges = onRequestEnd != nil || connection.client != nil
    connections.add(connection)
    return connection
  }

  // MARK: Facts

  package var connectionCount: Int { connections.count + handshakes.count }
  /// The maximum number of connections. Further ones wait in the kernel's backlog.
  package var connectionLimit: Int { budget.limit }
  /// Output that waits in the buffers of connections.
  package var bufferedBytes: Int { connections.reduce(0) { $0 + $1.server.output.count } }

  // MARK: Connections

  package func connectionWantsFlush(_ connection: Connection) { dirty.append(connection) }

  package func connectionClosed(_ connection: Connection) {
    connections.remove(connection)
    reportActivity(of: connection)
    if let client = connection.client { clientLimits?.left(client, at: loop.now) }
    connection.port.budget.release()
    onConnectionEnd?()
  }

  package func admits(_ exchange: Exchange, on connection: Connection) -> Bool {
    guard let client = client(of: exchange, on: connection),
      let reason = clientLimits?.refusal(of: client, at: loop.now)
    else { return true }
    exchange.refuseForNow(reason)
    return false
  }

  package func requestEnded(_ exchange: Exchange, on connection: Connection) {
    if exchange.isAdmitted, let client = client(of: exchange, on: connection) { clientLimits?.ended(client) }
    onRequestEnd?(
      exchange, forwardedAddress(of: exchange, on: connection) ?? connection.socket.peer,
      connection.certificateName)
  }

  /// The one whose limits count; nil without limits.
  private func client(of exchange: Exchange, on connection: Connection) -> ClientLimits.Client? {
    guard connection.client != nil, let address = forwardedAddress(of: exchange, on: connection) else {
      return connection.client
    }
    return clientLimits?.client(at: address, now: loop.now)
  }

  /// The client's address as a trusted proxy names it.
  private func forwardedAddress(of exchange: Exchange, on connection: Connection) -> SocketAddress? {
    connection.isTrustedProxy ? forwardedClient.client(in: exchange.headers) : nil
  }

  private func reportActivity(of connection: Connection) {
    guard let onActivity, let (requests, bytes) = connection.takeActivity() else { return }
    let name = connection.certificateName
    onActivity(name.isEmpty ? connection.clientAddress : name, requests, bytes)
  }

  /// Logs the client of a GOAWAY and the reason. Rate-limited: a client may come back for the same reason again and again.
  package func connectionSentGoAway(_ connection: Connection, _ code: H2Error, reason: String) {
    // Do not log drained connections: the program logs its own end.
    if code == .noError, reason.isEmpty { return }
    guard goAwayLines.take(at: loop.now) else { return skippedGoAwayLines += 1 }
    let others = skippedGoAwayLines > 0 ? "; \(skippedGoAwayLines) others since the last such line" : ""
    skippedGoAwayLines = 0
    log(
      code == .noError ? .info : .warning,
      "sent GOAWAY to \(connection.socket.peer): \(code) \"\(reason)\"\(others)")
  }

  /// Called when all connections together hold too many bytes. Ends the call or connection that holds most.
  private func endGreediest() {
    let open = connections.filter { !$0.server.wantsClose }
    guard let greediest = open.max(by: { $0.heldBytes < $1.heldBytes }) else { return }
    let (used, held) = (bytes.used, greediest.heldBytes)
    let ended = greediest.server.endGreediest() ? "ended the largest call" : "dropped the connection"
    log(.warning, "\(ended) of \(greediest.socket.peer), which held most of \(used) bytes: \(held)")
  }

  /// Warns once when most connections are in use. Warns again only after their number has fallen.
  private func watchConnections() {
    let isHigh = budget.used >= budget.limit / 100 * Limits.Server.connectionsWarningPercent
    if isHigh, !didWarn {
      log(
        .warning,
        "\(Limits.Server.connectionsWarningPercent)% of the file descriptor limit is used [used = \(budget.used), limit = \(budget.limit)]"
      )
      didWarn = true
    } else if budget.used < budget.limit / 100 * (Limits.Server.connectionsWarningPercent - 10) {
      didWarn = false
    }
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
    watchConnections()
    clientLimits?.tick(at: now, log)
    for eviction in evictions { eviction.forget() }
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
    for listener in listeners { listener.close() }
    listeners = []
    for handshake in Array(handshakes) { handshake.closeIfSilent(at: loop.now) }
    for connection in connections { connection.drain() }
  }

  /// Ends everything at once.
  package func close() {
    for listener in listeners { listener.close() }
    listeners = []
    for handshake in Array(handshakes) { handshake.close() }
    for connection in Array(connections) { connection.leave() }
    ioThreads?.stop()
  }
}

extension HTTPServer {
  /// The address to listen on for `url`. As etcd 3.4, `localhost` is the IPv4 loopback.
  static func address(of url: EndpointURL) throws(ListenError) -> SocketAddress {
    if url.scheme.isUnix { return .unix(url.authority) }
    let host = url.host == "localhost" ? "127.0.0.1" : url.host
    guard let port = url.portNumber, let address = SocketAddress(literal: host, port: port) else {
      throw .notAnAddress(url.text)
    }
    return address
  }
}

extension HTTPServer: HandshakeOwner {
  func handshakeFinished(_ handshake: Handshake, _ session: TLSSession?, first: Bytes) {
    handshakes.remove(handshake)
    let connection = open(handshake.socket, handshake.port, session)
    if isDraining { connection.drain() }
    connection.begin(with: first)
  }

  func handshakeEnded(_ handshake: Handshake) {
    handshakes.remove(handshake)
    handshake.port.budget.release()
    onConnectionEnd?()
  }
}

/// The settings of one listening address.
package final class Port {
  let address: SocketAddress
  let context: ServerContext
  let budget: ConnectionBudget
  /// Nil if the port does not use TLS.
  var tls: TLSContext?
  var takesPlain: Bool
  var proxyProtocol = ProxyProtocolUse.off
  var stalledOutputTime = Limits.Connection.stalledOutputTime

  /// On this port, client connections with open calls may be closed to make place for members.
  let isPeerPort: Bool

  init(
    _ address: SocketAddress, _ context: ServerContext, _ tls: TLSContext?, _ budget: ConnectionBudget,
    isPeerPort: Bool
  ) {
    self.isPeerPort = isPeerPort
    self.address = address
    self.context = context
    self.tls = tls
    self.budget = budget
    takesPlain = tls == nil
  }
}

/// The reason why listening on a URL failed.
package enum ListenError: Error, CustomStringConvertible {
  case notAnAddress(String)
  case cannotListen(EventError)

  package var description: String {
    switch self {
    case .notAnAddress(let url): "expected IP in URL for binding (\(url))"
    case .cannotListen(let error): error.description
    }
  }
}
