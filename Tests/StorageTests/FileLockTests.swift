import Glibc
import Testing

@testable import EtcdStorage

struct FileLockTests {
  @Test func `a lock is released even if a child process has a copy of its descriptor`() throws {
    let folder = TemporaryFolder()
    let lock = try lockFile(at: folder.file("db"), creating: true)
    let inherited = dup(lock)
    defer { close(inherited) }
    unlockFile(lock)
    #expect(throws: Never.self) { unlockFile(try lockFile(at: folder.file("db"))) }
  }
}
