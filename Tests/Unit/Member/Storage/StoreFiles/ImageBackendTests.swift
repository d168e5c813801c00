import EtcdBase
import Testing

@testable import EtcdBackend
@testable import EtcdLMDB
@testable import EtcdStoreFiles

struct ImageBackendTests {
  @Test func `a file read as a backend has the rows and pairs of the store made from it`() throws {
    let folder = TemporaryFolder()
    let snapshot = folder.write(GoSnapshot.bytes, "snapshot")
    let store = try LMDBBackend(of: ImportedStore(image: snapshot, path: folder.file("db"))) {}
    defer { store.close() }
    let image = try ImageBackend(SnapshotFile(path: snapshot))
    #expect(image.consistentIndex == store.consistentIndex)
    for bucket in Bucket.allCases where bucket != .key {
      #expect(image.pairs(bucket).map(\.key) == store.pairs(bucket).map(\.key))
      #expect(image.pairs(bucket).map(\.value) == store.pairs(bucket).map(\.value))
    }
    let all = rows(image, from: Revision(main: 0), through: Revision(main: .max))
    #expect(all.count > 5 && all == rows(store, from: Revision(main: 0), through: Revision(main: .max)))
    for row in all {
      #expect(rows(image, from: row, through: row) == [row])
      #expect(image.row(at: row) { _, _ in })
      #expect(rows(image, from: row, through: all[all.count - 1]) == Array(all.drop { $0 < row }))
    }
    #expect(!image.row(at: Revision(main: 1_000_000)) { _, _ in })
  }

  private func rows(_ backend: any Backend, from: Revision, through: Revision) -> [Revision] {
    var found: [Revision] = []
    backend.scanRows(from: from, through: through) { revision, _, _ in
      found.append(revision)
      return true
    }
    return found
  }
}
