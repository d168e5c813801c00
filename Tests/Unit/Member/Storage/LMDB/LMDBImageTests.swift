import EtcdBase
import EtcdWire
import Testing

@testable import EtcdBackend
@testable import EtcdDisk
@testable import EtcdLMDB
@testable import EtcdStoreFiles

/// A store of ours, read as a file without LMDB.
struct LMDBImageTests {
  private func row(_ main: Int64, _ bytes: Int) -> Bytes {
    KeyValue(
      key: "k\(main)".bytes, createRevision: main, modRevision: main, version: 1,
      value: Bytes(repeating: 7, count: bytes)
    )
    .encoded()
  }

  /// Small and large rows, a tombstone and a long key: more than one page on two levels.
  private func filled(_ path: String) throws -> LMDBBackend {
    let store = try openStore(path)
    for main in 1...600 as ClosedRange<Int64> {
      store.appendRow(Revision(main: main), isTombstone: false, record: row(main, main % 50 == 0 ? 20_000 : 90))
    }
    store.appendRow(Revision(main: 601), isTombstone: true, record: KeyValue(key: "k1".bytes).encoded())
    for name in [Bytes(repeating: 65, count: 2_000), "root".bytes] {
      store.put(.authUsers, name, AuthUser(name: name).encoded())
    }
    store.consistentIndex = 605
    store.commitAndWait()
    return store
  }

  private func pairs(_ image: any StoreImage) throws -> [String: [[Bytes]]] {
    var all: [String: [[Bytes]]] = [:]
    for (place, name) in image.bucketNames.enumerated() {
      var found: [[Bytes]] = []
      // In slices, as a writer reads them.
      var after: Bytes?
      var goesOn = true
      while goesOn {
        var count = 0
        try image.scan(place, after: after) { key, value in
          found.append([Bytes(key), Bytes(value)])
          count += 1
          return count < 7
        }
        goesOn = count == 7
        after = found.last?[0]
      }
      all[String(utf8: name)] = found
    }
    return all
  }

  @Test func `a copy of a member's file is restored like a snapshot`() throws {
    let folder = TemporaryFolder()
    let store = try filled(folder.file("db"))
    let expected = content(of: store.frozenView())
    #expect(throws: SnapshotError.inUse(path: folder.file("db"))) { try SnapshotFile(path: folder.file("db")) }
    store.close()
    let file = try SnapshotFile(path: folder.write(folder.read("db"), "copy"))
    #expect(try pairs(file.image) == expected)
    #expect(!file.hasDigest)
    #expect(try file.consistentIndex() == 605)
    #expect(try file.status().revision == 601)
    try file.restore(to: folder.file("restored"), consistentIndex: 1)
    let restored = try openStore(folder.file("restored"))
    #expect(content(of: restored.frozenView())["key"] == expected["key"])
    restored.close()
  }

  @Test func `a copy made while the member went on writing is one moment, or refused`() throws {
    let folder = TemporaryFolder()
    let store = try filled(folder.file("db"))
    // The two commits in a file.
    var moments = [content(of: store.frozenView())["key"]]
    store.appendRow(Revision(main: 602), isTombstone: false, record: row(602, 90))
    store.commitAndWait()
    moments.append(content(of: store.frozenView())["key"])
    let before = try folder.read("db")
    for main in 603...900 as ClosedRange<Int64> {
      store.appendRow(Revision(main: main), isTombstone: false, record: row(main, 300))
      store.deleteRow(Revision(main: main - 600), isTombstone: false)
      if main % 20 == 0 { store.commitAndWait() }
    }
    store.close()
    let after = try folder.read("db")
    var whole = 0
    // The first pages are older than the rest, depending on how far the copy was when the member wrote.
    for cut in stride(from: 2, to: before.count / 4096, by: 3) {
      let mixed = folder.write(Bytes(before[..<(cut * 4096)]) + after[(cut * 4096)...], "mixed")
      guard let file = try? SnapshotFile(path: mixed) else { continue }
      whole += 1
      let rows = try pairs(file.image)["key"]
      #expect(moments.contains(rows), "a mixture passed for a store, cut at page \(cut)")
    }
    #expect(whole < before.count / 4096 / 3)
  }

