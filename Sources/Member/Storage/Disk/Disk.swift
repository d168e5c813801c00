// Disk: files, and the layout of a data directory.
//
// Files are used through a `Disk`, so that tests can supply one that fails or forgets. `DataDirectory` names their paths, and `DiskFormat`
// their versions. Nothing is reported as durable before the disk has confirmed it.
//
// It is part of the unsafe core. Invariants: a buffer is used only during the call that passes it. A mapping is valid until its file is
// closed, and only the storage modules use one.

import EtcdBase
import EtcdPlatform
import Glibc

/// The file system as the log, the snapshots and the data directory use it.
///
/// One call does one batch, so the indirection costs nothing compared with the system call. Tests and the simulator
/// use a disk that fails on demand and forgets what was not synced. Paths are absolute or relative to the working
/// directory, without a trailing slash.
package protocol Disk: AnyObject {
  /// Opens a file. `create` creates a missing one with mode 0600.
  func open(_ path: String, _ access: DiskAccess) throws(DiskError) -> any DiskFile
  /// The kind of file at `path`. Nil if there is none.
  func status(of path: String) throws(DiskError) -> DiskStatus?
  /// The names in a directory, sorted bytewise, without `.` and `..`.
  func names(in directory: String) throws(DiskError) -> [String]
  /// Moves a file or directory, and replaces a file at the new path. Durable after both parents are synced.
  func rename(_ path: String, to newPath: String) throws(DiskError)
  /// Removes a file or an empty directory.
  func remove(_ path: String) throws(DiskError)
  /// Creates one directory with mode 0700.
  func makeDirectory(_ path: String) throws(DiskError)
  /// Makes changes of the names in a directory durable.
  func syncDirectory(_ path: String) throws(DiskError)
  /// Bytes of the file system that holds `path`. `free`: what an unprivileged process may still write.
  func space(at path: String) throws(DiskError) -> (free: Int64, total: Int64)
  /// Locks a directory against other processes until the result is closed. Fails with `isLocked` if another process
  /// has the lock.
  func lockDirectory(_ path: String) throws(DiskError) -> any DiskLock
}

/// The file system of the calling process.
package let localDisk: PerProcess<any Disk> = PerProcess { SystemDisk() }

/// How a file is opened.
package enum DiskAccess: Sendable {
  case read
  /// For reading and writing. The file must exist.
  case write
  /// For reading and writing. A missing file is created, an existing one keeps its content.
  case create
}

/// The status of a path, without opening it.
package struct DiskStatus: Sendable, Equatable {
  package var isDirectory: Bool
  package var size: Int
  /// The nine permission bits.
  package var mode: UInt32
  /// These two identify the file, whatever its name.
  package var device: UInt64
  package var inode: UInt64
  package init(isDirectory: Bool, size: Int, mode: UInt32, device: UInt64 = 0, inode: UInt64 = 0) {
    self.isDirectory = isDirectory
    self.size = size
    self.mode = mode
    self.device = device
    self.inode = inode
  }
}

