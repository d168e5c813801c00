import EtcdBackend
import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdWAL
import EtcdWire

// Finds out whether this member is fit (see `Impairment`), and keeps an unfit one from harming its clients.
//
// Fault model: a disk may stop answering at any time, for any length of time, while the process keeps running. Raft alone does not notice
// that, because heartbeats need no write. Time is counted in ticks, so a process that was paused does not blame its disk.
//
// A disk that completes each fsync within the election timeout is slow, not failed, however many fsyncs a task needs. A test write has the
// same limits as the real write that it stands for, so an idle member is judged like a busy one.

/// What a replica knows about its disk.
struct Fitness {
  struct Check {
    var deadline: Instant?
    var done: (Impairment?) -> Void
  }

  enum Probe { case wal, store }

  var impairment: Impairment?
  /// Ticks since the WAL last made progress, while it has work.
  var walTicks: Int = 0
  /// Further ticks that the write under way gets for its size.
  var walAllowance: Int = 0
  /// The member's term when the WAL last made progress or had no work.
  var walTerm: UInt64 = 0
  var storeTicks: Int = 0
  /// The commit index at the last tick, and the ticks for which later entries have waited for it to advance.
  var commit: (index: UInt64, ticks: Int) = (0, 0)
  /// Ticks since the disk last completed a write.
  var unprovenTicks: Int = 0
  /// The volume of the test write that is under way.
  var probe: Probe?
  var hasProbeFailed: Bool = false
  /// Callers that wait for the test write. Each is a request of a client.
  var checks: [Check] = []
  /// When a linearizable read last waited for nothing but a write to this member's WAL.
  var readWaitedAt: Instant?
  /// As the owner has measured it.
  var space: (isLow: Bool, isExhausted: Bool) = (false, false)
}

extension Replica {
  /// Nil while the member is fit to lead.
  package var impairment: Impairment? { fitness.impairment }
  package var isFitToServe: Bool { node.lead != 0 && canServe }
  /// Unlike `isFitToServe`, this stays true during an ordinary election.
  package var canServe: Bool { isCurrent && impairment?.preventsServing != true }

  /// Entries have long been waiting for a quorum. Heartbeats need no disk, so reads can still succeed while the disks of a majority
  /// hang. For the exception, see `confirmsReads(of:)`.
  package var areCommitsStalled: Bool { fitness.commit.ticks > hangTicks * Limits.Fitness.commitStallFactor }

  /// Whether this member's heartbeat responses count toward the quorum for the leader's linearizable reads.
  ///
  /// Go etcd judges its health by such a read, because a Go follower that cannot write does not respond either. With confirmations from
  /// members that cannot write, it would report that it is healthy while nothing commits.
  func confirmsReads(of leader: MemberID) -> Bool {
    let canWrite = !isStalled && impairment != .walHangs
    return canWrite || !releases.runsGo(leader)
  }

  /// - Parameters:
  ///   - isLow: only the reserve is left.
  ///   - isExhausted: no further entry can be applied here.
  package func setSpace(isLow: Bool, isExhausted: Bool) {
    fitness.space = (isLow, isExhausted)
    reviewFitness()
  }

  /// Calls back with the impairment, after a test write if no recent write has shown that the disk works. An idle member would
  /// otherwise look healthy on any disk.
  ///
  /// - Parameter deadline: calls back by then, even if the disk is still unverified. Otherwise the limits for a hang bound the wait.
  package func checkFitness(until deadline: Instant? = nil, _ done: @escaping (Impairment?) -> Void) {
    guard impairment?.preventsServing != true, probeDisk() else { return done(impairment) }
    fitness.checks.append(Fitness.Check(deadline: deadline, done: done))
  }

  /// The disk has completed no write for longer than a hang takes to detect, and the present attempt has no result yet.
  package var isDiskUnverified: Bool {
    impairment?.preventsServing != true && fitness.unprovenTicks > hangTicks
  }

  /// Whether linearizable reads have recently been late only because of a slow, working disk. A quorum has confirmed such a read.
  package func hasSlowedReads(since start: Instant) -> Bool {
    canServe && fitness.readWaitedAt.map { $0 >= start } == true
  }

  private var isDiskProven: Bool { fitness.unprovenTicks < max(1, ticks(in: Limits.Fitness.provenTime)) }

  /// Starts a test write, unless a real one is under way. Returns false if a recent write makes it unnecessary.
  @discardableResult
  package func probeDisk() -> Bool {
    // The directory of a removed member may be being deleted.
    guard !isStopped, !isDiskProven, !stateMachine.membership.isRemoved(id) else { return false }
    if fitness.probe == nil, writes.underWay == 0 {
      fitness.probe = .wal
      output.diskTasks.append(.probe)
    }
    return true
  }

  /// The WAL's thread has completed a write or an fsync.
  package func diskProgressed() { (fitness.walTicks, fitness.unprovenTicks) = (0, 0) }

  package func probeReachedStore() { (fitness.probe, fitness.walTicks) = (.store, 0) }

  /// The disk has finished the test write.
  package func probed(failure: String?) {
    if let failure, !fitness.hasProbeFailed { log(.error, "a test write has failed: \(failure)") }
    (fitness.probe, fitness.hasProbeFailed) = (nil, failure != nil)
    if !backend.isCommitting { fitness.storeTicks = 0 }
    diskProgressed()
    reviewFitness()
    for check in exchange(&fitness.checks, with: []) { check.done(impairment) }
  }

