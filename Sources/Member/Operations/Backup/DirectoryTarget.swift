import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

/// Backups in a directory, for example on a mounted share.
package final class DirectoryTarget: BackupTarget {
  package let text: String
  private let disk = localDisk.value
  /// A file that is being written. Readers pass over it.
  private static let partSuffix = ".part"

  package init(_ path: String) { text = withoutTrailingSlashes(path) }

  package func scan(_ folder: String) throws(BackupError) -> [BackupObject] {
    try checkRoot()
    var found: [BackupObject] = []
    let folder: String = folder.split(separator: "/").joined(separator: "/")
    if try onDisk(disk.exists(full(folder))) { try onDisk(collect(folder, into: &found)) }
    return found
  }

  private func full(_ path: String) -> String { path.isEmpty ? text : "\(text)/\(path)" }

  private func collect(_ folder: String, into found: inout [BackupObject]) throws(DiskError) {
    for name in try disk.names(in: full(folder)) {
      let path = folder.isEmpty ? name : "\(folder)/\(name)"
      // Another member may remove its old files meanwhile.
      guard let status = try disk.status(of: full(path)) else { continue }
      if status.isDirectory {
        // An unreadable folder such as `lost+found` is skipped. One of a chain may hold the newest state.
        do throws(DiskError) { try collect(path, into: &found) } catch {
          let isChain: Bool = BackupTime(name: lastPart(of: error.path).prefix { $0 != "-" }) != nil
          guard error.code == EACCES && !isChain || error.isMissing else { throw error }
        }
      } else if !name.hasSuffix(Self.partSuffix) {
        found.append(BackupObject(path: path, bytes: Int64(status.size), version: modification(of: path)))
      }
    }
  }

  private func modification(of path: String) -> String {
    var status: stat = stat()
    return stat(full(path), &status) == 0 ? "\(status.st_ctim.tv_sec).\(status.st_ctim.tv_nsec)" : ""
  }

  /// The directory itself is not created: it may be a mount point that is not mounted, and the backups would fill the disk below it.
  private func checkRoot() throws(BackupError) {
    guard let status = try onDisk(disk.status(of: text)) else {
      throw BackupError("\(text) does not exist: mount it, or create it for the user that runs etcd")
    }
    if !status.isDirectory { throw BackupError("\(text) is no directory") }
  }

  package func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    try checkRoot()
    let target = full(path)
    let part = target + Self.partSuffix
    _ = try onDisk(disk.makeDirectories(parentPath(of: target)))
    do throws(BackupError) {
      try fill(part, next)
      try onDisk(disk.rename(part, to: target))
      try onDisk(disk.syncDirectory(parentPath(of: target)))
    } catch {
      // The space is needed for the next attempt.
      unlink(part)
      throw error
    }
  }

  private func fill(_ part: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    let file = try onDisk(disk.open(part, .create))
    defer { file.close() }
    try onDisk(file.truncate(to: 0))
    var (offset, synced) = (0, 0)
    while let piece = try next() {
      try onDisk(file.write(piece, at: offset))
      offset += piece.count
      guard offset - synced >= Limits.Backup.unsyncedBytes else { continue }
      try onDisk(file.syncData())
      synced = offset
    }
    try onDisk(file.sync())
  }

  package func read(
    _ path: String, _ receive: (ByteSpan) throws(BackupError) -> Void
  ) throws(BackupError) {
    let path = full(path)
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw Self.failed("open", path) }
    defer { close(descriptor) }
    // What was just written is read from the disk, not from memory.
    posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
    var buffer = Bytes(repeating: 0, count: Limits.Backup.pieceBytes)
    while true {
      let count = Glibc.read(descriptor, &buffer, buffer.count)
      if count < 0, errno == EINTR { continue }
      if count < 0 { throw Self.failed("read", path) }
      if count == 0 { return }
      try receive(buffer.span.prefix(count))
    }
  }

  package func remove(_ path: String) throws(BackupError) {
    let path = full(path)
    guard unlink(path) == 0 || errno == ENOENT else { throw Self.failed("remove", path) }
    // Fails while there are other files.
    guard rmdir(parentPath(of: path)) == 0 else { return }
    // The folder of a former member name would otherwise stay behind.
    if case let member = parentPath(of: parentPath(of: path)), member.utf8.count > text.utf8.count {
      rmdir(member)
    }
  }

  package func discardUnfinished(in folder: String) {
    for name in (try? disk.names(in: full(folder))) ?? [] where name.hasSuffix(Self.partSuffix) {
      unlink(full("\(folder)/\(name)"))
    }
  }

  private static func failed(_ call: String, _ path: String) -> BackupError {
    BackupError("\(call) \(path): \(String(cString: strerror(errno)))")
  }

  private func onDisk<Value>(_ body: @autoclosure () throws(DiskError) -> Value) throws(BackupError) -> Value {
    do throws(DiskError) { return try body() } catch {
      throw BackupError("\(error.operation.rawValue) \(error.path): \(String(cString: strerror(error.code)))")
    }
  }
}
