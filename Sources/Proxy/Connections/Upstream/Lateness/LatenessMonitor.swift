import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings

/// Notices within tens of milliseconds that a member has stopped responding. Each step needs more evidence than the one before:
///
/// 1. A request is overdue and its connection is quiet, so the connection is challenged. A member that only waits for its disk or for the
///    leader answers at once.
/// 2. The challenge is overdue too, which is a stall. New requests avoid the member, and the open ones get their `Mitigation`.
/// 3. The connection is silent, and the leader has lost the member too. Only now do writes fail.
///
/// A member that passes challenges may still be unable to serve. If it keeps a request waiting, it gets a `ReadTest`, and is slow while that
/// is overdue.
///
/// While no response is awaited, it runs only once a second.
final class LatenessMonitor {
  private(set) var hedgeCount: UInt64 = 0
  private unowned let members: UpstreamMembers
  /// The routes that expect a reply, in no order.
  private var routes: [MemberRoute] = []
  /// At most one for each endpoint.
  private var tests: [ReadTest] = []
  private var lateHedges: HedgeBudget = HedgeBudget(Limits.Lateness.lateHedges)
  private var trialHedges: HedgeBudget = HedgeBudget(Limits.Lateness.trialHedges)
  private var timer: Timer?
  private var nextReview: Instant = Instant(nanoseconds: .max)
  private var isPostponed: Bool = false
  private var lastQuestion: Instant = Instant(nanoseconds: 0)

  init(_ members: UpstreamMembers) {
    self.members = members
    timer = Timer(members.loop) { [unowned self] in timerFired() }
  }

  func close() {
    timer = nil
    for test in exchange(&tests, with: []) { test.cancel() }
  }

  func add(_ route: MemberRoute, _ reply: ExpectedReply) {
    routes.add(route)
    guard reply == .read else { return }
    lateHedges.earn()
    trialHedges.earn()
  }

  func remove(_ route: MemberRoute) { routes.remove(route) }

  /// The hedge of a read at this endpoint has won.
  func overtaken(_ pool: ConnectionPool) {
    test(pool).isOvertaken = true
    members.setLateness(max(.slow, members.table.lateness(of: pool.id)), of: pool)
  }

  /// The result of a probe, corrected by what requests have shown.
  func corrected(_ health: EndpointHealth, of pool: ConnectionPool) -> EndpointHealth {
    guard health.state == .healthy else {
      endTest(of: pool)
      return health
    }
    guard let test = tests.first(where: { $0.pool === pool }),
      members.now - test.since >= Limits.Lateness.unservedTime
    else { return health }
    return EndpointHealth(.leaderless, "it answers no linearizable read", role: health.role)
  }

  func review(by deadline: Instant) {
    guard deadline < nextReview else { return }
    let due: Instant = max(deadline, members.now + Limits.Lateness.reviewInterval)
    guard due < nextReview else { return }
    nextReview = due
    timer?.once(after: due - members.now)
  }

  /// A timer that fires late shows that the proxy itself was paused, and may not have sent or read everything yet.
  private func timerFired() {
    isPostponed = !isPostponed && members.now - nextReview > Limits.Lateness.reviewInterval
    guard isPostponed else { return review() }
    timer?.once(after: Limits.Lateness.reviewInterval)
  }

  private func review() {
    nextReview = Instant(nanoseconds: .max)
    let now: Instant = members.now
    for test in tests where test.pool.retiredAt != nil { endTest(of: test.pool) }
    var stalls: [EndpointTable.ID: Mitigation.Evidence] = [:]
    for pool in members.pools {
      let stall: Mitigation.Evidence? = members.pools.count > 1 ? examine(pool, at: now) : nil
      stalls[pool.id] = stall ?? (members.table[pool.id]?.state == .leaderless ? .stall : nil)
      members.setLateness(stall != nil ? .stalled : isSlow(pool, at: now) ? .slow : .none, of: pool)
    }
    for route in routes { examine(route, stalls, at: now) }
  }

  // MARK: Endpoints

  @discardableResult
  private func test(_ pool: ConnectionPool) -> ReadTest {
    if let running = tests.first(where: { $0.pool === pool }) { return running }
    let test = ReadTest(at: pool) { [unowned self] in
      endTest(of: pool)
      if members.table[pool.id]?.state == .leaderless { members.probeSoon(pool.endpoint) }
    }
    tests.append(test)
    review(by: members.now)
    return test
  }

  private func endTest(of pool: ConnectionPool) {
    guard let index = tests.firstIndex(where: { $0.pool === pool }) else { return }
    tests.remove(at: index).cancel()
    review(by: members.now)
  }

  private func isSlow(_ pool: ConnectionPool, at now: Instant) -> Bool {
    guard let test = tests.first(where: { $0.pool === pool }) else { return false }
    let due: Instant = test.since + pool.pace.limit(for: test.awaited)
    if now < due { review(by: due) }
    return test.isOvertaken || now >= due
  }