  func tickFitness(now: Instant) {
    let isWaiting = node.log.committed == fitness.commit.index && node.log.lastIndex > node.log.committed
    fitness.commit = (node.log.committed, isWaiting ? fitness.commit.ticks + 1 : 0)
    let wasProven = isDiskProven
    fitness.unprovenTicks += 1
    if let index = reads.index, index > node.stableIndex, index <= node.log.lastIndex {
      fitness.readWaitedAt = now
    }
    fitness.storeTicks = backend.isCommitting || fitness.probe == .store ? fitness.storeTicks + 1 : 0
    fitness.walTicks = writes.underWay > 0 || fitness.probe == .wal ? fitness.walTicks + 1 : 0
    if fitness.walTicks == 0 { fitness.walTerm = node.term }
    // By the second tick, the write under way has all its entries.
    if fitness.walTicks == 2 { fitness.walAllowance = allowanceForUnstableEntries }
    if fitness.hasProbeFailed { probeDisk() }
    reviewFitness()
    for check in exchange(&fitness.checks, with: []) {
      let isOver = wasProven || impairment?.preventsServing == true || check.deadline.map { now >= $0 } == true
      if isOver { check.done(impairment) } else { fitness.checks.append(check) }
    }
  }

  func ticks(in span: TimeSpan) -> Int { Int(span.nanoseconds / options.heartbeatInterval.nanoseconds) }
  var hangTicks: Int { max(options.electionTicks, ticks(in: Limits.Fitness.shortestHang)) }

  private var allowanceForUnstableEntries: Int {
    let unstable: [Entry] =
      node.log.entries(min(node.stableIndex, node.log.lastIndex) + 1..<node.log.lastIndex + 1, maxBytes: .max)
      ?? []
    let bytes: Int = unstable.reduce(0) { $0 + ($1.data?.count ?? 0) }
    return ticks(in: .milliseconds(Int64(bytes / (Limits.Fitness.slowBytesPerSecond / 1_000))))
  }

  private var isStoreHanging: Bool {
    let limit: Int = hangTicks * Limits.Fitness.storeHangFactor
    guard fitness.storeTicks > limit else { return false }
    let seconds: Int = backend.committingChanges / Limits.Fitness.slowChangesPerSecond
    return fitness.storeTicks > limit + ticks(in: .seconds(Int64(seconds)))
  }

  /// A disk without space also makes writes wait, and space is the more useful diagnosis.
  private func findImpairment() -> Impairment? {
    let (isLow, isExhausted) = fitness.space
    if isLow, isExhausted { return .diskFull }
    if fitness.walTicks > hangTicks + fitness.walAllowance { return .walHangs }
    if fitness.hasProbeFailed { return .diskFails }
    if isLow { return .lowSpace }
    if isStoreHanging { return .storeHangs }
    if isExhausted { return .diskFull }
    guard node.lead != 0, !isLeader else { return nil }
    let connected: Int = confState.voters.count { $0 == id.rawValue || isLinked(MemberID($0)) }
    return connected > confState.voters.count / 2 ? nil : .fewPeers
  }

  private func reviewFitness() {
    let found: Impairment? = findImpairment()
    logChange(from: exchange(&fitness.impairment, with: found), to: found)
    (node.isUnfit, node.campaignsLast) = (found != nil, found != nil && found != .fewPeers)
    // Failing requests early helps only if another member can serve them. A commit or an election without this disk shows that one can.
    // After such an election the member learns of no commit: it cannot answer the leader before the new term is on its disk.
    let hasNewLeader: Bool = node.term > fitness.walTerm && node.lead != 0 && !isLeader
    let isLeftBehind: Bool =
      found == .walHangs && fitness.walTicks > 2 * hangTicks + fitness.walAllowance
      && (node.log.committed > node.stableIndex || hasNewLeader)
    let isHanging: Bool = found?.isHang == true
    setStall(isLeftBehind || fitness.space.isExhausted ? (isHanging ? .diskHangs : .diskFull) : nil)
  }

  /// Lack of space and lost connections are logged where they are found.
  private func logChange(from former: Impairment?, to new: Impairment?) {
    guard former != new else { return }
    let logged: [Impairment?] = [.walHangs, .storeHangs, .diskFails]
    if let new, logged.contains(new) {
      log(.error, "this member is not fit to lead or to serve, because \(new.text)")
    } else if logged.contains(former), new?.preventsServing != true {
      log(.notice, "the disk completes writes again")
    }
  }

  /// While the replica is stalled, its callers fail at once instead of at their timeouts. A leader still serves reads.
  private func setStall(_ refusal: RPCStatus?) {
    stall = refusal
    guard let refusal else { return }
    let timeout: RPCStatus = refusal == .diskFull ? .timeoutDiskFull : .timeoutDiskHangs
    for waiting in proposals.removeAll() { output.failures.append((waiting.caller, timeout)) }
    if !isLeader { for waiting in reads.removeAll() { output.failures.append((waiting.caller, refusal)) } }
  }
}

extension Impairment {
  var isHang: Bool { self == .walHangs || self == .storeHangs }
}
