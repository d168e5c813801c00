import EtcdBase
import EtcdSettings

/// One record for each endpoint of a proxy. It decides where a request goes, when an endpoint is probed, and when its connections are
/// given up. All three proxies use it, and it does no I/O.
///
/// Unlike etcd 3.4 (proxy/httpproxy/director.go and proxy/tcpproxy/userspace.go), it uses a failed endpoint again as soon as that
/// responds, and keeps requests away from unhealthy members, learners and witnesses.
package struct EndpointTable {
  package struct Timings: Sendable {
    /// The longest pause between probes of an endpoint that has failed, and the same while all have.
    package var failureWait: TimeSpan
    package var outageWait: TimeSpan?
    /// The pause between probes of a healthy endpoint that gets few requests, and of one among several that gets many.
    package var idleInterval: TimeSpan = Limits.Upstream.idleProbeInterval
    package var busyInterval: TimeSpan = Limits.Upstream.shortestProbeInterval
    /// A connection is given up after this much silence even if no endpoint responds. Nil leaves that to keepalives.
    package var silenceLimit: TimeSpan?
  }

  /// An endpoint that leaves and comes back gets a new ID.
  package typealias ID = Int

  /// How much later than usual an endpoint responds. See `LatenessMonitor`.
  package enum Lateness: Int, Comparable {
    case none
    /// It responds, but keeps reads waiting. So do all members during an election.
    case slow
    /// Nothing arrives from it.
    case stalled

    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
  }

  package struct Record {
    package let id: ID
    package fileprivate(set) var state: EndpointHealth.State = .untested
    /// Why the endpoint is not healthy.
    package fileprivate(set) var reason: String = ""
    /// The latest failure, which remains after the endpoint has recovered.
    package fileprivate(set) var lastError: (reason: String, time: Instant)?
    package fileprivate(set) var role: EndpointRole = .voter
    /// A probe has been answered on a connection that is still open.
    package fileprivate(set) var isConnected: Bool = false
    package fileprivate(set) var failureCount: UInt64 = 0
    fileprivate(set) var isRejected: Bool = false
    /// It stays foreign while it is down, until it responds as a member of the proxy's history.
    fileprivate var isForeign: Bool = false
    /// When it entered its state, and when a probe last confirmed that.
    fileprivate(set) var since: Instant
    fileprivate(set) var confirmedAt: Instant
    /// Outlasts the refusals that follow when a machine has disappeared.
    fileprivate(set) var silentSince: Instant?
    /// The probes in a row that have confirmed the state.
    fileprivate(set) var repeats: Int = 0
    /// Nil while a probe is under way.
    fileprivate var nextProbe: Instant?
    fileprivate var lastProbe: Instant?
    fileprivate var requestsSinceProbe: Int = 0
    fileprivate var lateness: Lateness = .none
    fileprivate var priority: UInt16 = 0
    fileprivate(set) var facts: EndpointPreference.Facts = EndpointPreference.Facts()
    fileprivate var roundTrips: RoundTrips = RoundTrips()
    /// The endpoints with the lowest rank get the requests. Nil if this one gets none.
    fileprivate(set) var rank: Int?
    /// A learner beside voters. It gets only the requests that it can serve.
    fileprivate var isStandIn: Bool = false

    var servesAll: Bool { rank != nil && !isStandIn }
    package var isAvailable: Bool { servesAll && state.isAvailable }
    /// It has a leader, as far as probes show. A learner or a witness refuses a probe before it looks for one.
    var answers: Bool { role == .voter && isConnected && state.responds && state < .leaderless }
    fileprivate var isRecent: Bool { confirmedAt - since < Limits.Upstream.abandonTime * 2 }
    var isBusy: Bool { requestsSinceProbe >= Limits.Upstream.busyRequests }

    fileprivate mutating func measured(_ roundTrip: TimeSpan) {
      roundTrips.add(roundTrip)
      facts.measured(roundTrips)
    }
  }

  package private(set) var records: [Record] = []
  /// The indices of the best and nearest endpoints, if they are connected voters without weights. That is the usual case.
  private var equals: [Int] = []
  /// The index of the one among them that gets the writes.
  private var leader: Int?
  private var turn: Int = 0
  private(set) var timings: Timings
  private(set) var preference: EndpointPreference

  init(_ timings: Timings, prefersNearest: Bool = false, seed: UInt64 = 1) {
    (self.timings, preference) = (timings, EndpointPreference(prefersNearest: prefersNearest, seed: seed))
  }

  package subscript(id: ID) -> Record? { index(of: id).map { records[$0] } }
  private func index(of id: ID) -> Int? { records.indices.first { records[$0].id == id } }

  /// Endpoints keep their state, and those that have failed are probed again.
  mutating func reconfigure(_ timings: Timings, prefersNearest: Bool, at now: Instant) {
    (self.timings, preference.prefersNearest) = (timings, prefersNearest)
    updateRanks()
    retryFailed(at: now)
  }

  /// Uses these endpoints from now on, in this order. Those that stay keep their state.
  mutating func replace(by endpoints: [(id: ID, priority: UInt16, weight: Int)], at now: Instant) {
    records = endpoints.map { id, priority, weight in
      var record: Record = self[id] ?? Record(id: id, since: now, confirmedAt: now, nextProbe: now)
      (record.priority, record.facts.weight) = (priority, weight)
      return record
    }
    assert(Set(records.map(\.id)).count == records.count, "an endpoint is listed twice")
    updateRanks()
  }

  // MARK: Requests

  private mutating func updateRanks() {
    // It is not `voter` only if the operator has named no voter.
    let serving: EndpointRole = records.reduce(.witness) { $1.isForeign ? $0 : min($0, $1.role) }
    for (index, record) in records.enumerated() {
      let isStandIn: Bool = record.role != serving
      // A member that is stopping may reject a probe or two.
      let state: EndpointHealth.State = record.state == .opaque && record.repeats > 1 ? .healthy : record.state
      let tier: Int = (state.isAvailable ? 0 : 2) + (isStandIn ? 1 : 0)
      let isExcluded: Bool = record.isForeign || isStandIn && record.role != .learner
      // Lateness is weak evidence. It never sends a request to an endpoint in a worse state, or to an address that DNS has dropped.
      let delay: Lateness = record.priority == .max ? .stalled : record.lateness
      records[index].rank =
        isExcluded ? nil : tier << 24 | state.rawValue << 18 | delay.rawValue << 16 | Int(record.priority)
      records[index].isStandIn = isStandIn
    }
    let best: Int = records.compactMap(\.rank).min() ?? .max
    equals = records.indices.filter { records[$0].rank == best }
    let differ: Bool = equals.contains {
      !records[$0].isConnected || records[$0].isStandIn || records[$0].facts.weight > 0
    }
    if differ || preference.prefersNearest { equals = [] }
    equals = equals.filter { one in !equals.contains { records[one].facts.isFarther(than: records[$0].facts) } }
    leader = equals.first { records[$0].facts.takesWrites }
  }

  /// The next in turn among those with the fewest open requests.
  private mutating func pickAmongEquals(byLoad: Bool) -> Int {
    let first: Int = turn + 1 < equals.count ? turn + 1 : 0
    turn = first
    for step in 1..<(byLoad ? equals.count : 1) {
      let other: Int = (first + step) % equals.count
      if records[equals[other]].facts.openRequests < records[equals[turn]].facts.openRequests { turn = other }
    }
    return equals[turn]
  }

  /// The index of the endpoint for a request that has `tried` others. One that has failed is the last resort, since it may be back already.
  ///
  /// - Parameters:
  ///   - amongConnected: only connected endpoints count, and their open requests do not.
  ///   - isServedByLearner: called only if no voter is available. A learner may be far behind, so it is no first choice for any request.
  mutating func pick(
    without tried: [ID] = [], amongConnected: Bool = false, isWrite: Bool = false,
    isServedByLearner: () -> Bool = { false }
  ) -> Int? {
    if tried.isEmpty, !equals.isEmpty {
      let chosen: Int = (isWrite ? leader : nil) ?? pickAmongEquals(byLoad: !amongConnected)
      records[chosen].requestsSinceProbe += 1
      return chosen
    }
    var (best, bestVoter): (Int, Int) = (.max, .max)
    for index in records.indices {
      guard let rank = records[index].rank, records[index].isConnected || !amongConnected,
        !tried.contains(records[index].id)
      else { continue }
      best = min(best, rank)
      if !records[index].isStandIn { bestVoter = min(bestVoter, rank) }
    }
    if best != bestVoter, !isServedByLearner() { best = bestVoter }
    let chosen: Int? = preference.choose(among: records.count, isWrite: isWrite) { [records] index in
      guard records[index].rank == best, records[index].isConnected || !amongConnected,
        !tried.contains(records[index].id)
      else { return nil }
      var facts: EndpointPreference.Facts = records[index].facts
      if amongConnected { facts.openRequests = 0 }
      return facts
    }
    if let chosen { records[chosen].requestsSinceProbe += 1 }
    return chosen
  }

  /// Returns true if the endpoint is a last resort.
  mutating func requestStarted(_ id: ID) -> Bool {
    guard let index = index(of: id) else { return true }
    records[index].facts.openRequests += 1
    return !records[index].state.isAvailable
  }

  mutating func requestFinished(_ id: ID) {
    guard let index = index(of: id) else { return }
    records[index].facts.openRequests -= 1
    assert(records[index].facts.openRequests >= 0, "a request has finished twice")
  }

  // MARK: Evidence

  /// A member list or a refusal has shown the role of an endpoint's member.
  mutating func found(_ role: EndpointRole, at id: ID) {
    if let index = index(of: id) { records[index].role = role }
    updateRanks()
  }

  mutating func measured(_ id: ID, _ roundTrip: TimeSpan) {
    guard let index = index(of: id) else { return }
    records[index].measured(roundTrip)
    updateRanks()
  }

  /// - Parameter times: for each record, the mean time of its endpoint's requests, or nil if it has had none.
  mutating func compareResponseTimes(_ times: [TimeSpan?]) {
    let fastest: TimeSpan? = zip(records, times).filter { $0.0.servesAll && $0.0.state == .healthy }
      .compactMap { $1 ?? $0.facts.roundTrip }.min()
    for (index, time) in times.enumerated() {
      let limit: TimeSpan? = fastest.map { $0 * Limits.Distance.overloadFactor + Limits.Lateness.margin }
      records[index].facts.isOverloaded = time.map { $0 > limit ?? $0 } ?? false
    }
    updateRanks()
  }

  func lateness(of id: ID) -> Lateness { index(of: id).map { records[$0].lateness } ?? .none }

  mutating func setLateness(_ lateness: Lateness, of id: ID) {
    guard let index = index(of: id), records[index].lateness != lateness else { return }
    records[index].lateness = lateness
    updateRanks()
  }

  /// A request could not be delivered.
  mutating func failed(_ id: ID, _ health: EndpointHealth, at now: Instant) {
    guard let index = index(of: id) else { return }
    guard records[index].state.isAvailable else { return records[index].failureCount += 1 }
    note(health, index, at: now)
    if records[index].nextProbe != nil { records[index].nextProbe = now + pause(after: health, records[index]) }
  }

  /// The last connection for calls has ended. Another member may be starting at that address.
  mutating func lostConnection(_ id: ID, _ reason: String, at now: Instant) {
    guard let index = index(of: id), records[index].isConnected else { return }
    if records[index].state == .healthy { note(EndpointHealth(.untested, reason), index, at: now) }
    records[index].isConnected = false
    updateRanks()
    if records[index].nextProbe != nil { records[index].nextProbe = now }
  }

  /// The endpoint is silent too, unless it has passed a probe since. Later probes use new connections, so they cannot show that the
  /// remaining ones are affected.
  mutating func givesUpConnection(_ id: ID, silentSince since: Instant, at now: Instant) {
    guard let index = index(of: id), !records[index].state.responds || records[index].confirmedAt < since else {
      return
    }
    failed(id, EndpointHealth(.silent, "it does not answer"), at: now)
    records[index].silentSince = records[index].silentSince ?? now
  }

  mutating func probed(_ id: ID, _ health: EndpointHealth, at now: Instant) {
    guard let index = index(of: id) else { return }
    note(health, index, at: now)
    records[index].nextProbe = now + pause(after: health, records[index])
    records[index].requestsSinceProbe = 0
    // Whether to leave this endpoint depends on how the others are now.
    guard records[index].isRecent, health.state == .leaderless || health.state == .silent else { return }
    for other in records where other.id != id && other.state.responds { probeSoon(other.id, at: now) }
  }

  private mutating func note(_ health: EndpointHealth, _ index: Int, at now: Instant) {
    var record: Record = records[index]
    // A member at its limit closes the probe's connection and ignores new ones, but still serves the others.
    let concernsOpenConnections: Bool =
      health.wasEstablished || record.isConnected && (record.state != .opaque || health.wasAccepted)
    record.isRejected = health.isRejection
    if health.state == record.state { record.repeats += 1 } else { (record.since, record.repeats) = (now, 0) }
    (record.state, record.reason, record.confirmedAt) = (health.state, health.reason, now)
    if health.state > .untested { record.lastError = (health.reason, now) }
    record.role = health.role ?? (health.state == .opaque && record.repeats > 1 ? .voter : record.role)
    if let roundTrip = health.roundTrip { record.measured(roundTrip) }
    record.facts.isLeader = health.isLeader
    if !health.state.isAvailable { record.failureCount += 1 }
    switch health.state {
    case .silent where concernsOpenConnections: record.silentSince = record.silentSince ?? now
    case .foreign: (record.isForeign, record.isConnected) = (true, false)
    case .silent, .unreachable, .untested: record.isConnected = false
    default: (record.isForeign, record.isConnected, record.silentSince) = (false, true, nil)
    }
    let wasOutage: Bool = !hasAvailable
    if health.isLeader { for other in records.indices { records[other].facts.isLeader = false } }
    records[index] = record
    updateRanks()
    if !wasOutage, !hasAvailable { retryFailed(at: now) }
  }

  // MARK: Probes

  private func pause(after health: EndpointHealth, _ record: Record) -> TimeSpan {
    let (shortest, idle) = (Limits.Upstream.shortestProbeInterval, Limits.Upstream.idleProbeInterval)
    func backoff(upTo limit: TimeSpan) -> TimeSpan {
      Backoff(from: Limits.Upstream.firstRetryInterval, upTo: limit).delay(after: record.repeats)
    }
    return switch health.state {
    case .healthy
    where health.roundTrip != nil && !record.roundTrips.isSettled && !health.isCostly && records.count > 1:
      Limits.Distance.firstProbeInterval
    case .healthy:
      health.isCostly
        ? Limits.Upstream.costlyProbeInterval
        : record.isBusy && records.count > 1 ? timings.busyInterval : timings.idleInterval
    case .opaque: backoff(upTo: Limits.Upstream.costlyProbeInterval)
    case .untested, .unhealthy, .leaderless:
      record.isRecent || record.isBusy ? shortest : idle
    case .unreachable, .silent, .foreign:
      backoff(
        upTo: min(
          timings.failureWait, hasAvailable ? timings.failureWait : timings.outageWait ?? timings.failureWait))
    }
  }

  mutating func probeSoon(_ id: ID, at now: Instant) {
    guard let index = index(of: id), let due = records[index].nextProbe else { return }
    let earliest: Instant = records[index].lastProbe.map { $0 + Limits.Upstream.shortestProbeInterval } ?? now
    records[index].nextProbe = min(due, max(now, earliest))
  }

  mutating func retryFailed(at now: Instant) {
    for record in records where !record.state.isAvailable { probeSoon(record.id, at: now) }
  }

  /// Probe each of these endpoints, and then call `probed`.
  mutating func takeDueProbes(at now: Instant) -> [ID] {
    let due: [Int] = records.indices.filter { records[$0].nextProbe.map { $0 <= now } ?? false }
    for index in due { (records[index].nextProbe, records[index].lastProbe) = (nil, now) }
    return due.map { records[$0].id }
  }

  var nextDeadline: Instant? { records.compactMap(\.nextProbe).min() }

  // MARK: Figures

  /// Whether a client would be served now. If that depends on endpoints that are rarely probed, it has them probed and returns nil.
  mutating func checkHealth(at now: Instant) -> Bool? {
    var result: Bool? = false
    for record in records where record.servesAll && record.role == .voter && record.state <= .untested {
      if record.state == .healthy { return true }
      if record.state == .opaque, now - record.confirmedAt < Limits.Upstream.idleProbeInterval { return true }
      probeSoon(record.id, at: now)
      result = nil
    }
    return result
  }

  /// There are endpoints, but all are learners or witnesses. They get the requests, and refuse most.
  package var lacksVoter: Bool { records.contains { $0.servesAll && $0.role != .voter } }
  /// Another endpoint serves more calls than this one.
  func hasBetterRole(than id: ID) -> Bool { self[id]?.isStandIn ?? true }
  /// Another endpoint is healthy, and responds on time or is less late than this one.
  func hasAlternative(to id: ID) -> Bool {
    let own: Lateness = max(.slow, lateness(of: id))
    return records.contains {
      $0.id != id && $0.servesAll && $0.state == .healthy && $0.lateness < own && $0.priority != .max
    }
  }
  package var hasAvailable: Bool { records.contains(where: \.isAvailable) }
  package var hasResponding: Bool { records.contains { $0.servesAll && $0.state.responds } }
  var hasConnected: Bool { records.contains { $0.servesAll && $0.isConnected } }
  package var reachesLeader: Bool {
    records.contains { $0.servesAll && $0.isConnected && $0.state < .leaderless }
  }
  package var openRequests: Int { records.reduce(0) { $0 + $1.facts.openRequests } }
}
