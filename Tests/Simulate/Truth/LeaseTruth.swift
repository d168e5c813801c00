import EtcdBase
import EtcdMVCC

/// Checks that no lease expires before the time that its client was told, not counting time without a quorum.
final class LeaseTruth {
  private struct Promise {
    let sentAt: Instant
    let ttl: Int64
    let source: String
  }

  // These three are by the index of the grant.
  private var promises: [Int: [Promise]] = [:]
  private var expiries: [Int: Instant] = [:]
  private var replaced: Set<Int> = []
  /// Promises that were not yet compared with the leader's deadline.
  private var recent: [(id: Int64, grantIndex: Int, promise: Promise)] = []
  /// By ID: the revocations that clients have sent, and that may still be executed.
  private var pendingRevocations: [Int64: Int] = [:]
  /// The IDs of grants whose outcome is unknown.
  private var doubtfulGrants: Set<Int64> = []
  /// Periods in which certainly no quorum existed, without the part that may count against a lease.
  private var outages: [Range<Instant>] = []

  func willRevoke(_ id: Int64) { pendingRevocations[id, default: 0] += 1 }
  /// A revocation can end the present lease with this ID, but no later one.
  func willReplace(_ id: Int64) {
    if let lease = truth.state.leases[id] { replaced.insert(lease.grantIndex) }
  }

  /// A revocation can no longer be executed.
  func revocationEnded(_ id: Int64) { pendingRevocations[id, default: 0] -= 1 }
  func isBeingRevoked(_ id: Int64) -> Bool { pendingRevocations[id, default: 0] > 0 }

  func noteOutage(_ period: Range<Instant>) {
    if outages.last?.lowerBound == period.lowerBound { outages.removeLast() }
    outages.append(period)
  }

  /// - Parameter id: only one client grants it.
  func grantFailed(_ id: Int64, with failure: Failure, _ attempt: Attempt) {
    if !failure.isDefinite { doubtfulGrants.insert(id) }
    expect(
      doubtfulGrants.contains(id) || truth.state.leases[id]?.grantIndex ?? 0 <= attempt.floor,
      "\(attempt) was granted lease \(id), but has a definite error: \(failure)")
  }

  /// A grant or a renewal has succeeded.
  func promised(_ id: Int64, ttl: Int64, to attempt: Attempt, in window: ClosedRange<Int>) {
    // If the ID was granted again during the call, the reply may be about either lease.
    let candidates = Set(window.compactMap { truth.steps[$0].state.leases[id]?.grantIndex })
    expect(
      !candidates.isEmpty,
      "\(attempt) gets a TTL for lease \(id), which does not exist in \(truth.describe(window))")
    guard candidates.count == 1, let lease = candidates.first else { return }
    let promise = Promise(sentAt: attempt.sentAt, ttl: ttl, source: "\(attempt)")
    promises[lease, default: []].append(promise)
    recent.append((id, lease, promise))
    // A proxy that shares renewals can report a lease that a client has revoked, but not one that has expired.
    if let expiry = expiries[lease] { check(promise, of: id, expiry: expiry) }
  }

  /// Most leases are renewed again or revoked, so an expiry seldom reveals a TTL that was too long. The leader's deadline does so at once.
  ///
  /// - Parameter lessor: that of a leader which has applied all committed entries.
  func checkDeadlines(in lessor: Lessor, of host: MemberHost) {
    for (id, grantIndex, promise) in exchange(&recent, with: [])
    where truth.state.leases[id]?.grantIndex == grantIndex {
      let start = host.machine.clock - (now - promise.sentAt).withDrift
      expect(
        lessor.state(of: LeaseID(id), now: start)?.remaining ?? .max >= promise.ttl,
        "\(promise.source) got a TTL of \(promise.ttl) s for lease \(id), but its deadline at \(host.name) is earlier"
      )
    }
  }

  func ended(_ id: Int64, _ lease: State.Lease) {
    say("lease \(id) ends")
    guard !isBeingRevoked(id), !replaced.contains(lease.grantIndex) else { return }
    counts.add("expired leases")
    expiries[lease.grantIndex] = now
    for promise in promises[lease.grantIndex] ?? [] { check(promise, of: id, expiry: now) }
  }

  private func check(_ promise: Promise, of id: Int64, expiry: Instant) {
    var elapsed = expiry - promise.sentAt
    for outage in outages where outage.upperBound > promise.sentAt && outage.lowerBound < expiry {
      elapsed = elapsed - (min(outage.upperBound, expiry) - max(outage.lowerBound, promise.sentAt))
    }
    expect(
      elapsed >= TimeSpan.seconds(promise.ttl).withoutDrift,
      "lease \(id) has expired after \(elapsed.text) with a quorum, but \(promise.source) got a TTL of \(promise.ttl) s"
    )
  }
}
