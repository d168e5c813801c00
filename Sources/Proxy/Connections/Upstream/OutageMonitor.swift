import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdWire

/// The proxy's verdict about its cluster: serving, or in an outage. `OutageVerdict` has the rule, and this class collects the evidence.
///
/// It does nothing while the cluster answers. A failed probe, a lost connection or a late confirmation opens a question, which it then puts to
/// all endpoints until one answers. Without a mirror, a health probe is enough, so a cluster that is only slow is in no outage. A mirror
/// needs a linearizable read, because a member that is cut off passes probes for a while, and Go's gRPC proxy always does.
///
/// Each thread has its own verdict. They agree, because all of them get the results of the same probes.
package final class OutageMonitor {
  package enum Severity: Comparable {
    case none
    /// Some endpoint still responds, and can serve what needs no leader.
    case partial
    case total
  }

  /// Called when the outage begins or ends, before the callers of `whenDecided`.
  package var onChange: () -> Void = {}
  private unowned let members: UpstreamMembers
  private var verdict: OutageVerdict = OutageVerdict()
  private var waiters: [() -> Void] = []
  /// When the newest unfinished read was sent to each endpoint.
  private var reads: [EndpointTable.ID: Instant] = [:]
  /// Runs while the verdict is undecided. Nil once the proxy has closed.
  private var timer: Timer?

  init(_ members: UpstreamMembers) {
    self.members = members
    timer = Timer(members.loop) { [unowned self] in review() }
  }

  func close() {
    timer = nil
    waiters = []
    onChange = {}
  }

  // MARK: The verdict

  package var isOn: Bool { verdict.isOn }
  package var severity: Severity { !isOn ? .none : members.table.hasResponding ? .partial : .total }
  /// A question is open, and the outage is not on yet.
  package var isUndecided: Bool { !isOn && verdict.askedAt != nil }

  /// The outage is on, and its first question has been unanswered for this long.
  package func hasLasted(_ span: TimeSpan) -> Bool {
    isOn && members.now - (verdict.askedAt ?? members.now) >= span
  }

  /// Calls `done` once a member with a leader has answered after this call, or the outage is on. In an outage, it does so at once.
  package func whenDecided(_ done: @escaping () -> Void) {
    if isOn { return done() }
    waiters.append(done)
    guard waiters.count == 1 else { return }
    unanswered()
    ask()
  }

  // MARK: Evidence

  /// A request that needs a leader has failed or is late. It was sent at this time, or else just now.
  package func unanswered(since: Instant? = nil) {
    // The TCP gateway sees no requests, and so has no use for a verdict.
    guard verdict.askedAt == nil, !members.settings.passesTLSThrough else { return }
    verdict.asked(at: since ?? members.now, now: members.now)
    timer?.every(Limits.Outage.reviewInterval)
  }

  /// A member with a leader has answered, or has sent newer data.
  package func answered() {
    let before: OutageVerdict = verdict
    verdict.answered(at: members.now)
    if before.askedAt != nil { decided(isChange: before.isOn) }
  }

  /// A voter with a leader has answered a probe.
  func probePassed(_ pool: ConnectionPool) {
    members.settings.confirmsByReads && verdict.askedAt != nil ? read(at: pool) : answered()
  }

  private func review() {
    let isUnreachable: Bool = members.table.records.allSatisfy { [.unreachable, .foreign].contains($0.state) }
    verdict.review(isUnreachable: isUnreachable, at: members.now)
    isOn ? decided(isChange: true) : ask()
  }

  private func decided(isChange: Bool) {
    timer?.cancel()
    let waiters: [() -> Void] = exchange(&waiters, with: [])
    if isChange { onChange() }
    for done in waiters { done() }
  }

  // MARK: Questions

  private func ask() {
    for pool in members.pools {
      members.probeSoon(pool.endpoint)
      if members.settings.confirmsByReads, members.isConnected(pool.id) { read(at: pool) }
    }
  }

  /// The read does not depend on the mirror's user, pauses or connections, whose failures are no outage.
  private func read(at pool: ConnectionPool) {
    let now: Instant = members.now
    if let sentAt = reads[pool.id], now - sentAt < Limits.Upstream.silentTime { return }
    reads[pool.id] = now
    MemberFetch(
      "/etcdserverpb.KV/Range", ["hasleader": "true", ConnectionCheck.field: "true"],
      message: RangeRequest(probing: "a".bytes).encoded(), to: .pool(pool, .calls)
    ).start(timeout: Limits.Outage.time) { [self, members] reply in
      if reads[pool.id] == now { reads[pool.id] = nil }
      if Self.isAnswer(reply), !members.waiting.isClosed { answered() }
    }
  }

  private static func isAnswer(_ reply: MemberFetch) -> Bool {
    guard let status = reply.callStatus, !reply.headers.contains("etcd-stale-seconds") else { return false }
    return status.isRateLimit
      || [.ok, .permissionDenied, .unauthenticated, .invalidArgument].contains(status.code)
  }
}
