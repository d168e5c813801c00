import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdRecovery
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

// Raft snapshots: own ones, so that older log can be removed; those for members that are too far behind; and received ones.

/// State of the snapshots that are being saved, sent and installed.
struct SnapshotProgress {
  /// Index of the newest raft snapshot, on disk or on its way there.
  var index: UInt64
  var isSaving = false
  /// The next snapshot is due at once, and the log keeps nothing before it. Set when the cluster goes down to an earlier version:
  /// members that join then get the snapshot instead of entries that they cannot read.
  var replacesLog = false
  /// The next snapshot is due when an entry behind this one is applied.
  var dueAfter: UInt64 = .max
  /// That snapshot sets `replacesLog`.
  var replacesLogWhenDue: Bool = false
  /// Members and term as of `index`, while a snapshot is being saved.
  var confState = ConfState()
  var term: UInt64 = 0
  /// Raft has accepted a leader's snapshot that is not installed yet.
  var isInstalling = false
  /// The owner is opening the store of a received snapshot.
  var isOpening: Bool = false
  /// The newest received snapshot that is durable in the log. It is opened next.
  var durable: RaftSnapshot?
  /// Bytes written to the log since the last snapshot.
  var logBytes = 0
  /// Callers of `captureState` that wait.
  var captures: [(CapturedState) -> Void] = []
  /// The state at the end of the batch that is being committed.
  var sealed: SealedState?
  /// Number of snapshots that are being sent to other members.
  var sending = 0
  /// The log keeps its entries until this time, for members that just received a snapshot.
  var logHeldUntil: Instant?
}

/// What is not in the store, as of the end of a sealed batch.
struct SealedState {
  var metadata: SnapshotMetadata
  var tree: V2Image
  var v2KeyCount: Int?
}

/// A consistent copy of the state: a raft snapshot, and a view of the store at exactly its index.
package struct CapturedState {
  /// It has the v2 tree, with the members in it.
  package var snapshot: RaftSnapshot
  /// Number of clients' keys in the v2 tree; nil if there are none.
  package var v2KeyCount: Int?
  package var view: any FrozenView

  /// The v2 tree as snapshot files hold it.
  package var v2: V2TreeCopy? { v2KeyCount.map { V2TreeCopy(keyCount: $0, tree: snapshot.data ?? []) } }
}

extension Replica {
  /// Index of the newest raft snapshot, on disk or on its way there.
  package var snapshotIndex: UInt64 { snapshots.index }
  /// A busy witness saves a snapshot every few seconds, which is not worth three lines.
  private var snapshotLog: Log { isWitness ? log.quiet : log }

  // MARK: Own snapshots

  /// Saves a snapshot after `--snapshot-count` entries, so that older log can be removed. Also after many bytes of log: a start
  /// then has little log to read, however large its entries are.
  /// As etcd 3.4: etcdserver/server.go, triggerSnapshot.
  func snapshotIfDue() {
    let applied = node.log.applied
    let isLong = snapshots.logBytes > Limits.Replica.snapshotLogBytes
    guard !snapshots.isSaving, !snapshots.isInstalling,
      isLong || applied > snapshots.dueAfter || snapshots.replacesLog && applied > snapshots.index
        || applied > snapshots.index + options.snapshotCount
    else { return }
    snapshotLog(
      .info, "start to snapshot (applied: \(applied), lastsnap: \(snapshots.index))",
      zap: ZapLine(
        .info, "triggering snapshot", LogField("local-member-applied-index", applied),
        LogField("local-member-snapshot-index", snapshots.index)))
    snapshots.isSaving = true
    snapshots.logBytes = 0
    if applied > snapshots.dueAfter {
      snapshots.dueAfter = .max
      if exchange(&snapshots.replacesLogWhenDue, with: false) { snapshots.replacesLog = true }
    }
    snapshots.index = applied
    snapshots.confState = confState
    snapshots.term = appliedTerm(applied)
    output.events.append(
      .encodeTree(stateMachine.v2.makeImage()) { [unowned self] in save($0, index: applied) })
  }

  /// Makes the log's files so far needless, after damage was found in them: a new file begins, and a snapshot follows in it.
  package func supersedeLog(now: Instant) {
    output.diskTasks.append(.beginFile)
    snapshots.dueAfter = node.log.lastIndex
    // Without it, the next write of a client brings the snapshot.
    try? proposeOwn(LostLog.barrier, id: requestIDs.next(), by: nil, now: now)
  }

  /// For a store that is not what its log would produce. A snapshot replaces the log, so that a member that joins gets the store.
  package func replaceLogOnceApplied() {
    (snapshots.dueAfter, snapshots.replacesLogWhenDue) = (node.log.lastIndex, true)
  }

