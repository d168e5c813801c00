import EtcdBase
import EtcdPlatform
import EtcdStorage
import EtcdWire

/// Removes a member's backups that are too old, and merges its files of entries that are older than a snapshot. Blocks its thread.
///
/// A merged file has the format of its parts. They are removed only after it was read back, so a kill at any step loses nothing, and
/// the next pass continues there. A target may refuse to remove files: then nothing more is merged, since that would only add files.
///
/// Other chains in the member's folder may belong to another cluster with the same flags, or to another timeline that is still running.
/// They are removed only if their label shows the member's own timeline.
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
    do {
      let objects: [BackupObject] = try target.scan(parentPath(of: own))
      let chains: [BackupChain] = BackupChain.chains(of: objects.map(\.path))
      guard var current: BackupChain = chains.first(where: { $0.path == own }) else { return }
      for chain in chains where chain.path != own {
        do { if let oldest { try expire(chain, before: oldest, replacedBy: current) } } catch {
          failure = error
        }
      }
      if let oldest { try expire(current.unneeded(since: oldest), in: &current) }
      try merge(current, objects)
    } catch { failure = error }
    guard let failure, !stop.isRaised, now >= nextNotice else { return }
    nextNotice = now + Limits.Backup.cleanupNoticeTime
    log(
      .warning,
      "old backups cannot be removed or merged: \(failure); new ones are still made, and the member tries again after each snapshot"
    )
  }

  /// Removes the chain of an earlier data directory once all of it is too old. If the member's newest snapshot is behind that chain, as
  /// after a rollback of the volume, or if a clone of the member wrote it, its newest state stays.
  private func expire(_ chain: BackupChain, before oldest: BackupTime, replacedBy current: BackupChain)
    throws(BackupError)
  {
    guard let label: BackupLabel = current.label, chain.label == label, !chain.isEmpty,
      chain.files.allSatisfy({ $0.through < oldest }), let newest: BackupFile = current.snapshots.last
    else { return }
    var chain: BackupChain = chain
    let isReplaced: Bool =
      !chain.overlaps(current)
      && chain.files.allSatisfy { $0.last <= newest.last && $0.revision <= newest.revision }
    try expire(isReplaced ? chain.files : chain.unneeded(since: oldest), in: &chain)
    guard chain.isEmpty else { return }
    for name in chain.checkpoints.map(\.name) + [label.name] { try target.remove("\(chain.path)/\(name)") }
  }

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
