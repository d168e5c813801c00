import EtcdBackend
import EtcdBase
import Testing

/// When rows are read one after another, the cursor moves to the next one instead of searching. All results must be
/// the same.
@Suite struct BackendNeighbourTests {
  @Test func `rows read in order are those that a search finds, holes and tombstones included`() throws {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    var expected: [Revision: Bytes] = [:]
    for main in Int64(2)...40 where main % 7 != 0 {
      for sub in Int64(0)...(main % 4) {
        let revision = Revision(main: main, sub: sub)
        let isTombstone = (main + sub) % 5 == 0
        expected[revision] = "row \(main).\(sub)".bytes + [isTombstone ? 1 : 0]  // as `row` answers
        store.appendRow(revision, isTombstone: isTombstone, record: "row \(main).\(sub)".bytes)
      }
    }
    store.commitAndWait()
    for main in stride(from: Int64(3), through: 40, by: 3) {
      let gone = Revision(main: main, sub: 0)
      store.deleteRow(gone, isTombstone: main % 5 == 0)
      expected[gone] = nil
    }
    store.commitAndWait()
    store.endTurn()
    for _ in 0..<2 {
      for main in Int64(1)...42 {
        for sub in Int64(0)...4 {
          let revision = Revision(main: main, sub: sub)
          #expect(row(store, revision) == expected[revision], "at \(revision)")
        }
      }
      store.endTurn()
    }
    // The cursor only moves from the last row that was read. A scan between two reads must not affect the second.
    #expect(row(store, Revision(main: 4, sub: 0)) == expected[Revision(main: 4, sub: 0)])
    _ = rows(of: store, from: Revision(main: 30), through: Revision(main: 33))
    #expect(row(store, Revision(main: 5, sub: 0)) == expected[Revision(main: 5, sub: 0)])
    store.close()
  }

  @Test func `a scan goes on where it was when its visitor has read other rows`() throws {
    let folder = TemporaryFolder()
    let store = try openStore(folder.file("db"))
    for main in 1...9 as ClosedRange<Int64> {
      store.appendRow(Revision(main: main), isTombstone: main % 3 == 0, record: [UInt8(main)])
    }
    store.commitAndWait()
    var seen: [Int64] = []
    store.scanRows(from: Revision(main: 1), through: Revision(main: .max)) { revision, _, _ in
      seen.append(revision.main)
      for main in 1...9 as ClosedRange<Int64> {
        #expect(row(store, Revision(main: main)) == [UInt8(main), main % 3 == 0 ? 1 : 0])
      }
      return seen.count < 20
    }
    #expect(seen == Array(1...9))
    store.close()
  }
}