  /// `data` is the v2 store as of `index`.
  private func save(_ data: Bytes, index: UInt64) {
    // A leader's snapshot that was installed meanwhile is newer.
    guard snapshots.index == index else { return snapshots.isSaving = false }
    let metadata = SnapshotMetadata(confState: snapshots.confState, index: index, term: snapshots.term)
    // The log may drop entries only after the store has made them durable.
    whenDurable { [unowned self] in
      writeDeferredState()
      output.diskTasks.append(.snapshot(RaftSnapshot(data: data, metadata: metadata)))
    }
  }

  /// The disk has saved a snapshot and noted it in the log.
  package func snapshotSaved(index: UInt64, now: Instant) {
    snapshots.isSaving = false
    snapshotLog(
      .info, "saved snapshot at index \(index)",
      zap: ZapLine(.info, "saved snapshot", LogField("snapshot-index", index)))
    if !isAlone || snapshots.replacesLog { forgetOldEntries(before: index, now: now) }
  }

  /// A full disk had no space for the snapshot. The log keeps its entries.
  package func snapshotLeftOut(index: UInt64, reason: String) {
    snapshots.isSaving = false
    log(.warning, "no snapshot was saved at index \(index), the next one will be tried later: \(reason)")
  }

  // MARK: The log in memory

  /// The cluster has no other member.
  package var isAlone: Bool { confState.voters.count == 1 && confState.learners.isEmpty }

  /// Bounds the applied entries in memory. A cluster of one member needs none: a member that joins later gets a snapshot.
  func forgetAppliedEntries(now: Instant) {
    let applied: UInt64 = min(node.log.applied, node.stableIndex)
    if isAlone {
      let isLong: Bool = applied >= entries.firstIndex + Limits.Replica.singleMemberEntries
      if isLong || entries.dataBytes > Limits.Replica.singleMemberLogBytes {
        replaceBySnapshot(through: applied)
      }
    } else if entries.dataBytes > options.keptLogBytes, !isLogHeld(now: now) {
      // A quarter at a time: dropping entries moves all others.
      let limit: UInt64 = min(applied, slowestFollowerIndex)
      replaceBySnapshot(through: entries.indexToCompact(leaving: options.keptLogBytes / 4 * 3, atMost: limit))
    }
  }

  /// Drops entries that all members have, long before the bound above applies. New entries then reuse their memory.
  func forgetReplicatedEntries(now: Instant) {
    let kept = options.keptLogBytes / Limits.Replica.replicatedLogDivisor
    guard entries.dataBytes > kept, !snapshots.isInstalling, !isLogHeld(now: now) else { return }
    let limit = min(node.log.applied, node.stableIndex, node.replicatedIndex)
    replaceBySnapshot(through: entries.indexToCompact(leaving: kept / 4 * 3, atMost: limit))
  }

  /// The log keeps the entries above this index for followers that are still receiving them. Beyond its larger bound it keeps none.
  private var slowestFollowerIndex: UInt64 {
    guard entries.dataBytes <= options.keptLogBytes * Limits.Replica.slowFollowerLogFactor else { return .max }
    return node.progress.reduce(.max) { $1.state == .replicate ? min($0, $1.match) : $0 }
  }

  /// Other members may be behind by `catchUpEntries` before they need a snapshot.
  /// As etcd 3.4: etcdserver/server.go, snapshot.
  private func forgetOldEntries(before snapshot: UInt64, now: Instant) {
    let kept = snapshots.replacesLog ? 0 : options.catchUpEntries
    guard snapshot > kept, !isLogHeld(now: now) else { return }
    snapshots.replacesLog = false
    let end = min(snapshot - kept, node.stableIndex)
    guard end >= entries.firstIndex else { return }
    forget(through: end, snapshotAt: min(snapshot, node.log.applied))
    snapshotLog(
      .info, "compacted raft log at \(end)",
      zap: ZapLine(.info, "compacted Raft logs", LogField("compact-index", end)))
  }

  /// Drops entries from memory, so that a member that lacks them gets a snapshot. Does nothing until they are applied.
  package func replaceBySnapshot(through index: UInt64) {
    let applied: UInt64 = min(node.log.applied, node.stableIndex)
    if index >= entries.firstIndex, index <= applied { forget(through: index, snapshotAt: applied) }
  }

  /// Raft needs a snapshot in place of the dropped entries. Its content is filled in when it is sent.
  private func forget(through index: UInt64, snapshotAt snapshot: UInt64) {
    do {
      if try entries.snapshot().metadata.index < snapshot {
        try entries.createSnapshot(at: snapshot, confState: confState, data: nil)
      }
      try entries.compact(through: index)
    } catch { broken("the log in memory cannot forget entries through \(index): \(error)") }
  }

  /// Whether the log must keep its entries: the receiver of a snapshot needs those after it. Beyond the bound it needs another snapshot.
  private func isLogHeld(now: Instant) -> Bool {
    if entries.dataBytes > options.keptLogBytes * Limits.Replica.heldLogFactor { return false }
    if snapshots.sending > 0 { return true }
    guard let until = snapshots.logHeldUntil else { return false }
    return now < until
  }

