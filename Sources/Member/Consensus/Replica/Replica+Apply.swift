import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdRecovery
import EtcdStateMachine
import EtcdWire

// Applies committed entries, and does what follows: changes of members and snapshots.

struct Applying {
  /// Committed entries that `applyNext` has not applied yet.
  var entries: ArraySlice<Entry> = []
  /// This turn applies no further ones.
  var isPaused: Bool = false
  /// For the rows of the next entry, and how often that entry has waited.
  let wait: DiskWait = DiskWait()
  var rounds: Int = 0
}

extension Replica {
  /// Whether `applyNext` has an entry.
  package var hasCommitted: Bool { !applying.entries.isEmpty }

  /// Applies the next committed entry; nil when all are applied, or the next one waits for the disk. The owner replies to `caller`.
  package func applyNext(now: Instant) -> AppliedEntry? {
    if stateMachine.store.isCold, waitsForDisk(now: now) { return nil }
    if applying.entries.first?.type == .confChange, waitsForSync(now: now) { return nil }
    guard let entry = applying.entries.popFirst() else { return nil }
    history.committed(entry)
    let formerVersion = stateMachine.membership.version
    let decoded: InternalRaftRequest? = waiters.decoded.remove(for: entry)
    let applied = stateMachine.apply(entry, decoded: decoded, now: now) { proposals.contains($0) }
    if let formerVersion, let version = stateMachine.membership.version, version < formerVersion {
      snapshots.replacesLog = true
    }
    var leavesOneVoter: Bool = false
    if let verdict = applied.change {
      let hadTwoVoters: Bool = confState.voters.count == 2
      changeMembers(verdict)
      leavesOneVoter = hadTwoVoters && confState.voters.count == 1
      stateMachine.store(confState, at: entry.index)
    }
    let isFirstOfTerm = entry.term == node.term && (entry.data?.isEmpty ?? true)
    if isFirstOfTerm {
      newLeaderHasCommitted(now: now)
      takeOverLeases(now: now)
    }
    if applying.entries.isEmpty { finishApplying(through: entry.index, now: now) }
    if stateMachine.store.isSliceFull { pauseApplying(now: now) }
    let caller = applied.requestID == 0 ? nil : proposals.remove(applied.requestID)?.caller
    if caller != nil { probes.noteProof() }
    return AppliedEntry(
      entry: entry, applied: applied, caller: caller, isFirstOfTerm: isFirstOfTerm,
      leavesOneVoter: leavesOneVoter)
  }

  /// Leaves the other committed entries to the next turn, so that messages and reads are served in between.
  package func pauseApplying(now: Instant) {
    applying.isPaused = true
    guard let next: Entry = applying.entries.first else { return }
    finishApplying(through: next.index - 1, now: now)
    node.postpone(exchange(&applying.entries, with: []))
  }

  private func finishApplying(through index: UInt64, now: Instant) {
    node.applied(through: index)
    forgetAppliedEntries(now: now)
    snapshotIfDue()
  }

  /// Writes a slice of the rows of large deletions. True while more are left: the next turn should come at once.
  package func continueDeletions() -> Bool {
    guard stateMachine.store.isDeleting else {
      if node.log.applied == node.log.committed { stateMachine.store.endBurst() }
      return false
    }
    stateMachine.store.continueDeletions()
    if stateMachine.store.isDeleting { return !stateMachine.store.isDeletionWaitingForDisk }
    for work in exchange(&waiters.nextCommit, with: []) { whenDurable(work) }
    return false
  }

  /// When one of two voters is removed, it stops as soon as the other has applied that. The other cannot form the old quorum alone, so
  /// it must not forget the commit in a power cut.
  private func waitsForSync(now: Instant) -> Bool {
    guard let entry = applying.entries.first, entry.index > writes.awaitedCommit, confState.voters.count == 2,
      let change = MemberChange(entry), confState.voters.contains(where: change.removes)
    else { return false }
    syncState()
    writes.awaitedCommit = node.log.committed
    writes.awaitedTasks = writes.underWay
    pauseApplying(now: now)
    node.holdsCommitted = true
    return true
  }

  private func changeMembers(_ verdict: CheckedConfigChange) {
    confState = node.applyConfigChange(.single(verdict.change))
    if verdict.isAccepted { syncState() }
    noteRoles()
  }
}
