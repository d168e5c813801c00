import EtcdBackend
import EtcdBase
import EtcdWire
import Foundation
import Testing

@testable import EtcdStoreFiles

@Suite struct StoreCopyTests {
  @Test func `a defragmentation follows the appends and deletions that happen while it copies`() throws {
    let folder = TemporaryFolder()
    let store = try defaultStoreEngine.open(path: folder.file("db"), unsafeNoSync: true, log: .silent) {}
    var (live, next, random): ([Int64], Int64, SeededRandom) = ([], 2, SeededRandom(seed: 3))
    func write(rows: Int) {
      for _ in 0..<rows {
        store.appendRow(Revision(main: next), isTombstone: false, record: Bytes(repeating: 1, count: 9_000))
        live.append(next)
        next += 1
      }
      for place in [live.count - 1, random.below(live.count - 1), 0] {
        store.deleteRow(Revision(main: live.remove(at: place)), isTombstone: false)
      }
      store.put(.lease, "l\(next % 5)".bytes, "\(next)".bytes)
      store.commitAndWait()
    }
    write(rows: 4_000)
    try #require(store.beginDefragment())
    let deadline = Date() + 60
    while store.isDefragmenting, Date() < deadline { write(rows: 4) }
    try #require(store.takeDefragmentResult()).get()
    var found: [Int64] = []
    store.scanRows(from: Revision(main: 0), through: Revision(main: .max)) { revision, _, _ in
      found.append(revision.main)
      return true
    }
    #expect(found == live && store.frozenView().verify() == .intact)
    store.close()
  }
}