  private func appliedTerm(_ index: UInt64) -> UInt64 {
    do { return try entries.term(at: index) } catch { broken("no term for applied entry \(index): \(error)") }
  }

  var appliedPlace: SnapshotMetadata {
    SnapshotMetadata(confState: confState, index: node.log.applied, term: appliedTerm(node.log.applied))
  }

  // MARK: Snapshots for other members

  /// The owner begins to send the snapshot of a `snap` message. `reportSnapshot` ends it.
  package func sendingSnapshot() { snapshots.sending += 1 }

  /// Reports how the sending of a snapshot ended. Every `snap` message needs one report.
  ///
  /// - Parameter hasBegun: `sendingSnapshot` was called for it.
  package func reportSnapshot(_ receiver: MemberID, isSent: Bool, hasBegun: Bool = true, now: Instant) {
    if hasBegun {
      snapshots.sending -= 1
      snapshots.logHeldUntil = now + Limits.Peer.snapshotGraceTime
    }
    if !isSent { node.reportUnreachable(receiver.rawValue) }
    node.reportSnapshot(receiver.rawValue, isSent: isSent)
  }

  /// Calls back with a consistent copy of the state as soon as it is durable. Callers of the same turn get the same copy.
  package func captureState(_ done: @escaping (CapturedState) -> Void) { snapshots.captures.append(done) }

  /// After a start the store may be ahead of the replayed log. A copy must wait until the log has caught up, or its receiver's
  /// store would be ahead of its log.
  var canCapture: Bool {
    !snapshots.captures.isEmpty && snapshots.sealed == nil && !snapshots.isInstalling && !backend.isCommitting
      && !stateMachine.store.isDeleting && node.log.applied >= backend.consistentIndex
  }

  /// Takes a raft snapshot of the current state, and seals the batch that ends with it.
  func captureIfPossible() {
    guard canCapture else { return }
    let sealed = SealedState(
      metadata: appliedPlace, tree: stateMachine.v2.makeImage(), v2KeyCount: stateMachine.v2.clientKeyCount)
    backend.seal()
    if backend.isCommitting { snapshots.sealed = sealed } else { finishCapture(sealed) }
  }

  /// The batch is durable and nothing was written since, so the store is exactly at the snapshot's index.
  func finishCapture(_ sealed: SealedState) {
    var waiting: [(CapturedState) -> Void] = []
    swap(&waiting, &snapshots.captures)
    if waiting.isEmpty { return }
    // Each caller reads on its own thread. They get siblings, because the number of views is limited (`Limits.Store.readers`).
    let first = backend.frozenView()
    let views = [first] + waiting.dropFirst().map { _ in first.sibling() }
    let finish: (Bytes) -> Void = { [waiting, metadata = sealed.metadata, count = sealed.v2KeyCount] tree in
      let snapshot = RaftSnapshot(data: tree, metadata: metadata)
      for (done, view) in zip(waiting, views) {
        done(CapturedState(snapshot: snapshot, v2KeyCount: count, view: view))
      }
    }
    if sealed.tree.isLarge {
      output.events.append(.encodeTree(sealed.tree, done: finish))
    } else {
      finish(sealed.tree.json)
    }
  }

  // MARK: Received snapshots

  /// Opens one snapshot at a time. Otherwise an older store could be ready last, and replace the newer one.
  func openNextSnapshot() {
    guard !snapshots.isOpening, let snapshot: RaftSnapshot = snapshots.durable.take() else { return }
    snapshots.isOpening = true
    output.events.append(.installSnapshot(snapshot))
  }

  /// Replaces the state with that of a leader's snapshot. Its store is durable and open.
  package func install(_ snapshot: RaftSnapshot, _ arrived: LoadedSnapshot) throws(V2RecoveryError) {
    try stateMachine.install(arrived, v2: snapshot.data ?? [])
    let index = snapshot.metadata.index
    // A member of 3.4 may send a store that is ahead of its snapshot. Entries that this store has already are skipped.
    backend.consistentIndex = max(backend.consistentIndex, index)
    stateMachine.store(snapshot.metadata)
    confState = snapshot.metadata.confState
    history.installed(snapshot.metadata)
    noteRoles()
    snapshots.index = index
    snapshots.isInstalling = snapshots.durable != nil || writes.arriving != nil
    snapshots.isOpening = false
    openNextSnapshot()
    // A snapshot that was sealed before does not match this store.
    snapshots.sealed = nil
    node.applied(through: index)
    // The new store contains everything that the former one still had to commit.
    let waiting = waiters.commit + waiters.nextCommit
    (waiters.commit, waiters.nextCommit) = ([], [])
    for work in waiting { work() }
  }
}
