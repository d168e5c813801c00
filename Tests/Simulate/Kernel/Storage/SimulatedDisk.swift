import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import Glibc

/// A drive as one process sees it: a `MemoryDisk` whose operations take time and meet the drive's faults.
final class SimulatedDisk: Disk {
  private let drive: Drive
  private let files: MemoryDisk
  /// The process has seen an error, and may exit because of it.
  private(set) var hasFailed: Bool = false

  init(_ drive: Drive) {
    self.drive = drive
    files = MemoryDisk(drive.content)
  }

  func close() {
    files.kill()
    drive.processEnded()
  }

  private func change(_ operation: DiskError.Operation, _ path: String, needsSpace: Bool = false)
    throws(DiskError)
  {
    drive.awaitResponse()
    if let (after, code) = drive.failure.take() {
      files.fail(after: after, code: code)
      hasFailed = true
    }
    guard needsSpace, drive.isFull else { return }
    hasFailed = true
    throw DiskError(operation, path, code: ENOSPC)
  }

  func open(_ path: String, _ access: DiskAccess) throws(DiskError) -> any DiskFile {
    if access == .create { try change(.open, path, needsSpace: !files.exists(path)) }
    return File(try files.open(path, access), self)
  }

  func status(of path: String) throws(DiskError) -> DiskStatus? { try files.status(of: path) }
  func names(in directory: String) throws(DiskError) -> [String] { try files.names(in: directory) }
  func lockDirectory(_ path: String) throws(DiskError) -> any DiskLock { try files.lockDirectory(path) }
  func space(at path: String) -> (free: Int64, total: Int64) { (drive.isFull ? 0 : drive.freeBytes, 1 << 40) }

  func rename(_ path: String, to newPath: String) throws(DiskError) {
    try change(.rename, path)
    try files.rename(path, to: newPath)
  }

  func remove(_ path: String) throws(DiskError) {
    try change(.remove, path)
    try files.remove(path)
  }

  func makeDirectory(_ path: String) throws(DiskError) {
    try change(.mkdir, path, needsSpace: true)
    try files.makeDirectory(path)
  }

  func syncDirectory(_ path: String) throws(DiskError) {
    drive.awaitSync()
    try change(.fsync, path)
    try files.syncDirectory(path)
  }

  private final class File: DiskFile {
    private let file: any DiskFile
    private let disk: SimulatedDisk

    init(_ file: any DiskFile, _ disk: SimulatedDisk) {
      self.file = file
      self.disk = disk
    }

    var path: String {
      get { file.path }
      set { file.path = newValue }
    }

    func size() throws(DiskError) -> Int { try file.size() }
    func lock() throws(DiskError) { try file.lock() }
    func close() { file.close() }
    func sync() throws(DiskError) { try syncData() }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(DiskError) -> Int {
      try file.read(into: buffer, at: offset)
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(DiskError) {
      try disk.change(.write, path, needsSpace: offset + bytes.count > size())
      try file.write(bytes, at: offset)
    }

    func truncate(to size: Int) throws(DiskError) {
      try disk.change(.truncate, path)
      try file.truncate(to: size)
    }

    func preallocate(to size: Int) throws(DiskError) {
      try disk.change(.preallocate, path, needsSpace: size > self.size())
      try file.preallocate(to: size)
    }

    func syncData() throws(DiskError) {
      disk.drive.awaitSync()
      try disk.change(.fdatasync, path)
      try file.syncData()
    }
  }
}