/// An open file. It has no position: every call names an offset.
package protocol DiskFile: AnyObject {
  /// The name in errors. Set it after the file was renamed.
  var path: String { get set }
  func size() throws(DiskError) -> Int
  /// Writes all of `bytes`. The file grows if it is too short.
  func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(DiskError)
  /// The same for a log that has only zeros behind `offset`. Returns true if it has waited for the device, which otherwise is part of the
  /// next sync. In either case, only that sync makes the bytes durable.
  func append(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(DiskError) -> Bool
  /// Reads into `buffer` from `offset` on. Reads less than its size only at the end of the file.
  func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(DiskError) -> Int
  func truncate(to size: Int) throws(DiskError)
  /// Makes the file `size` bytes long, with allocated blocks that read as zeros. Never shortens it. If the file
  /// system cannot allocate, the file only becomes longer.
  func preallocate(to size: Int) throws(DiskError)
  /// Makes the content durable, and the metadata needed to read it (`fdatasync`).
  func syncData() throws(DiskError)
  /// Makes content and metadata durable (`fsync`).
  func sync() throws(DiskError)
  /// Locks the file until `close`, against any other open of it. Fails with `isLocked` at once if it is locked.
  func lock() throws(DiskError)
  /// Keeps away a process that would open the file as its store, until `close`. Fails with `isLocked` if one has it open.
  func lockForReading() throws(DiskError)
  /// Maps the first `size` bytes for reading, which the caller must unmap. Nil if the disk cannot map files.
  func map(size: Int) throws(DiskError) -> UnsafeRawBufferPointer?
  /// Closes the file and releases its lock. Further calls do nothing.
  func close()
}

/// A held lock.
package protocol DiskLock: AnyObject {
  func close()
}

extension Disk {
  package func freeBytes(at path: String) throws(DiskError) -> Int64 { try space(at: path).free }

  package func exists(_ path: String) throws(DiskError) -> Bool { try status(of: path) != nil }

  /// Creates a directory and its parents if they are missing. True if it created `path` itself. Each new one is
  /// durable in its parent before the next step.
  @discardableResult
  package func makeDirectories(_ path: String) throws(DiskError) -> Bool {
    let parent = parentPath(of: path)
    if try exists(path) {
      // The process that created it may have been killed before this fsync. The parent may also be one that this process cannot read.
      do throws(DiskError) { try syncDirectory(parent) } catch { if error.code == EIO { throw error } }
      return false
    }
    if parent != path { try makeDirectories(parent) }
    var isNew: Bool = true
    do throws(DiskError) { try makeDirectory(path) } catch {
      // Another process may have created it in the meantime.
      guard error.code == EEXIST, try exists(path) else { throw error }
      isNew = false
    }
    try syncDirectoryIfPossible(parent)
    return isNew
  }

  package func syncDirectoryIfPossible(_ path: String) throws(DiskError) {
    do throws(DiskError) { try syncDirectory(path) } catch { if !error.preventsSync { throw error } }
  }

  package func contents(of path: String) throws(DiskError) -> [UInt8] {
    let file: any DiskFile = try open(path, .read)
    defer { file.close() }
    return try file.readAll()
  }

  /// Creates or overwrites a file, and syncs it. A crash may leave a part.
  package func write(_ bytes: [UInt8], to path: String) throws(DiskError) {
    let file: any DiskFile = try open(path, .create)
    defer { file.close() }
    try file.truncate(to: 0)
    try file.write(bytes, at: 0)
    try file.sync()
  }

  /// Creates or replaces a file, durably. A crash leaves the old content or the new, and possibly `PATH.part`.
  package func writeAtomically(_ bytes: [UInt8], to path: String) throws(DiskError) {
    try write(bytes, to: path + ".part")
    try rename(path + ".part", to: path)
    try syncDirectory(parentPath(of: path))
  }

  /// Removes a directory and everything below it. Does nothing if it is missing.
  package func removeTree(_ path: String) throws(DiskError) {
    guard let found = try status(of: path) else { return }
    if found.isDirectory {
      for name in try names(in: path) { try removeTree(path + "/" + name) }
    }
    try remove(path)
  }
}

extension DiskFile {
  package func lockForReading() throws(DiskError) {}
  package func map(size: Int) throws(DiskError) -> UnsafeRawBufferPointer? { nil }

  package func append(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(DiskError) -> Bool {
    try write(bytes, at: offset)
    return false
  }

  package func write(_ bytes: ByteSpan, at offset: Int) throws(DiskError) {
    try write(bytes.pointer, at: offset)
  }

  package func write(_ bytes: [UInt8], at offset: Int) throws(DiskError) {
    try bytes.withUnsafeBufferPointer { buffer throws(DiskError) in
      try write(UnsafeRawBufferPointer(buffer), at: offset)
    }
  }

  /// The whole content.
  package func readAll() throws(DiskError) -> [UInt8] { try read(count: size(), at: 0) }

  /// At most `length` bytes.
  package func read(count length: Int, at offset: Int) throws(DiskError) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: length)
    let count = try bytes.withUnsafeMutableBufferPointer { buffer throws(DiskError) in
      try read(into: UnsafeMutableRawBufferPointer(buffer), at: offset)
    }
    bytes.removeSubrange(count...)
    return bytes
  }
}

/// Keeps the slash of the root directory.
package func withoutTrailingSlashes(_ path: String) -> String {
  var path = path
  while path.utf8.count > 1, path.hasSuffix("/") { path.removeLast() }
  return path
}

/// The parent directory of a path.
package func parentPath(of path: String) -> String {
  guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
  let parent = String(path[..<slash])
  return parent.isEmpty ? "/" : parent
}

/// The last part of a path.
package func lastPart(of path: String) -> String {
  guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return path }
  return String(path[path.utf8.index(after: slash)...])
}
