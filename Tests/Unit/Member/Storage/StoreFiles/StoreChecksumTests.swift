import EtcdBase
import EtcdChecksums
import EtcdWire
import Glibc
import Testing

@testable import EtcdBackend
@testable import EtcdDisk
@testable import EtcdStoreFiles

/// A store with the rows 1 to 300, which detects changes of its file.
struct StoreChecksumTests {
  private let folder: TemporaryFolder = TemporaryFolder()
  private var path: String { folder.file("db") }

  private func record(_ main: Int64) -> Bytes {
    KeyValue(
      key: "key-\(main)-".bytes, createRevision: main, modRevision: main, version: 1,
      value: "value-\(main)-".bytes + Bytes(repeating: 7, count: 100)
    ).encoded()
  }

  private func open() throws -> any DurableStore {
    try defaultStoreEngine.open(path: path, unsafeNoSync: true, log: .silent) {}
  }

  private func filled() throws -> any DurableStore {
    let store: any DurableStore = try open()
    for main in 1...300 as ClosedRange<Int64> {
      store.appendRow(Revision(main: main), isTombstone: false, record: record(main))
    }
    store.put(.authUsers, Bytes(repeating: 65, count: 2_000), "long-user".bytes)
    store.consistentIndex = 305
    store.commitAndWait()
    store.isolatesDamage = true
    return store
  }

  private func overwrite(_ bytes: Bytes, at offset: Int) throws {
    let file: any DiskFile = try SystemDisk().open(path, .write)
    defer { file.close() }
    try file.write(bytes, at: offset)
  }

  private func flip(_ text: String) throws {
    let content: Bytes = try folder.read("db")
    let places: [Range<Int>] = content.ranges(of: text.bytes)
    try #require(!places.isEmpty)
    for place in places { try overwrite([content[place.lowerBound] ^ 1], at: place.lowerBound) }
  }

  /// The revisions whose rows a scan does not return as they were written.
  private func refusedRows(_ store: any DurableStore) -> [Int64] {
    var (refused, reads, count): ([Int64], Int, Int) = ([], store.damagedReads, 0)
    store.scanRows(from: Revision(main: 1), through: Revision(main: .max)) { revision, _, found in
      count += 1
      if store.damagedReads == reads {
        #expect(Bytes(found) == record(revision.main))
      } else {
        #expect(record(revision.main).starts(with: found) && found.count < 30)
        refused.append(revision.main)
      }
      reads = store.damagedReads
      return true
    }
    #expect(count == 300)
    return refused
  }

  private func image(_ writer: SnapshotWriter) throws -> Bytes {
    var image: Bytes = []
    while let chunk: Bytes = try writer.nextChunk(bytes: 4_096) { image += chunk }
    return image
  }

  @Test(arguments: ["value-120-", "key-120-"])
  func `a running store refuses a changed row, and serves the others`(text: String) throws {
    let store: any DurableStore = try filled()
    #expect(store.frozenView().verify() == .intact && store.takeDamage() == nil)
    try flip(text)
    #expect(store.frozenView().verify() == .damaged(rule: "checksum mismatch in its keys"))
    #expect(refusedRows(store) == [120])
    #expect(store.takeDamage()?.contains("revision 120") == true)
  }

  @Test func `rows on a zeroed page are refused, and other pages stay readable`() throws {
    let store: any DurableStore = try filled()
    let place: Int = try #require(try folder.read("db").firstRange(of: "value-120-".bytes)).lowerBound
    try overwrite(Bytes(repeating: 0, count: 4_096), at: place / 4_096 * 4_096)
    let before: Int = store.damagedReads
    #expect(row(store, Revision(main: 120)) == [0] && store.damagedReads == before + 1)
    #expect(row(store, Revision(main: 300)) == record(300) + [0])
    #expect(store.frozenView().verify() != .intact)
  }

  @Test func `a start names the row with a changed value, and a commit does not hide it`() throws {
    try filled().close()
    try flip("value-120-")
    for index in [306, 307] as [UInt64] {
      #expect(throws: BackendError.self) { try defaultStoreEngine.verify(path: path) }
      let store: any DurableStore = try open()
      #expect(store.takeDamage() != nil)
      #expect(refusedRows(store) == [120])
      store.consistentIndex = index
      store.close()
    }
  }

