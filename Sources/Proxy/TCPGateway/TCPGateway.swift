// TCPGateway: `etcd gateway start`. It copies the bytes of TCP connections between clients and members.
//
// `UpstreamMembers` decides which member gets a connection, and when it ends. The gateway never reads what the bytes mean, so TLS
// passes through it.
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream

/// Accepts connections and copies the bytes of each to and from a member. It does not know what they mean.
/// As etcd 3.4: proxy/tcpproxy/userspace.go.
package final class TCPGateway {
  struct Counts {
    var accepted: UInt64 = 0
    /// Closed because no endpoint could be reached.
    var refused: UInt64 = 0
  }

  let members: UpstreamMembers
  /// The gateway listens here, so no endpoint may lead here.
  private(set) var ownAddress: SocketAddress?
  var counts = Counts()
  /// Of the connections whose bytes the loop copies itself.
  let totals = GatewayTotals()
  private var threads: [GatewayThread] = []
  private let loop: EventLoop
  private let log: Log
  private var listener: Listener?
  private let budget: ConnectionBudget
  private var eviction: ConnectionEviction?
  private var sessions: [GatewaySession] = []
  private var drained: (() -> Void)?

  /// - Parameter threadCount: with more than one, threads copy the bytes, and the loop only connects.
  package init(_ members: UpstreamMembers, threadCount: Int, log: Log) {
    (loop, self.members, self.log) = (members.loop, members, log)
    // Each client costs two descriptors.
    let limit = Int(clamping: ProcessFacts.descriptorLimit)
    budget = ConnectionBudget(limit: max((limit - Limits.Server.reservedDescriptors) / 2, 1))
    if threadCount > 1 { threads = (0..<threadCount).map { _ in GatewayThread(loop) } }
    eviction = ConnectionEviction(loop, budget) { [unowned self] in sessions }
    members.history.onReset = { [weak self] in self?.leaveFormerEndpoints() }
    members.tunnels = (
      { [weak self] pool in self?.sessions(to: pool).map(\.traffic.lastReply.value).max() },
      { [weak self] in self?.leave($0) }
    )
  }

  /// A connection may be older than the lookup that has made each address of a name an endpoint.
  private func sessions(to pool: ConnectionPool) -> [GatewaySession] {
    sessions.filter {
      $0.pool?.url == pool.url && (pool.endpoint.address == nil || pool.endpoint.address == $0.address)
    }
  }

  private func leave(_ pool: ConnectionPool) {
    let left: [GatewaySession] = sessions(to: pool)
    guard !left.isEmpty else { return }
    log(
      .warning, "closing the connections to a member that cannot serve, while another one can",
      LogField("address", pool.url.authority))
    for session in left { session.close() }
  }

  package func leaveFormerEndpoints() {
    for session in sessions where session.pool?.retiredAt != nil { session.close() }
  }

  var connectionCount: Int { sessions.count }
  var leastUsedThread: GatewayThread? { threads.min { $0.connectionCount < $1.connectionCount } }
  var bytesUpstream: Int { threads.reduce(totals.upstream.value) { $0 + $1.totals.upstream.value } }
  var bytesDownstream: Int { threads.reduce(totals.downstream.value) { $0 + $1.totals.downstream.value } }

  package func listen(_ address: SocketAddress) throws(EventError) {
    let listener = try Listener(loop, address, budget: budget)
    listener.onAccept = { [unowned self] in accept($0) }
    listener.onError = { [log] in log(.warning, "\($0)") }
    self.listener = listener
    ownAddress = listener.address
  }

  package func start() {
    listener?.start()
    let names = members.endpoints.map(\.pool.url.authority)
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

  package func drain(_ done: @escaping () -> Void) {
    listener.take()?.close()
    guard !sessions.isEmpty else { return done() }
    drained = done
  }

  package func close() {
    if !sessions.isEmpty {
      log(.warning, "connections still open at the end were closed", LogField("count", sessions.count))
    }
    drained = nil
    for session in Array(sessions) { session.close() }
    for thread in threads { thread.stop() }
  }
}

extension SocketAddress {
  /// A connection to `target` arrives at a listener that is bound to this address.
  package func leads(to target: SocketAddress) -> Bool {
    guard case .ip(let own, target.port, _) = kind, case .ip(let other, _, _) = target.kind else {
      return false
    }
    return own == other || isWildcard && target.isLoopback
  }
}