  private func passesAudit(_ bytes: Bytes) -> Bool {
    bytes.withUnsafeBytes { file in
      guard let meta: LMDBMeta = try? LMDBAudit.newestMeta(in: file) else { return false }
      return (try? LMDBAudit.check(LMDBPages(bytes: file, pageBytes: meta.pageBytes), meta)) != nil
    }
  }

  @Test func `a store passes its audit after each commit, and after a defragmentation`() throws {
    let folder: TemporaryFolder = TemporaryFolder()
    let store: LMDBBackend = try filled(folder.file("db"))
    var random: SeededRandom = SeededRandom(seed: 3)
    for main in 602...800 as ClosedRange<Int64> {
      store.appendRow(Revision(main: main), isTombstone: false, record: row(main, random.below(9_000)))
      store.deleteRow(Revision(main: Int64(random.below(600))), isTombstone: false)
      let name: Bytes = Bytes(repeating: UInt8(random.below(4)), count: random.below(2) == 0 ? 8 : 2_000)
      if random.below(3) == 0 {
        store.delete(.authUsers, name)
      } else {
        store.put(.authUsers, name, Bytes(repeating: 1, count: random.below(9_000)))
      }
      guard main % 10 == 0 else { continue }
      store.commitAndWait()
      #expect(passesAudit(try folder.read("db")), "at revision \(main)")
      #expect(store.frozenView().verify() == .intact)
    }
    store.close()
    try defaultStoreEngine.defragment(path: folder.file("db"))
    #expect(passesAudit(try folder.read("db")))
  }

  @Test func `a changed byte fails the audit, unless it changes nothing`() throws {
    let folder: TemporaryFolder = TemporaryFolder()
    try filled(folder.file("db")).close()
    let whole: Bytes = try folder.read("db")
    let expected: [String: [[Bytes]]] = try pairs(LMDBImage(BoltFile(copying: whole)))
    var random: SeededRandom = SeededRandom(seed: 7)
    var refusals: Int = 0
    for _ in 0..<100 {
      var bytes: Bytes = whole
      let place: Int = 4096 * (2 + random.below(bytes.count / 4096 - 2)) + random.below(24)
      bytes[place] ^= 1 << random.below(8)
      guard passesAudit(bytes) else {
        refusals += 1
        continue
      }
      let found: [String: [[Bytes]]] = try pairs(LMDBImage(BoltFile(copying: bytes)))
      #expect(found == expected, "byte \(place)")
    }
    #expect(refusals > 0)
  }

  @Test func `the seal shows a changed user, also after that user was written again`() throws {
    let folder: TemporaryFolder = TemporaryFolder()
    let store: LMDBBackend = try filled(folder.file("db"))
    store.put(.authUsers, "ann".bytes, Bytes(repeating: 0xA7, count: 16))
    store.commitAndWait()
    let bytes: Bytes = try folder.read("db")
    #expect(passesAudit(bytes))
    let place: Int = try #require(bytes.indices.first { bytes[$0...].starts(with: [0xA7, 0xA7, 0xA7, 0xA7]) })
    let file: any DiskFile = try SystemDisk().open(folder.file("db"), .write)
    defer { file.close() }
    try file.write([0], at: place)
    #expect(!passesAudit(try folder.read("db")))
    store.put(.authUsers, "ann".bytes, [1])
    store.close()
    #expect(!passesAudit(try folder.read("db")))
  }

  @Test func `no changed byte and no length makes the reader trap or turn in circles`() throws {
    let folder = TemporaryFolder()
    try filled(folder.file("db")).close()
    let whole = try folder.read("db")
    var random = SeededRandom(seed: 5)
    for round in 0..<150 {
      var bytes = whole
      for _ in 0..<(1 + random.below(4)) {
        let page = 4096 * random.below(bytes.count / 4096)
        bytes[page + random.below(random.below(2) == 0 ? 200 : 4096)] =
          random.below(3) == 0 ? 0xFF : UInt8(random.below(256))
      }
      if round % 5 == 0 { bytes.removeLast(random.below(bytes.count)) }
      if bytes.isEmpty { continue }
      guard let image = try? LMDBImage(BoltFile(copying: bytes)) else { continue }
      _ = try? pairs(image)
    }
  }
}
