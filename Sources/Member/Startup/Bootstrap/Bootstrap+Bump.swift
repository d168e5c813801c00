import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdPlatform
import EtcdRecovery
import EtcdStartPlan
import EtcdStateMachine
import EtcdStoreFiles
import EtcdV2Tree
import EtcdWAL
import EtcdWire

// The revision bump of a forced start. No log entry can express it, so it is written to the store before the member runs:
//
// 1. The `RevisionBump` is saved. From then on every start is forced, and repeats the following steps.
// 2. The log gets the removal of the other members, and is applied to its end. An earlier bump would change the outcome of transactions
//    that compare revisions.
// 3. The revision that was reached is saved. It tells a later attempt whether the store has been bumped.
// 4. A copy of the store is kept, because the bump compacts its old revisions.
// 5. The store and the history record get the new revision.
// 6. A snapshot replaces the log, so that members that join receive the store.
// 7. The `RevisionBump` is removed.
//
// A start that skips entries takes the same steps with an amount of 0, because only a snapshot can drop an entry from the middle of the log.

extension Bootstrap {
  /// Far more than a survivor can lag, but less than a restore adds: restoring an earlier snapshot afterwards must not reuse these revisions.
  private static let forcedBump: Int64 = Limits.Backup.skippedRevisions / 10

  var bumpFile: RecordFile { RevisionBump.file(disk, directory) }
  /// That of an interrupted start.
  var pendingBump: RevisionBump? { bumpFile.read().flatMap { RevisionBump(json: $0) } }

  /// Only other voters can have committed revisions that this member lacks, so the default bumps only if there are any.
  private func requestedBump(dropsVoters: Bool) -> Int64 {
    if let recovery { return recovery.bump }
    guard settings.forceNewCluster else { return 0 }
    return settings.forceNewClusterBump ?? (dropsVoters ? Self.forcedBump : 0)
  }

  private func check(bump amount: Int64, after revision: Int64) throws(BootstrapError) {
    if amount == 0 || RevisionBump(amount: amount).fits(after: revision) { return }
    throw .refused(
      "cannot bump the revision by \(amount): the amount must be between 0 and \(Limits.History.revisionBump), and the new "
        + "revision must not exceed \(Limits.Raft.index). No new cluster was forced")
  }

  /// Saves the bump of this start, or returns that of an interrupted one. Nil if the log can express all that the start does.
  func beginBump(_ state: StateMachine, _ entries: [Entry], dropsVoters: Bool, skipped: [UInt64]) throws
    -> RevisionBump?
  {
    if let bump = pendingBump {
      log(.warning, "completing an interrupted forced start, which bumps the revision by \(bump.amount)")
      return bump
    }
    var amount = requestedBump(dropsVoters: dropsVoters)
    if amount == 0, try bumpFile.exists() {
      throw BootstrapError.refused(
        "a forced start was interrupted, and \(bumpFile.path) cannot be read. Start again with --force-new-cluster and "
          + "--force-new-cluster-bump-amount")
    }
    if amount == 0, dropsVoters {
      log(.warning, "the revision is not bumped, as requested. If this member lags, watchers will miss changes")
    }
    if amount == 0, skipped.isEmpty { return nil }
    // An entry adds at most one revision.
    let unapplied = entries.count { $0.index > state.backend.consistentIndex }
    try check(
      bump: amount, after: min(state.store.currentRevision, Int64(Limits.Raft.index)) + Int64(unapplied))
    let distance = min((recovery?.revision ?? 0) - state.store.currentRevision, Limits.History.revisionBump)
    if amount > 0, distance > 0 { amount = distance }
    var bump = RevisionBump(amount: amount)
    bump.skipped = skipped
    bump.keepsCopy = recovery == nil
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
    if state.store.currentRevision < revision {
      if bump.keepsCopy { try keepCopy(of: state, history: copy.branch?.parent) }
      RevisionBump.raise(store, to: revision)
    }
    try store.commitUnlessFull()
    copy.bump(from: branchPoint, to: revision)
    try recordFiles.write(copy)

    if end.index > start.index {
      try snapshots.save(RaftSnapshot(data: state.v2.makeImage().json, metadata: end))
      _ = try opened.wal.saveSnapshot(WALSnapshot(index: end.index, term: end.term))
    }
    try opened.wal.close()
    try bumpFile.remove()
    guard bump.amount > 0 else { return }
    log(
      .warning,
      "bumped the revision from \(branchPoint) to \(revision), and marked all earlier revisions as compacted")
  }

  /// A full disk or a damaged store must not prevent a forced start, which is the last resort against both.
  private func keepCopy(of state: StateMachine, history: History?) throws {
    let copy = PreBumpCopy(disk, directory, revision: state.store.currentRevision)
    let v2 = V2TreeCopy(keyCount: state.v2.clientKeyCount ?? 0, tree: state.v2.save())
    let source = ExportSource(state.backend.frozenView(), v2: v2, history: history)
    // The WAL has one segment in use, and prepares another.
    if let obstacle = try copy.save(source, leavingFree: 2 * Int64(walOptions.segmentBytes)) {
      return log(.warning, "the revisions before the bump are compacted without a copy: \(obstacle)")
    }
    log(
      .notice,
      "kept a snapshot of the data before the bump in \(copy.path) for `etcdctl undelete --from`. Delete it when you no longer need it"
    )
  }
}
