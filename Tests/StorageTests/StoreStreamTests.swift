import EtcdBase
import EtcdWire
import Foundation
import Testing

@testable import EtcdStorage

@Suite struct StoreStreamTests {
  private let source = TemporaryFolder()
  private let target = TemporaryFolder()
  private let snapshot = RaftSnapshot(data: "tree".bytes, metadata: SnapshotMetadata(index: 9, term: 2))
  private let view: any FrozenView
  private var parts: [Bytes] = []

  init() throws {
    let store = try openStore(source.file("db"))
    for main in Int64(2)..<200 {
      let pair = KeyValue(
        key: "k\(main)".bytes, modRevision: main, value: Bytes(repeating: 3, count: Int(main) * 40))
      store.appendRow(Revision(main: main), isTombstone: main % 9 == 0, record: pair.encoded())
    }
    store.put(.members, Bytes(repeating: 65, count: 900), "a long key".bytes)
    store.consistentIndex = 9
    store.commitAndWait()
    view = store.frozenView()
    store.close()
    let writer = StoreStreamWriter(view, sentWith: snapshot, partBytes: 100_000)
    while let part = try writer.nextPart() { parts.append(part) }
  }

  private func receive(_ parts: [Bytes], with snapshot: RaftSnapshot? = nil) throws -> Bool {
    let store = try defaultStoreEngine.receive(
      at: target.file("part"), finalPath: target.file("part"), sentWith: snapshot ?? self.snapshot,
      unsafeNoSync: true)
    return try parts.map(store.add).last == true
  }

  @Test func `a received store is written once, and installed by a rename`() throws {
    #expect(try parts.count > 8 && receive(parts))
    #expect(target.names == ["part"])
    _ = try defaultStoreEngine.stage(image: target.file("part"), path: target.file("db"), unsafeNoSync: true)
    #expect(target.names.contains("part"), "the WAL may depend on a store that was not installed")
    let staged = try defaultStoreEngine.stage(
      image: target.file("part"), path: target.file("db"), unsafeNoSync: true)
    let store = try staged.open {}
    try staged.install()
    #expect(content(of: store.frozenView()) == content(of: view) && store.consistentIndex == 9)
    #expect(target.names == ["db", "db-lock"] && store.frozenView().verify() == .intact)
    store.close()
  }

  @Test func `an incomplete or changed stream leaves no file`() throws {
    #expect(try !receive(parts.dropLast()) && target.names == [])
    var random = SeededRandom(seed: 1)
    var streams: [[Bytes]] = [
      Array(parts.dropFirst()), Array(parts.prefix(2) + parts.dropFirst()), [[]], [[77]], [[255]],
    ]
    for part in parts.indices {
      for place in [0, 1, 5, random.below(parts[part].count)] {
        streams.append(parts)
        streams[streams.count - 1][part][place] ^= 4
      }
    }
    for stream in streams {
      #expect(throws: BackendError.self) { try receive(stream) }
      #expect(target.names == [])
    }
    #expect(throws: BackendError.self) { try receive(parts, with: RaftSnapshot(data: "other".bytes)) }
  }
}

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
