import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import Testing

@Suite struct RecordFileTests {
  let disk: MemoryDisk = MemoryDisk()

  @Test func `both formats have the bytes that earlier releases read`() throws {
    try RecordFile(disk, in: "/data", "a").write(.number("123456789"))
    try RecordFile(disk, in: "/data", "b", format: .plain).write(.number("123456789"))
    #expect(try disk.contents(of: "/data/a") == "{\"record\":123456789,\"crc\":3808858755}\n".bytes)
    #expect(try disk.contents(of: "/data/b") == "123456789\n".bytes)
  }

  @Test func `a changed record is not read`() throws {
    try disk.write("{\"record\":123456780,\"crc\":3808858755}\n".bytes, to: "/data/a")
    #expect(RecordFile(disk, in: "/data", "a").read() == nil)
  }
}
