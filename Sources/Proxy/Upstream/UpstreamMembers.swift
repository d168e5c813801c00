import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory
import EtcdTransport

/// The members of a proxy: which there are, their health, and a pool of connections to each.
///
/// `Director` decides. This class carries it out: it fetches the list of members, sends probes and keeps connections.
package final class UpstreamMembers {
  /// In the order of the endpoints.
  package private(set) var pools: [ConnectionPool] = []
  /// Pools of members that have left, while they have connections.
  private var leaving: [ConnectionPool] = []
  /// What the flags of a gRPC proxy name. Auto-sync replaces these endpoints in `pools`.
  private(set) var configured: [MemberEndpoint] = []
  private(set) lazy var waiting: WaitingRoutes = WaitingRoutes(self)
  private var director: Director
  private let source: MemberListSource
  private let dialer: UpstreamDialer
  private var downstream: DownstreamProxies = DownstreamProxies()
  private let log: Log
  /// As etcd's package `proxy/httpproxy`. Programs that start a proxy wait for its line `endpoints found`.
  private let proxyLog: Log
  private var deadlineTimer: Timer?
  private var ticker: Timer?
  private var loopTimer: Timer?
  /// Called with the endpoints of each list of members that a peer sent.
  package var onChange: (([MemberEndpoint]) -> Void)?
  /// With `StandingConnections`: called when a member got connected, and when the members changed while one is.
  package var onConnected: (() -> Void)?
  /// Called with each result of a probe.
  package var onProbe: ((EndpointURL, EndpointHealth) -> Void)?
  /// Another thread probes the endpoints for this one, which asks for it here and hears of it by `learned`.
  package var askForProbe: ((EndpointURL) -> Void)?
  /// Called after the first attempt to get the list of members.
  private var onFirstAttempt: (() -> Void)?

  /// - Parameters:
  ///   - peers: where to get the list of members; nil if the endpoints are given to `install`.
  ///   - standing: nil where only requests make connections.
  ///   - connectionLimit: HTTP/1.1 connections to all members together.
  ///   - saved: keeps the history of a proxy without `peers`; nil where it has no directory.
  ///   - logsAsHTTPProxy: the log gets the lines of etcd's package `proxy/httpproxy`.
  package init(
    _ loop: EventLoop, _ settings: Settings, peers: InitialPeers?, tls: UpstreamTLS, via: ViaMark = ViaMark(),
    preference: EndpointPreference, standing: StandingConnections? = nil, connectionLimit: Int, log: Log,
    saved: SavedState? = nil, logsAsHTTPProxy: Bool = true
  ) {
    self.log = log
    proxyLog = logsAsHTTPProxy ? log.named("proxy/httpproxy") : .silent
    director = Director(
      Self.rules(settings, preference, standing), peers: peers?.urls ?? [],
      saved: peers?.shared.map { $0 == peers?.urls ? $0 : [] })
    let isUnverified: Bool = saved?.record.identity != nil && saved?.record.isVerified == false
    dialer = UpstreamDialer(
      loop, settings, tls: tls, via: via, standing: standing,
      history: UpstreamHistory(
        loop, saved: peers?.state ?? saved, doubt: isUnverified ? .inherited : peers?.doubt, log: log),
      http1Limit: connectionLimit)
    source = MemberListSource(loop, settings, dialer.resolver, tls, shared: peers?.shared ?? [], log: log)
    history.choice.configured = peers.map { Set($0.configured) }
    history.choice.replace(.peers, by: director.peers)
    history.onChoice = { [unowned self] in
      for pool in pools + leaving { pool.closeForeignConnections() }
      director.historyChanged(at: now)
      setDeadline()
    }
    history.onRefusal = { [unowned self] in
      // What the peers said last may be outdated too.
      director.fetchSoon(at: now)
      setDeadline()
    }
  }

  private static func rules(
    _ settings: Settings, _ preference: EndpointPreference, _ standing: StandingConnections?
  ) -> Director.Rules {
    Director.Rules(
      failureWait: min(standing?.failureWait ?? settings.proxyFailureWait, settings.proxyFailureWait),
      refreshInterval: settings.proxyRefreshInterval, preference: preference, staysConnected: standing != nil)
  }

  package var loop: EventLoop { dialer.loop }
  package var now: Instant { loop.now }
  package var via: ViaMark { dialer.via }
  package var tls: UpstreamTLS { dialer.tls }
  package var history: UpstreamHistory { dialer.history }
  var resolver: Resolver { dialer.resolver }
  /// If false, a call must open its own connection instead of waiting for one.
  var staysConnected: Bool { dialer.standing != nil }

  /// Fetches the list of members, and calls `done` after the first reply or failure.
  package func start(_ done: @escaping () -> Void) {
    onFirstAttempt = done
    startTimers()
    updateFallbackPeers()
    source.followName(
      for: history, changed: { [unowned self] in updateFallbackPeers() },
      ready: { [unowned self] in perform(director.start()) })
  }

  private func updateFallbackPeers() {
    director.discovered(source.fallbackPeers(history.choice), at: now)
    setDeadline()
  }

  // MARK: Configuration

  /// Applies the reloaded settings of an HTTP proxy: `--initial-cluster`, timeouts, intervals and endpoint preferences. The other flags that
  /// name the cluster must be unchanged.
  package func reconfigure(_ settings: Settings, seed: UInt64) {
    let (former, new) = (ClusterSource(exchange(&source.settings, with: settings)), ClusterSource(settings))
    let preference = EndpointPreference(settings.proxyFeatures.preference, seed: seed)
    dialer.setTimeouts(settings)
    ticker?.every(tickInterval)
    director.reconfigure(Self.rules(settings, preference, dialer.standing), at: now)
    setDeadline()
    guard !history.isFollower, new != former, !new.isDefault, !new.peers.isEmpty else { return }
    history.reconfigure(new, new.peers)
    updateFallbackPeers()
    perform(director.restart())
  }

  /// The same for a gRPC proxy. Open connections keep their keepalive settings.
  func reconfigure(_ settings: GRPCProxySettings, _ preference: EndpointPreference) {
    dialer.standing = StandingConnections(
      settings.features, keepAlives: settings.keepAlives, ioThreads: dialer.standing?.ioThreads)
    director.reconfigure(Self.rules(source.settings, preference, dialer.standing), at: now)
    setDeadline()
  }

  /// Installs endpoints that the flags name. Only these can introduce another cluster.
  func configure(_ endpoints: [MemberEndpoint]) {
    (configured, history.choice.configured) = (endpoints, Set(endpoints.map(\.url)))
    install(endpoints)
  }

  /// Adds the configured endpoints again when those from auto-sync no longer lead to the cluster.
  private func restoreConfigured() {
    let missing: [MemberEndpoint] = configured.filter { director.endpoint(at: $0.url) == nil }
    guard !missing.isEmpty, !pools.isEmpty, available.isEmpty else { return }
    install(pools.map { MemberEndpoint(url: $0.url, name: $0.memberName, label: $0.label) } + missing)
  }

  // MARK: Endpoints

  /// Uses these endpoints, and no others. New requests go only to these.
  package func install(_ endpoints: [MemberEndpoint]) {
    adopt(endpoints, director.replace(by: endpoints.map(\.url), at: now))
    startTimers()
  }

  /// Gives each of the director's endpoints a pool, before the effects of the change send requests there.
  private func adopt(_ endpoints: [MemberEndpoint], _ effects: [Director.Effect]) {
    let former: [ConnectionPool] = exchange(&pools, with: [])
    var effects: [Director.Effect] = effects
    for endpoint in endpoints {
      guard let id = director.endpoint(at: endpoint.url), pool(id) == nil else { continue }
      let pool: ConnectionPool =
        former.first { $0.id == id }
        ?? ConnectionPool(id, endpoint.url, dialer) { [unowned self] in lost(id, $0, $1) }
      pool.describe(as: endpoint)
      pools.append(pool)
      if let role = endpoint.role { effects += director.found(role, at: id) }
    }
    leaving += former.filter { pool($0.id) == nil }
    history.choice.replace(.endpoints, by: pools.map(\.url))
    for endpoint in endpoints {
      if let role = endpoint.role { history.choice.report(isVoter: role == .voter, at: endpoint.url) }
    }
    perform(effects)
    history.review()
    guard dialer.standing != nil, ticker != nil, !pools.elementsEqual(former, by: ===) else { return }
    log(.info, "members changed", LogField("endpoints", .texts(pools.map(\.label))))
    if hasConnected { onConnected?() }
  }

  private func startTimers() {
    guard ticker == nil else { return }
    deadlineTimer = Timer(loop) { [unowned self] in perform(director.tick(at: now)) }
    loopTimer = Timer(loop) { [unowned self] in probeAllSoon() }
    ticker = Timer(loop, every: tickInterval) { [unowned self] in tick() }
    setDeadline()
  }

  /// Often enough for the shortest timeout.
  private var tickInterval: TimeSpan {
    let timeouts = [dialer.readTimeout, dialer.writeTimeout].filter { $0 > .zero }
    guard let shortest = timeouts.min() else { return .seconds(1) }
    return max(.milliseconds(50), min(.seconds(1), TimeSpan(nanoseconds: shortest.nanoseconds / 8)))
  }

  private func tick() {
    for pool in pools + leaving { pool.tick(at: now) }
    // Calls to a former member end after a while, and clients open them elsewhere.
    for pool in leaving
    where (dialer.standing != nil || source.scope != nil)
      && now - (pool.retiredAt ?? now) >= Limits.GRPCProxy.removedEndpointTime
    {
      pool.close()
    }
    leaving.removeAll { $0.connectionCount == 0 }
    restoreConfigured()
  }

  /// Closes every connection. Open requests fail.
  package func close() {
    waiting.close()
    history.close()
    (deadlineTimer, loopTimer) = (nil, nil)
    let all: [ConnectionPool] = pools + leaving
    pools = []
    for pool in all { pool.close() }
  }

  // MARK: Routes

  private func pool(_ id: Director.ID) -> ConnectionPool? { pools.first { $0.id == id } }

  /// The member for a request; nil when the request has `tried` all of them.
  func pick(without tried: [Director.ID], amongConnected: Bool, isServedByLearner: () -> Bool)
    -> ConnectionPool?
  {
    director.pick(without: tried, amongConnected: amongConnected, isServedByLearner: isServedByLearner).flatMap(
      pool)
  }

  /// The endpoint has refused a request because of its role. Returns whether another endpoint may serve it.
  func refused(as role: EndpointRole, _ id: Director.ID) -> Bool {
    perform(director.found(role, at: id))
    return director.hasBetterRole(than: id)
  }

  func connectedPool(_ id: Director.ID) -> ConnectionPool? { isConnected(id) ? pool(id) : nil }

  /// Returns true if the endpoint has failed before.
  func requestStarted(_ id: Director.ID) -> Bool {
    director.requestStarted(id)
    return director.isFailed(id)
  }

  func requestFinished(_ id: Director.ID) { director.requestFinished(id) }

  func failed(_ id: Director.ID, _ reason: String, in lane: Lane) {
    if !lane.isHTTP2, pool(id)?.servesOnlyGRPC == true { return }
    pool(id)?.lastError = reason
    // A port may serve calls and no pages. A request for a page must not keep the calls away.
    if dialer.standing != nil, !lane.isHTTP2 { return probeSoon(id) }
    perform(director.failed(id, reason, at: now))
  }

  /// An endpoint that had failed has replied to a request.
  func recovered(_ id: Director.ID) {
    pool(id)?.lastError = ""
    perform(director.recovered(id, at: now))
  }

  /// The endpoint ended a connection that was usable.
  private func lost(_ id: Director.ID, _ lane: Lane, _ reason: String) {
    guard lane == .calls, dialer.keeps(lane), pool(id)?.acceptsCalls == false else { return probeSoon(id) }
    perform(director.lostConnection(id, reason, at: now))
  }

  // MARK: Output

  package var hasOutput: Bool { !dialer.output.isEmpty }

  /// Sends what waits for the members. Returns false when nothing did.
  package func flush() -> Bool { dialer.output.flush() }

  // MARK: Effects

  private func perform(_ effects: [Director.Effect]) {
    for effect in effects {
      switch effect {
      case .fetchMembers(let peers): fetchMembers(peers)
      case .save(let peers): history.saved?.save(peers)
      case .probe(let id, let url): if let askForProbe { askForProbe(url) } else { probe(id) }
      case .remove(let id): leaving.first { $0.id == id }?.retire()
      case .disconnect(let id): pool(id)?.close()
      case .connected(let id):
        log(.info, "connected to a member", field(id))
        waiting.resume()
        onConnected?()
      case .notConnected(let id, let reason):
        waiting.lastReason = reason
        log(.warning, "no connection to a member", field(id), LogField("error", reason))
      case .healthChanged(let id, nil): log(.info, "a member serves again", field(id))
      case .healthChanged(let id, let problem?):
        log(.warning, "a member gets no calls while others serve", field(id), LogField("error", problem))
      case .endCalls(let id, let reason):
        guard let pool = pool(id), pool.hasCalls else { break }
        perform(director.lostConnection(id, reason, at: now))
        pool.close()
      case .roleChanged:
        guard hasConnected else { break }
        waiting.resume()
        onConnected?()
      case .log(let level, let text): proxyLog(level, text)
      case .logMembers(let level, let text): log(level, text)
      }
    }
    setDeadline()
  }

  private func field(_ id: Director.ID) -> LogField { LogField("endpoint", pool(id)?.label ?? "") }

  private func setDeadline() {
    guard let deadline = director.nextDeadline else { return deadlineTimer?.cancel() ?? () }
    deadlineTimer?.once(after: max(.milliseconds(1), deadline - now))
  }

  /// Adds the peers that the choice of a history depends on.
  private func surveyed(for peers: [EndpointURL]) -> [EndpointURL] {
    let choice: HistoryChoice<EndpointURL> = history.choice
    let configured: Set<EndpointURL> = choice.configured ?? []
    if choice.doubt == .replaced { return configured.sorted() }
    // `JoinScope` compares the replies of the named peers with those of the others.
    if source.scope != nil {
      return configured.union(peers + director.peers).union(choice.sites(in: .peers)).sorted()
    }
    guard peers == director.peers else { return peers }
    let asksConfigured: Bool = choice.doubt != nil || onFirstAttempt != nil
    return peers + choice.sites(in: .peers).union(asksConfigured ? configured : []).subtracting(peers).sorted()
  }

  private func fetchMembers(_ peers: [EndpointURL]) {
    let isUsable: (ClusterIdentity) -> Bool = { [unowned self] in
      history.choice.doubt == .replaced || history.decision.followed?.conflicts(with: $0) != true
    }
    source.survey(surveyed(for: peers), isUsable: isUsable) { [unowned self] results in
      switch choose(from: results) {
      case .success(let list):
        source.warnIfUnconfirmed(history.choice)
        // The other peers are not asked while the known ones answer.
        for peer in director.discoveredPeers where !results.contains(where: { $0.peer == peer }) {
          history.choice.report(answers: false, at: peer)
        }
        install(list)
      case .failure(let failure): perform(director.fetchFailed(failure.description, at: now))
      }
      dropEndpointsOutOfScope()
      onFirstAttempt.take()?()
    }
  }

  /// The endpoints outlive a failed survey, but not their place in the answer for `--join`.
  private func dropEndpointsOutOfScope() {
    guard let scope = source.scope, !pools.allSatisfy({ scope.admits(client: $0.url) }) else { return }
    let kept = pools.filter { scope.admits(client: $0.url) }.map {
      MemberEndpoint(url: $0.url, name: $0.memberName)
    }
    if kept.isEmpty { history.choice.vacancy = JoinScope.vacancy }
    install(kept)
    onChange?(kept)
  }

  /// The first list from a member of the proxy's history. The answers may change which history that is.
  private func choose(from results: PeerSurvey.Results) -> Result<MemberList, ProxyFailure> {
    for (peer, result) in results {
      guard case .success(let answer) = result else {
        history.choice.report(answers: false, at: peer)
        continue
      }
      history.choice.report(answer.identity, at: peer)
      history.choice.report(isVoter: !answer.list.nonVoterPeers.contains(peer), at: peer)
    }
    history.review()
    var reasons: [String] = []
    for (peer, result) in results {
      switch result.map({ ($0.list, history.verdict(on: $0.identity)) }) {
      case .success((let list, .admit)): return .success(list)
      case .success((_, .wait)): reasons.append("\(peer.text): the proxy has not chosen a history yet")
      case .success((_, .refuse(let reason))): reasons.append("\(peer.text): \(reason)")
      case .failure(let failure): reasons.append("\(peer.text): \(failure)")
      }
    }
    return .failure(ProxyFailure(reasons.isEmpty ? "no peer URL is known" : reasons.joined(separator: "; ")))
  }

  private func install(_ list: MemberList) {
    let found: [MemberEndpoint] = source.endpoints(of: list)
    let effects: [Director.Effect] = director.membersFetched(
      clients: found.map(\.url), peers: list.peerURLs, cluster: list.clusterID,
      isProvisional: !history.isSettled, at: now)
    // The director keeps its endpoints if a list is of no use.
    guard !found.isEmpty, !list.peerURLs.isEmpty else { return perform(effects) }
    history.choice.vacancy = nil
    history.choice.replace(.peers, by: list.peerURLs)
    // Until a configured peer answers, the proxy may be serving the wrong cluster.
    if history.choice.doubt != nil, history.choice.configured?.isEmpty == false {
      director.fetchAfterFailureWait()
    }
    adopt(found, effects)
    onChange?(found)
  }

  // MARK: Health

  private func probe(_ id: Director.ID) {
    guard let pool = pool(id) else { return }
    pool.healthProbe = HealthProbe(pool, dialer, dialer.standing == nil ? .health : .call(downstream)) {
      [unowned self] found in
      // Posted: the probe may still be at work.
      loop.post { [self] in
        pool.healthProbe = nil
        learned(found, of: id)
        onProbe?(pool.url, found)
      }
    }
  }

  private func learned(_ found: EndpointHealth, of id: Director.ID) {
    pool(id)?.lastError = found.health == .healthy ? "" : found.reason
    pool(id)?.protocols.isKnownAsGRPCOnly = found.servesOnlyGRPC
    if let roundTrip = found.roundTrip { director.measured(id, roundTrip) }
    if found.health == .unreachable || found.health == .loop { waiting.lastReason = found.reason }
    let effects: [Director.Effect] = found.role.map { director.found($0, at: id) } ?? []
    perform(effects + director.probed(id, found.health, found.reason, isCheap: found.isCheap, at: now))
    guard let pool = pool(id) else { return }
    let answers: Bool = pool.refusedIdentity != nil || ![.unreachable, .silent, .loop].contains(found.health)
    let isNews: Bool = history.choice.report(answers: answers, at: pool.url)
    if let role = found.role { history.choice.report(isVoter: role == .voter, at: pool.url) }
    if isNews || found.role ?? .voter != .voter { history.review() }
  }

  /// Another thread has probed an endpoint.
  package func learned(_ found: EndpointHealth, of url: EndpointURL) {
    if let id = director.endpoint(at: url) { learned(found, of: id) }
  }

  /// Probes an endpoint whose reply is late.
  func probeSoon(_ id: Director.ID) {
    director.probeSoon(id, at: now)
    setDeadline()
  }

  package func probeAllSoon() { for pool in pools { probeSoon(pool.id) } }

  /// Stands in for `/health` of members that serve only gRPC. Calls back once, with nil if a member is healthy, otherwise with the reason.
  package func checkHealthOverGRPC(_ done: @escaping (String?) -> Void) {
    guard let pool = pick(without: [], amongConnected: false, isServedByLearner: { false }) else {
      return done("no endpoint is known")
    }
    // The closure keeps the probe until its result.
    var probe: HealthProbe?
    probe = HealthProbe(pool, dialer, .call(downstream)) { [loop] found in
      loop.post {
        withExtendedLifetime(probe.take()) {
          done(found.health == .healthy ? nil : "\(pool.memberName): \(found.reason)")
        }
      }
    }
  }

  /// Another thread doubts an endpoint.
  package func probeSoon(_ url: EndpointURL) { if let id = director.endpoint(at: url) { probeSoon(id) } }

  /// Another proxy has probed this one, with these headers.
  package func probed(with headers: HeaderList) {
    // Connections that were in order may now be a part of a loop. Probes under way must be done.
    if downstream.note(headers, now: now) { loopTimer?.once(after: Limits.GRPCProxy.loopCheckPause) }
  }

  // MARK: Figures

  /// The endpoints that requests may go to now.
  package var available: [EndpointURL] { director.available }
  var availablePools: [ConnectionPool] { pools.filter { [available] in available.contains($0.url) } }
  /// No available endpoint serves HTTP requests other than gRPC.
  package var servesOnlyGRPC: Bool {
    pools.contains { $0.servesOnlyGRPC } && availablePools.allSatisfy { $0.servesOnlyGRPC }
  }
  /// With `StandingConnections`: a connected member responded to its last probe, and has a leader.
  package var reachesLeader: Bool { director.reachesLeader }
  package var healthyCount: Int { director.healthyCount }
  package var openRequests: Int { director.openRequests }
  package var connectionCount: Int { pools.reduce(0) { $0 + $1.connectionCount } }
  package func isConnected(_ id: Director.ID) -> Bool { director.isConnected(id) }
  package var hasConnected: Bool { director.hasConnected }
}
