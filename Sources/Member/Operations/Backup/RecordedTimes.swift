import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdTimes
import EtcdWAL
import EtcdWire

/// Reads what one folder of backups records about the commit times in a period.
///
/// A mark before entries is their latest time. A mark without entries is a proof that the member was current, and each file begins with one.
/// Releases up to 0.3.0 wrote no proofs. Their member is assumed to have been current during the period in a file's name, except before a
/// restart.
struct RecordedTimes {
  typealias Point = CommitTimes.Point

  let chain: BackupChain
  private(set) var unreadable: [(file: BackupFile, fault: String)] = []
  private var committed: [Point] = []
  /// In the order of the log.
  private var current: [Point] = []
  private var bookkeeping: Set<UInt64> = []
  private var isAssumed: Bool = false

  /// Throws only if the local disk fails.
  init(_ chain: BackupChain, during period: ClosedRange<Int64>, _ reader: BackupReader, scratch: String) throws
  {
    self.chain = chain
    let files: [BackupFile] = chain.entries
    var first: Int = files.firstIndex { $0.endNanoseconds >= period.lowerBound } ?? max(0, files.count - 1)
    if first > 0, !isDatedByName(first - 1) { first -= 1 }
    var readThrough: UInt64 = 0
    for place in first..<files.count where files[place].last > readThrough {
      // After the clock was set back, a later file covers the period again.
      let isRepeat: Bool = files[place].from.nanoseconds <= period.upperBound
      let isOpen: Bool =
        current.last?.time ?? .min < period.upperBound && unreadable.count < Limits.Backup.damagedFiles
      if isOpen || isRepeat { readThrough = try read(place, reader, scratch + "/times.log") }
    }
    addNames(readThrough: readThrough)
  }

  var times: CommitTimes {
    var times = CommitTimes(committed: committed, current: current)
    (times.bookkeeping, times.isAssumed) = (bookkeeping, isAssumed)
    return times
  }

  // MARK: Names

  /// False if the file only repeats the time of its predecessor.
  private func isDatedByName(_ place: Int) -> Bool {
    place == 0 || chain.entries[place - 1].through < chain.entries[place].through
  }

  private mutating func addNames(readThrough: UInt64) {
    for (place, file) in chain.entries.enumerated() where isDatedByName(place) {
      committed.append(Point(index: file.last, revision: file.revision, time: file.endNanoseconds))
    }
    for file in chain.snapshots {
      let previous: BackupFile? = chain.entries[..<chain.entries.lowerBound { $0.last <= file.last }].last
      let isSetBack: Bool = file.through + Limits.Times.precision < previous?.through ?? file.through
      if isSetBack, file != chain.snapshots.first { continue }
      committed.append(Point(index: file.last, revision: file.revision, time: file.through.nanoseconds))
    }
    // Earlier checkpoints add nothing to the marks.
    current += chain.checkpoints.filter { $0.index >= readThrough }.map(\.proof)
  }

  // MARK: Marks

  /// The position within one file.
  private struct Cursor {
    let file: BackupFile
    /// The end of the file before it.
    let start: BackupTime?
    /// The last entry, with the revision and the time of its mark.
    var last: Point
    var isDated: Bool = false
    /// A mark that no entry has followed yet.
    var mark: AppliedMark?
    /// Nil in a file without proofs.
    var proof: Int64?

    var isAssumedCurrent: Bool { proof == nil && file.from < file.through }
  }

  /// Returns the last entry of the file, or of the merged file that has replaced it.
  private mutating func read(_ place: Int, _ reader: BackupReader, _ local: String) throws -> UInt64 {
    defer { try? localDisk.value.remove(local) }
    do {
      let file: BackupFile = try reader.copy(chain.entries[place], in: chain.path, to: local)
      let source: any DiskFile = try localDisk.value.open(local, .read)
      defer { source.close() }
      let previous: BackupFile? = chain.entries[..<place].last { $0.last < file.first }
      let revision: Int64 = previous.flatMap { $0.last + 1 == file.first ? $0.revision : nil } ?? file.revision
      var cursor = Cursor(
        file: file, start: previous?.through,
        last: Point(index: file.first &- 1, revision: revision, time: .min))
      try file.checkLog(source) { record in
        switch record {
        case .mark(let mark): finishMark(&cursor, next: mark)
        case .entry(let entry): add(entry, &cursor)
        }
      }
      finishMark(&cursor, next: nil)
      if cursor.proof == nil { assumeCurrent(cursor.last, at: file.through.nanoseconds) }
      return file.last
    } catch  where !(error is DiskError) {
      unreadable.append((chain.entries[place], (error as? WALError)?.fault ?? "\(error)"))
      return chain.entries[place].last
    }
  }

  private mutating func finishMark(_ cursor: inout Cursor, next: AppliedMark?) {
    if exchange(&cursor.isDated, with: false) { committed.append(cursor.last) }
    guard let proof: AppliedMark = exchange(&cursor.mark, with: next) else { return }
    cursor.proof = proof.wall
    guard proof.wall > 0 else { return }
    // If the clock was set back, the times in between occur twice. A proof from before a crash is older too, but has a lower revision.
    while let last: Point = current.last, last.time > proof.wall, last.revision <= proof.revision,
      !CommitTimes.isPrecise(earliest: proof.wall, latest: last.time)
    { current.removeLast() }
    current.append(Point(index: cursor.last.index, revision: proof.revision, time: proof.wall))
  }

  private mutating func add(_ entry: Entry, _ cursor: inout Cursor) {
    if let mark: AppliedMark = cursor.mark.take() {
      // A mark repeats the last time while the clock is behind it. Releases up to 0.3.0 did the same for entries that a crash had lost.
      let isSuspect: Bool =
        !cursor.isAssumedCurrent && !CommitTimes.isPrecise(earliest: cursor.proof, latest: mark.wall)
      cursor.isDated =
        mark.wall != cursor.last.time && !(isSuspect && BackupTime(roundingDown: mark.wall) == cursor.start)
      if cursor.isAssumedCurrent { assumeCurrent(cursor.last, at: mark.wall) }
      (cursor.last.revision, cursor.last.time) = (mark.revision, mark.wall)
    }
    cursor.last.index = entry.index
    guard let kind = BookkeepingEntry(entry) else { return }
    bookkeeping.insert(entry.index)
    guard cursor.proof == nil, case .start(let name) = kind, BackupChain.folder(member: name) == chain.member
    else { return }
    // The entries that this start has replayed may share their file with later ones, so that its name does not reveal them.
    committed.removeAll { [cursor] in
      $0.index >= cursor.file.first && BackupTime(roundingDown: $0.time) == cursor.start
    }
    let catchUp: Int64 = (BackupTime(roundingDown: cursor.last.time) - Limits.Backup.clockSlack).nanoseconds
    while let last: Point = current.last, last.time > catchUp { current.removeLast() }
  }

  private mutating func assumeCurrent(_ position: Point, at time: Int64) {
    isAssumed = true
    current.append(Point(index: position.index, revision: position.revision, time: time))
  }
}
