import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

/// A private directory below `$TMPDIR` that goes away with this object. That of a killed command is removed by the next one.
package final class ScratchDirectory {
  private static let prefix: String = "etcdctl-scratch-"
  package let path: String
  private let disk: any Disk = localDisk.value
  /// Tells other commands that the directory is in use.
  private let lock: any DiskLock

  package init() throws {
    let given: String = ProcessEnvironment["TMPDIR"] ?? ""
    let parent: String = given.isEmpty ? "/tmp" : given
    Self.removeAbandoned(in: parent)
    path = "\(parent)/\(Self.prefix)\(hex16(System.random(in: 0...UInt64.max)))"
    // It gets its name only when it is locked.
    let unlocked: String = "\(parent)/.\(lastPart(of: path))"
    try disk.makeDirectory(unlocked)
    lock = try disk.lockDirectory(unlocked)
    try disk.rename(unlocked, to: path)
  }

  deinit {
    try? disk.removeTree(path)
    lock.close()
  }

  private static func removeAbandoned(in parent: String) {
    let disk: any Disk = localDisk.value
    for name in (try? disk.names(in: parent)) ?? [] where name.hasPrefix(prefix) {
      let path: String = "\(parent)/\(name)"
      // Everybody may write to /tmp: follow no link, and enter no directory of another user.
      var status: stat = stat()
      guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == geteuid(),
        let lock: any DiskLock = try? disk.lockDirectory(path)
      else { continue }
      try? disk.removeTree(path)
      lock.close()
    }
  }
}
