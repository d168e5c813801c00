import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdConfig
import EtcdDisk
import EtcdPeers
import EtcdPlatform
import EtcdRecovery
import EtcdStoreFiles
import EtcdWire

/// `member/lost-writes`: the revisions in data that was set aside which the new timeline lacks, and which no operator has given up.
///
/// The lobby creates the record before it sets data aside. The member fills it in once it has joined the new history, which names the last
/// revision that was kept or given up. The result then stays with the copy, until a restore brings those revisions back.
struct LostWrites {
  struct Loss: Sendable {
    var revisions: ClosedRange<Int64>
    /// False if they are only in entries whose commit this member had not recorded.
    var isCertain: Bool
  }

  private let disk: any Disk
  private let directory: DataDirectory

  init(_ disk: any Disk, _ directory: DataDirectory) {
    self.disk = disk
    self.directory = directory
  }

  private var file: RecordFile { RecordFile(disk, in: directory.member, "lost-writes") }
  private var storePath: String { directory.snap + "/db" }

  /// Nil if nothing is known to be lost. It blocks on the disk.
  ///
  /// - Parameter history: that of the running member; nil until it has learned it.
  func loss(beside history: History?) throws -> Loss? {
    guard let record = file.read() else { return nil }
    if let first = record["first"]?.int64, let last = record["last"]?.int64, first <= last {
      // An operator may have gone back to this data since.
      if history.flatMap({ lastCoveredRevision(among: $0.ancestors) }) ?? 0 >= last { return nil }
      return Loss(revisions: first...last, isCertain: record["isCertain"]?.bool ?? true)
    }
    guard let history else { return nil }
    let uncommitted = record["uncommitted"]?.int64 ?? 0
    guard let covered = lastCoveredRevision(among: history.ancestors + history.replaced),
      case let stored = try lastRevision(from: covered &- uncommitted),
      case let last = stored &+ uncommitted, last > covered
    else {
      try file.remove()
      return nil
    }
    let loss = Loss(revisions: covered + 1...last, isCertain: stored > covered)
    // A full disk must not hide the result.
    try? file.write(
      JSONValue(["first": .integer(covered + 1), "last": .integer(last), "isCertain": .bool(loss.isCertain)]))
    return loss
  }

  /// Nil unless the timeline of this data is among these.
  private func lastCoveredRevision(among timelines: [History.Ancestor]) -> Int64? {
    guard let own = HistoryFile(disk, member: directory.member).history else { return nil }
    return timelines.filter { $0.timeline == own.timeline }.map {
      max($0.revision, own.firstRevision)
    }.max()
  }

  /// It reads only the rows from `floor` on, so a result below that may be too low.
  private func lastRevision(from floor: Int64) throws -> Int64 {
    let store = try SnapshotFile(path: storePath)
    defer { withExtendedLifetime(store) {} }
    guard let rows = store.image.bucketNames.firstIndex(of: Bucket.key.name.bytes) else { return 1 }
    var last: Int64 = 1
    try store.image.forEachPair(
      in: rows, after: RevisionKey.encode(Revision(main: max(0, floor)), isTombstone: false).dropLast()
    ) { key, _ in
      last = max(last, RevisionKey.decode(key)?.revision.main ?? 0)
      return true
    }
    // A compaction removes the rows of deletions.
    let compaction = try store.image.value(.meta, MetaKey.scheduledCompaction)
    return max(last, compaction?.withSpan { RevisionKey.decode($0)?.revision.main } ?? 0)
  }

  /// Call it before the data is set aside. A failure does not keep the member from rejoining.
  static func prepare(_ settings: Settings, log: Log) {
    let data = LostWrites(localDisk.value, settings.directory)
    do {
      // The record comes first, so that a replay that crashes is not repeated.
      guard try !data.file.exists(), (try? JoinFiles(data.disk, data.directory).checkRoomForCopy()) != nil
      else { return }
      let lock = try data.directory.lock(data.disk)
      defer { lock.close() }
      try data.file.write(.object([]))
      try data.applyCommittedEntries(settings)
    } catch { log(.warning, "cannot check whether this member has writes that its cluster lacks: \(error)") }
  }

  /// After a crash, the last writes are only in the WAL, where a restore from the copy would miss them. This applies what a restart would.
  private func applyCommittedEntries(_ settings: Settings) throws {
    let log = try StoppedLog(disk, directory)
    let stored = try SnapshotFile(path: storePath).consistentIndex()
    // The store must not get the other entries, or the copy could never return to its cluster.
    let applied = max(stored, log.committedIndex)
    let uncommitted = log.countWrites(after: applied)
    try file.write(JSONValue(["uncommitted": .integer(uncommitted)]))
    guard stored >= log.start.index, stored < applied || uncommitted > 0 else { return }
    try defaultStoreEngine.verify(path: storePath)
    let store = try defaultStoreEngine.open(path: storePath, unsafeNoSync: false, log: .silent) {}
    defer { store.close() }
    let state = try log.replay(into: store, through: applied, maxLearners: settings.maxLearners)
    try file.write(JSONValue(["uncommitted": .integer(log.countWrites(after: applied, in: state))]))
  }
}