  /// Returns nil unless a connection has stalled.
  private func examine(_ pool: ConnectionPool, at now: Instant) -> Mitigation.Evidence? {
    var evidence: Mitigation.Evidence?
    for connection in pool.shared where connection.lane != .check {
      if let last = connection.lastEvent, now - last < Limits.Lateness.attentionTime {
        challengeIfQuiet(connection, for: Limits.Upstream.shortestProbeInterval, since: last, at: now)
      }
      // A handshake takes several round trips, and the member may only be at its connection limit.
      guard let since = connection.unansweredSince, connection.isReady || !pool.acceptsCalls else { continue }
      let limit: TimeSpan = pool.pace.challenges.limit * (connection.isReady ? 1 : 2)
      if now - since < Limits.Lateness.attentionTime {
        review(by: since + limit)
        if connection.silentSince != nil { askWhoIsLost(at: now) }
      }
      guard now - since >= limit else { continue }
      evidence = now - since >= Limits.Lateness.lastingStall ? .lastingStall : evidence ?? .stall
    }
    return evidence
  }

  /// The pauses between challenges grow while the member passes them.
  private func challengeIfQuiet(
    _ connection: UpstreamConnection, for time: TimeSpan, since: Instant, at now: Instant
  ) {
    let (pool, heard) = (connection.pool, max(since, connection.lastReceived))
    let due: Instant = max(
      heard + max(time, heard - since), pool.pace.lastChallenge + Limits.Lateness.challengeInterval)
    guard now >= due else { return review(by: due) }
    guard connection.unansweredSince == nil else { return }
    pool.pace.lastChallenge = now
    connection.challenge(since: now)
  }

  private func askWhoIsLost(at now: Instant) {
    guard now - lastQuestion >= Limits.Lateness.challengeInterval else { return }
    lastQuestion = now
    for pool in members.pools {
      guard let connection = pool.shared.first(where: \.canBeChallenged), connection.finding?.member != nil,
        connection.silentSince == nil
      else { continue }
      ConnectionCheck.askForPage(.connection(connection), timeout: Limits.Upstream.silentTime) {
        [members] found in
        for member in found?.lostMembers ?? [] { members.leaderHasLost(member) }
      }
    }
  }

  // MARK: Requests

  private func examine(_ route: MemberRoute, _ stalls: [EndpointTable.ID: Mitigation.Evidence], at now: Instant)
  {
    guard let (reply, since) = route.expected, let pool = route.pool else { return }
    if reply == .events, route.isTooFar { return route.request?.move() ?? () }
    if reply != .events {
      guard now - since < Limits.Lateness.attentionTime else { return route.expectNothing() }
      let limit: TimeSpan = pool.pace.limit(for: reply)
      review(by: since + (reply == .other && now - since >= limit ? Limits.Lateness.attentionTime : limit))
      guard now - since >= limit else { return }
      if now - since >= Limits.Lateness.lastingStall, pool.pace.lastReadTest <= since,
        reply != .other || route.request?.mitigation != nil, members.table[pool.id]?.state == .healthy
      {
        test(pool)
      }
      if reply == .renewal { tests.first { $0.pool === pool }?.awaited = reply }
      // An HTTP/1.1 connection cannot be challenged.
      let tested: UpstreamConnection? =
        route.connection?.canBeChallenged == true
        ? route.connection : pool.shared.first(where: \.canBeChallenged)
      if let tested, reply != .other || tested.lastReceived <= since {
        challengeIfQuiet(tested, for: limit, since: since, at: now)
      }
    }
    let isSlow: Bool = members.table.lateness(of: pool.id) > .none
    // If all members are slow, a renewal must eventually stay at one of them.
    let isOverdue: Bool =
      reply == .renewal
      ? isSlow && now - since >= Limits.Lateness.lastingStall * (1 << Int64(min(route.restarts, 8)))
      : reply == .read && pool.pace.newestAnsweredRead <= since
    guard let evidence = stalls[pool.id] ?? (isOverdue ? .overdue : nil),
      members.table.hasAlternative(to: pool.id)
    else { return }
    // Nothing has been sent yet, so even a write can go elsewhere.
    guard route.connection != nil else { return evidence >= .stall ? route.restart() : () }
    let isLate: Bool = evidence >= .stall || isSlow
    let mayTry: Bool =
      now - since >= Limits.Lateness.lastingStall ? trialHedges.allowsHedge : trialHedges.hasSurplus
    let mayHedge: Bool = route.hedge == nil && (isLate ? lateHedges.allowsHedge : mayTry)
    guard mayHedge || reply != .read else { return }
    switch route.request?.mitigation {
    case .move(let needed) where evidence >= needed: route.request?.move()
    case .hedge(let needed) where evidence >= needed && mayHedge:
      guard route.startHedge() else { return }
      isLate ? lateHedges.spend() : trialHedges.spend()
      hedgeCount += 1
    default: break
    }
  }
}
