import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL
import EtcdWire

/// Removes backups that are too old, and merges a member's files of entries that are older than a snapshot. Blocks its thread.
///
/// A merged file has the format of its parts. They are removed only after it was read back, so a kill at any step loses nothing, and
/// the next pass continues there. A target may refuse to remove files: then nothing more is merged, since that would only add files.
///
/// Other chains in the cluster's folder may belong to another cluster with the same flags, or to another timeline that is still running.
/// They are removed only if their label shows the member's own timeline, and `FolderRetention` finds that they have expired.
package final class BackupCleaner {
  private let target: any BackupTarget
  private let disk: any Disk
  /// A file on the member's disk for one file of the target.
  private let scratch: String
  private let metadata: WALMetadata
  private let log: Log
  private let stop: AtomicFlag
  /// Files that cannot be read. They stay as they are, and those around them are merged.
  private var damaged: Set<BackupFile> = []
  /// By folder.
  private var observations: [String: Observation] = [:]
  /// The newest snapshot when the member's own folder could not be cleaned. A retry may download a merged file, so it waits for the next.
  private var failedAt: BackupFile?
  private var nextNotice: BackupTime = BackupTime(milliseconds: .min)

  /// - Parameter spool: the directory of a `BackupSpool`.
  package init(
    _ target: any BackupTarget, _ disk: any Disk, spool: String, metadata: WALMetadata, log: Log,
    stop: AtomicFlag
  ) {
    self.target = target
    self.disk = disk
    scratch = spool + "/merge.part"
    self.metadata = metadata
    self.log = log
    self.stop = stop
  }

  /// - Parameters:
  ///   - own: the path of the chain that the member writes.
  ///   - oldest: the first moment that must stay restorable. Nil: all.
  package func clean(_ own: String, keepingSince oldest: BackupTime?, now: BackupTime) {
    defer { try? disk.remove(scratch) }
    var failure: (any Error)?
    func attempt(_ step: () throws -> Void) { do { try step() } catch { failure = error } }
    attempt {
      // The member's permissions may be limited to its own folders.
      let member: String = parentPath(of: own)
      let objects: [BackupObject] = try (try? target.scan(parentPath(of: member))) ?? target.scan(member)
      let chains: [BackupChain] = BackupChain.chains(of: objects.map(\.path))
      guard let current: BackupChain = chains.first(where: { $0.path == own }) else { return }
      if current.label != nil {
        let names = Dictionary(grouping: objects.map(\.path), by: parentPath).mapValues { $0.map(lastPart) }
        let record = RetentionRecord(
          member: metadata.nodeID, milliseconds: now.milliseconds - (oldest ?? now).milliseconds)
        attempt { try write(record, in: own, names[own] ?? []) }
        attempt {
          try cleanOthers(
            chains, names, beside: current, retention: .milliseconds(record.milliseconds), now: now)
        }
      }
      try cleanOwn(current, objects, keepingSince: oldest)
    }
    guard let failure, !stop.isRaised, now >= nextNotice else { return }
    nextNotice = now + Limits.Backup.cleanupNoticeTime
    log(
      .warning,
      "old backups cannot be removed or merged: \(failure); new ones are still made, and the member tries again after each snapshot"
    )
  }

  private func cleanOwn(_ chain: BackupChain, _ objects: [BackupObject], keepingSince oldest: BackupTime?)
    throws
  {
    guard let newest: BackupFile = chain.snapshots.last, newest != failedAt else { return }
    var chain: BackupChain = chain
    failedAt = newest
    // The entries before the newest snapshot stay even in an idle cluster. They show whether a restarted member continues this log.
    if let oldest {
      try expire(chain.unneeded(since: min(oldest, newest.through - .milliseconds(1))), in: &chain)
    }
    try merge(chain, objects)
    failedAt = nil
  }

  /// - Parameter names: of the files in the folder.
  private func write(_ record: RetentionRecord, in folder: String, _ names: [String]) throws(BackupError) {
    if !names.contains(record.name) {
      try target.writeRecord(.string(record.name), as: "retention", to: "\(folder)/\(record.name)", stop: stop)
    }
    for old in names.compactMap(RetentionRecord.init) where old != record {
      try target.remove("\(folder)/\(old.name)")
    }
  }

  // MARK: Other folders

  /// A folder that cannot be removed does not prevent the removal of the others.
  ///
  /// - Parameter names: of the files in each folder.
  private func cleanOthers(
    _ chains: [BackupChain], _ names: [String: [String]], beside own: BackupChain, retention: TimeSpan,
    now: BackupTime
  ) throws(BackupError) {
    guard retention > .zero else { return }
    observations = observations.filter { names[$0.key] != nil }
    let folders = chains.filter { $0.label == own.label }.map {
      observe($0, names[$0.path] ?? [], beside: own, retention: retention, now: now)
    }
    let rule = FolderRetention(
      own: .init(chain: own, records: [], writers: [metadata.nodeID], mayBeInUse: true), folders: folders,
      retention: retention, now: now)
    var failure: BackupError?
    for var folder in folders {
      do throws(BackupError) {
        switch rule.verdict(on: folder) {
        case .keep: break
        case .keepNewestState: try expire(folder.chain.unneeded(since: now - retention), in: &folder.chain)
        case .remove: try removeFolder(folder.chain, names[folder.chain.path] ?? [])
        }
      } catch { failure = error }
    }
    if let failure { throw failure }
  }

  /// What earlier listings have shown of a folder.
  private struct Observation {
    var times: Set<BackupTime> = []
    var unchangedSince: BackupTime
    /// For a folder without a `RetentionRecord`.
    var writer: UInt64?
  }

  private func observe(
    _ chain: BackupChain, _ names: [String], beside own: BackupChain, retention: TimeSpan, now: BackupTime
  )
    -> FolderRetention.Folder
  {
    let records: [RetentionRecord] = names.compactMap(RetentionRecord.init)
    let times: Set<BackupTime> = Set(chain.checkpoints.map(\.time) + [chain.through].compactMap { $0 })
    var seen: Observation = observations[chain.path] ?? Observation(unchangedSince: now)
    if !times.isSubset(of: seen.times) || now < seen.unchangedSince {
      (seen.times, seen.unchangedSince) = (times, now)
    }
    let mayBeInUse: Bool = now < seen.unchangedSince + min(retention, Limits.Backup.inactiveTime)
    if records.isEmpty, seen.writer == nil, !mayBeInUse, chain.member != own.member {
      seen.writer = readWriter(of: chain)
    }
    observations[chain.path] = seen
    return FolderRetention.Folder(
      chain: chain, records: records, writers: Set(records.map(\.member) + [seen.writer].compactMap { $0 }),
      mayBeInUse: mayBeInUse)
  }

  /// The member ID at the head of the newest change file.
  private func readWriter(of chain: BackupChain) -> UInt64? {
    guard let file: BackupFile = chain.entries.last,
      (try? target.copy("\(chain.path)/\(file.name)", to: scratch, on: disk)) != nil,
      let source: any DiskFile = try? disk.open(scratch, .read)
    else { return nil }
    defer { source.close() }
    return AppliedLogHead.read(from: source)?.nodeID
  }

  /// The label goes last, so that any member can finish a removal that was interrupted.
  private func removeFolder(_ chain: BackupChain, _ names: [String]) throws(BackupError) {
    var chain: BackupChain = chain
    try expire(chain.files, in: &chain)
    target.discardUnfinished(in: chain.path)
    let records: [String] = names.filter { $0.hasPrefix(hex16(0) + ".") && BackupLabel(name: $0) == nil }
    for name in records + chain.labels.map(\.name) { try target.remove("\(chain.path)/\(name)") }
  }

  // MARK: Removing files

  private func expire(_ unneeded: [BackupFile], in chain: inout BackupChain) throws(BackupError) {
    if unneeded.isEmpty { return }
    // Snapshots first: one without its entries would show as a gap.
    try remove(unneeded, from: chain.path)
    chain.remove(Set(unneeded))
    log(.info, "removed \(unneeded.count) old files of backups from \(target.text)/\(chain.path)")
  }

  private func remove(_ files: [BackupFile], from folder: String) throws(BackupError) {
    for file in files {
      if stop.isRaised { throw .stopped }
      try target.remove("\(folder)/\(file.name)")
    }
  }

  // MARK: Merging

  private func merge(_ chain: BackupChain, _ objects: [BackupObject]) throws {
    var chain: BackupChain = chain
    try finishMerges(&chain)
    let sizes: [String: Int64] = Dictionary(objects.map { ($0.path, $0.bytes) }, uniquingKeysWith: max)
    var (before, after): (Int, Int) = (0, 0)
    defer {
      if after > 0 {
        log(.info, "merged \(before) files of backups into \(after) in \(target.text)/\(chain.path)")
      }
    }
    // The spool may need the disk too.
    guard try disk.freeBytes(at: parentPath(of: scratch)) >= Limits.Backup.spoolFreeBytes else { return }
    let groups: [[BackupFile]] = chain.mergeable {
      damaged.contains($0) ? nil : sizes["\(chain.path)/\($0.name)"]
    }
    for parts in groups where try write(parts, in: chain.path) {
      try remove(parts, from: chain.path)
      (before, after) = (before + parts.count, after + 1)
    }
  }

  /// Removes the parts that an earlier pass left. It may have ended before it read the merged file back.
  private func finishMerges(_ chain: inout BackupChain) throws {
    if chain.superseded.isEmpty { return }
    for whole in chain.entries where !damaged.contains(whole) {
      let parts: [BackupFile] = chain.superseded.filter(whole.contains)
      if parts.isEmpty { continue }
      var needless: [BackupFile] = parts
      if try !fetch(whole, in: chain.path) {
        // It is merged again if all its parts are still there.
        guard BackupChain(path: "", parts).continuation(of: whole.first &- 1).last?.last == whole.last else {
          continue
        }
        needless = [whole]
        damaged.remove(whole)
      }
      try remove(needless, from: chain.path)
      chain.remove(Set(needless))
    }
  }

  /// Writes the parts as one file. False if one of them is damaged.
  private func write(_ parts: [BackupFile], in folder: String) throws(BackupError) -> Bool {
    guard let first: BackupFile = parts.first, let last: BackupFile = parts.last else { return false }
    let whole: BackupFile = .entries(
      first.first...last.last, revision: last.revision, from: first.from, through: last.through)
    var writer: AppliedLogWriter = AppliedLogWriter(metadata: metadata)
    var rest: ArraySlice<BackupFile> = parts[...]
    do throws(BackupError) {
      _ = try target.writeChecked("\(folder)/\(whole.name)", stop: stop) { () throws(BackupError) in
        guard let part: BackupFile = rest.popFirst() else { return nil }
        do {
          guard try fetch(part, in: folder, adding: { writer.add($0) }) else { throw BackupError("damaged") }
        } catch { throw BackupError("\(error)") }
        defer { writer.clear() }
        return Bytes(writer.bytes)
      }
    } catch {
      if damaged.isDisjoint(with: parts) { throw error }
      return false
    }
    return true
  }

  /// Reads a file of the target. False if it is damaged.
  private func fetch(
    _ file: BackupFile, in folder: String, adding: (AppliedLogReader.Record) -> Void = { _ in }
  ) throws -> Bool {
    do { try target.copy("\(folder)/\(file.name)", to: scratch, on: disk) } catch let error as BackupError
      where error.kind != .other
    {
      noteDamage(of: file, in: folder, "\(error)")
      return false
    }
    let source: any DiskFile = try disk.open(scratch, .read)
    defer { source.close() }
    do { try file.checkLog(source, adding) } catch {
      noteDamage(of: file, in: folder, (error as? WALError)?.fault ?? "\(error)")
      return false
    }
    return true
  }

  private func noteDamage(of file: BackupFile, in folder: String, _ fault: String) {
    log(
      .warning,
      "\(target.text)/\(folder)/\(file.name) cannot be merged: \(fault); run `etcdctl backup verify`")
    damaged.insert(file)
  }
}

extension AppliedLogWriter {
  fileprivate mutating func add(_ record: AppliedLogReader.Record) {
    switch record {
    case .mark(let mark): add(mark)
    case .entry(let entry): add(entry)
    }
  }
}
