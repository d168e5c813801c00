import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdWire

/// The connections to all endpoints of a cluster, one to each. Calls make the connections, and go to the ready ones in turn.
package final class Balancer: CallRouter {
  package let loop: EventLoop
  package let settings: ClientSettings
  package private(set) var isClosed = false

  private let resolver: Resolver
  /// For all endpoints, or with `mixesSchemes` for those without `http`.
  private var tls: TLSContext?
  private let secretTLS: [TLSContext]
  private var tlsFiles: TLSFileWatch
  private var channels: [Channel] = []
  /// Connections that received a GOAWAY and still have calls.
  private var retiring: [Channel] = []
  private var ring: EndpointRing
  private var random: SeededRandom
  private var retryTimer: Timer?
  private var lastReason = "no endpoint was tried"
  private let failures: EndpointFailures

  /// Calls that wait for a connection, oldest first.
  private var waiting: [(call: RPC, since: Instant)] = []
  private var waitTimer: Timer?

  /// Reads the files for TLS at once, so that errors show at the start.
  package init(_ loop: EventLoop, _ settings: ClientSettings) throws(ClientError) {
    guard !settings.endpoints.isEmpty else { throw .noEndpoints }
    let endpoints: [ClientEndpoint] = settings.endpoints.map { ClientEndpoint($0) }
    if let deciding = endpoints.first(where: { !settings.mixesSchemes || $0.scheme != .http }) {
      tls = try Client.context(settings, deciding)
    }
    secretTLS = try Client.secretContexts(settings)
    self.loop = loop
    self.settings = settings
    resolver = Resolver(loop)
    tlsFiles = TLSFileWatch(settings.tls)
    ring = EndpointRing(count: settings.endpoints.count, longestWaitSeconds: settings.reconnectSeconds)
    random = SeededRandom(seed: settings.seed)
    failures = EndpointFailures(loop, resolver, probes: settings.failsFast)
    channels = endpoints.enumerated().map { channel($0, to: $1) }
  }

  deinit { close() }

  // MARK: State

  package var endpointCount: Int { channels.count }
  package var hasReady: Bool { ring.hasReady }
  package var endpointFailures: [EndpointFailure] { failures.list(channels) }
  package var reasonToWait: String {
    channels.count > 1 || ring.hasFailed ? "all SubConns are in TransientFailure" : lastReason
  }

  // MARK: Calls

  package func open(_ call: RPC) {
    guard !isClosed else {
      return loop.post { call.unreachable(RPCStatus(.unavailable, "transport is closing")) }
    }
    if waiting.isEmpty, start(call) { return }
    guard waiting.count < Limits.Client.waitingCalls else {
      return loop.post {
        call.unreachable(RPCStatus(.resourceExhausted, "too many calls wait for a connection"))
      }
    }
    waiting.append((call, loop.now))
    limitWaits()
    pumpSoon()
  }

  package func forget(_ call: RPC) {
    if let place = waiting.firstIndex(where: { $0.call === call }) { waiting.remove(at: place) }
  }

  private func start(_ call: RPC) -> Bool {
    while let index = ring.next() {
      if call.open(on: channels[index]) {
        call.channel = channels[index]
        return true
      }
      retire(index)
    }
    return false
  }

  private func pumpSoon() { loop.post { [weak self] in self?.pump() } }

  /// Starts waiting calls on ready connections, and connects to endpoints whose wait is over.
  private func pump() {
    while let first = waiting.first, start(first.call) { waiting.removeFirst() }
    if settings.failsFast, failures.areLasting(channels) {
      for each in waiting { each.call.foundNoConnection() }
    }
    connectDue()
  }

  /// Fails the calls that have waited for longer than the settings allow.
  private func limitWaits() {
    guard waitTimer == nil, let limits = settings.connectWait else { return }
    waitTimer = Timer(loop, after: .milliseconds(100)) { [weak self] in
      guard let self else { return }
      waitTimer = nil
      let bound = loop.now - (ring.hasFailed ? limits.duringOutage : limits.longest)
      let late = waiting.filter { $0.since <= bound }
      waiting.removeAll { $0.since <= bound }
      for each in late { each.call.unreachable(.outage(lastReason, endpointCount: channels.count)) }
      if !waiting.isEmpty { limitWaits() }
    }
  }

  // MARK: Connections

  private func channel(_ index: Int, to endpoint: ClientEndpoint) -> Channel {
    let interval: TimeSpan =
      settings.keepaliveTime > .zero ? max(settings.keepaliveTime, Limits.Client.pingInterval) : .zero
    return Channel(
      index, endpoint, loop, resolver, tls: settings.mixesSchemes && endpoint.scheme == .http ? nil : tls,
      secretTLS: secretTLS,
      keepalive: Keepalive(interval: interval, timeout: settings.keepaliveTimeout, onlyWithStreams: true),
      owner: self)
  }

  /// Replaces a connection that accepts no new calls. Its open calls go on.
  private func retire(_ index: Int) {
    let former = channels[index]
    retiring.append(former)
    channels[index] = channel(index, to: former.endpoint)
    ring.disconnected(index)
  }

  private func connectDue() {
    guard !isClosed, !waiting.isEmpty else { return }
    if ring.nextDeadline != nil, tlsFiles.takeChange() { ring.endWaits() }
    for index in ring.takeDue(at: loop.now) { channels[index].connect() }
    guard let next = ring.nextDeadline else { return }
    let pause = min(max(.zero, next - loop.now), Limits.Retry.fileCheckInterval)
    retryTimer = Timer(loop, after: pause) { [weak self] in self?.pump() }
  }

  /// Ends every connection; open calls fail.
  package func close() {
    isClosed = true
    retryTimer = nil
    for channel in channels + retiring { channel.close() }
    retiring = []
  }
}

extension Balancer: ChannelOwner {
  package func channelReady(_ channel: Channel) {
    ring.connected(channel.index)
    failures.remove(channel)
    pump()
  }

  package func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) {
    if let place = retiring.firstIndex(where: { $0 === channel }) {
      retiring.remove(at: place)
      return
    }
    failures.note(channel) { [weak self] in self?.pumpSoon() }
    lastReason = reason
    // A connection that was usable before is opened again at once.
    if wasReady { ring.disconnected(channel.index) } else { ring.failed(channel.index, at: loop.now, &random) }
    pumpSoon()
  }
}
