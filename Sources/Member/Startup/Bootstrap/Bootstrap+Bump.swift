import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdPlatform
import EtcdRecovery
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

// The revision bump of a forced start. No log entry can express it, so it is written to the store before the member runs:
//
// 1. The `RevisionBump` is saved. From then on every start is forced, and repeats the following steps.
// 2. The log gets the removal of the other members, and is applied to its end. An earlier bump would change the outcome of transactions
//    that compare revisions.
// 3. The revision that was reached is saved. It tells a later attempt whether the store has been bumped.
// 4. The store and the history record get the new revision.
// 5. A snapshot replaces the log, so that members that join receive the store.
// 6. The `RevisionBump` is removed.

extension Bootstrap {
  var bumpFile: RecordFile { RevisionBump.file(disk, directory) }
  private var requestedBump: Int64 {
    recoveryBump ?? (settings.forceNewCluster ? settings.forceNewClusterBump : 0)
  }

  func checkBump(after revision: Int64) throws(BootstrapError) {
    if requestedBump == 0 || RevisionBump(amount: requestedBump).fits(after: revision) { return }
    throw .refused(
      "cannot bump the revision by \(requestedBump): the amount must be between 0 and \(Limits.History.revisionBump), and the new "
        + "revision must not exceed \(Limits.Raft.index). No new cluster was forced")
  }

  /// Saves the bump of this start, or returns that of an interrupted one. Nil if there is none.
  func beginBump(_ state: StateMachine, _ entries: [Entry]) throws -> RevisionBump? {
    if let bump = bumpFile.read().flatMap({ RevisionBump(json: $0) }) {
      log(.warning, "completing an interrupted forced start, which bumps the revision by \(bump.amount)")
      return bump
    }
    guard requestedBump != 0 else {
      guard try bumpFile.exists() else { return nil }
      throw BootstrapError.refused(
        "a forced start was interrupted, and \(bumpFile.path) cannot be read. Start again with --force-new-cluster and "
          + "--force-new-cluster-bump-amount")
    }
    // An entry adds at most one revision.
    let unapplied = entries.count { $0.index > state.backend.consistentIndex }
    try checkBump(after: min(state.store.currentRevision, Int64(Limits.Raft.index)) + Int64(unapplied))
    let distance = min(recoveryRevision - state.store.currentRevision, Limits.History.revisionBump)
    let bump = RevisionBump(amount: distance > 0 ? distance : requestedBump)
    try bumpFile.write(bump.json)
    return bump
  }

  /// Applies the forced log, and bumps the revision. Closes the log and the store, because `state` does not see the bump.
  func finish(
    _ bump: RevisionBump, _ opened: OpenedLog, _ entries: [Entry], _ state: StateMachine,
    _ store: any DurableStore, _ copy: inout CopyRecord, _ snapshots: SnapStore
  ) throws {
    defer { store.close() }
    let start = opened.snapshot?.metadata ?? SnapshotMetadata()
    state.v2.unixNow = System.wallNanoseconds
    let end = ForcedCluster.apply(entries, after: start, to: state)
    try store.commitUnlessFull()

    var bump = bump
    let branchPoint = bump.branchPoint ?? state.store.currentRevision
    bump.branchPoint = branchPoint
    try bumpFile.write(bump.json)

    let revision = branchPoint + bump.amount
    if state.store.currentRevision < revision { RevisionBump.raise(store, to: revision) }
    try store.commitUnlessFull()
    copy.bump(from: branchPoint, to: revision)
    try recordFiles.write(copy)

    if end.index > start.index {
      try snapshots.save(RaftSnapshot(data: state.v2.makeImage().json, metadata: end))
      _ = try opened.wal.saveSnapshot(WALSnapshot(index: end.index, term: end.term))
    }
    try opened.wal.close()
    try bumpFile.remove()
    log(
      .warning,
      "bumped the revision from \(branchPoint) to \(revision), and marked all earlier revisions as compacted")
  }
}
