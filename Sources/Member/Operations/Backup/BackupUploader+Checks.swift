import EtcdBase
import EtcdDisk

// What the uploader does besides copying, so that the member reports only what the target really has.

extension BackupUploader {
  /// Copies the waiting entries, checks the target if that is due, writes the waiting checkpoint, and follows a change of the key.
  package func pass(now: BackupTime) throws(BackupError) -> BackupProgress {
    _ = try copyEntries(now: now)
    let isChecking: Bool = checks.isDue(at: now)
    if isChecking { try check(now: now) }
    try writeCheckpoint(now: now)
    let keyFault: BackupError? = followKey()
    var progress: BackupProgress = try copyEntries(now: now)
    progress.isChecked = isChecking
    progress.problem = checks.loss.take() ?? keyFault
    return progress
  }

  /// A pass that interrupts the transfer of a snapshot. While a check is still verifying a snapshot, it is unknown what can be restored.
  /// The entries are then only copied, and the result is nil.
  func passBetweenPieces(now: BackupTime) throws(BackupError) -> BackupProgress? {
    guard checks.isRunning else { return try pass(now: now) }
    if chain != nil { _ = try copyEntries(now: now) }
    return nil
  }

  /// Lists the member's folder, and replaces what the member believes by what is there.
  func check(now: BackupTime) throws(BackupError) {
    checks.isRunning = true
    defer { checks.isRunning = false }
    let known: BackupChain = try knownChain(now: now)
    let objects: [BackupObject] = try scan(known.path)
    let found: BackupChain =
      BackupChain.chains(of: objects.map(\.path)).first { $0.path == known.path }
      ?? BackupChain(path: known.path, [])
    chain = found
    // `knownChain` writes a lost label again, and leaves a folder to which something else has written.
    if found.labels != known.labels || found.entries.last?.last ?? 0 > copiedThrough { chain = nil }
    if let loss: String = try audit(of: known.path).inspect(found, objects, now: now) {
      // The next check is due at once, since the older files that take over have not been read yet.
      (chain, checks.isSnapshotOwed, checks.last) = (nil, true, nil)
      checks.loss = BackupError("\(target.text)/\(known.path): \(loss); a new snapshot is needed")
      return
    }
    try checkLabel(of: found, objects)
    (checks.last, checks.listedObjects) = (now, objects.count)
    if keys != nil { findUnencrypted(beside: found, now: now) }
  }

  /// Looks in the folders of all members and timelines of this cluster. The backups do not depend on that, so it may fail.
  private func findUnencrypted(beside own: BackupChain, now: BackupTime) {
    if checks.unencrypted?.validity.contains(now) == true { return }
    let member: String = parentPath(of: own.path)
    guard let objects: [BackupObject] = (try? scan(parentPath(of: member))) ?? (try? scan(member)) else {
      return
    }
    let folders: [String] = BackupChain.chains(of: objects.map(\.path)).filter {
      $0.keyID == nil && !$0.isEmpty && ($0.label == nil || $0.label?.system == own.label?.system)
    }.map(\.path)
    // The doctor's warning should end soon after the folders are deleted.
    let pause: TimeSpan = min(
      interval, folders.isEmpty ? Limits.Backup.longestCheckTime : Limits.Backup.checkTime)
    checks.unencrypted = (
      folders, now...(now + pause * Int64(1 + objects.count / Limits.Backup.checkedObjects))
    )
  }

  /// A label can be written again, because the member has all that is in it.
  private func checkLabel(of chain: BackupChain, _ objects: [BackupObject]) throws(BackupError) {
    guard let history, chain.label == BackupLabel(history),
      case let path = "\(chain.path)/\(BackupLabel(history).name)",
      let object: BackupObject = objects.first(where: { $0.path == path }), object != checks.label
    else { return }
    do throws(BackupError) { _ = try chain.label?.read(in: chain.path, of: target) } catch {
      if error.kind == .other { throw error }
      log(.warning, "\(target.text)/\(path) is written again: \(error)")
      return try BackupLabel.write(history, in: chain.path, of: target, stop: stop)
    }
    checks.label = object
  }

  func audit(of folder: String) -> BackupAudit {
    if let audit: BackupAudit = checks.audit, audit.folder == folder { return audit }
    let audit: BackupAudit = BackupAudit(folder, in: target, disk, spool: spool, stop: stop) { [unowned self] in
      betweenPieces()
    }
    checks.audit = audit
    return audit
  }

