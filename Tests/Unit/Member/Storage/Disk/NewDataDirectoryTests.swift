import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdWAL
import EtcdWire
import Testing

@Suite struct NewDataDirectoryTests {
  let disk = MemoryDisk()

  private func make(_ target: DataDirectory) throws -> NewDataDirectory {
    let made = try NewDataDirectory(disk, target)
    disk.put(made.snap + "/db", [1, 2, 3])
    try WAL.create(disk, in: made.wal, metadata: metadataA, options: smallFiles()).close()
    return made
  }

  @Test(arguments: [nil, "/fast/wal"])
  func `nothing has its name before the end`(wal: String?) throws {
    let target = DataDirectory("/data", wal: wal)
    let made = try make(target)
    #expect(!disk.hasWAL(in: target.wal))
    #expect(try !disk.exists(target.member))
    #expect(try target.use(disk) == .nothing)
    try made.install()
    #expect(disk.hasWAL(in: target.wal) && disk.bytes(of: target.snap + "/db") == [1, 2, 3])
    #expect(try disk.names(in: "/data") == ["member"])
    #expect(try disk.names(in: target.wal) == ["0000000000000000-0000000000000000.wal"])
  }

  @Test func `what an interruption leaves counts as nothing and is removed by the next attempt`() throws {
    let target = DataDirectory("/data", wal: "/fast/wal")
    disk.put("/data/lost+found/x", [])
    _ = try make(target)
    #expect(try NewDataDirectory.leftover(disk, target) == "/data/member.part")
    #expect(try NewDataDirectory.isFree(disk, "/data") && NewDataDirectory.isFree(disk, "/fast/wal"))
    try make(target).install()
    #expect(try NewDataDirectory.leftover(disk, target) == nil)
    #expect(try disk.names(in: "/data") == ["lost+found", "member"])
    #expect(try !NewDataDirectory.isFree(disk, "/data") && !NewDataDirectory.isFree(disk, "/fast/wal"))
  }
}
