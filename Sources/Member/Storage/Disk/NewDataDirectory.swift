/// A new data directory for `snapshot restore` and `backup`.
///
/// Everything is written under names that no member reads, and renamed at the end. So a member never uses the files
/// of an interrupted tool. The directories may exist already, and may be mount points.
package struct NewDataDirectory {
  private let disk: any Disk
  private let target: DataDirectory
  /// This directory is renamed to `member`.
  private let part: String
  private let hasOwnLogDirectory: Bool

  /// Write the store and the raft snapshot to `snap`, the log to `wal`.
  package let snap: String
  package let wal: String

  private static let partName = "member.part"
  private static let logPartName = "wal.part"
  private static let scratchName = "restore.part"
  /// Holds the input of `etcdctl cluster restore`.
  package static let uploadName: String = "upload.part"

  /// A directory for large temporary files of a restore, on the disk that gets the data.
  package static func scratch(_ target: DataDirectory) -> String { target.path + "/" + scratchName }

  /// Removes the files of an interrupted attempt, and creates the directories.
  package init(_ disk: any Disk, _ target: DataDirectory) throws(DiskError) {
    self.disk = disk
    self.target = target
    part = target.path + "/" + Self.partName
    snap = part + "/snap"
    hasOwnLogDirectory = target.wal != DataDirectory(target.path).wal
    wal = hasOwnLogDirectory ? target.wal + "/" + Self.logPartName : part + "/wal"
    try disk.removeTree(part)
    try disk.removeTree(wal)
    try disk.makeDirectories(snap)
  }

  /// True if a directory is missing or has no data: it may be a new disk, or have the files of an interrupted
  /// attempt, or belong to a process that waits to join.
  package static func isFree(_ disk: any Disk, _ directory: String) throws(DiskError) -> Bool {
    guard let found = try disk.status(of: directory) else { return true }
    guard found.isDirectory else { return false }
    let isWaiting = try hasOnlyJoinFiles(disk, directory + "/member")
    return try disk.names(in: directory).allSatisfy {
      ["lost+found", partName, logPartName, scratchName, uploadName, HistoryFile.nameInWAL].contains($0)
        || $0.hasPrefix(DataDirectory.removedPrefix) || $0 == "member" && isWaiting
    }
  }

  /// An empty process with `--join` records the cluster that it has seen, and as a standby also the state of its proxy.
  private static func hasOnlyJoinFiles(_ disk: any Disk, _ member: String) throws(DiskError) -> Bool {
    guard try disk.status(of: member)?.isDirectory == true else { return false }
    let names = try disk.names(in: member)
    return names.contains("join") && names.allSatisfy { $0 == "proxy" || $0 == "join" || $0.hasPrefix("join.") }
  }

  /// The path of an interrupted attempt. Nil if there was none.
  package static func leftover(_ disk: any Disk, _ target: DataDirectory) throws(DiskError) -> String? {
    for part in [target.path + "/" + partName, target.wal + "/" + logPartName, scratch(target)]
    where try disk.exists(part) {
      return part
    }
    return nil
  }

  /// Installs the files that `write` makes. Removes them after a failure.
  package func install(after write: () throws -> Void) throws {
    do {
      try write()
      try install()
    } catch {
      discard()
      throw error
    }
  }

  /// Renames everything. All files must be durable. The log comes last: a member refuses to start with a store but no
  /// log.
  package func install() throws(DiskError) {
    if try Self.hasOnlyJoinFiles(disk, target.member) { try disk.removeTree(target.member) }
    try disk.rename(part, to: target.member)
    try disk.syncDirectory(target.path)
    guard hasOwnLogDirectory else { return }
    for name in try disk.names(in: wal) { try disk.rename(wal + "/" + name, to: target.wal + "/" + name) }
    try disk.syncDirectory(target.wal)
    try disk.remove(wal)
  }

  /// Removes the written files, after a failure.
  package func discard() {
    try? disk.removeTree(part)
    if hasOwnLogDirectory { try? disk.removeTree(wal) }
  }
}