  @Test(arguments: [false, true])
  func `the store is intact again once the damaged row is compacted away`(restarts: Bool) throws {
    var store: any DurableStore = try filled()
    try flip("value-120-")
    if restarts {
      store.close()
      store = try open()
    }
    store.deleteRow(Revision(main: 120), isTombstone: false)
    store.close()
    try defaultStoreEngine.verify(path: path)
  }

  @Test(arguments: ["key-120-", "long-user", "consistent_index", "sums"])
  func `a start refuses damage that is not confined to values`(text: String) throws {
    try filled().close()
    try flip(text)
    #expect { _ = try open() } throws: { if case BackendError.damaged = $0 { true } else { false } }
  }

  @Test func `no copy is made of a damaged store`() throws {
    let store: any DurableStore = try filled()
    try flip("value-120-")
    #expect(throws: BoltError.self) { try image(SnapshotWriter(store.frozenView())) }
    #expect(store.takeDamage() != nil)
    #expect(store.beginDefragment())
    while store.isDefragmenting {
      usleep(1_000)
      store.reapCommit()
    }
    #expect(throws: BackendError.self) { try store.takeDefragmentResult()?.get() }
    store.close()
    #expect(throws: BackendError.self) { try defaultStoreEngine.defragment(path: path) }
    #expect(throws: SnapshotError.self) {
      try SnapshotFile(path: path).restore(to: folder.file("new"), consistentIndex: 1)
    }
  }

  @Test func `a transfer fails if the store is damaged after it was measured`() throws {
    let store: any DurableStore = try filled()
    let writer: SnapshotWriter = SnapshotWriter(store.frozenView())
    #expect(try writer.count())
    try flip("value-120-")
    #expect(throws: BoltError.self) { try image(writer) }
  }

  @Test func `a receiver detects a changed byte in the store or in the raft snapshot`() throws {
    let store: any DurableStore = try filled()
    let snapshot: RaftSnapshot = RaftSnapshot(data: [1, 2], metadata: SnapshotMetadata(index: 305, term: 2))
    var sent: Bytes = try image(SnapshotWriter(store.frozenView(), sentWith: snapshot))
    let intact: BoltReader = try BoltReader(BoltFile(copying: sent))
    try intact.check()
    try intact.checkStamp(of: snapshot)
    #expect(throws: BoltError.self) {
      try intact.checkStamp(of: RaftSnapshot(data: [1, 3], metadata: snapshot.metadata))
    }
    sent[try #require(sent.firstRange(of: "value-120-".bytes)).lowerBound] ^= 1
    #expect(throws: BackendError.self) {
      try defaultStoreEngine.stage(
        image: folder.write(sent, "received"), path: folder.file("new"), unsafeNoSync: true)
    }
  }

  @Test func `only entries that were applied here must be in the log`() throws {
    let store: any DurableStore = try filled()
    let received: String = folder.write(try image(SnapshotWriter(store.frozenView())), "received")
    store.close()
    #expect(defaultStoreEngine.lastApplied(path: path).index == 305)
    try defaultStoreEngine.stage(image: received, path: path, unsafeNoSync: true).install()
    #expect(defaultStoreEngine.lastApplied(path: path).index == 0)
  }

  @Test func `the table of rows agrees with a sorted list`() {
    var random: SeededRandom = SeededRandom(seed: 5)
    var (model, last): ([Revision], Revision) = ([], Revision(main: 0))
    let table: RowTable = RowTable()
    for step in 0..<12_000 {
      if step / 3_000 % 2 == 0 || random.below(10) == 0 {
        let leap: Int64 = random.below(500) == 0 ? 1 << 33 : Int64(random.below(3))
        last = leap == 0 ? Revision(main: last.main, sub: last.sub + 1) : Revision(main: last.main + leap)
        table.append(Bytes().withUnsafeBytes { RowChecksum($0, isTombstone: false) }, at: last)
        model.append(last)
      } else if !model.isEmpty {
        let place: Int = random.below(model.count)
        let gone: Revision = model.remove(at: place)
        #expect(table.remove(at: gone) != nil && table.checksum(at: gone) == nil)
        #expect(table.first(from: gone).map(table.revision) == (place < model.count ? model[place] : nil))
      }
    }
    #expect(model.allSatisfy { table.checksum(at: $0) != nil })
    var (all, next): ([Revision], RowTable.Position?) = ([], table.first(from: Revision(main: 0)))
    while let position: RowTable.Position = next {
      all.append(table.revision(at: position))
      next = table.next(after: position)
    }
    #expect(all == model)
  }
}
