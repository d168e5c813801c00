import EtcdBackend
import EtcdBase
import EtcdDiagnosis
import EtcdDisk
import EtcdJoin
import EtcdJoinSecret
import EtcdRecovery
import EtcdStateMachine
import EtcdStoreFiles
import EtcdWAL
import EtcdWire

/// `member/join`, which holds the `JoinRecord`, and the directories `removed.TIME` with data that was set aside.
package struct JoinFiles {
  private let disk: any Disk
  private let directory: DataDirectory

  package init(_ disk: any Disk, _ directory: DataDirectory) { (self.disk, self.directory) = (disk, directory) }

  /// It is inside `member`, so that it goes wherever an operator moves the data.
  private var file: RecordFile { RecordFile(disk, in: directory.member, "join") }

  /// Remains count too: a store without its WAL means a volume that is not mounted, not an empty member.
  package var hasData: Bool {
    disk.hasWAL(in: directory.wal)
      || [directory.snap + "/db", directory.member + "/damage"].contains { (try? disk.exists($0)) != false }
  }

  /// `snapshot restore` has created a cluster of one here, which has never started. The index of its snapshot is the number of members.
  var isRestoredAlone: Bool {
    guard hasData, let history = HistoryFile(disk, member: directory.member).read() else { return false }
    return history["branch"] != nil && history["directory"] == nil
      && SnapStore(disk, directory: directory.snap, log: .silent).hasSnapshot(from: 2) == false
  }

  /// `etcdctl cluster restore` has installed the data, and its timeline has no identity yet.
  var hasRecordOfRestore: Bool {
    guard hasData, let record = try? read(), record.receipt != nil else { return false }
    // Either file may be the first to get the identity.
    return record.isRestored || HistoryFile(disk, member: directory.member).branch?.origin == .restored
  }

  var needsRestoreCheck: Bool { isRestoredAlone || hasRecordOfRestore }

  /// An empty record if there is no file.
  func read() throws -> JoinRecord {
    guard try file.exists() else { return JoinRecord() }
    guard let json = file.read(), let record = JoinRecord(json: json)
    else {
      throw JoinFailure(
        "\(file.path) cannot be read. "
          + (hasData
            ? "Unless the cluster has been restored or recovered since this member last ran, remove it"
            : "Remove it to start as a new member"))
    }
    return record
  }

  func describesData(_ record: JoinRecord) -> Bool {
    if record.membership != nil { return true }
    guard let cluster = record.cluster else { return false }
    return !record.pledges.isEmpty
      || cluster.history == HistoryFile(disk, member: directory.member).history?.name
  }

  var logRepair: LogRepair {
    let snapshots = SnapStore(disk, directory: directory.snap, log: .silent)
    return LogRepair(disk, wal: directory.wal, snapshots, options: WALOptions())
  }

  /// What the data directory shows about its committed log. A WAL that cannot be read adds nothing to the history file.
  func readLineage() -> LogLineage {
    var lineage =
      (try? RecordFiles(disk, directory).read()).flatMap { CopyRecord(json: $0) }?.lineage ?? LogLineage()
    if let log = try? logRepair.intactLog() {
      lineage.catchUp(with: log, isComplete: true)
    }
    return lineage
  }

  /// The last entry of the WAL, committed or not; zero if the WAL cannot be read.
  func readEndOfLog() -> WALSnapshot {
    do { return try logRepair.end() } catch {
      // A forced start accepts a WAL that has lost its end, and continues with the store.
      guard case .damaged(.lostRecords, _, _) = error else { return WALSnapshot(index: 0, term: 0) }
      return defaultStoreEngine.lastApplied(path: directory.snap + "/db")
    }
  }

  /// Durable when it returns.
  func write(_ record: JoinRecord) throws(DiskError) { try file.write(record.json) }

  /// For a member that runs without `--join`. Its cluster may be resized by hand, and must not shrink to the old size later.
  package func removeRecord() throws(DiskError) { try file.remove() }

  // MARK: Data that was set aside

  var copies: [String] {
    ((try? disk.names(in: directory.path)) ?? []).filter { $0.hasPrefix(DataDirectory.removedPrefix) }.sorted()
      .map { directory.path + "/" + $0 }
  }

  /// The file that says why a copy was set aside.
  static func notePath(of copy: String) -> String { DataDirectory(copy).member + "/set-aside.txt" }

  func checkRoomForCopy() throws {
    guard copies.count >= Limits.Join.copiesSetAside else { return }
    throw JoinFailure(
      "\(copies.count) earlier copies are kept already. Delete those that you do not need with `etcdctl cluster set-aside`: "
        + copies.map { lastPart(of: $0) }.joined(separator: " "))
  }

  /// Moves the data into a new directory that is a data directory itself, and returns its path. A separate WAL stays on its own volume.
  /// The record moves last, so the next start repeats the decision after a crash.
  func setAside(unixSeconds: Int64, because reason: String) throws -> String {
    try checkRoomForCopy()
    // Only the volume of the WAL may be left.
    try disk.makeDirectories(directory.member)
    let name =
      DataDirectory.removedPrefix
      + CivilTime(unixSeconds: Int(unixSeconds)).text(decimals: 0).filter { $0 != "-" && $0 != ":" }
    if try disk.exists(directory.path + "/" + name) || disk.exists(directory.wal + "/" + name) {
      return try setAside(unixSeconds: unixSeconds + 1, because: reason)
    }
    let lock = try directory.lock(disk)
    defer { lock.close() }
    if !directory.wal.hasPrefix(directory.member + "/"), try disk.exists(directory.wal) {
      try move(
        try disk.names(in: directory.wal).filter { $0.hasSuffix(".wal") || $0 == HistoryFile.nameInWAL },
        in: directory.wal, to: name)
    }
    try move([lastPart(of: directory.member)], in: directory.path, to: name)
    // The note is optional, so a full disk does not make the move fail.
    try? disk.write(reason.bytes, to: Self.notePath(of: directory.path + "/" + name))
    return directory.path + "/" + name
  }

  private func move(_ names: [String], in parent: String, to folder: String) throws(DiskError) {
    let target = parent + "/" + folder
    try disk.makeDirectory(target)
    // This succeeds only if nothing was moved.
    defer { try? disk.remove(target) }
    for name in names { try disk.rename(parent + "/" + name, to: target + "/" + name) }
    try disk.syncDirectory(target)
    try disk.syncDirectory(parent)
  }
}
