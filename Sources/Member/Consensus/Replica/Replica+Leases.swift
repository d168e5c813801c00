import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWire

// What a leader decides about leases: their expiry, their renewal and their checkpoints.
//
// Fault model: the leader may lose its quorum without knowing it, be paused, or apply entries late. Whatever it appends to its log in the
// meantime may still be committed, even by a later leader. Three rules keep a lease alive for as long as its client was told:
//
// 1. Time counts against a lease only while it could have been renewed. A lease expires when a quorum has responded after its deadline,
//    and a gap in those responses postpones all deadlines.
// 2. The leader decides nothing about a lease while its log has an unapplied revocation or checkpoint of that lease. A renewal would be
//    undone by such an entry, and a second revocation could hit a new lease with the same ID.
// 3. A renewal is reported only when no member has a checkpoint of the lease, from which the next leader would continue.
//
// A lease gets its first deadline when the leader applies its grant, or the first entry of the term. Until then, a renewal has nothing to
// move and need not wait, because the full TTL is still ahead.
//
// For example, a lease has 15 of 900 seconds left at its checkpoint. A renewal moves the deadline, proposes a checkpoint of 0, and is
// answered with `unknown`. The member that asked tries again, and gets 900 seconds once that entry is applied.

struct LeaseKeeping {
  /// Only on a leader.
  var contact: QuorumContact = QuorumContact(since: Instant(nanoseconds: 0))
  var unapplied: UnappliedLeaseEntries = UnappliedLeaseEntries()
  /// The calls of `ask` in this turn.
  var gathered: [LeaseRound.Call] = []
  /// Oldest first.
  var rounds: [LeaseRound] = []
}

extension Replica {
  private var lessor: Lessor { stateMachine.lessor }

  /// Not during a transfer: the proposal would wait, and go to a later leader that may have renewed the lease.
  var judgesLeases: Bool { isLeader && node.transferee == 0 }

  /// Starts the deadlines if this member leads. Call it when the first entry of the term is applied: before that, the leases may still
  /// have checkpoints that the previous leader has cleared.
  func takeOverLeases(now: Instant) {
    guard isLeader, !lessor.isPrimary else { return }
    lessor.promote(now: now, extension: options.electionTimeout)
    leases.contact = QuorumContact(since: now)
  }

  func tickLeases(now: Instant) {
    noteContact(with: id.rawValue, now: now)
    expireLeases(now: now)
    checkpointLeases(now: now)
  }

  func noteContact(with member: UInt64, now: Instant) {
    guard lessor.isPrimary else { return }
    let gap: TimeSpan = leases.contact.note(member, at: now, voters: confState.voters)
    let tolerated: TimeSpan = options.heartbeatInterval * Limits.Lease.toleratedHeartbeats
    if gap > tolerated { lessor.discount(gap - tolerated) }
  }

  // MARK: Expiry

  func expireLeases(now: Instant) {
    guard judgesLeases else { return }
    let expired: [LeaseID] = lessor.expiring(
      now: leases.contact.time, keyCount: stateMachine.store.keyCount(of:))
    if !expired.isEmpty { leases.unapplied.update(from: node.log) }
    for lease in expired {
      if leases.unapplied.isBeingChanged(lease) { lessor.revokeEnded(lease) } else { revoke(lease, now: now) }
    }
  }

  private func revoke(_ lease: LeaseID, now: Instant) {
    let requestID: UInt64 = requestIDs.next()
    let body: InternalRaftRequest.Body = .leaseRevoke(LeaseRevokeRequest(id: lease.rawValue))
    do throws(RPCStatus) {
      try proposeOwn(body, id: requestID, by: LeaseRevocation(lease, lessor), now: now)
      output.events.append(.leaseExpired(lease, requestID: requestID))
    } catch { lessor.revokeEnded(lease) }
  }

  // MARK: Queries

  /// Answers queries as the leader. A quorum must have confirmed the leadership after they were made, unless this is the only voter.
  package func answer(_ queries: [LeaseQuery], now: Instant) -> [LeaseAnswer] {
    guard isLeader, node.log.term(at: node.log.committed) == node.term else {
      return queries.map { _ in .unknown }
    }
    leases.unapplied.update(from: node.log)
    var cleared: [LeaseCheckpoint] = []
    let answers: [LeaseAnswer] = queries.map { query in
      if query.renews { lessor.renew(query.id, now: now) }
      guard let lease: LeaseState = lessor.state(of: query.id, now: now) else {
        guard let grant: UInt64 = leases.unapplied.lastGrant(of: query.id) else { return .gone }
        return query.renews && !leases.unapplied.isBeingChanged(query.id)
          ? .awaitsGrant(index: grant) : .unknown
      }
      if leases.unapplied.isBeingChanged(query.id) { return .unknown }
      if query.renews, lessor.mayHaveCheckpoint(query.id) {
        cleared.append(LeaseCheckpoint(id: query.id.rawValue, remainingTTL: 0))
        return .unknown
      }
      if lessor.isPrimary { return .alive(ttl: lease.remaining, grantedTTL: lease.grantedTTL) }
      return query.renews ? .alive(ttl: lease.grantedTTL, grantedTTL: lease.grantedTTL) : .unknown
    }
    checkpoint(cleared, now: now)
    return answers
  }

  /// Resolves `awaitsGrant`. Only a member that has applied the grant knows whether it has succeeded.
  func completing(_ answer: LeaseAnswer, about lease: LeaseID) -> LeaseAnswer {
    guard case .awaitsGrant(let index) = answer else { return answer }
    guard index <= node.log.applied, let ttl = lessor.requestedTTL(of: lease), ttl > 0 else { return .unknown }
    return .alive(ttl: ttl, grantedTTL: ttl)
  }

  // MARK: Checkpoints

  private func checkpointLeases(now: Instant) {
    guard judgesLeases else { return }
    let due: [(id: LeaseID, remainingTTL: Int64)] = lessor.dueCheckpoints(now: leases.contact.time)
    if due.isEmpty { return }
    leases.unapplied.update(from: node.log)
    checkpoint(
      due.filter { !leases.unapplied.isBeingChanged($0.id) }
        .map { LeaseCheckpoint(id: $0.id.rawValue, remainingTTL: $0.remainingTTL) }, now: now)
  }

  private func checkpoint(_ points: [LeaseCheckpoint], now: Instant) {
    guard judgesLeases, !points.isEmpty else { return }
    let body: InternalRaftRequest.Body = .leaseCheckpoint(LeaseCheckpointRequest(checkpoints: points))
    // Without a new checkpoint a lease only lives longer, and a renewal that needs one cleared is retried.
    do throws(RPCStatus) { try proposeOwn(body, id: requestIDs.next(), by: nil, now: now) } catch {
      log(.debug, "a lease checkpoint was not proposed: \(error.message)")
    }
  }
}

/// Tells the lessor that a revocation has ended, successfully or not, so that it can propose the next one.
private final class LeaseRevocation: ReplicaCaller {
  private let lease: LeaseID
  private let lessor: Lessor

  init(_ lease: LeaseID, _ lessor: Lessor) {
    self.lease = lease
    self.lessor = lessor
  }

  func applied(_ result: ApplyResult) { lessor.revokeEnded(lease) }
  func canRead() {}
  func failed(_ status: RPCStatus) { lessor.revokeEnded(lease) }
}
