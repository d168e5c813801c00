import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWAL
import EtcdWire

// Writes to the log, and work that waits until something is durable or applied.

/// Writes that the disk has not reported yet, and a hard state that waits for the next one.
struct PendingWrites {
  /// Write tasks that are not reported yet.
  var underWay = 0
  /// Term, vote and commit index that are not written yet.
  var deferredState: HardState?
  /// The batch of `deferredState`. It counts as written once all batches before it are.
  var deferredBatch: UInt64?
  /// The newest batch that Raft gave out.
  var lastBatch: UInt64 = 0
  /// A commit index that must be durable before more entries are applied, and the write tasks that are left until it is.
  var awaitedCommit: UInt64 = 0
  var awaitedTasks: Int?
  /// A received snapshot that is being written, with its batch.
  var arriving: (snapshot: RaftSnapshot, batch: UInt64)?
}

extension Replica {
  /// Writes a `Ready`'s entries and state to the disk. A state in which only the commit index changed waits for the next
  /// entries: a crash may lose it, and a write of its own would cost a put two more switches between threads.
  func write(_ ready: Ready, _ batch: UInt64) {
    writes.lastBatch = batch
    if ready.entries.isEmpty, !ready.mustSync {
      writes.deferredState = ready.hardState ?? writes.deferredState
      if writes.underWay == 0 { node.stable(through: batch) } else { writes.deferredBatch = batch }
      return
    }
    if let snapshot = ready.snapshot {
      writes.arriving = (snapshot, batch)
      snapshots.isInstalling = true
    }
    writes.deferredBatch = nil
    let state = ready.hardState ?? writes.deferredState
    write(entries: ready.entries, state, mustSync: ready.mustSync, ready.snapshot)
  }

  private func write(
    entries: [Entry] = [], _ state: HardState?, mustSync: Bool, _ snapshot: RaftSnapshot? = nil
  ) {
    writes.deferredState = nil
    writes.underWay += 1
    output.diskTasks.append(
      .write(
        batch: writes.lastBatch, entries: entries, state: state, mustSync: mustSync, snapshot: snapshot))
  }

  /// Writes the deferred state. Needed before a snapshot: a start uses a snapshot only if the log says that its index is
  /// committed, and older log may be removed by then. Also done by each tick without other writes: disaster recovery with 3.4
  /// keeps only entries that are known to be committed.
  func writeDeferredState() {
    if let state = writes.deferredState { write(state, mustSync: false) }
  }

  /// Makes an applied change of members survive a power cut. A removed member stops once others know of its removal. A member
  /// that lost the change could wait for its vote forever.
  func syncState() { write(node.hardState, mustSync: true) }

  /// The hard state that a stopping member still has to write; nil if there is none.
  package var unwrittenState: HardState? { writes.deferredState }
  /// Whether entries are being written or not applied yet.
  package var isBusy: Bool { writes.underWay > 0 || node.log.applied < node.log.committed }

  /// The disk has written and synced everything through `batch`, in `taskCount` write tasks.
  package func written(through batch: UInt64, taskCount: Int, byteCount: Int) {
    snapshots.logBytes += byteCount
    writes.underWay -= taskCount
    if let left = writes.awaitedTasks {
      writes.awaitedTasks = left > taskCount ? left - taskCount : nil
      node.holdsCommitted = left > taskCount
    }
    diskProgressed()
    fitness.walTerm = node.term
    node.stable(through: batch)
    if writes.underWay == 0, let later = writes.deferredBatch {
      writes.deferredBatch = nil
      node.stable(through: later)
    }
    if let (snapshot, number) = writes.arriving, number <= batch {
      writes.arriving = nil
      snapshots.durable = snapshot
      openNextSnapshot()
    }
  }

  // MARK: Waiting

  /// Runs `work` once everything applied so far is durable in the store.
  package func whenDurable(_ work: @escaping () -> Void) {
    if backend.isCommitting || stateMachine.store.isDeleting {
      waiters.nextCommit.append(work)
    } else if !backend.hasUnsealed {
      work()
    } else {
      waiters.commit.append(work)
      backend.seal()
    }
  }

  /// The store has made a batch durable.
  package func committed() {
    fitness.storeTicks = 0
    if let sealed = snapshots.sealed {
      snapshots.sealed = nil
      finishCapture(sealed)
    }
    captureIfPossible()
    var (ready, next): ([() -> Void], [() -> Void]) = ([], [])
    swap(&ready, &waiters.commit)
    swap(&next, &waiters.nextCommit)
    for work in ready { work() }
    for work in next { whenDurable(work) }
  }

  /// Calls back once everything committed by now is applied here, with false when that takes longer than a second.
  package func whenApplied(now: Instant, _ done: @escaping (Bool) -> Void) {
    let index = node.log.committed
    if node.log.applied >= index { return done(true) }
    waiters.applied.append(AppliedWaiter(index: index, deadline: now + .seconds(1), done: done))
  }

  /// Calls back those that wait for an applied index or for another leader. Call at the end of a turn.
  package func settleWaiters(now: Instant) {
    let applied = node.log.applied
    if !waiters.applied.isEmpty {
      let settled = waiters.applied.filter { applied >= $0.index || now >= $0.deadline }
      waiters.applied.removeAll { applied >= $0.index || now >= $0.deadline }
      for waiter in settled { waiter.done(applied >= waiter.index) }
    }
    settleTransfers(now: now)
  }
}

/// Work that waits for the store, the log or another leader.
struct ReplicaWaiters {
  /// For the commit under way.
  var commit: [() -> Void] = []
  /// For the commit after the one under way, or after a large deletion.
  var nextCommit: [() -> Void] = []
  var applied: [AppliedWaiter] = []
  var transfers: [LeadershipTransfer] = []
  /// Changes of members that came before an earlier one was applied, with the time when they came.
  var changes: [WaitingChange] = []
  /// Proposals that wait for a leader.
  var held = HeldProposals()
  /// Proposals that wait to be applied, in decoded form.
  var decoded: DecodedProposals = DecodedProposals()
  /// Only on a witness.
  var appends: DelayedAppends?
}

struct AppliedWaiter {
  var index: UInt64
  var deadline: Instant
  var done: (Bool) -> Void
}
