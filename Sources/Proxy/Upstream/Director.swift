import EtcdBase

/// Decides which endpoint a request goes to, when endpoints are probed, and when the list of members is fetched. It does no I/O.
///
/// As etcd 3.4: proxy/httpproxy/director.go, with these improvements. A failed fetch leaves the endpoints as they are. An endpoint that
/// failed is used again as soon as it answers. Requests go to the endpoint with the fewest open ones. Unhealthy endpoints are used last.
/// Learners and witnesses get no requests that they would refuse.
package struct Director {
  package struct Rules: Sendable {
    /// `--proxy-failure-wait`: the longest pause between probes of an endpoint that failed.
    package var failureWait: TimeSpan
    /// `--proxy-refresh-interval`.
    package var refreshInterval: TimeSpan
    package var preference = EndpointPreference()
    /// The proxy stays connected to all endpoints, and probes them often, with gRPC calls.
    package var staysConnected: Bool = false
  }

  /// Identifies an endpoint while it is in the cluster. One that comes back gets a new ID.
  package struct ID: Hashable, Sendable {
    package let rawValue: Int
  }

  /// To be carried out in order.
  package enum Effect: Equatable, Sendable {
    /// Fetch the list of members from these peers, then call `membersFetched` or `fetchFailed`.
    case fetchMembers([EndpointURL])
    /// Keep these peer URLs for the next start.
    case save([EndpointURL])
    /// Check the endpoint's health, then call `probed`.
    case probe(ID, EndpointURL)
    /// The endpoint has left the cluster: send it no new requests.
    case remove(ID)
    /// The endpoint no longer answers or applies entries: close its connections, so that their requests fail now.
    case disconnect(ID)
    /// With `staysConnected`: the endpoint gets calls from now on.
    case connected(ID)
    /// With `staysConnected`, once for each outage.
    case notConnected(ID, reason: String)
    /// With `staysConnected`: the endpoint cannot serve for this reason; with nil it can again.
    case healthChanged(ID, problem: String?)
    /// With `staysConnected`: watches would wait at the endpoint for ever. Close its connections if they have calls.
    case endCalls(ID, reason: String)
    /// The endpoint's member has another role, so requests that wait may have an endpoint now.
    case roleChanged(ID)
    /// A line of etcd's package `proxy/httpproxy`.
    case log(LogLevel, String)
    /// A line of etcd's package `etcdmain`, which logs the list of members.
    case logMembers(LogLevel, String)
  }

  package enum Health: Sendable {
    case healthy
    /// The endpoint asks for no requests. Its open ones may still succeed.
    case unhealthy
    /// It has no leader, or takes no entries from it. Its watches get no events.
    case leaderless
    /// Its connection stands, but brings nothing.
    case silent
    case unreachable
    /// The probe came back to this proxy.
    case loop
  }

  private enum State: Equatable {
    case ready
    /// It answers that it is unhealthy.
    case unready
    /// `retries`: the probes that have failed since then.
    case failed(retries: Int)
  }

  /// Endpoints with the lowest rank get the requests.
  private enum Rank: Comparable {
    case ready, unready, learner, failed, failedLearner
  }

  private struct Endpoint {
    let id: ID
    let url: EndpointURL
    var state = State.ready
    var role: EndpointRole = .voter
    var facts: EndpointPreference.Facts
    /// nil while a probe is under way.
    var nextProbe: Instant?
    var lastProbe: Instant?
    /// With `staysConnected`: a probe has passed its connection, which has not ended since. Nil before the first probe.
    var isConnected: Bool?
    /// The last probe that passed a connection, and since when probes find the same.
    var health: (found: Health, since: Instant)?
    /// When a probe last found it healthy.
    var healthyAt: Instant?
    /// With `staysConnected`: the last probe found it leaderless or unresponsive.
    var isCutOff: Bool = false

    var isFailed: Bool { if case .failed = state { true } else { false } }

    /// Nil if the endpoint must not get the request.
    func rank(serving: EndpointRole, withLearners: Bool) -> Rank? {
      if role == serving { return isFailed ? .failed : state == .ready ? .ready : .unready }
      guard role == .learner, withLearners else { return nil }
      return isFailed ? .failedLearner : .learner
    }
  }

  private var rules: Rules
  private var endpoints: [Endpoint] = []
  private(set) var peers: [EndpointURL]
  /// Peers that the flags or DNS name. They are tried when no known peer answers.
  private(set) var discoveredPeers: [EndpointURL] = []
  /// Why the known peers gave no list. Set while the discovered ones are tried.
  private var knownPeersFailure: String?
  /// The peer URLs in the file.
  private var saved: [EndpointURL]?
  /// nil while a fetch is under way.
  private var nextFetch: Instant?
  private var lastFetch = Instant(nanoseconds: 0)
  /// Time between fetches. It is short after an endpoint failed, since its member may have been replaced, and doubles up to the interval.
  private var fetchBackoff: Backoff?
  private var lastFailure: String?
  private var lastID = 0
  private var preference: EndpointPreference
  /// Nil before the first list of members.
  private var cluster: UInt64?
  /// When no endpoint could serve. They do not all learn of a new leader in the same moment.
  private var lastOutage: Instant = Instant(nanoseconds: 0)

  package init(_ rules: Rules, peers: [EndpointURL], saved: [EndpointURL]? = nil) {
    self.rules = rules
    self.peers = peers
    self.saved = saved
    preference = rules.preference
  }

  /// Endpoints keep their state. Waits that exceed the new rules are shortened.
  mutating func reconfigure(_ new: Rules, at now: Instant) {
    if new.refreshInterval != rules.refreshInterval { fetchBackoff = nil }
    (rules, preference) = (new, new.preference)
    nextFetch = nextFetch.map { min($0, now + new.refreshInterval) }
    for (index, endpoint) in endpoints.enumerated() {
      endpoints[index].facts.weight = preference.facts(of: endpoint.url.authority).weight
      if endpoint.isFailed {
        endpoints[index].nextProbe = endpoint.nextProbe.map { min($0, now + new.failureWait) }
      }
    }
  }

  // MARK: The list of members

  package mutating func start() -> [Effect] {
    nextFetch = nil
    return [.fetchMembers(peers)]
  }

  /// The flags name other peers. Abandons a fetch that is under way, and saves the next list even if it is the same.
  mutating func restart() -> [Effect] {
    (knownPeersFailure, saved) = (nil, [])
    return start()
  }

  /// A peer sent the URLs of all members.
  ///
  /// - Parameter isProvisional: the proxy may yet return to another history, so the list must not replace a saved one. It is fetched
  ///   again soon.
  package mutating func membersFetched(
    clients: [EndpointURL], peers found: [EndpointURL], cluster id: UInt64, isProvisional: Bool = false,
    at now: Instant
  ) -> [Effect] {
    guard !clients.isEmpty, !found.isEmpty else {
      return fetchFailed("no member of the list has a client URL yet", at: now)
    }
    var effects: [Effect] = []
    if lastFailure != nil { effects.append(.logMembers(.info, "proxy: the list of members can be read again")) }
    lastFailure = nil
    knownPeersFailure = nil
    lastFetch = now
    nextFetch = now + (fetchBackoff?.next() ?? rules.refreshInterval)
    if isProvisional { fetchAfterFailureWait() }
    if let cluster, cluster != id {
      effects.append(
        .logMembers(
          .warning, "proxy: the peers now belong to cluster \(hex(id)), and to \(hex(cluster)) before"))
    }
    effects += replace(by: clients, at: now)
    if cluster == nil { effects.append(.log(.info, "endpoints found \(goQuoted(clients.map(\.text)))")) }
    cluster = id
    if found != saved, !isProvisional || saved == nil {
      saved = found
      effects.append(.save(found))
      if peers != found {
        effects.append(
          .logMembers(
            .notice,
            "proxy: updated peer urls in cluster file from [\(words(peers))] to [\(words(found))]"))
      }
    }
    peers = found
    return effects
  }

  /// Peers that matter did not answer the last fetch, so they are retried as failed endpoints are.
  mutating func fetchAfterFailureWait() {
    let pause: TimeSpan = max(rules.failureWait, Limits.HTTPProxy.memberListRetryInterval)
    if let due = nextFetch { nextFetch = min(due, lastFetch + pause) }
  }

  /// An endpoint failed. Its member may have been replaced, and the others may be next.
  mutating func fetchSoon(at now: Instant) {
    let backoff = Backoff(from: Limits.HTTPProxy.memberListRetryInterval, upTo: rules.refreshInterval)
    fetchBackoff = backoff
    if let due = nextFetch { nextFetch = min(due, max(now, lastFetch + backoff.delay(after: 0))) }
  }

  /// The proxy serves another history now, so endpoints and peers that were refused may be of use.
  mutating func historyChanged(at now: Instant) {
    if nextFetch != nil, !peers.isEmpty { nextFetch = now }
    for index in endpoints.indices where endpoints[index].isFailed && endpoints[index].nextProbe != nil {
      endpoints[index].nextProbe = now
    }
  }

  /// Uses these endpoints from now on. Those that stay keep their state.
  package mutating func replace(by urls: [EndpointURL], at now: Instant) -> [Effect] {
    // A single endpoint is probed seldom.
    if rules.staysConnected, endpoints.count == 1, urls.count > 1 { probeSoon(endpoints[0].id, at: now) }
    let removed = endpoints.filter { !urls.contains($0.url) }
    endpoints.removeAll { !urls.contains($0.url) }
    for url in urls where !endpoints.contains(where: { $0.url == url }) {
      lastID += 1
      endpoints.append(
        Endpoint(id: ID(rawValue: lastID), url: url, facts: preference.facts(of: url.authority), nextProbe: now)
      )
    }
    return removed.map { .remove($0.id) }
  }

  /// The flags or DNS name other peers. The cluster's own list counts for more, so the known peers are tried first. That happens at once: a change of
  /// the records often comes with a change of the members.
  package mutating func discovered(_ found: [EndpointURL], at now: Instant) {
    guard found != discoveredPeers else { return }
    discoveredPeers = found
    if let due = nextFetch, found.contains(where: { !peers.contains($0) }) { nextFetch = min(due, now) }
  }

  /// No peer sent a list. The configured ones are tried next. The endpoints stay as they are.
  package mutating func fetchFailed(_ reason: String, at now: Instant) -> [Effect] {
    let others = discoveredPeers.filter { !peers.contains($0) }
    if knownPeersFailure == nil, !others.isEmpty {
      knownPeersFailure = reason
      return [.fetchMembers(others)]
    }
    let reason = knownPeersFailure.map { "\($0); nor of the configured peers: \(reason)" } ?? reason
    knownPeersFailure = nil
    lastFetch = now
    nextFetch = now + min(rules.refreshInterval, Limits.HTTPProxy.memberListRetryInterval)
    // Log a lasting problem once.
    guard reason != lastFailure else { return [] }
    lastFailure = reason
    let kept = endpoints.isEmpty ? "no endpoint is known" : "the endpoints known before stay in use"
    return [.logMembers(.warning, "proxy: could not get the list of members (\(kept)): \(reason)")]
  }

  // MARK: Requests

  /// The role of the endpoints that get all requests. It is not `voter` only if the operator has named no voter.
  private var servingRole: EndpointRole { endpoints.reduce(.witness) { min($0, $1.role) } }

  /// The endpoint for a request that has `tried` others. Healthy ones come first, then unhealthy ones, then those that failed, which may be
  /// back already. Among equals `EndpointPreference` decides.
  ///
  /// - Parameters:
  ///   - amongConnected: only connected endpoints count, and their open requests do not.
  ///   - isServedByLearner: called only if no voter is available. A learner may be far behind, so it is no first choice for any request.
  package mutating func pick(
    without tried: [ID] = [], amongConnected: Bool = false, isServedByLearner: () -> Bool = { false }
  ) -> ID? {
    let (all, serving): ([Endpoint], EndpointRole) = (endpoints, servingRole)
    func rank(_ index: Int, withLearners: Bool) -> Rank? {
      guard !amongConnected || all[index].isConnected == true, !tried.contains(all[index].id) else {
        return nil
      }
      return all[index].rank(serving: serving, withLearners: withLearners)
    }
    func bestRank(withLearners: Bool) -> Rank? {
      all.indices.lazy.compactMap { rank($0, withLearners: withLearners) }.min()
    }
    var best: Rank? = bestRank(withLearners: true)
    if best == .learner || best == .failedLearner, !isServedByLearner() { best = bestRank(withLearners: false) }
    guard let best else { return nil }
    let index: Int? = preference.choose(among: all.count) { index in
      guard rank(index, withLearners: true) == best else { return nil }
      var facts: EndpointPreference.Facts = all[index].facts
      if amongConnected { facts.openRequests = 0 }
      return facts
    }
    return index.map { all[$0].id }
  }

  /// A member list, a probe or a refusal has shown the role of an endpoint's member.
  package mutating func found(_ role: EndpointRole, at id: ID) -> [Effect] {
    guard let index = index(of: id) else { return [] }
    if role == .learner, let due = nextFetch {
      nextFetch = min(due, lastFetch + Limits.HTTPProxy.learnerRefreshInterval)
    }
    guard role != exchange(&endpoints[index].role, with: role) else { return [] }
    let effect: String = role == .voter ? "gets requests" : "gets no requests that it would refuse"
    return [.log(.info, "endpoint \(endpoints[index].url.text) is a \(role), and \(effect)"), .roleChanged(id)]
  }

  /// Another endpoint serves more calls than this one.
  package func hasBetterRole(than id: ID) -> Bool {
    index(of: id).map { endpoints[$0].role > servingRole } ?? true
  }

  /// With `staysConnected`: any call can go to some endpoint now.
  package var hasConnected: Bool { serving.contains { $0.isConnected == true } }

  var reachesLeader: Bool { serving.contains { $0.isConnected == true && !$0.isCutOff } }

  private var serving: [Endpoint] {
    let role: EndpointRole = servingRole
    return endpoints.filter { $0.role == role }
  }

  package func isConnected(_ id: ID) -> Bool {
    index(of: id).map { endpoints[$0].isConnected == true } ?? false
  }

  /// The endpoint failed, or has left the cluster. It is used only when no other is left.
  package func isFailed(_ id: ID) -> Bool { index(of: id).map { endpoints[$0].isFailed } ?? true }

  package func endpoint(at url: EndpointURL) -> ID? { endpoints.first { $0.url == url }?.id }

  package mutating func requestStarted(_ id: ID) { change(id) { $0.facts.openRequests += 1 } }
  package mutating func requestFinished(_ id: ID) { change(id) { $0.facts.openRequests -= 1 } }
  /// The time that a packet takes to the endpoint and back.
  package mutating func measured(_ id: ID, _ roundTrip: TimeSpan) {
    change(id) { $0.facts.measured(roundTrip) }
  }

  /// A request could not be delivered, or its reply broke off.
  package mutating func failed(_ id: ID, _ reason: String, at now: Instant) -> [Effect] {
    guard let index = index(of: id) else { return [] }
    fetchSoon(at: now)
    guard !endpoints[index].isFailed else { return [] }
    let pause = probeBackoff.delay(after: 0)
    endpoints[index].state = .failed(retries: 0)
    if endpoints[index].nextProbe != nil { endpoints[index].nextProbe = now + pause }
    return [.log(.warning, "marked endpoint \(endpoints[index].url.text) unavailable: \(reason)")]
      + disconnected(index, reason)
  }

  /// With `staysConnected`: the connection for calls has ended. The endpoint gets no calls until a probe has passed a new one.
  package mutating func lostConnection(_ id: ID, _ reason: String, at now: Instant) -> [Effect] {
    guard let index = index(of: id), endpoints[index].isConnected == true else { return [] }
    if endpoints[index].nextProbe != nil { endpoints[index].nextProbe = now }
    return disconnected(index, reason)
  }

  private mutating func disconnected(_ index: Int, _ reason: String) -> [Effect] {
    guard rules.staysConnected, endpoints[index].isConnected != false else { return [] }
    endpoints[index].isConnected = false
    return [.notConnected(endpoints[index].id, reason: reason)]
  }

  /// An endpoint that had failed replied to a request.
  package mutating func recovered(_ id: ID, at now: Instant) -> [Effect] {
    guard let index = index(of: id), endpoints[index].isFailed else { return [] }
    endpoints[index].state = .ready
    if endpoints[index].nextProbe != nil { endpoints[index].nextProbe = now }
    return [.log(.info, "marked endpoint \(endpoints[index].url.text) available, it answers again")]
  }

  // MARK: Health

  package mutating func probed(
    _ id: ID, _ health: Health, _ reason: String, isCheap: Bool = false, at now: Instant
  ) -> [Effect] {
    guard let index = index(of: id) else { return [] }
    if health == .unreachable || health == .loop { return missed(index, health, reason, at: now) }
    guard rules.staysConnected else {
      let effects: [Effect] = answered(index, health, reason, at: now)
      if isCheap, endpoints.count > 1 { endpoints[index].nextProbe = now + Limits.Fitness.cheapProbeInterval }
      return effects + abandonIfStuck(index, health, at: now)
    }
    endpoints[index].isCutOff = health == .leaderless || health == .silent
    // A single endpoint gets the calls whatever its health.
    let health: Health = endpoints.count > 1 ? health : .healthy
    return answered(index, health, reason, at: now) + checked(index, health, reason, at: now)
  }

  /// Ends the open requests of an endpoint that applies no entries, so that watches resume elsewhere. Another endpoint must have been
  /// healthy since: during an election all are leaderless.
  private mutating func abandonIfStuck(_ index: Int, _ health: Health, at now: Instant) -> [Effect] {
    if health == .healthy { endpoints[index].healthyAt = now }
    if health != endpoints[index].health?.found { endpoints[index].health = (health, now) }
    guard health == .leaderless, endpoints[index].facts.openRequests > 0,
      let since = endpoints[index].health?.since
    else { return [] }
    guard serving.contains(where: { $0.state == .ready && $0.healthyAt ?? since > since }) else {
      for other in serving where other.state == .ready { probeSoon(other.id, at: now) }
      return []
    }
    return now - since >= Limits.Fitness.abandonTime ? [.disconnect(endpoints[index].id)] : []
  }

  private var probeBackoff: Backoff {
    Backoff(from: Limits.HTTPProxy.firstRetryInterval, upTo: rules.failureWait)
  }

  private mutating func missed(_ index: Int, _ health: Health, _ reason: String, at now: Instant) -> [Effect] {
    guard case .failed(let retries) = endpoints[index].state else {
      endpoints[index].nextProbe = now
      let id: ID = endpoints[index].id
      // Frequent probes also meet a member that refuses new connections while it finishes its calls.
      return failed(id, reason, at: now)
        + (health == .unreachable && !rules.staysConnected ? [.disconnect(id)] : [])
    }
    endpoints[index].state = .failed(retries: retries + 1)
    endpoints[index].nextProbe = now + probeBackoff.delay(after: retries + 1)
    return []
  }

  private mutating func answered(_ index: Int, _ health: Health, _ reason: String, at now: Instant) -> [Effect]
  {
    let before: State = endpoints[index].state
    let name: String = endpoints[index].url.text
    endpoints[index].state = health == .healthy ? .ready : .unready
    endpoints[index].nextProbe = now + probeInterval(after: health)
    if endpoints[index].state == before { return [] }
    guard health == .healthy else {
      return [.log(.warning, "endpoint \(name) is not healthy, and is used after the others: \(reason)")]
    }
    if before == .unready { return [.log(.info, "endpoint \(name) is healthy again")] }
    return [.log(.info, "marked endpoint \(name) available, it answers again")]
  }

  private func probeInterval(after health: Health) -> TimeSpan {
    guard rules.staysConnected else {
      return health == .healthy ? Limits.HTTPProxy.probeInterval : Limits.HTTPProxy.unhealthyProbeInterval
    }
    // That probe has waited long enough.
    if health == .silent { return .zero }
    return endpoints.count > 1 ? Limits.GRPCProxy.healthInterval : Limits.GRPCProxy.loopCheckInterval
  }

  /// With `staysConnected`: a probe has passed the endpoint's connection.
  private mutating func checked(_ index: Int, _ health: Health, _ reason: String, at now: Instant) -> [Effect] {
    let id: ID = endpoints[index].id
    var effects: [Effect] = endpoints[index].isConnected == true ? [] : [.connected(id)]
    endpoints[index].isConnected = true
    if health != endpoints[index].health?.found ?? .healthy {
      endpoints[index].health = (health, now)
      effects.append(.healthChanged(id, problem: health == .healthy ? nil : reason))
    }
    if !serving.contains(where: { $0.state == .ready && $0.isConnected == true }) { lastOutage = now }
    if health == .leaderless || health == .silent, let since = endpoints[index].health?.since,
      now - max(since, lastOutage) >= Limits.GRPCProxy.unhealthyTime
    {
      effects.append(.endCalls(id, reason: reason))
    }
    return effects
  }

  /// Probes an endpoint whose reply is late, or that ended a connection. There is at most one probe per `Limits.HTTPProxy.slowRequestTime`.
  package mutating func probeSoon(_ id: ID, at now: Instant) {
    guard let index = index(of: id), let due = endpoints[index].nextProbe, due > now else { return }
    let earliest = endpoints[index].lastProbe.map { $0 + Limits.HTTPProxy.slowRequestTime } ?? now
    endpoints[index].nextProbe = min(due, max(now, earliest))
  }

  package mutating func tick(at now: Instant) -> [Effect] {
    var effects: [Effect] = []
    if let due = nextFetch, due <= now {
      nextFetch = nil
      effects.append(.fetchMembers(peers))
    }
    for index in endpoints.indices {
      guard let due = endpoints[index].nextProbe, due <= now else { continue }
      endpoints[index].nextProbe = nil
      endpoints[index].lastProbe = now
      effects.append(.probe(endpoints[index].id, endpoints[index].url))
    }
    return effects
  }

  /// When `tick` has something to do; nil if it waits for an event.
  package var nextDeadline: Instant? {
    (endpoints.compactMap(\.nextProbe) + [nextFetch].compactMap { $0 }).min()
  }

  // MARK: Figures

  /// The endpoints that requests may go to now.
  package var available: [EndpointURL] { serving.filter { !$0.isFailed }.map(\.url) }
  package var healthyCount: Int { serving.count { $0.state == .ready } }
  package var openRequests: Int { endpoints.reduce(0) { $0 + $1.facts.openRequests } }

  private func index(of id: ID) -> Int? { endpoints.firstIndex { $0.id == id } }

  private mutating func change(_ id: ID, _ body: (inout Endpoint) -> Void) {
    guard let index = index(of: id) else { return }
    body(&endpoints[index])
  }

  private func words(_ urls: [EndpointURL]) -> String { urls.map(\.text).joined(separator: " ") }
  private func hex(_ id: UInt64) -> String { String(id, radix: 16) }
}
