import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdStateMachine
import EtcdWire

/// Compacts the oldest revisions of a store with tenants when writes need the space, regardless of `HistoryClaims`.
///
/// Only a write that arrives at a nearly full store starts it, so a deletion or a restart never costs history. Two rules protect recent
/// revisions when current keys take most of the quota: history may be as large as the free space, and one compaction removes about half of
/// it at most. For example, with current keys at 20% of the quota, the store moves between 65% and 95%.
package final class HistoryTrimmer {
  /// Called after each compaction with its revision, and the prefixes of the tenants that had not compacted that far.
  package var onTrim: (Int64, [Bytes]) -> Void = { _, _ in }
  private let member: MemberContext
  private let usage: TenantUsage
  private unowned let storage: any StoreMaintenance
  private var scan: HistoryScan?
  /// The store's size reflects the compaction at this revision.
  private var settledRevision: Int64?
  /// Set while a proposal or a commit is awaited, and after a failure.
  private var pausedUntil: Instant?
  /// The cost of the largest write that has not fit since the last decision.
  private var neededBytes: Int64 = 0
  /// A write has arrived at a nearly full store since the last decision.
  private var isWanted: Bool = false
  /// At this revision, the store was full and had no history that is worth compacting.
  private var exhaustedRevision: Int64?
  private var lastSearch: (hasTenants: Bool, time: Instant)?

  init(_ member: MemberContext, _ usage: TenantUsage, _ storage: any StoreMaintenance) {
    self.member = member
    self.usage = usage
    self.storage = storage
  }

  private var state: StateMachine { member.stateMachine }
  private var store: Store { state.store }
  private var now: Instant { member.loop.now }

  private func hasTenants() -> Bool {
    guard CompactionRecord.count(in: store) > 0 else { return false }
    if let lastSearch, now - lastSearch.time < Limits.Trimming.retryTime { return lastSearch.hasTenants }
    let found = !usage.configured.isEmpty || !tenants(claimingBelow: .max).isEmpty
    lastSearch = (found, now)
    return found
  }

  private func tenants(claimingBelow revision: Int64) -> [Bytes] {
    HistoryClaims(store, configured: usage.configured).prefixes(below: revision)
  }

  /// Requests space for a write that exceeds the quota. False if none is to be expected, so that the alarm is due.
  package func requestSpace(cost: Int) -> Bool {
    isWanted = true
    guard exhaustedRevision != store.currentRevision, !state.alarms.isActive(.nospace) else { return false }
    if lastSearch?.hasTenants == false { lastSearch = nil }
    guard hasTenants() else { return false }
    if neededBytes == 0 { member.loop.post {} }
    neededBytes = max(neededBytes, Int64(cost))
    return true
  }

  /// Call it in every turn of the loop.
  package func step() {
    guard let quota = state.quota.limitBytes else { return }
    let size = state.sizeBytes + neededBytes
    let percent = member.status.isLeader ? Limits.Trimming.leaderPercent : Limits.Trimming.followerPercent
    if exchange(&state.hasNewWrite, with: false) { isWanted = true }
    let isNearlyFull =
      size >= quota / 100 * percent
      || !state.quota.hasSpaceAgain(sizeBytes: size) && state.alarms.isActive(.nospace)
    guard isNearlyFull, hasTenants() else { return decided(isExhausted: false) }
    guard isWanted else { return }
    if store.isCompacting {
      // One tenant's slow reader must not stop the writes of all.
      if store.nextCompaction != nil, !state.quota.hasSpaceAgain(sizeBytes: size) { store.overridePins() }
    } else if now >= pausedUntil ?? now {
      settledRevision == store.compactRevision ? plan(size: size, quota: quota) : settle()
    }
  }

  /// Removed rows count against the quota until their removal is committed.
  private func settle() {
    exhaustedRevision = nil
    pausedUntil = now + member.proposer.requestTimeout
    storage.whenDurable { [self, revision = store.compactRevision] in
      settledRevision = revision
      resume()
    }
  }

  private func plan(size: Int64, quota: Int64) {
    let excess = size - quota / 100 * Limits.Trimming.goalPercent
    // An alarm ends only well below the quota.
    let isBlocked = state.alarms.isActive(.nospace) && !state.quota.hasSpaceAgain(sizeBytes: size)
    let free = isBlocked ? 0 : quota - size
    let allowed = max(free, quota / 100 * Limits.Trimming.leastPercent)
    if scan?.isValid != true { scan = HistoryScan(store, resolutionBytes: max(quota, size) / 1_000) }
    scan?.step()
    guard let scan else { return }
    guard scan.isComplete || scan.bytes >= max(allowed, 2 * excess) else {
      if !scan.wait.isPending, !store.isDeleting { member.loop.post {} }
      return
    }
    let target = scan.bytes >= allowed ? scan.revision(freeing: min(excess, scan.bytes / 2)) : nil
    decided(isExhausted: target == nil && free <= 0)
    guard let target else { return }
    // The write still needs the space if this compaction waits for a slow reader, or frees too little.
    isWanted = true
    compact(at: target)
  }

  private func decided(isExhausted: Bool) {
    exhaustedRevision = isExhausted ? store.currentRevision : nil
    neededBytes = 0
    isWanted = false
  }

  private func compact(at revision: Int64) {
    let prefixes = tenants(claimingBelow: revision)
    pausedUntil = now + member.proposer.requestTimeout
    member.proposer.proposeOwn(.compaction(CompactionRequest(revision: revision))) { [self] result in
      if case .failed(let status) = result, status != .compacted {
        pausedUntil = now + Limits.Trimming.retryTime
        member.log.paced(by: status.message)?(
          .warning, "failed to compact a store that is near its quota: \(status.message)")
        return
      }
      if case .compaction = result { onTrim(revision, prefixes) }
      resume()
    }
  }

  private func resume() {
    pausedUntil = nil
    member.loop.post {}
  }
}
