import EtcdBase
import EtcdChecksums
import EtcdMemoryStore
import Testing

@testable import EtcdBackend

struct BoltRevisionScannerTests {
  private func revision(of image: Bytes, chunkBytes: Int = 1_000) -> Int64 {
    var scanner = BoltRevisionScanner()
    for start in stride(from: 0, to: image.count, by: chunkBytes) {
      scanner.append(Bytes(image[start..<min(start + chunkBytes, image.count)]))
    }
    return scanner.revision
  }

  @Test(arguments: [1, 2, 9, 300, 5_000])
  func `the revision is that of the last row, for every size of store`(count: Int) throws {
    #expect(revision(of: try image(of: manyRows(count))) == Int64(count))
  }

  @Test(arguments: [7, 4_096, 1_000_000])
  func `a snapshot of Go etcd gives its revision in chunks of any size`(chunkBytes: Int) {
    #expect(revision(of: GoSnapshot.bytes, chunkBytes: chunkBytes) == GoSnapshot.revision)
  }

  @Test func `a last row that spans several pages counts`() throws {
    let store = manyRows(300)
    store.appendRow(Revision(main: 301), isTombstone: false, record: Bytes(repeating: 1, count: 30_000))
    store.commitAndWait()
    #expect(revision(of: try image(of: store)) == 301)
  }

  @Test func `a compaction counts, and a user whose name looks like a revision does not`() throws {
    let store = manyRows(3)
    store.put(.meta, "scheduledCompactRev".bytes, RevisionKey.encode(Revision(main: 8), isTombstone: false))
    store.put(.authUsers, "abcdefgh_abcdefgh".bytes, Bytes(repeating: 1, count: 5_000))
    store.commitAndWait()
    #expect(revision(of: try image(of: store)) == 8)
  }

  @Test func `pages that the root does not reach do not count`() throws {
    var mixed: Bytes = try image(of: manyRows(5_000))
    let store = manyRows(3)
    let small: Bytes = try image(of: store)
    var meta: BoltMeta = try #require(small.withUnsafeBytes(BoltReader.newestMeta))
    meta.highWater = UInt64(mixed.count) / UInt64(meta.pageBytes)
    mixed.replaceSubrange(..<small.count, with: small)
    mixed.replaceSubrange(..<(2 * Int(meta.pageBytes)), with: meta.page(number: 0) + meta.page(number: 1))
    #expect(revision(of: mixed) == 3)
  }
}
