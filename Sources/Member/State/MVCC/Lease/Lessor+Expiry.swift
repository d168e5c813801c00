import EtcdBase

/// The revocations that a leader has proposed and not applied yet.
struct PendingRevocations {
  private var costs: [LeaseID: Int] = [:]
  private var totalCost: Int = 0

  var isFull: Bool { totalCost >= Limits.Lease.pendingRevokeCost }

  mutating func insert(_ id: LeaseID, keyCount: Int) {
    guard costs[id] == nil else { return }
    costs[id] = Limits.Lease.revokeCost + keyCount
    totalCost += Limits.Lease.revokeCost + keyCount
  }

  mutating func remove(_ id: LeaseID) { totalCost -= costs.removeValue(forKey: id) ?? 0 }
}

extension Lessor {
  /// Expired leases to revoke now. Call it on every turn of the loop: it is cheap if nothing has expired.
  ///
  /// The list is short however many leases expire at once: see `Limits.Lease.pendingRevokeCost`. The next ones follow
  /// when `revokeEnded` has reported these. etcd 3.4 revokes 1,000 a second: lessor.revokeExpiredLeases.
  package func expiring(now: Instant, keyCount: (LeaseID) -> Int) -> [LeaseID] {
    queueOlderLeases()
    let now: Instant = leaseTime(now)
    var result: [LeaseID] = []
    for _ in 0..<Limits.Lease.deadlinesPerTurn {
      guard !revoking.isFull, let due: Due = expiries.first, due.at <= now else { break }
      guard let lease = leases[due.id], lease.queuedAt == due.at, let expiry = expiry(of: lease) else {
        expiries.pop()
        continue
      }
      if expiry > now {
        requeue(due.id, at: expiry)
        continue
      }
      // Queue it again in case the revocation is lost.
      requeue(due.id, at: now + Limits.Lease.revokeRetryInterval)
      revoking.insert(due.id, keyCount: keyCount(due.id))
      result.append(due.id)
    }
    isBehind = nextDeadline.map { $0 <= now } ?? false
    return result
  }

  /// `expiring` has left deadlines that are due, and would go on with them now.
  package var hasExpiring: Bool { isBehind && !revoking.isFull }

  /// The proposal to revoke has succeeded or failed, so another one may follow. A lease that still exists is returned
  /// again.
  package func revokeEnded(_ id: LeaseID) { revoking.remove(id) }

  /// The earliest time at which `expiring` has work. Nil if nothing can expire.
  package var nextExpiry: Instant? { nextDeadline.map { $0 + promotion.stoppedTime } }

  private var nextDeadline: Instant? { promotion.unqueued.isEmpty ? expiries.first?.at : promotion.at }

  private func requeue(_ id: LeaseID, at instant: Instant) {
    expiries.pop()
    leases[id]?.queuedAt = instant
    expiries.push(Due(at: instant, id: id))
  }

  // MARK: Checkpoints

  /// Remaining times to replicate now, at most `Limits.Lease.checkpointsPerEntry` for one entry. Call it again while
  /// the list is full. As etcd 3.4: lessor.findDueScheduledCheckpoints.
  package func dueCheckpoints(now: Instant) -> [(id: LeaseID, remainingTTL: Int64)] {
    guard isPrimary, options.checkpoints else { return [] }
    let now: Instant = leaseTime(now)
    var result: [(id: LeaseID, remainingTTL: Int64)] = []
    while result.count < Limits.Lease.checkpointsPerEntry, let due = checkpoints.first, due.at <= now {
      checkpoints.pop()
      guard let lease = leases[due.id], let expiry = expiry(of: lease), expiry > now else { continue }
      let remaining = ((expiry - now).nanoseconds - 1) / 1_000_000_000 + 1
      if remaining < lease.grantedTTL { result.append((due.id, remaining)) }
      scheduleCheckpoint(due.id, now: now)
    }
    return result
  }

  func scheduleCheckpoint(_ id: LeaseID, now: Instant) {
    guard options.checkpoints, leases[id].map(isLong) == true else { return }
    checkpoints.push(Due(at: now + options.checkpointInterval, id: id))
  }
}
