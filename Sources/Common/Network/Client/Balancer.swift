import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdWire

/// The connections to all endpoints of a cluster, one to each. Calls make the connections, and go to the ready ones in turn.
///
/// A balancer with `ClientSettings.isLongLived` differs:
/// - It connects to every endpoint even if no call waits, and replaces a connection that has become silent. Each attempt looks up the host.
/// - Calls stay with one endpoint until one of them fails or is late there. A write therefore goes where a read has just succeeded, and a
///   token is used where it was issued.
/// - Its endpoints can be replaced, and it may start without any.
///
/// Many properties: the connections, the waiting calls and the choice of an endpoint change together at each event.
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

  /// Why a long-lived balancer has no endpoints yet.
  package var lookupFailure: EndpointFailure?
  /// Called when an endpoint cannot be reached, which may mean that the list is outdated.
  package var onEndpointFailure: () -> Void = {}
  /// Endpoints that get no new calls. A call fails if all others are known to be down.
  package var excluded: Set<String> = []
  /// The latest list of endpoints. A former endpoint stays in `channels` while its connection is needed.
  private var listed: [String]
  /// Where the calls of a long-lived balancer go. It is ready, and in `channels`.
  private var current: Channel?
  private var watches: [RPC] = []
  private var tickers: [Timer] = []

  /// Reads the files for TLS at once, so that errors show at the start.
  package init(_ loop: EventLoop, _ settings: ClientSettings) throws(ClientError) {
    guard !settings.endpoints.isEmpty || settings.isLongLived else { throw .noEndpoints }
    let endpoints: [ClientEndpoint] = settings.endpoints.map { ClientEndpoint($0) }
    tls = try Self.context(settings, endpoints.isEmpty ? [ClientEndpoint("")] : endpoints)
    listed = settings.endpoints
    secretTLS = try Client.secretContexts(settings)
    self.loop = loop
    self.settings = settings
    resolver = Resolver(loop)
    tlsFiles = TLSFileWatch(settings.tls)
    ring = EndpointRing(
      count: settings.endpoints.count,
      longestWaitSeconds: settings.isLongLived
        ? Limits.Client.longLivedBackoffSeconds : Limits.Client.backoffSeconds)
    random = SeededRandom(seed: settings.seed)
    failures = EndpointFailures(loop, resolver, probes: settings.failsFast)
    channels = endpoints.enumerated().map { channel($0, to: $1) }
    guard settings.isLongLived else { return }
    tickers = [
      Timer(loop, every: Limits.Client.tickInterval) { [weak self] in self?.checkConnections() },
      Timer(loop, every: Limits.Client.idleConnectInterval) { [weak self] in self?.connectDue() },
    ]
  }

  private static func context(_ settings: ClientSettings, _ endpoints: [ClientEndpoint]) throws(ClientError)
    -> TLSContext?
  {
    guard let deciding = endpoints.first(where: { !settings.mixesSchemes || $0.scheme != .http }) else {
      return nil
    }
    return try Client.context(settings, deciding)
  }

  deinit { close() }

  // MARK: State

  package var endpointCount: Int { channels.count }
  package var hasReady: Bool { ring.hasReady }
  package var endpointFailures: [EndpointFailure] {
    channels.isEmpty ? [lookupFailure].compactMap { $0 } : failures.list(channels)
  }
  package var reasonToWait: String {
    if channels.isEmpty { return "there is no address available" }
    return channels.count > 1 || ring.hasFailed ? "all SubConns are in TransientFailure" : lastReason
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
    while let index = settings.isLongLived ? choose()?.index : ring.next() {
      if call.open(on: channels[index]) {
        call.channel = channels[index]
        if settings.isLongLived, call.method == EtcdRPC.watch { watches.append(call) }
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
    let isHopeless: Bool = settings.failsFast && failures.areLasting(channels)
    if isHopeless || !excluded.isEmpty && !hasCandidate {
      for each in waiting { each.call.foundNoConnection() }
    }
    guard !waiting.isEmpty else { return }
    connectDue()
    guard !isClosed, let next = ring.nextDeadline else { return }
    let pause = min(max(.zero, next - loop.now), Limits.Retry.fileCheckInterval)
    retryTimer = Timer(loop, after: pause) { [weak self] in self?.pump() }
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
    if current === former { current = nil }
    retiring.append(former)
    channels[index] = channel(index, to: former.endpoint)
    ring.disconnected(index)
  }

  private func connectDue() {
    guard !isClosed else { return }
    if ring.nextDeadline != nil, tlsFiles.takeChange() { ring.endWaits() }
    var due: [Int] = ring.takeDue(at: loop.now)
    // The first connection gets the calls, so many clients must not all begin with the same endpoint.
    if settings.isLongLived, !due.isEmpty { due.swapAt(0, random.below(due.count)) }
    for index in due { channels[index].connect() }
  }

  /// Ends every connection; open calls fail.
  package func close() {
    isClosed = true
    retryTimer = nil
    tickers = []
    current = nil
    for channel in channels + retiring { channel.close() }
    retiring = []
  }
}

// MARK: Long-lived balancers

extension Balancer {
  /// Where calls go at present.
  package var currentEndpoint: String? { current?.endpoint.text }

  /// Some endpoint that is not excluded is ready, or has not failed its last attempt to connect.
  package var hasCandidate: Bool {
    channels.contains { !excluded.contains($0.endpoint.text) && $0.failure == nil }
  }

  /// Sends further calls to this endpoint, if it is ready.
  package func stay(at endpoint: String) {
    current = channels.first { $0.isReady && $0.endpoint.text == endpoint } ?? current
  }

  /// Replaces the list of endpoints. An empty list is ignored.
  package func use(_ endpoints: [String]) {
    guard !endpoints.isEmpty, !isClosed else { return }
    do throws(ClientError) {
      if tls == nil { tls = try Self.context(settings, endpoints.map { ClientEndpoint($0) }) }
    } catch {
      lookupFailure = EndpointFailure(endpoint: endpoints[0], cause: .other, reason: error.description)
      return
    }
    listed = endpoints
    for text in endpoints where !channels.contains(where: { $0.endpoint.text == text }) {
      channels.append(channel(channels.count, to: ClientEndpoint(text)))
      ring.append()
    }
    removeUnlisted()
    connectDue()
  }

  /// Sends further calls to a ready channel other than these. Returns false if there is none yet.
  func moveOn(from late: [Channel]) -> Bool {
    for channel in late { channel.leftAt = loop.now }
    connectDue()
    guard let other = best(except: late) else { return false }
    current = other
    return true
  }

  func callFailed(on channel: Channel, _ failure: RPCFailure) {
    // The login that follows must go to the same endpoint: in an outage, only mirrors accept the token of a mirror.
    let isAboutToken: Bool = [.invalidAuthToken, .userEmpty, .authOldRevision, .authNotEnabled].contains(
      where: failure.means)
    if isAboutToken { return stay(at: channel.endpoint.text) }
    channel.leftAt = loop.now
    if current === channel { current = nil }
  }

  private func choose() -> Channel? {
    if let current, isListed(current), !excluded.contains(current.endpoint.text) { return current }
    current = best(except: [])
    return current
  }

  /// Prefers a listed endpoint, and then the one that was left longest ago.
  private func best(except others: [Channel]) -> Channel? {
    var usable: [Channel] = channels.filter { channel in
      channel.isReady && !excluded.contains(channel.endpoint.text) && !others.contains { $0 === channel }
    }
    if usable.contains(where: isListed) { usable = usable.filter(isListed) }
    let untried: [Channel] = usable.filter { $0.leftAt == nil }
    guard untried.isEmpty else { return untried[random.below(untried.count)] }
    return usable.min { $0.leftAt ?? loop.now < $1.leftAt ?? loop.now }
  }

  private func isListed(_ channel: Channel) -> Bool { listed.contains(channel.endpoint.text) }

  /// A former endpoint stays while it has calls, or while it works and no listed one does.
  private func removeUnlisted() {
    let isReplaced: Bool = channels.contains { $0.isReady && isListed($0) }
    for channel in channels.reversed() where !isListed(channel) {
      let isNeeded: Bool = channel.isReady && (channel.hasCalls || !isReplaced)
      if isNeeded { continue }
      if current === channel { current = nil }
      channels.remove(at: channel.index).close()
      ring.remove(channel.index)
      failures.remove(channel)
    }
    for (index, channel) in channels.enumerated() { channel.index = index }
  }

  private func checkConnections() {
    removeUnlisted()
    for channel in channels where channel.isReady && hasAlternative(to: channel) {
      if channel.silence.tick(channel, at: loop.now) { continue }
      retire(channel.index)
      channel.drain()
      connectDue()
      onEndpointFailure()
    }
    watches.removeAll(where: \.isOver)
    for watch in watches where !watch.isOver {
      guard let channel = watch.channel, channel.silence.isSilent(channel) else { continue }
      // A server that was only paused keeps its watches, which might not be able to resume after a compaction.
      let hasOtherServer: Bool = channels.contains {
        $0.isReady && ($0.endpoint != channel.endpoint || $0.address != channel.address)
      }
      if hasOtherServer { watch.interrupt() }
    }
  }

  /// A single endpoint can lead to another server only through DNS.
  private func hasAlternative(to channel: Channel) -> Bool {
    channels.count > 1
      || !channel.endpoint.isUnixSocket && SocketAddress(literal: channel.endpoint.host, port: 0) == nil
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
    if current === channel { current = nil }
    if !wasReady { onEndpointFailure() }
    // A connection that was usable before is opened again at once.
    if wasReady { ring.disconnected(channel.index) } else { ring.failed(channel.index, at: loop.now, &random) }
    pumpSoon()
  }
}
