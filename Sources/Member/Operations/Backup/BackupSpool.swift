import EtcdBase
import EtcdDisk
import EtcdTimes
import EtcdWAL
import EtcdWire

/// Writes applied entries to files on the member's own disk, from where they are copied to the target. So a target may fail for hours,
/// and a process may be killed, and nothing is missing.
///
/// The newest closed file stays here after it was copied: the next start continues behind it. `RecordedTimes` reads the times
/// in the files.
package final class BackupSpool {
  /// A file that is being written.
  private struct OpenFile {
    var file: any DiskFile
    var first: UInt64
    var last: UInt64
    var revision: Int64
    /// Nil after a start or a gap, and if an entry was applied late. The file's name then covers nothing but its end.
    var from: BackupTime?
    var offset = 0
    /// The time of the last proof in the file.
    var proven: Int64?
  }

  private let disk: any Disk
  /// `DATA/member/backup/START`. The last part names the chain.
  package let directory: String
  private let metadata: WALMetadata
  private let log: Log
  private var open: OpenFile?
  private var writer: AppliedLogWriter
  /// Index of the last entry in a file; 0 if there is none.
  package private(set) var last: UInt64 = 0
  /// The last mark, and the end of what the files cover. Times never go back, even if the clock does.
  private var lastWall: Int64 = 0
  private var isClockBehind: Bool = false
  private var isFirstFile: Bool = true
  /// The last proof that the member was current.
  private var proof: CommitTimes.Point?
  /// The empty file whose name keeps a proof for the next start. An idle member has no open file to write it to.
  private var savedProof: BackupCheckpoint?
  /// The last entry that was logged as missing.
  private var missingThrough: UInt64 = 0
  /// Why there was no space for another file. It is checked again after a while, since each check looks at every file.
  private var refusal: (reason: BackupError, period: Range<Int64>)?

  private static let openName = "open.part"

  /// Continues the newest chain in `parent`, or begins one. A file that was being written when the process ended is closed.
  package init(
    _ disk: any Disk, in parent: String, metadata: WALMetadata, now: Int64, log: Log = .silent
  ) throws {
    self.disk = disk
    self.metadata = metadata
    self.log = log
    writer = AppliedLogWriter(metadata: metadata)
    try disk.makeDirectories(parent)
    let chains = try disk.names(in: parent).filter { BackupTime(name: $0) != nil }
    directory = parent + "/" + (chains.last ?? BackupTime(roundingDown: now).name)
    try disk.makeDirectories(directory)
    if let newest = try Self.closed(disk, in: directory).last {
      last = newest.last
      lastWall = newest.through.nanoseconds
    }
    savedProof = try disk.names(in: directory).compactMap { BackupCheckpoint(name: $0) }.max()
    proof = savedProof?.proof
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
    var lastMark: AppliedMark?
    do throws(WALError) {
      while let record = try reader.next() {
        switch record {
        case .mark(let mark):
          // A mark without entries is a proof.
          if let empty: AppliedMark = exchange(&lastMark, with: mark), empty.wall > proof?.time ?? 0, let found
          {
            proof = CommitTimes.Point(index: found.last, revision: empty.revision, time: empty.wall)
          }
        case .entry(let entry):
          if found == nil { found = OpenFile(file: file, first: entry.index, last: 0, revision: 0) }
          if let mark: AppliedMark = lastMark.take() {
            lastWall = max(lastWall, mark.wall)
            found?.revision = mark.revision
          }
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
    var start = 0
    for group in batch.groups {
      let entries = batch.entries[start..<group.end].drop { $0.index <= last }
      start = group.end
      try add(entries, group)
    }
    try flush()
    if let open, open.offset >= Limits.Backup.entriesBytes { _ = try close() }
  }

  private func add(_ entries: ArraySlice<Entry>, _ group: BackupBatch.Group) throws {
    guard let first = entries.first, let newest = entries.last else { return }
    let wall: Int64 = group.mark.wall
    proof = group.proof ?? proof
    let isContiguous: Bool = first.index == last + 1
    let isTimely: Bool = CommitTimes.isPrecise(earliest: proof?.time, latest: wall)
    let wasBehind: Bool = exchange(&isClockBehind, with: wall + Limits.Times.precision.nanoseconds < lastWall)
    let isSetBack: Bool = isClockBehind && !wasBehind
    if !isContiguous || isSetBack || !isTimely && open?.from != nil { _ = try close() }
    if open == nil {
      try checkSpace(at: wall)
      noteGap(through: first.index - 1)
      // After the clock was set back, the name shows a reader which times occur twice.
      try begin(first.index, from: isSetBack ? wall : isContiguous && isTimely && !isFirstFile ? lastWall : nil)
    }
    writeProof(after: first.index - 1)
    // A mark that repeats the last time dates nothing.
    if !isClockBehind { lastWall = max(lastWall + 1, wall) }
    writer.add(AppliedMark(wall: lastWall, revision: group.mark.revision))
    for entry in entries { writer.add(entry) }
    last = newest.index
    open?.last = last
    open?.revision = group.mark.revision
  }

  /// The entries up to `index` precede the member's timeline, so its backups do not need them.
  func beginTimeline(after index: UInt64) { missingThrough = max(missingThrough, index) }

  /// Logs that the entries after the last one, up to `index`, will not come.
  package func noteGap(through index: UInt64) {
    let known: UInt64 = max(last, missingThrough)
    guard last > 0, index > known else { return }
    missingThrough = index
    log(
      .warning,
      "this member's backups have a gap: they lack the log entries \(known + 1) to \(index), and continue with a new snapshot. "
        + "Run `etcdctl backup verify` to check whether another member's backups cover the gap")
  }

  private func begin(_ first: UInt64, from wall: Int64?) throws {
    let path = directory + "/" + Self.openName
    let file = try disk.open(path, .create)
    try file.truncate(to: 0)
    isFirstFile = false
    let from = wall.map { BackupTime(roundingDown: $0) }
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
    // A recovered file is not continued, because the writer does not have its checksum.
    if open?.proven != nil { writeProof(after: last) }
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

  // MARK: Proofs

  /// Takes a proof that no entry has followed. Losing it only widens the period that a restore reports as uncertain.
  package func noteCurrent(_ point: CommitTimes.Point) {
    // The checkpoint of a snapshot arrives late.
    guard (point.index, point.time) >= (proof?.index ?? 0, proof?.time ?? 0) || isClockBehind else { return }
    proof = point
    let file = BackupCheckpoint(
      index: point.index, revision: point.revision, time: BackupTime(roundingDown: point.time))
    guard file != savedProof, let created = try? disk.open(directory + "/" + file.name, .create) else { return }
    created.close()
    if let old: BackupCheckpoint = exchange(&savedProof, with: file) {
      try? disk.remove(directory + "/" + old.name)
    }
  }

  /// Writes the proof as a mark without entries. A file begins with one, of time 0 if there is no proof.
  private func writeProof(after index: UInt64) {
    let valid: CommitTimes.Point? = proof.flatMap { $0.index <= index ? $0 : nil }
    guard open?.proven == nil || valid != nil && valid?.time != open?.proven else { return }
    open?.proven = valid?.time ?? 0
    writer.add(AppliedMark(wall: valid?.time ?? 0, revision: valid?.revision ?? 0))
  }
}
