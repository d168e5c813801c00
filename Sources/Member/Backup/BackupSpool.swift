import EtcdBase
import EtcdStorage
import EtcdWire

/// Writes applied entries to files on the member's own disk, from where they are copied to the target. So a target may fail for hours,
/// and a process may be killed, and nothing is missing.
///
/// The newest closed file stays here after it was copied: the next start continues behind it.
package final class BackupSpool {
  /// A file that is being written.
  private struct OpenFile {
    var file: any DiskFile
    var first: UInt64
    var last: UInt64
    var revision: Int64
    /// Nil behind a gap: the member may still be catching up, so the file counts as covering nothing but its end.
    var from: BackupTime?
    var offset = 0
  }

  private let disk: any Disk
  /// `DATA/member/backup/START`. The last part names the chain.
  package let directory: String
  private let metadata: WALMetadata
  /// Entries up to this one were in the log when the member started. They were applied by an earlier process, or right before it ended.
  private let replayedThrough: UInt64
  private var open: OpenFile?
  private var writer: AppliedLogWriter
  /// Index of the last entry in a file; 0 if there is none.
  package private(set) var last: UInt64 = 0
  /// The last mark, and the end of what the files cover. Times never go back, even if the clock does.
  private var lastWall: Int64 = 0
  /// Why there was no space for another file. It is checked again after a while, since each check looks at every file.
  private var refusal: (reason: BackupError, period: Range<Int64>)?

  private static let openName = "open.part"

  /// Continues the newest chain in `parent`, or begins one. A file that was being written when the process ended is closed.
  package init(
    _ disk: any Disk, in parent: String, metadata: WALMetadata, replayedThrough: UInt64, now: Int64
  ) throws {
    self.disk = disk
    self.metadata = metadata
    self.replayedThrough = replayedThrough
    writer = AppliedLogWriter(metadata: metadata)
    try disk.makeDirectories(parent)
    let chains = try disk.names(in: parent).filter { BackupTime(name: $0) != nil }
    directory = parent + "/" + (chains.last ?? BackupTime(roundingDown: now).name)
    try disk.makeDirectories(directory)
    if let newest = try Self.closed(disk, in: directory).last {
      last = newest.last
      lastWall = newest.through.nanoseconds
    }
    try recover()
  }

  /// The closed files, oldest first.
  package static func closed(_ disk: any Disk, in directory: String) throws(DiskError) -> [BackupFile] {
    try disk.names(in: directory).compactMap { BackupFile(name: $0) }.sorted { $0.last < $1.last }
  }

  /// Closes the file of a process that was killed. What it had not written yet comes again from the write-ahead log.
  private func recover() throws {
    let path = directory + "/" + Self.openName
    guard try disk.exists(path) else { return }
    let file = try disk.open(path, .write)
    let reader = AppliedLogReader(file)
    var found: OpenFile?
    do throws(WALError) {
      while let record = try reader.next() {
        switch record {
        case .mark(let mark):
          lastWall = max(lastWall, mark.wall)
          if found == nil { found = OpenFile(file: file, first: 0, last: 0, revision: 0) }
          found?.revision = mark.revision
        case .entry(let entry):
          if found?.first == 0 { found?.first = entry.index }
          found?.last = entry.index
          found?.offset = reader.offset
        }
      }
    } catch {
      // Everything before damage is good. A file of a later release must stay whole.
      if case .laterRelease = error {
        file.close()
        throw error
      }
    }
    guard let found, found.last > last else {
      file.close()
      return try disk.remove(path)
    }
    try file.truncate(to: found.offset)
    // The head of a new file, which nobody has begun.
    writer.clear()
    open = found
    last = found.last
    _ = try close()
  }

  // MARK: Entries

  /// Writes the entries that are new. After an error, those of this batch are missing, and the files tell so.
  package func add(_ batch: BackupBatch) throws {
    if batch.followsGap { _ = try close() }
    var start = 0
    for group in batch.groups {
      let entries = batch.entries[start..<group.end].drop { $0.index <= last }
      start = group.end
      // What an earlier process applied counts as of its last moment, not as of this start.
      let replayed = entries.prefix { $0.index <= replayedThrough }
      try add(replayed, wall: lastWall == 0 ? group.mark.wall : lastWall, group, followsGap: batch.followsGap)
      try add(entries[replayed.endIndex...], wall: group.mark.wall, group, followsGap: batch.followsGap)
    }
    try flush()
    if let open, open.offset >= Limits.Backup.entriesBytes { _ = try close() }
  }

  private func add(
    _ entries: ArraySlice<Entry>, wall: Int64, _ group: BackupBatch.Group, followsGap: Bool
  ) throws {
    guard let first = entries.first, let newest = entries.last else { return }
    if open != nil, first.index != last + 1 { _ = try close() }
    if open == nil {
      try checkSpace(at: group.mark.wall)
      try begin(first.index, followsGap: followsGap || lastWall == 0 || first.index != last + 1)
    }
    lastWall = max(lastWall, wall)
    writer.add(AppliedMark(wall: lastWall, revision: group.mark.revision))
    for entry in entries { writer.add(entry) }
    last = newest.index
    open?.last = last
    open?.revision = group.mark.revision
  }

  private func begin(_ first: UInt64, followsGap: Bool) throws {
    let path = directory + "/" + Self.openName
    let file = try disk.open(path, .create)
    try file.truncate(to: 0)
    let from = followsGap ? nil : BackupTime(roundingDown: lastWall)
    open = OpenFile(file: file, first: first, last: first, revision: 0, from: from)
    writer = AppliedLogWriter(metadata: metadata)
  }

  private func checkSpace(at wall: Int64) throws {
    if let refusal, refusal.period.contains(wall) { throw refusal.reason }
    refusal = nil
    guard let reason = try lackOfSpace() else { return }
    refusal = (reason, wall..<wall + Limits.Backup.entriesTime.nanoseconds)
    throw reason
  }

  private func lackOfSpace() throws(DiskError) -> BackupError? {
    let free = try disk.freeBytes(at: directory)
    if free < Limits.Backup.spoolFreeBytes {
      return BackupError("only \(sizeText(free)) are free in \(directory), and the member may need them")
    }
    var bytes: Int64 = 0
    for file in try Self.closed(disk, in: directory) {
      bytes += Int64(try disk.status(of: directory + "/" + file.name)?.size ?? 0)
    }
    if bytes <= Limits.Backup.spoolBytes { return nil }
    return BackupError("\(sizeText(bytes)) in \(directory) wait for the target of the backups")
  }

  private func flush() throws {
    guard open != nil, writer.bytes.count > 0 else { return }
    do {
      try open?.file.write(writer.bytes, at: open?.offset ?? 0)
      open?.offset += writer.bytes.count
      writer.clear()
    } catch {
      // What was written before is good. The next entries begin another file, and its number shows what is missing.
      writer.clear()
      open?.file.close()
      open = nil
      last = try Self.closed(disk, in: directory).last?.last ?? 0
      try recover()
      throw error
    }
  }

  /// Makes the open file durable, and gives it its name. Nil if there is none.
  ///
  /// - Parameter wall: the member knew the state of the cluster until then, and had nothing else to apply. Nil: until the last entry.
  package func close(at wall: Int64? = nil) throws -> BackupFile? {
    try flush()
    guard let open else { return nil }
    if let wall { lastWall = max(lastWall, wall) }
    self.open = nil
    defer { open.file.close() }
    try open.file.sync()
    let through = BackupTime(roundingDown: lastWall)
    let file = BackupFile.entries(
      open.first...open.last, revision: open.revision, from: open.from ?? through, through: through)
    try disk.rename(directory + "/" + Self.openName, to: directory + "/" + file.name)
    try disk.syncDirectory(directory)
    return file
  }
}
