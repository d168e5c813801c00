import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdSettings
import EtcdTransport

/// The endpoints of a proxy, their health, and a pool of connections to each.
///
/// `EndpointSource` says which there are, and `EndpointTable` decides. This class sends the probes and closes connections. No reference
/// to it is weak, because that would make each retain on the path of a request slower.
package final class UpstreamMembers {
  package private(set) var table: EndpointTable
  /// In the order of the table's records.
  package private(set) var pools: [ConnectionPool] = []
  /// Pools of endpoints that have been removed, while they may have connections.
  private var leaving: [ConnectionPool] = []
  private var lastID: EndpointTable.ID = 0
  private(set) lazy var waiting: WaitingRoutes = WaitingRoutes(self)
  private(set) lazy var lateness: LatenessMonitor = LatenessMonitor(self)
  package private(set) lazy var outage: OutageMonitor = OutageMonitor(self)
  let dialer: UpstreamDialer
  private var downstream: DownstreamProxies = DownstreamProxies()
  private(set) var log: EndpointLog
  private var probeTimer: Timer?
  private var ticker: Timer?
  private var healthWaiters: [(String?) -> Void] = []
  /// All threads use the instance of the main one.
  package var traffic: EndpointTraffic = EndpointTraffic()
  /// Called with each new list of endpoints.
  package var onChange: (([MemberEndpoint]) -> Void)?
  /// Called when a member got connected, and when the members changed while one is.
  package var onConnected: (() -> Void)?
  /// Called with each result of a probe.
  package var onProbe: ((MemberEndpoint, EndpointHealth) -> Void)?
  /// For the connections of the TCP gateway, which no pool has: when an endpoint last sent anything on one, and how to close them.
  package var tunnels: (lastReceived: (ConnectionPool) -> Instant?, close: (ConnectionPool) -> Void)?
  /// Called when the list of endpoints may be outdated.
  var onDoubt: (_ isUrgent: Bool) -> Void = { _ in }
  /// Another thread probes the endpoints for this one, which asks for it here and hears of it by `learned`.
  package var askForProbe: ((MemberEndpoint) -> Void)?

  /// - Parameter connectionLimit: HTTP/1.1 connections to all members together.
  package init(
    _ loop: EventLoop, _ settings: UpstreamSettings, tls: UpstreamTLS, via: ViaMark = ViaMark(),
    ioThreads: IOThreads? = nil, connectionLimit: Int, seed: UInt64, log: Log
  ) {
    self.log = EndpointLog(log: log, settings: settings)
    table = EndpointTable(settings.timings, prefersNearest: settings.prefersNearest, seed: seed)
    dialer = UpstreamDialer(
      loop, settings, tls, via, UpstreamHistory(loop, self.log), ioThreads: ioThreads,
      http1Limit: connectionLimit)
    history.onChoice = { [unowned self] in
      for pool in pools + leaving { pool.closeForeignConnections() }
      // Endpoints and peers that were refused may be of use now.
      table.retryFailed(at: now)
      scheduleProbes()
      onDoubt(true)
    }
    history.isOutvoted = { [unowned self] pool in
      pools.contains { $0 !== pool && $0.url == pool.url && table[$0.id]?.state.responds == true }
    }
    dialer.review = lateness.review(by:)
    // An address that has left DNS may pass to another host, but not while the member there keeps answering.
    resolver.fallback = { [weak self] host in
      self?.availablePools.filter { $0.url.host == host }.reduce(into: []) {
        $0.formUnion($1.endpoint.resolved)
      } ?? []
    }
    probeTimer = Timer(loop) { [unowned self] in probe() }
    ticker = Timer(loop, every: tickInterval) { [unowned self] in tick() }
  }

  package var loop: EventLoop { dialer.loop }
  package var now: Instant { loop.now }
  package var via: ViaMark { dialer.via }
  package var tls: UpstreamTLS { dialer.tls }
  package var history: UpstreamHistory { dialer.history }
  package var resolver: Resolver { dialer.resolver }
  package var settings: UpstreamSettings { dialer.settings }

  /// Applies reloaded settings. Open connections keep their keepalives.
  package func reconfigure(_ settings: UpstreamSettings) {
    (dialer.settings, log.settings) = (settings, settings)
    tls.reconfigure(settings.endpointTLS)
    ticker?.every(tickInterval)
    for pool in pools { pool.rejection = nil }
    table.reconfigure(settings.timings, prefersNearest: settings.prefersNearest, at: now)
    updateTable()
  }

  /// Closes every connection. Open requests fail.
  package func close() {
    waiting.close()
    outage.close()
    history.close()
    lateness.close()
    dialer.review = { _ in }
    let all: [ConnectionPool] = exchange(&pools, with: []) + leaving
    (probeTimer, ticker, onDoubt) = (nil, nil, { _ in })
    updateTable()
    for pool in all { pool.close() }
  }

  // MARK: Endpoints

  /// New requests go only to these endpoints from now on.
  package func install(_ endpoints: [MemberEndpoint]) {
    let former: [ConnectionPool] = exchange(&pools, with: [])
    for endpoint in endpoints where pool(at: endpoint) == nil {
      lastID += 1
      let pool: ConnectionPool =
        former.first { $0.endpoint.isSame(as: endpoint) }
        ?? ConnectionPool(lastID, endpoint, dialer) { [unowned self] in lost($0, $1, $2) }
      pools.append(pool)
    }
    // It may still be a member, so its requests go on, and it is probed until they have ended.
    for pool in former
    where pool.endpoint.address != nil && self.pool(at: pool.endpoint) == nil && isInUse(pool)
      && endpoints.map(\.url).contains(pool.url)
    {
      (pool.endpoint.isDropped, pool.endpoint.priority) = (true, .max)
      pools.append(pool)
    }
    let removed = former.filter { pool(at: $0.endpoint) == nil }.map { ($0, table[$0.id]?.silentSince) }
    for pool in pools { pool.endpoint = endpoints.first(where: pool.endpoint.isSame) ?? pool.endpoint }
    updateTable()
    history.choice.replace(.endpoints, by: pools.map(\.url))
    for pool in pools {
      guard let role = pool.endpoint.role else { continue }
      history.choice.report(isVoter: role == .voter, at: pool.url)
      change(pool) { $0.found(role, at: pool.id) }
    }
    for (pool, silentSince) in removed {
      leaving.append(pool)
      pool.retire()
      if silentSince != nil { leave(pool) }
    }
    history.review()
    if !pools.isEmpty, !table.records.contains(where: \.answers) { outage.unanswered() }
    onChange?(endpoints)
    if !pools.elementsEqual(former, by: ===), hasConnected { onConnected?() }
  }

  private func isInUse(_ pool: ConnectionPool) -> Bool {
    pool.connections.contains(where: \.hasCalls) || tunnels?.lastReceived(pool) != nil
  }

  private func updateTable() {
    let weights: [String: UInt16] = settings.weights
    let entries = pools.map { pool in
      let weight: UInt16 = weights.isEmpty ? pool.endpoint.weight : weights[pool.url.authority] ?? 1
      // The addresses of a name share its weight.
      return (pool.id, pool.endpoint.priority, Int(weight) * 1_000 / pools.count { $0.url == pool.url })
    }
    table.replace(by: entries, at: now)
    scheduleProbes()
  }

  private func pool(at endpoint: MemberEndpoint) -> ConnectionPool? {
    pools.first { $0.endpoint.isSame(as: endpoint) }
  }

  /// Updates an endpoint's record, and acts on what has changed.
  private func change(_ pool: ConnectionPool, _ update: (inout EndpointTable) -> Void) {
    guard let old = table[pool.id] else { return }
    update(&table)
    guard let new = table[pool.id] else { return }
    scheduleProbes()
    log.changed(pool, from: old, to: new)
    if old.answers, !new.answers {
      outage.unanswered(since: new.state == .silent ? now - Limits.Upstream.silentTime : now)
    }
    if !new.state.responds, new.state != old.state {
      askForProbe?(pool.endpoint)
      // Its member may have been replaced, and the others may be next.
      onDoubt(false)
    }
    if new.isConnected, !old.isConnected || new.role != old.role {
      waiting.resume()
      onConnected?()
    }
  }

  // MARK: Requests

  /// The endpoint for a request or a client's connection; nil when it has `tried` all of them.
  package func pick(
    without tried: [EndpointTable.ID], amongConnected: Bool = false, isWrite: Bool = false,
    isServedByLearner: () -> Bool = { false }
  ) -> ConnectionPool? {
    table.pick(
      without: tried, amongConnected: amongConnected, isWrite: isWrite, isServedByLearner: isServedByLearner
    ).map {
      pools[$0]
    }
  }

  func connectedPool(_ id: EndpointTable.ID) -> ConnectionPool? {
    isConnected(id) ? pools.first { $0.id == id } : nil
  }
  func requestStarted(_ id: EndpointTable.ID) -> Bool { table.requestStarted(id) }
  func requestFinished(_ id: EndpointTable.ID) { table.requestFinished(id) }
  func setLateness(_ lateness: EndpointTable.Lateness, of pool: ConnectionPool) {
    table.setLateness(lateness, of: pool.id)
  }

  /// The endpoint has refused a request because of its role. Returns whether another endpoint may serve it.
  func refused(as role: EndpointRole, by pool: ConnectionPool) -> Bool {
    change(pool) { $0.found(role, at: pool.id) }
    return table.hasBetterRole(than: pool.id)
  }

  /// A new connection has failed. That says nothing about those that are open: the member may be at its limit, or serve only gRPC.
  package func failed(_ pool: ConnectionPool, _ health: EndpointHealth) {
    if pool.servesOnlyGRPC, health.wasAccepted { return }
    // Each client of the TCP gateway needs a new one.
    pool.hasFailedTunnel = tunnels != nil
    if pool.acceptsCalls, !pool.hasFailedTunnel { return probeSoon(pool.endpoint) }
    waiting.lastReason = health.grpcReason ?? health.reason
    change(pool) { [now] in $0.failed(pool.id, health, at: now) }
  }

  /// A client of the TCP gateway has been connected.
  package func reached(_ pool: ConnectionPool, roundTrip: @autoclosure () -> TimeSpan?) {
    // The probes measure any other endpoint.
    if table[pool.id]?.state == .opaque, let time = roundTrip() { table.measured(pool.id, time) }
    if table[pool.id]?.state == .unreachable { probeSoon(pool.endpoint) }
  }

  /// A connection that was usable has ended.
  private func lost(_ pool: ConnectionPool, _ lane: Lane, _ health: EndpointHealth) {
    if health.state == .foreign { tunnels?.close(pool) }
    guard lane == .calls, !pool.acceptsCalls else { return probeSoon(pool.endpoint) }
    waiting.lastReason = health.grpcReason ?? health.reason
    change(pool) { [now] in $0.lostConnection(pool.id, health.reason, at: now) }
  }

  package var hasOutput: Bool { !dialer.output.isEmpty }

  /// Sends what waits for the members. Returns false when nothing did.
  package func flush() -> Bool { dialer.output.flush() }

  // MARK: Probes

  private func scheduleProbes() {
    guard askForProbe == nil, let deadline = table.nextDeadline else { return probeTimer?.cancel() ?? () }
    probeTimer?.once(after: max(.milliseconds(1), deadline - now))
  }

  private func probe() {
    let due: [EndpointTable.ID] = table.takeDueProbes(at: now)
    for (pool, record) in zip(pools, table.records) where due.contains(pool.id) {
      HealthProbe(pool: pool, downstream: downstream) { [self] health in
        guard table[pool.id] != nil else { return }
        learned(health, of: pool.endpoint)
        onProbe?(pool.endpoint, health)
      }.start(role: record.role)
    }
    scheduleProbes()
  }

  /// This thread or the main one has probed an endpoint.
  package func learned(_ health: EndpointHealth, of endpoint: MemberEndpoint) {
    guard let pool = pool(at: endpoint) else { return }
    pool.protocols.isKnownAsGRPCOnly = health.servesOnlyGRPC
    let health: EndpointHealth = lateness.corrected(health, of: pool)
    if !health.state.responds { waiting.lastReason = health.grpcReason ?? health.reason }
    // The main thread must not be asked to repeat the probe.
    let ask = askForProbe.take()
    change(pool) { [now] in $0.probed(pool.id, health, at: now) }
    askForProbe = ask
    scheduleProbes()
    if health.state == .leaderless { closeAbandonedConnections(of: pool) }
    if health.state == .foreign {
      tunnels?.close(pool)
      if history.decision.problem != nil { onDoubt(false) }
    }
    if health.state == .opaque { history.choice.report(ClusterIdentity(), at: pool.url) }
    let answers: Bool = health.state.responds || health.state == .foreign || history.isOutvoted(pool)
    let isNews: Bool = history.choice.report(answers: answers, at: pool.url)
    if let role = health.role { history.choice.report(isVoter: role == .voter, at: pool.url) }
    if isNews || health.state == .opaque || health.role ?? .voter != .voter { history.review() }
    if table[pool.id]?.answers == true {
      outage.probePassed(pool)
    } else if !table.records.contains(where: \.answers) {
      outage.unanswered()
    }
    reportHealth()
  }

  package func probeSoon(_ endpoint: MemberEndpoint) {
    if let askForProbe { return askForProbe(endpoint) }
    if let pool = pool(at: endpoint) { table.probeSoon(pool.id, at: now) }
    scheduleProbes()
  }

  /// Another proxy has probed this one, with these headers.
  package func probed(with headers: HeaderList) { downstream.note(headers, now: now) }

  /// Calls back once, with nil if the probes have found an endpoint that can serve, otherwise with the reason.
  package func checkHealth(_ done: @escaping (String?) -> Void) {
    healthWaiters.append(done)
    reportHealth()
  }

  private func reportHealth() {
    guard !healthWaiters.isEmpty else { return }
    guard let isHealthy = table.checkHealth(at: now) else { return scheduleProbes() }
    let problem: String = history.decision.problem ?? "no endpoint is reachable and fit to serve"
    for done in exchange(&healthWaiters, with: []) { done(isHealthy ? nil : problem) }
  }

  // MARK: Giving up connections

  /// Often enough for the shortest timeout.
  private var tickInterval: TimeSpan {
    let shortest: TimeSpan =
      [settings.readTimeout, settings.writeTimeout].filter { $0 > .zero }.min() ?? .seconds(8)
    return max(.milliseconds(50), min(.seconds(1), TimeSpan(nanoseconds: shortest.nanoseconds / 8)))
  }

  private func tick() {
    tls.tick()
    if let index = pools.firstIndex(where: { $0.endpoint.isDropped && !isInUse($0) }) {
      leaving.append(pools.remove(at: index))
      updateTable()
      leaving.last?.retire()
    }
    for pool in pools + leaving {
      pool.tick(table[pool.id], at: now)
      pool.pace.tick(at: now)
      // The probe avoids silent connections, so it shows whether a new one would work.
      if table[pool.id]?.state.responds == true, pool.shared.contains(where: { $0.silentSince != nil }) {
        probeSoon(pool.endpoint)
      }
      closeAbandonedConnections(of: pool)
    }
    reviewDistances()
    traffic.publish(self)
    reviewRemovedEndpoints()
    lateness.review(by: now)
    reportHealth()
    assert(
      dialer.http1Count == (pools + leaving).flatMap(\.connections).count { !$0.lane.isHTTP2 },
      "a connection has leaked")
  }

  private func reviewRemovedEndpoints() {
    for pool in leaving {
      // It may only have been replaced by its addresses, or be listed again.
      let isListed: Bool = pools.contains { $0.url == pool.url }
      if isListed || pools.contains(where: { $0.endpoint.replacedURLs.contains(pool.url) }) {
        pool.retiredAt = now
      } else {
        guard let since = pool.retiredAt, now - since >= settings.removalTime else { continue }
        leave(pool)
      }
      // Tunnels are found by their URL, so those of a listed one need no second pool.
      if pool.connections.isEmpty, isListed || !isInUse(pool) { leaving.removeAll { $0 === pool } }
    }
  }

  private func reviewDistances() {
    table.compareResponseTimes(pools.map(\.pace.responseTime))
    for pool in pools where table.shouldLoseStreams(pool.id, at: now) {
      if let last = pool.pace.streamsDismissedAt, now - last < Limits.Distance.streamInterval { continue }
      pool.pace.streamsDismissedAt = now
    }
  }

  func leaderHasLost(_ member: MemberID) {
    for pool in pools { closeAbandonedConnections(of: pool, lostMember: member) }
  }

  /// Carries out `EndpointTable.departures`.
  private func closeAbandonedConnections(of pool: ConnectionPool, lostMember: MemberID? = nil) {
    let ready: [UpstreamConnection] = pool.connections.filter(\.isReady)
    let flows: [EndpointTable.Flow] = ready.map {
      EndpointTable.Flow(
        lastReceived: $0.lastReceived, silentSince: $0.silentSince, canBeChallenged: $0.canBeChallenged,
        hasCalls: $0.hasCalls, readySince: $0.readySince ?? now,
        isLostByLeader: lostMember != nil && $0.finding?.member == lostMember)
    }
    let tunnelFlow = EndpointTable.Flow(
      lastReceived: tunnels?.lastReceived(pool) ?? Instant(nanoseconds: 0), isLostByLeader: lostMember != nil)
    let departures = table.departures(of: flows + [tunnelFlow], to: pool.id, at: now)
    if departures.contains(.lostByLeader) {
      var health = EndpointHealth(.silent, "it does not answer, and the leader has lost it too")
      health.wasEstablished = true
      change(pool) { [now] in $0.failed(pool.id, health, at: now) }
      // Other threads may have only idle watches there.
      onProbe?(pool.endpoint, health)
    }
    for case .silent(let since)? in departures {
      change(pool) { [now] in $0.givesUpConnection(pool.id, silentSince: since, at: now) }
    }
    for (connection, departure) in zip(ready, departures) where departure != nil { connection.giveUp() }
    if departures[flows.count] != nil { tunnels?.close(pool) }
  }

  /// Ends the open requests of an endpoint that has been removed, so that watches resume elsewhere.
  private func leave(_ pool: ConnectionPool) {
    for connection in pool.connections where connection.hasCalls { connection.giveUp() }
    tunnels?.close(pool)
  }

  // MARK: Figures

  /// One entry for each endpoint. A name with several addresses is represented by the best one.
  package var endpoints: [(pool: ConnectionPool, record: EndpointTable.Record)] {
    let all = Array(zip(pools, table.records))
    return all.filter { pool, _ in
      all.filter { $0.0.url == pool.url }.min { $0.1.state < $1.1.state }?.0 === pool
    }
  }

  /// The endpoints that requests may go to now.
  package var available: [EndpointURL] { endpoints.filter(\.record.isAvailable).map(\.pool.url) }
  var availablePools: [ConnectionPool] { zip(pools, table.records).filter(\.1.isAvailable).map(\.0) }
  /// No available endpoint serves HTTP requests other than gRPC.
  package var servesOnlyGRPC: Bool {
    pools.contains { $0.servesOnlyGRPC } && availablePools.allSatisfy { $0.servesOnlyGRPC }
  }
  package var hedgeCount: UInt64 { lateness.hedgeCount }
  package var connectionCount: Int { pools.reduce(0) { $0 + $1.connections.count } }
  package func isConnected(_ id: EndpointTable.ID) -> Bool { table[id]?.isConnected ?? false }
  package var hasConnected: Bool { table.hasConnected }
}
