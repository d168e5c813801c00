import Glibc
import Testing

@testable import EtcdBackend
@testable import EtcdDisk
@testable import EtcdWAL

struct FileLockTests {
  @Test func `a lock is released even if a child process has a copy of its descriptor`() throws {
    let folder = TemporaryFolder()
    let lock = try lockFile(at: folder.file("db"), creating: true)
    let inherited = dup(lock)
    defer { close(inherited) }
    unlockFile(lock)
    #expect(throws: Never.self) { unlockFile(try lockFile(at: folder.file("db"))) }
  }

  @Test(arguments: [false, true])
  func `so are the locks of a data directory and of a WAL file`(isDirectory: Bool) throws {
    let (folder, disk) = (TemporaryFolder(), SystemDisk())
    let path = folder.file("locked")
    if isDirectory { try disk.makeDirectory(path) }
    func lock() throws -> () -> Void {
      if isDirectory { return try disk.lockDirectory(path).close }
      let file = try disk.open(path, .create)
      try file.lock()
      return file.close
    }
    let release = try lock()
    var (wanted, found) = (stat(), stat())
    stat(path, &wanted)
    let descriptor = try disk.names(in: "/proc/self/fd").compactMap { Int32($0) }.first {
      fstat($0, &found) == 0 && (found.st_dev, found.st_ino) == (wanted.st_dev, wanted.st_ino)
    }
    let inherited = dup(try #require(descriptor))
    defer { close(inherited) }
    release()
    try withExtendedLifetime(folder) { try lock()() }
  }
}
