// TCPGateway: `etcd gateway start`. It copies the bytes of TCP connections between clients and members.
//
// `EndpointChoice` decides which member gets a connection, classes carry it out. The gateway never reads what the bytes mean, so TLS
// passes through it.
import EtcdBase
import EtcdDownstream
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import EtcdTelemetry
import EtcdTransport

/// Accepts connections and copies the bytes of each to and from a member. It does not know what they mean.
/// As etcd 3.4: proxy/tcpproxy/userspace.go.
final class TCPGateway {
  struct Counts {
    var accepted: UInt64 = 0
    /// Closed because no endpoint could be reached.
    var refused: UInt64 = 0
  }

  let endpoints: GatewayEndpoints
  var counts = Counts()
  /// Of the connections whose bytes the loop copies itself.
  let totals = GatewayTotals()
  private var threads: [GatewayThread] = []
  private unowned let loop: EventLoop
  private let log: Log
  private var listener: Listener?
  private let budget: ConnectionBudget
  /// Each connection to a member begins with a header of the PROXY protocol.
  let sendsProxyProtocol: Bool
  private var eviction: ConnectionEviction?
  private var sessions: [GatewaySession] = []
  private var drained: (() -> Void)?

  /// - Parameter threadCount: with more than one, threads copy the bytes, and the loop only connects.
  init(
    _ loop: EventLoop, _ endpoints: GatewayEndpoints, sendsProxyProtocol: Bool = false, threadCount: Int = 1,
    log: Log
  ) {
    self.sendsProxyProtocol = sendsProxyProtocol
    self.loop = loop
    self.endpoints = endpoints
    self.log = log
    // Each client costs two descriptors.
    let limit = Int(clamping: ProcessFacts.descriptorLimit)
    budget = ConnectionBudget(limit: max((limit - Limits.Server.reservedDescriptors) / 2, 1))
    if threadCount > 1 { threads = (0..<threadCount).map { _ in GatewayThread(loop) } }
    eviction = ConnectionEviction(loop, budget) { [unowned self] in sessions }
    endpoints.onAbandon = { [weak self] name in
      for session in Array(self?.sessions ?? []) where session.endpointName == name { session.close() }
    }
    endpoints.addressMonitor.isInUse = { [weak self] address in
      self?.sessions.contains { $0.address == address } ?? false
    }
    endpoints.addressMonitor.onAbandon = { [weak self] address in
      for session in Array(self?.sessions ?? []) where session.address == address { session.close() }
    }
  }

  var connectionCount: Int { sessions.count }
  var leastUsedThread: GatewayThread? { threads.min { $0.connectionCount < $1.connectionCount } }
  var bytesUpstream: Int { threads.reduce(totals.upstream.value) { $0 + $1.totals.upstream.value } }
  var bytesDownstream: Int { threads.reduce(totals.downstream.value) { $0 + $1.totals.downstream.value } }

  func listen(_ address: SocketAddress) throws(EventError) {
    let listener = try Listener(loop, address, budget: budget)
    listener.onAccept = { [unowned self] in accept($0) }
    listener.onError = { [log] in log(.warning, "\($0)") }
    self.listener = listener
    endpoints.ownAddresses.append(listener.address)
  }

  func start() {
    listener?.start()
    let names = endpoints.choice.endpoints.map(\.name)
    log(.info, "ready to proxy client requests", LogField("endpoints", .texts(names)))
  }

  private func accept(_ socket: Socket) {
    counts.accepted += 1
    let session = GatewaySession(socket, self)
    sessions.add(session)
    session.connect()
  }

  func ended(_ session: GatewaySession) {
    sessions.remove(session)
    budget.release()
    if sessions.isEmpty { drained?() }
  }

  func drain(_ done: @escaping () -> Void) {
    listener.take()?.close()
    endpoints.stop()
    guard !sessions.isEmpty else { return done() }
    drained = done
  }

  func close() {
    if !sessions.isEmpty {
      log(.warning, "connections still open at the end were closed", LogField("count", sessions.count))
    }
    drained = nil
    for session in Array(sessions) { session.close() }
    for thread in threads { thread.stop() }
  }
}
