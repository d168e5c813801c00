import EtcdDisk

/// A file that exists from a start with `--force-new-cluster` until the next start without it. Backups and restored snapshots do not have it.
package struct ForceMarker {
  private let disk: any Disk
  private let directory: DataDirectory

  package init(_ disk: any Disk, _ directory: DataDirectory) { (self.disk, self.directory) = (disk, directory) }

  var path: String { directory.member + "/forced-new-cluster" }

  /// Also true if the directory cannot be read, so that the flag never takes effect on a guess.
  package var isSet: Bool { (try? disk.exists(path)) != false }

  /// Durable when it returns.
  package func set() throws(DiskError) {
    try disk.makeDirectories(directory.member)
    try disk.open(path, .create).close()
    try disk.syncDirectory(directory.member)
  }

  func clear() throws(DiskError) {
    guard try disk.exists(path) else { return }
    try disk.remove(path)
    try disk.syncDirectory(directory.member)
  }
}
