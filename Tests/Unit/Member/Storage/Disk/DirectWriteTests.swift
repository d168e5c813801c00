import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL
import Glibc
import Testing

/// These tests pass on any file system, and cover direct writes on ext4 and XFS.
@Suite struct DirectWriteTests {
  let place = TemporaryDirectory()
  let disk = SystemDisk()
  var path: String { place.path + "/log" }

  @discardableResult
  private func append(_ bytes: Bytes, to file: any DiskFile, at offset: Int) throws -> Bool {
    try bytes.withUnsafeBytes { try file.append($0, at: offset) }
  }

  @Test(arguments: [0, 100, 4_096])
  func `appends of any size leave their bytes, followed by zeros`(start: Int) throws {
    let file = try disk.open(path, .create)
    var content = Bytes(repeating: 255, count: start)
    try file.write(content, at: 0)
    let size = 3_000_100
    try file.preallocate(to: size)
    // The last ones exceed the preallocated space.
    let lengths = [1, 4_095, 4_096, 4_097, 8, 2_500_000, 8, 470_000, 2_000, 30_000, 8]
    for (number, length) in lengths.enumerated() {
      let bytes = Bytes(repeating: UInt8(number + 1), count: length)
      try append(bytes, to: file, at: content.count)
      content += bytes
      let found = number == 3 ? try file.readAll() : try disk.contents(of: path)
      let order = compareBytes(found, content + Bytes(repeating: 0, count: max(0, size - content.count)))
      #expect(order == 0, "after append \(number)")
    }
  }

  @Test func `a reader of the same file sees every completed append`() throws {
    let file = try disk.open(path, .create)
    try file.preallocate(to: 1 << 20)
    let isDone = AtomicFlag()
    let other = Thread(name: "reader") { [disk, path] in
      for _ in 0..<10_000 where !isDone.isRaised { _ = try? disk.contents(of: path) }
    }
    defer {
      isDone.raise()
      other.join()
    }
    let reader = try disk.open(path, .read)
    for number in 0..<200 {
      let bytes = Bytes(repeating: UInt8(number + 1), count: 3_000)
      try append(bytes, to: file, at: number * bytes.count)
      try file.syncData()
      var found = Bytes(repeating: 0, count: bytes.count)
      _ = try found.withUnsafeMutableBytes { try reader.read(into: $0, at: number * bytes.count) }
      try #require(compareBytes(found, bytes) == 0)
    }
  }

  @Test func `the time of a direct write counts toward the fsync latency`() throws {
    let file = try disk.open(path, .create)
    try file.preallocate(to: 4_096)
    let isDirect = try append([1], to: file, at: 0)
    var (options, clock) = (smallFiles(1 << 20), Instant(nanoseconds: 0))
    options.now = {
      clock = clock + .seconds(1)
      return clock
    }
    let wal = try WAL.create(disk, in: place.path + "/wal", metadata: metadataA, options: options)
    let work = try wal.append([entry(1, "a")])
    #expect(work.syncs == 1 && work.syncTime == .seconds(isDirect ? 2 : 1) && work.slowestSync == work.syncTime)
  }
}
