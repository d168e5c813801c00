import EtcdBase
import EtcdDisk
import Glibc

/// A disk in memory, as one process sees it. It forgets what was not synced, and fails on demand.
///
/// Every change counts as one operation. A failed write may have written its first sectors. When the process is gone,
/// nothing that it still holds can reach the disk. Use small log files: a power cut copies them.
package final class MemoryDisk: Disk {
  let disk: DiskContent
  package private(set) var operations: Int = 0
  /// The operation with this number fails with `failureCode`.
  package var failingOperation: Int?
  package var failureCode: Int32 = EIO
  /// True if the operation that should fail was reached.
  package private(set) var hasFailed: Bool = false
  /// Operations until the process dies; nil while it lives on.
  package var changesLeft: Int?
  package private(set) var isDead: Bool = false
  /// The free bytes that `space` reports.
  package var free: Int64 = 1 << 40
  package var syncs: Int = 0
  package private(set) var writes: Int = 0

  package init(_ content: DiskContent) { disk = content }
  package convenience init(directories: [String] = ["/data"]) {
    self.init(DiskContent(directories: directories))
  }

  // MARK: For tests

  package func kill() { isDead = true }

  /// Lets `after` operations pass, and the next one fail.
  package func fail(after: Int, code: Int32) {
    (failingOperation, failureCode) = (operations + after + 1, code)
  }

  /// A copy after the process was killed. All writes are visible, but those that were not synced may still be lost.
  package func afterKill() -> MemoryDisk { MemoryDisk(disk.copyWithUnsynced()) }

  /// A copy after a power failure. Of the changes that were not synced, `random` chooses some that survive.
  package func afterPowerCut(_ random: inout SeededRandom) -> MemoryDisk {
    let copy: MemoryDisk = afterKill()
    copy.disk.losePower(&random)
    return copy
  }

  /// Adds a durable file, with its directories.
  package func put(_ path: String, _ bytes: Bytes) {
    let file: DiskContent.Inode = DiskContent.Inode(isDirectory: false)
    (file.content, file.durable) = (bytes, bytes)
    disk.put(path, file)
    var directory: String = parentPath(of: path)
    while disk.inodes[directory] == nil, directory != "/" {
      disk.put(directory, DiskContent.Inode(isDirectory: true))
      directory = parentPath(of: directory)
    }
  }

  package func bytes(of path: String) -> Bytes { disk.inodes[path]?.content ?? [] }

  // MARK: As a disk

  /// Counts an operation, and throws if it must not happen.
  private func step(_ operation: DiskError.Operation, _ path: String) throws(DiskError) {
    operations += 1
    if let left: Int = changesLeft {
      if left <= 0 { isDead = true }
      changesLeft = left - 1
    }
    if isDead { throw DiskError(operation, path, code: EIO) }
    guard operations == failingOperation else { return }
    hasFailed = true
    throw DiskError(operation, path, code: failureCode)
  }

  package func open(_ path: String, _ access: DiskAccess) throws(DiskError) -> any DiskFile {
    disk.lock.acquire()
    defer { disk.lock.release() }
    if isDead { throw DiskError(.open, path, code: EIO) }
    if let inode = disk.inodes[path] { return File(self, inode, path) }
    guard case .create = access, disk.inodes[parentPath(of: path)] != nil else {
      throw DiskError(.open, path, code: ENOENT)
    }
    try step(.open, path)
    let inode = DiskContent.Inode(isDirectory: false)
    disk.link(path, inode)
    return File(self, inode, path)
  }

  package func status(of path: String) throws(DiskError) -> DiskStatus? {
    disk.lock.acquire()
    defer { disk.lock.release() }
    return disk.inodes[path].map {
      DiskStatus(
        isDirectory: $0.isDirectory, size: $0.content.count, mode: $0.isDirectory ? 0o700 : 0o600,
        inode: $0.number)
    }
  }

  package func names(in directory: String) throws(DiskError) -> [String] {
    disk.lock.acquire()
    defer { disk.lock.release() }
    if disk.inodes[directory] == nil { throw DiskError(.list, directory, code: ENOENT) }
    return disk.children(of: directory)
  }

  package func rename(_ path: String, to newPath: String) throws(DiskError) {
    disk.lock.acquire()
    defer { disk.lock.release() }
    if disk.inodes[path] == nil { throw DiskError(.rename, path, code: ENOENT) }
    try step(.rename, path)
    disk.move(path, to: newPath)
  }

  package func remove(_ path: String) throws(DiskError) {
    disk.lock.acquire()
    defer { disk.lock.release() }
    guard let inode = disk.inodes[path] else { throw DiskError(.remove, path, code: ENOENT) }
    if inode.isDirectory, !disk.children(of: path).isEmpty { throw DiskError(.remove, path, code: ENOTEMPTY) }
    try step(.remove, path)
    disk.unlink(path)
  }

  package func makeDirectory(_ path: String) throws(DiskError) {
    disk.lock.acquire()
    defer { disk.lock.release() }
    if disk.inodes[path] != nil { throw DiskError(.mkdir, path, code: EEXIST) }
    try step(.mkdir, path)
    disk.link(path, DiskContent.Inode(isDirectory: true))
  }

  package func syncDirectory(_ path: String) throws(DiskError) {
    disk.lock.acquire()
    defer { disk.lock.release() }
    if disk.inodes[path] == nil { throw DiskError(.open, path, code: ENOENT) }
    try step(.fsync, path)
    syncs += 1
    disk.syncDirectory(path)
  }

  package func space(at path: String) throws(DiskError) -> (free: Int64, total: Int64) { (free, 1 << 40) }

  package func lockDirectory(_ path: String) throws(DiskError) -> any DiskLock {
    disk.lock.acquire()
    defer { disk.lock.release() }
    let file = try open(path, .write)
    try file.lock()
    return Lock(file)
  }

  private final class Lock: DiskLock {
    let file: any DiskFile
    init(_ file: any DiskFile) { self.file = file }
    func close() { file.close() }
  }

  private final class File: DiskFile {
    let owner: MemoryDisk
    let inode: DiskContent.Inode
    var path: String

    init(_ owner: MemoryDisk, _ inode: DiskContent.Inode, _ path: String) {
      self.owner = owner
      self.inode = inode
      self.path = path
    }

    func size() throws(DiskError) -> Int {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      return inode.content.count
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(DiskError) {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      var failure: DiskError?
      let wasDead = owner.isDead
      do throws(DiskError) { try owner.step(.write, path) } catch { failure = error }
      if wasDead, let failure { throw failure }
      // The system copies by pages, so a write that ends half-way ends at a border of sectors.
      let half = max(0, (offset + bytes.count / 2) / 512 * 512 - offset)
      let data = Bytes(bytes.prefix(failure == nil ? bytes.count : half))
      DiskContent.overwrite(&inode.content, at: offset, data[...])
      inode.unsynced.append(.write(offset: offset, data))
      owner.writes += 1
      if let failure { throw failure }
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(DiskError) -> Int {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      let end = min(offset + buffer.count, inode.content.count)
      guard offset < end else { return 0 }
      inode.content.withUnsafeBytes {
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[offset..<end]))
      }
      return end - offset
    }

    func truncate(to size: Int) throws(DiskError) {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      try owner.step(.truncate, path)
      resize(size)
    }

    func preallocate(to size: Int) throws(DiskError) {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      try owner.step(.preallocate, path)
      if size > inode.content.count { resize(size) }
    }

    private func resize(_ size: Int) {
      DiskContent.apply(.resize(size), to: &inode.content)
      inode.unsynced.append(.resize(size))
    }

    func syncData() throws(DiskError) {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      do throws(DiskError) { try owner.step(.fdatasync, path) } catch {
        // As Linux does it: the pages are marked clean all the same, and the next sync has nothing to write.
        // Until the power goes they read as if they had been written.
        if owner.hasFailed, !owner.isDead { inode.unsynced.removeAll() }
        throw error
      }
      owner.syncs += 1
      inode.syncNow()
    }

    func sync() throws(DiskError) { try syncData() }

    func lock() throws(DiskError) {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      if (inode.lockedBy as? File)?.owner.isDead == false { throw DiskError(.lock, path, code: EWOULDBLOCK) }
      inode.lockedBy = self
    }

    func close() {
      owner.disk.lock.acquire()
      defer { owner.disk.lock.release() }
      if inode.lockedBy === self { inode.lockedBy = nil }
    }
  }
}