  /// Asks the next pass to write a checkpoint. All entries up to it have been given to the spool.
  package func add(_ checkpoint: BackupCheckpoint, _ hash: BackupCheckpoint.KeysHash?) {
    checks.checkpoint = (checkpoint, hash)
    checks.appliedIndex = max(checks.appliedIndex, checkpoint.index)
  }

  /// Also shows, while the cluster is idle, whether the target still accepts writes.
  private func writeCheckpoint(now: BackupTime) throws(BackupError) {
    guard let (checkpoint, hash) = checks.checkpoint, var chain: BackupChain = chain,
      progress(chain, now: now).last >= checkpoint.index
    else { return }
    // An attempt that failed may have left the file, and a locked bucket refuses to overwrite it.
    if !chain.checkpoints.contains(checkpoint) {
      try checkpoint.write(hash, in: chain.path, of: target, stop: stop)
      chain.checkpoints = (chain.checkpoints + [checkpoint]).sorted()
    }
    checks.checkpoint = nil
    // A few at a time: a locked bucket refuses, and new entries must not wait for a backlog.
    let expired = chain.checkpoints.filter { $0.time + Limits.Backup.checkpointLife < checkpoint.time }
    for old in expired.prefix(2) {
      guard (try? target.remove("\(chain.path)/\(old.name)")) != nil else { break }
      chain.checkpoints.removeAll { $0 == old }
    }
    self.chain = chain
  }

  /// Reads the key file again. With a new first key, the backups continue in a new folder. Returns why the file cannot be used.
  private func followKey() -> BackupError? {
    do throws(BackupError) { try keys?.reload() } catch {
      return BackupError("\(error). Until that is corrected, the member uses the key that it read before")
    }
    if let chain, !hasCurrentKey(chain) { self.chain = nil }
    return nil
  }

  func progress(_ listed: BackupChain, now: BackupTime) -> BackupProgress {
    let damaged: Set<BackupFile> = audit(of: listed.path).damaged
    let chain: BackupChain = damaged.isEmpty ? listed : listed.filter { !damaged.contains($0) }
    var progress: BackupProgress = BackupProgress()
    if let end: BackupFile = chain.newestState.last {
      let confirmed: BackupTime? = chain.checkpoints.last { $0.index <= end.last && $0.time <= now }?.time
      (progress.last, progress.through) = (end.last, max(end.through, confirmed ?? end.through))
    }
    progress.bytes = checks.writtenBytes
    progress.key = chain.keyID
    progress.unencryptedFolders = checks.unencrypted?.folders ?? []
    // Entries that never reached the spool leave no gap until later ones follow.
    let isShort: Bool =
      progress.last < checks.appliedIndex
      && chain.snapshots.allSatisfy { $0.through + Limits.Backup.catchUpTime <= now }
    progress.needsSnapshot =
      checks.isSnapshotOwed || isShort || chain.needsSnapshot(now: now, interval: interval)
    return progress
  }

  /// What the checks remember between two passes.
  struct Checks {
    var audit: BackupAudit?
    var isRunning: Bool = false
    /// This process has listed the member's folder.
    var hasListed: Bool = false
    var unencrypted: (folders: [String], validity: ClosedRange<BackupTime>)?
    /// The time and the size of the last listing that showed no loss.
    var last: BackupTime?
    var listedObjects: Int = 0
    /// The label as it was listed when it was last read.
    var label: BackupObject?
    /// A loss that has not been reported yet.
    var loss: BackupError?
    /// Files were lost since the last snapshot.
    var isSnapshotOwed: Bool = false
    /// The checkpoint that waits to be written, and the index of the last one that was asked for.
    var checkpoint: (BackupCheckpoint, BackupCheckpoint.KeysHash?)?
    var appliedIndex: UInt64 = 0
    /// Of snapshots and entries, since the start.
    var writtenBytes: UInt64 = 0

    /// A small folder is listed in each pass, and there is one at least every `checkTime`. A clock that was set back makes it due too.
    func isDue(at now: BackupTime) -> Bool {
      guard let last, last <= now else { return true }
      let pause: TimeSpan = Limits.Backup.checkTime * Int64(listedObjects / Limits.Backup.checkedObjects)
      return last + min(pause, Limits.Backup.longestCheckTime) <= now
    }
  }
}
