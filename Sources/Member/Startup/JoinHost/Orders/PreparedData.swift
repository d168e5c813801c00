import EtcdBase
import EtcdDisk
import EtcdJoin
import EtcdJoinSecret
import EtcdPlatform

/// The scratch space in which a restore builds a data directory, and the switch to that directory.
///
/// A marker file is the commit point. A start that does not find it removes the scratch space, and one that finds it repeats `commit` and
/// `install`. Both only rename files, because the scratch space is on the volumes of the data.
struct PreparedData {
  let scratch: String
  let directory: DataDirectory
  private let target: DataDirectory
  private let disk: any Disk

  init(_ target: DataDirectory, _ disk: any Disk = localDisk.value) {
    self.disk = disk
    self.target = target
    scratch = target.path + "/" + NewDataDirectory.uploadName
    let hasOwnVolume = !target.wal.hasPrefix(target.member + "/")
    directory = DataDirectory(
      scratch + "/data", wal: hasOwnVolume ? target.wal + "/" + NewDataDirectory.uploadName : scratch + "/wal")
  }

  private var marker: RecordFile { RecordFile(disk, in: scratch, "committed") }
  var isCommitted: Bool { (try? marker.exists()) == true }

  /// Sets the present data aside. After a failure, the restore can still be canceled.
  func commit(unixSeconds: Int64, log: Log) throws {
    guard try disk.exists(directory.member) else { return }
    if !isCommitted { try marker.write(.bool(true)) }
    let files = JoinFiles(disk, target)
    guard files.hasData else { return }
    let place = try files.setAside(unixSeconds: unixSeconds, because: StartCheck.restoreReason)
    log(.warning, "this member set its earlier data aside in \(place), because \(StartCheck.restoreReason)")
  }

  /// Call it after `commit`.
  func install() throws {
    if try disk.exists(directory.member) {
      guard !JoinFiles(disk, target).hasData else {
        throw JoinFailure("the data in \(target.path) has not been set aside")
      }
      try disk.removeTree(target.member)
      try disk.rename(directory.member, to: target.member)
      for parent in [target.path, directory.path] { try disk.syncDirectory(parent) }
    }
    try disk.makeDirectories(target.wal)
    for name in try disk.names(in: directory.wal) {
      try disk.rename(directory.wal + "/" + name, to: target.wal + "/" + name)
    }
    try disk.syncDirectory(target.wal)
    try marker.remove()
  }

  func remove() throws {
    guard try disk.exists(scratch) else { return }
    try marker.remove()
    // Release 0.4.0 restored in place. Its leftovers would keep an empty member from starting.
    while let part = try NewDataDirectory.leftover(disk, target) { try disk.removeTree(part) }
    try disk.removeTree(directory.wal)
    try disk.removeTree(scratch)
  }
}
