import Base
import Event
import HTTP
import TLS
import Wire

/// A call that may go to any endpoint.
package protocol BalancedCall: AnyObject {
  /// Opens the call on `channel`. Returns false if the channel accepts no new calls.
  func open(on channel: Channel) -> Bool
  /// No endpoint could be reached in time.
  func unreachable(_ status: RPCStatus)
}

/// Follows the connections of a balancer, and may refuse one.
package protocol BalancerObserver: AnyObject {
  /// A connection is ready, and gets calls once `done` is called with nil. With a reason, it is closed and counts as failed.
  func check(_ channel: Channel, _ done: @escaping (_ problem: String?) -> Void)
  /// The connection gets calls from now on.
  func connected(_ channel: Channel)
  func failed(_ channel: Channel, _ reason: String)
  /// The endpoint cannot serve for this reason; with nil it can again.
  func healthChanged(_ channel: Channel, problem: String?)
}

extension BalancerObserver {
  package func healthChanged(_ channel: Channel, problem: String?) {}
}

/// The connections to all endpoints of a cluster, one to each. Calls go to the ready ones: in turn, or as the settings prefer.
package final class Balancer {
  package unowned let loop: EventLoop
  package let settings: ClientSettings
  package weak var observer: (any BalancerObserver)?
  package private(set) var isClosed = false

  private let resolver: Resolver
  private var tls: EndpointTLS
  private var channels: [Channel] = []
  /// Connections that received a GOAWAY and still have calls.
  private var retiring: [Channel] = []
  /// Connections to removed endpoints.
  private let leaving: DrainingChannels
  /// Ready connections that the observer still checks.
  private var unchecked: Set<ObjectIdentifier> = []
  private var ring: EndpointRing
  private var random: SeededRandom
  private var retryTimer: Timer?
  /// Runs if the nearest endpoints are preferred.
  private var measuringTimer: Timer?
  private var healthTimer: Timer?
  /// When no endpoint could serve. They do not all learn of a new leader in the same moment.
  private var lastOutage: Instant = Instant(nanoseconds: 0)
  private var lastReason = "no endpoint was tried"
  private let failures: EndpointFailures

  /// Calls that wait for a connection, oldest first.
  private var waiting: [(call: any BalancedCall, since: Instant)] = []
  private var waitTimer: Timer?

  package init(_ loop: EventLoop, _ settings: ClientSettings) throws(ClientError) {
    tls = try EndpointTLS(settings)
    self.loop = loop
    self.settings = settings
    leaving = DrainingChannels(loop)
    resolver = Resolver(loop)
    ring = EndpointRing(
      count: settings.endpoints.count, firstWaitSeconds: settings.firstBackoffSeconds,
      longestWaitSeconds: settings.longestBackoffSeconds, preference: settings.preference)
    random = SeededRandom(seed: settings.seed)
    failures = EndpointFailures(loop, resolver, probes: settings.failsFast)
    channels = settings.endpoints.enumerated().map { channel($0, to: $1) }
    nameEndpoints()
    connectDue()
    if settings.preference.prefersNearest { measureOften() }
    if settings.checksHealth {
      healthTimer = Timer(loop, every: Limits.Client.healthInterval) { [weak self] in self?.checkHealth() }
    }
  }

  deinit { close() }

  // MARK: State

  package var endpoints: [(name: String, isReady: Bool)] { channels.map { ($0.endpoint.text, $0.isReady) } }
  package var endpointCount: Int { channels.count }
  package var hasReady: Bool { ring.hasReady }
  /// Connections to removed endpoints that still have calls.
  package var leavingChannels: [Channel] { leaving.channels }

  /// The failures of the endpoints that are not ready, for messages to a person.
  var endpointFailures: [EndpointFailure] { failures.list(channels) }

  /// Names the endpoints in log lines about attempts.
  var target: String { "endpoint://client/\(channels.first?.endpoint.authority ?? "")" }

  /// The status of a call that found no connection until its deadline. Tools search for this text.
  var deadlineStatus: RPCStatus {
    let reason = channels.count > 1 || ring.hasFailed ? "all SubConns are in TransientFailure" : lastReason
    return RPCStatus(.deadlineExceeded, "latest balancer error: \(reason)")
  }

  /// The wait between attempts of a call, varied by up to 10 %.
  func retryWait() -> TimeSpan {
    TimeSpan(nanoseconds: Limits.Client.retryInterval.nanoseconds / 1_000 * Int64(900 + random.below(200)))
  }

  /// Calls `onFailure` with the reason when a changed key pair cannot be used.
  package func watchReloads(_ onFailure: @escaping (TLSError) -> Void) { tls.watchReloads(onFailure) }

  // MARK: Calls

  /// Opens a call now, or as soon as an endpoint is connected.
  package func open(_ call: any BalancedCall) {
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

  /// The call needs no connection any more.
  package func forget(_ call: any BalancedCall) {
    if let place = waiting.firstIndex(where: { $0.call === call }) { waiting.remove(at: place) }
  }

  private func start(_ call: any BalancedCall) -> Bool {
    while let index = ring.next() {
      if call.open(on: channels[index]) { return true }
      retire(index)
    }
    return false
  }

  private func pumpSoon() { loop.post { [weak self] in self?.pump() } }

  /// Starts waiting calls on ready connections, and connects to endpoints whose wait is over.
  private func pump() {
    while let first = waiting.first, start(first.call) { waiting.removeFirst() }
    if settings.failsFast, failures.areLasting(channels) {
      for each in waiting { each.call.unreachable(deadlineStatus) }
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
      for each in late { each.call.unreachable(outageStatus) }
      if !waiting.isEmpty { limitWaits() }
    }
  }

  private var outageStatus: RPCStatus {
    RPCStatus(
      .unavailable,
      channels.count <= 1
        ? lastReason : "all SubConns are in TransientFailure, latest connection error: \(lastReason)")
  }

  // MARK: Connections

  private func channel(_ index: Int, to text: String) -> Channel {
    let keepalive = Keepalive(
      interval: settings.keepaliveTime > .zero
        ? max(settings.keepaliveTime, Limits.Client.pingInterval) : .zero,
      timeout: settings.keepaliveTimeout, onlyWithStreams: !settings.pingsWhileIdle)
    let endpoint = ClientEndpoint(text)
    return Channel(
      index, endpoint, loop, resolver, tls: tls.context(for: endpoint), keepalive: keepalive,
      ioThreads: settings.ioThreads, owner: self)
  }

  /// Replaces a connection that accepts no new calls. Its open calls go on.
  private func retire(_ index: Int) {
    let former = channels[index]
    retiring.append(former)
    channels[index] = channel(index, to: former.endpoint.text)
    ring.disconnected(index)
    if settings.staysConnected { pumpSoon() }
  }

  private func connectDue() {
    guard !isClosed, settings.staysConnected || !waiting.isEmpty else { return }
    for index in ring.takeDue(at: loop.now) { channels[index].connect() }
    guard let next = ring.nextDeadline else { return }
    retryTimer = Timer(loop, after: max(.zero, next - loop.now)) { [weak self] in self?.pump() }
  }

  /// Their weights depend on it.
  private func nameEndpoints() {
    for channel in channels { ring.named(channel.index, channel.endpoint.authority) }
  }

  private func checkHealth() {
    guard channels.count > 1 else { return }
    if !ring.hasServing { lastOutage = loop.now }
    for channel in channels where channel.isReady && !unchecked.contains(ObjectIdentifier(channel)) {
      let check: HealthCheck = channel.check
      if check.step(channel, now: loop.now) {
        observer?.healthChanged(channel, problem: check.health == .serving ? nil : check.health.rawValue)
      }
      ring.checked(channel.index, isServing: check.health == .serving)
      // Watches would wait there for ever. The check itself is one of the calls.
      if check.health == .leaderless || check.health == .silent, channel.callCount > 1, ring.hasServing,
        loop.now - max(check.since, lastOutage) >= Limits.Client.unhealthyTime
      {
        channel.close()
        failed(channel, check.health.rawValue, isLost: true)
      }
    }
  }

  private func measureOften() {
    measuringTimer = Timer(loop, every: Limits.Client.measuringInterval) { [weak self] in
      guard let self else { return }
      for channel in channels where channel.isReady { measure(channel) }
    }
  }

  private func measure(_ channel: Channel) {
    if settings.preference.prefersNearest, let roundTrip = channel.roundTrip {
      ring.measured(channel.index, roundTrip)
    }
  }

  /// Replaces the endpoints. There must be at least one. Open calls go on at removed ones for a limited time.
  package func replace(_ endpoints: [String]) throws(ClientError) {
    guard !endpoints.isEmpty else { throw .noEndpoints }
    guard endpoints != channels.map(\.endpoint.text), !isClosed else { return }
    try tls.prepare(for: endpoints)
    failures.removeAll()
    let former = channels
    channels = leaving.channels(of: endpoints, after: former, &ring) { channel($0, to: endpoints[$0]) }
    nameEndpoints()
    leaving.add(former, without: channels)
    pumpSoon()
  }

  /// Ends every connection; open calls fail.
  package func close() {
    isClosed = true
    retryTimer = nil
    measuringTimer = nil
    healthTimer = nil
    for channel in channels + retiring { channel.close() }
    retiring = []
    leaving.close()
  }
}

extension Balancer: ChannelOwner {
  package func channelReady(_ channel: Channel) {
    guard let observer else { return begin(channel) }
    unchecked.insert(ObjectIdentifier(channel))
    observer.check(channel) { [weak self] in self?.checked(channel, $0) }
  }

  private func checked(_ channel: Channel, _ problem: String?) {
    // The connection may have ended meanwhile, or its endpoint may have been removed.
    guard unchecked.remove(ObjectIdentifier(channel)) != nil, channels.contains(where: { $0 === channel })
    else { return }
    guard let problem else { return begin(channel) }
    channel.close()
    failed(channel, problem, isLost: false)
  }

  /// Has the observer check the ready connections once more.
  package func checkAgain() {
    for channel in channels where channel.isReady && !unchecked.contains(ObjectIdentifier(channel)) {
      observer?.check(channel) { [weak self] problem in
        guard let self, let problem, channel.isReady, channels.contains(where: { $0 === channel }) else {
          return
        }
        channel.close()
        failed(channel, problem, isLost: false)
      }
    }
  }

  private func begin(_ channel: Channel) {
    ring.connected(channel.index)
    measure(channel)
    failures.remove(channel)
    observer?.connected(channel)
    pump()
  }

  package func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) {
    let wasChecked = unchecked.remove(ObjectIdentifier(channel)) == nil
    if leaving.remove(channel) { return }
    if let place = retiring.firstIndex(where: { $0 === channel }) {
      retiring.remove(at: place)
      return
    }
    failures.note(channel) { [weak self] in self?.pumpSoon() }
    failed(channel, reason, isLost: wasReady && wasChecked)
  }

  /// - Parameter isLost: the connection was usable before. It is opened again at once.
  private func failed(_ channel: Channel, _ reason: String, isLost: Bool) {
    lastReason = reason
    observer?.failed(channel, reason)
    if isLost { ring.disconnected(channel.index) } else { ring.failed(channel.index, at: loop.now, &random) }
    pumpSoon()
  }
}
