import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdRecovery
import Testing

@Suite struct RecordFilesTests {
  @Test(arguments: 0..<20)
  func `a witness that crashes while it writes its first record can start again`(changes: Int) throws {
    let directory = DataDirectory("/data", isWitness: true)
    let disk = MemoryDisk(directories: [directory.path, directory.member, directory.wal, directory.snap])
    disk.put(directory.wal + "/0000000000000000-0000000000000000.wal", [0])
    disk.changesLeft = changes
    try? RecordFiles(disk, directory).write(CopyRecord(directory: RandomID(1), isNew: false, claim: .unknown))
    #expect(try RecordFiles(disk.afterKill(), directory).mismatch() == nil)
  }
}
