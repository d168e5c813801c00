import EtcdBase
import EtcdWire
import Foundation
import Testing

@testable import EtcdBackend
@testable import EtcdLMDB

/// A store that gets a row index at any size, with rows of one page each.
private final class IndexedStore {
  let folder = TemporaryFolder()
  let engine = LMDBEngine(indexedBytes: 1)
  var path: String { folder.file("db") }
  private(set) var next: Int64 = 2

  func open() throws -> any DurableStore { try engine.open(path: path, unsafeNoSync: true, log: .silent) {} }

  func append(_ count: Int, to store: any DurableStore) {
    for _ in 0..<count {
      let pair = KeyValue(
        key: "key\(next)".bytes, createRevision: next, modRevision: next, version: 1,
        value: "value\(next);".bytes + Bytes(repeating: 7, count: 3_000), lease: next % 3)
      store.appendRow(Revision(main: next), isTombstone: false, record: pair.encoded())
      next += 1
    }
    store.commitAndWait()
  }

  /// Opens the store with a complete index, changes it, and closes it.
  func change(_ body: (any DurableStore) throws -> Void) throws {
    try open().close()
    let store = try open()
    try body(store)
    store.close()
  }

  /// Whether the next start uses the index. Either way it must find the keys, revisions and leases of the rows.
  func startsFromIndex() throws -> Bool {
    let store = try open()
    defer { store.close() }
    var (heads, whole): ([KeyValue?], [KeyValue?]) = ([], [])
    store.scanRowHeads(from: Revision(main: 0)) { _, _, record in
      heads.append(try? KeyValue(decoding: record.span))
      return true
    }
    store.scanRows(from: Revision(main: 0), through: Revision(main: .max)) { _, _, record in
      whole.append(try? KeyValue(decoding: record.span))
      whole[whole.count - 1]?.value = []
      return true
    }
    #expect(heads == whole && !heads.isEmpty)
    return store.hasSkippedValues
  }
}

@Suite struct RowIndexTests {
  private let indexed = IndexedStore()
  private var folder: TemporaryFolder { indexed.folder }

  init() throws {
    try indexed.change { store in
      indexed.append(50, to: store)
      for main in stride(from: Int64(2), to: 30, by: 3) {
        store.deleteRow(Revision(main: main), isTombstone: false)
      }
      indexed.append(50, to: store)
    }
  }

  @Test func `a start reads the index instead of the values, also after a defragmentation`() throws {
    #expect(try indexed.startsFromIndex())
    #expect(try folder.read("db.index").count * 20 < folder.read("db").count)
    try indexed.engine.defragment(path: indexed.path)
    #expect(try indexed.startsFromIndex())
  }

  @Test func `rows that the index has lost are read from the end of the store`() throws {
    let before = try folder.read("db.index")
    try indexed.change { indexed.append(10, to: $0) }
    let torn = try folder.read("db.index").prefix(before.count + 30)
    _ = folder.write(Bytes(torn), "db.index")
    #expect(try indexed.startsFromIndex())
  }

  @Test func `the block of a commit that never happened is dropped`() throws {
    let before = try folder.read("db")
    try indexed.change { store in
      store.deleteRow(Revision(main: 3), isTombstone: false)
      indexed.append(10, to: store)
    }
    _ = folder.write(before, "db")
    #expect(try indexed.startsFromIndex())
    try indexed.change { indexed.append(1, to: $0) }
    #expect(try indexed.startsFromIndex())
  }

  @Test func `an index that has missed a deletion costs one full scan`() throws {
    let before = try folder.read("db.index")
    try indexed.change { $0.deleteRow(Revision(main: 3), isTombstone: false) }
    _ = folder.write(before, "db.index")
    #expect(try !indexed.startsFromIndex())
    #expect(try indexed.startsFromIndex())
  }

  @Test func `no damaged byte of the index changes what a start finds`() throws {
    let intact = try folder.read("db.index")
    for place in stride(from: 0, to: intact.count, by: 97) {
      var damaged = intact
      damaged[place] ^= 0x10
      _ = folder.write(damaged, "db.index")
      _ = try indexed.startsFromIndex()
    }
  }

  @Test func `a damaged value is refused when it is read, and the next start verifies everything`() throws {
    var file = try folder.read("db")
    file[try #require(file.firstRange(of: "value70;".bytes)).upperBound + 5] ^= 1
    _ = folder.write(file, "db")
    let store = try indexed.open()
    store.isolatesDamage = true
    #expect(store.hasSkippedValues && store.takeDamage() == nil)
    #expect(row(store, Revision(main: 70))?.count ?? 0 < 100 && store.damagedReads == 1)
    store.close()
    #expect(throws: BackendError.self) { try indexed.engine.verifyForStart(path: indexed.path, log: .silent) }
  }

  @Test func `an index of mostly obsolete entries is rebuilt while the store is written`() throws {
    try indexed.change { store in
      let deadline = Date() + 30
      var sizes: [Int] = []
      repeat {
        indexed.append(20, to: store)
        for main in indexed.next - 20..<indexed.next {
          store.deleteRow(Revision(main: main), isTombstone: false)
        }
        indexed.append(1, to: store)
        sizes.append(try folder.read("db.index").count)
      } while sizes.last == sizes.max() && Date() < deadline
      #expect(sizes.last != sizes.max())
    }
    #expect(try indexed.startsFromIndex())
  }
}
