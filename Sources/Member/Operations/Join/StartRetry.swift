import EtcdBase

/// Decides when a member whose start has failed tries again. It waits instead of exiting, because only a running process can take the
/// command that repairs it.
package struct StartRetry {
  private let failedAt: Instant
  private var hasLackedLeader: Bool = false

  package init(now: Instant) { failedAt = now }

  /// A repair needs a leader, so one that appears is worth an attempt at once. One that was there may have appeared during the last attempt.
  package mutating func isDue(_ roll: RollCall, now: Instant) -> Bool {
    guard roll.others.contains(where: { $0.leads && $0.belongs(with: roll.own) }) else {
      hasLackedLeader = hasLackedLeader || roll.doubt == nil && now - failedAt > Limits.Join.startCheckTime
      return now - failedAt >= Limits.Join.retryTime
    }
    return hasLackedLeader || now - failedAt >= Limits.Join.restartTime
  }
}
