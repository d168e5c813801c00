import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import EtcdTransport
import EtcdUpstream

/// One client's connection on its way to a member. A `SocketPair` copies the bytes then, here or on a thread of its own.
final class GatewaySession: Listed {
  private let downstream: Socket
  private var connector: Connector?
  private unowned let gateway: TCPGateway
  /// Endpoints that could not be reached for this client.
  private var tried: [EndpointTable.ID] = []
  var place = -1
  /// The endpoint that the client is connected to.
  private(set) var pool: ConnectionPool?
  private(set) var address: SocketAddress?

  private var isClosed = false
  let traffic = SocketPair.Traffic()
  /// Nil while no member is connected.
  private var pair: Place?
  private enum Place {
    case here(SocketPair)
    case at(GatewayThread, number: Int)
  }

  init(_ downstream: Socket, _ gateway: TCPGateway) {
    self.downstream = downstream
    self.gateway = gateway
    traffic.lastActivity.set(downstream.loop.now)
  }

  // MARK: Connecting

  /// Tries endpoints until one accepts. The client's bytes wait in the kernel meanwhile.
  func connect() {
    guard !isClosed else { return }
    guard let pool = gateway.members.pick(without: tried) else {
      gateway.counts.refused += 1
      return close()
    }
    tried.append(pool.id)
    if let address = pool.endpoint.address { return dial(pool, [address]) }
    guard !pool.url.scheme.isUnix, let port = pool.url.portNumber else { return connect() }
    gateway.members.resolver.addresses(of: pool.url.host, port: port) { [weak self] result in
      guard let self, !isClosed else { return }
      switch result {
      case .success(let addresses): dial(pool, addresses)
      case .failure(let failure): failed(pool, "dial tcp: \(failure)")
      }
    }
  }

  private func dial(_ pool: ConnectionPool, _ addresses: [SocketAddress]) {
    let others: [SocketAddress] = addresses.filter { gateway.ownAddress?.leads(to: $0) != true }
    guard !others.isEmpty else { return failed(pool, "\(pool.url.authority) is the gateway's own address") }
    connector = Connector(downstream.loop, to: others, timeout: gateway.members.settings.dialTimeout) {
      [weak self] outcome in
      guard let self, !isClosed else { return }
      connector = nil
      switch outcome {
      case .connected(let socket):
        gateway.members.reached(pool, roundTrip: socket.roundTrip)
        (self.pool, address) = (pool, socket.peer)
        join(socket)
      case .failed(let error): failed(pool, error.description)
      }
    }
  }

  private func failed(_ pool: ConnectionPool, _ reason: String) {
    gateway.members.failed(pool, EndpointHealth(.unreachable, reason))
    connect()
  }

  private func join(_ upstream: Socket) {
    tried = []
    let first =
      gateway.members.settings.sendsProxyProtocol
      ? ProxyHeader.encoded(client: downstream.peer, local: downstream.local) : []
    let ended: () -> Void = { [weak self] in self?.close() }
    if let thread = gateway.leastUsedThread {
      pair = .at(thread, number: thread.add(downstream, upstream, first: first, traffic, onEnd: ended))
    } else {
      pair = .here(SocketPair(downstream, upstream, first: first, traffic, gateway.totals, onEnd: ended))
    }
  }

  // MARK: The end

  func close() {
    guard !isClosed else { return }
    isClosed = true
    connector.take()?.cancel()
    switch pair {
    case .here(let pair): pair.close()
    case .at(let thread, let number): thread.close(number)
    case nil: downstream.close()
    }
    gateway.ended(self)
  }
}

extension GatewaySession: EvictableConnection {
  /// A watch without events looks like a client at rest, since the gateway does not read the bytes. Its client opens it again.
  func evictionRank(at now: Instant) -> EvictionRank? {
    if isClosed { return nil }
    let lastActivity = traffic.lastActivity.value
    return traffic.receivedBytes.value == 0
      ? EvictionRank(unfinishedSince: lastActivity, now) : EvictionRank(.idle, since: lastActivity)
  }

  func evict() { close() }
}
