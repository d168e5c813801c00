import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdPlatform
import Glibc
import Testing

@testable import EtcdBackend
@testable import EtcdLMDB

/// `aged_stores.py` measures the scans of a whole member.
@Suite struct ReadAheadTests {
  private let folder: TemporaryFolder = TemporaryFolder()

  private func fill(rows: Int, bytes: (Int) -> Int) throws {
    let store = try openStore(folder.file("db"))
    for row in 1...rows {
      store.appendRow(
        Revision(main: Int64(row)), isTombstone: false, record: Bytes(repeating: 7, count: bytes(row)))
    }
    store.close()
  }

  @Test func `a scan of sizes does not read the values`() throws {
    try fill(rows: 8_000) { _ in 4_000 }
    let descriptor = open(folder.file("db"), O_RDONLY)
    posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
    close(descriptor)
    let view = try LMDBView(LMDBEnvironment(path: folder.file("db"), unsafeNoSync: true))
    var (bytes, blocks) = (0, 0)
    view.scanSizes(.key, after: nil) { _, value in
      bytes += value.count
      // The first faults read as much as the device is configured to.
      if bytes == 4_000_000 { blocks = rusage.ofCallingThread.ru_inblock }
      return true
    }
    #expect(bytes == 32_000_000)
    #expect((rusage.ofCallingThread.ru_inblock - blocks) * 512 < bytes / 3)
  }

  @Test func `a scout covers every row, and stops at any damage`() throws {
    let length: (Int) -> Int = { $0 % 10 == 0 ? 5_000 : 300 }
    try fill(rows: 200, bytes: length)
    var file = try folder.read("db")
    try file.withUnsafeMutableBytes { bytes in
      let meta = try LMDBAudit.newestMeta(in: UnsafeRawBufferPointer(bytes))
      let pages = LMDBPages(bytes: UnsafeRawBufferPointer(bytes), pageBytes: meta.pageBytes)
      let tree = RowTree(try #require(try LMDBAudit.readWithoutRows(pages, meta).rows), in: pages)
      func covered() -> Int {
        let key = RevisionKey.encode(Revision(main: 50), isTombstone: false)
        let scout = key.withUnsafeBytes { TreeScout(tree, after: $0, readsValues: true) }
        var total = 0
        while scout.isDue {
          scout.requestBatch()
          total += exchange(&scout.leadBytes, with: 0)
        }
        return total
      }
      let weights = (51...200).map { TreeScout.weight(keyBytes: 17, valueBytes: length($0), readsValues: true) }
      #expect(covered() == weights.reduce(0, +))
      var random = SeededRandom(seed: 1)
      for _ in 0..<1_000 {
        // Headers are at the start of a page, and elements at its end.
        let place = (2 + random.below(pages.count - 2)) * pages.pageBytes + random.below(100) - 60
        bytes[place] ^= 0xFF
        _ = covered()
        bytes[place] ^= 0xFF
      }
    }
  }
}
