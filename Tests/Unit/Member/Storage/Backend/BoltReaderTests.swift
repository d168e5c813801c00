import EtcdBase
import EtcdChecksums
import Testing

@testable import EtcdBackend

struct BoltReaderTests {
  @Test func `a snapshot of the original shows its buckets and pairs`() throws {
    let reader = try BoltReader(BoltFile(copying: GoSnapshot.bytes))
    try reader.check()
    #expect(reader.bucketNames.map { String(utf8: $0) } == Bucket.allCases.map(\.name))
    #expect(try reader.value(.cluster, Key("clusterVersion")) == "3.4.0".bytes)
    #expect(try reader.value(.auth, Key("authRevision")) == [0, 0, 0, 0, 0, 0, 0, 6])
    #expect(try reader.value(.auth, Key("none")) == nil)
    #expect(try reader.value(.lease, Key("none")) == nil)
    let record = try reader.value(.key, Key(RevisionKey.encode(Revision(main: 3), isTombstone: false)))
    #expect(hex(record ?? []) == "0a03666f6f1002180320022a0462617232")
    let tombstone = try reader.value(.key, Key(RevisionKey.encode(Revision(main: 7), isTombstone: true)))
    #expect(hex(tombstone ?? []) == "0a03612f32")
  }

  @Test func `a walk may begin behind any key, in trees with branches as well`() throws {
    let reader = try BoltReader(BoltFile(copying: try image(of: manyRows(3_000))))
    let place = try #require(reader.bucketNames.firstIndex(of: "key".bytes))
    for main in [0, 1, 2, 57, 1_499, 2_998, 2_999, 3_000] as [Int64] {
      var count = 0
      try reader.scan(place, after: RevisionKey.encode(Revision(main: main), isTombstone: false)) { _, _ in
        count += 1
        return true
      }
      #expect(count == 3_000 - Int(main))
    }
  }

  @Test func `the valid meta page with the greater transaction is taken, and one damaged one is lived with`()
    throws
  {
    var bytes = GoSnapshot.bytes
    #expect(try BoltReader(BoltFile(copying: bytes)).meta.transaction == 22)
    bytes[40] ^= 1
    #expect(try BoltReader(BoltFile(copying: bytes)).meta.transaction == 21)
    bytes[4096 + 40] ^= 1
    #expect(throws: BoltError.self) { try BoltReader(BoltFile(copying: bytes)) }
  }

  @Test func `a cut file is refused by the pages it lacks`() {
    for count in [0, 1, 20, 80, 4095, 4096, 8192, 12_288, 28_671] {
      #expect(throws: BoltError.self) {
        try BoltReader(BoltFile(copying: Bytes(GoSnapshot.bytes.prefix(count))))
      }
    }
  }

  @Test func `a stored list of free pages is read, and a page neither reached nor free is found`() throws {
    for (listed, isRight) in [([6], true), ([], false), ([6, 6], false), ([5, 6], false), ([6, 900], false)] {
      let file = BoltFile(copying: withFreeList(listed.map(UInt64.init)))
      let reader = try BoltReader(file)
      if isRight { try reader.check() } else { #expect(throws: BoltError.self) { try reader.check() } }
    }
  }

  @Test func `a page reached twice is named`() throws {
    let rows = try image(of: manyRows(3_000))
    let reader = try BoltReader(BoltFile(copying: rows))
    try reader.check()
    // The second child of the first branch becomes its first child again.
    var damaged = rows
    let branch = try #require(
      (2..<Int(reader.meta.highWater)).first { rows[$0 * 4096 + 8] == UInt8(BoltPage.branch) })
    let element = branch * 4096 + 16
    damaged.replaceSubrange(element + 24..<element + 32, with: rows[element + 8..<element + 16])
    let broken = try BoltReader(BoltFile(copying: damaged))
    #expect(throws: BoltError.self) { try broken.check() }
  }

  @Test(arguments: [11, 12, 13, 14] as [UInt64])
  func `damage anywhere gives an error or other content, never a trap`(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    let whole = [GoSnapshot.bytes, try image(of: manyRows(900)), withFreeList([6])]
    var errors = 0
    for round in 0..<250 {
      var bytes = whole[round % whole.count]
      for _ in 0...random.below(6) {
        // Half of the changes go to the first bytes of a page, where its structure is.
        let page = 4096 * random.below(bytes.count / 4096)
        let place = random.below(2) == 0 ? page + random.below(120) : random.below(bytes.count)
        bytes[place] = random.below(3) == 0 ? 0xFF : UInt8(random.below(256))
      }
      do {
        let reader = try BoltReader(BoltFile(copying: bytes))
        _ = try? reader.check()
        _ = try SnapshotStatus(of: reader)
      } catch { errors += 1 }
    }
    #expect(errors > 25)
  }

  @Test
  func `numbers at their greatest give errors in the structure of every page, and never a trap elsewhere`()
    throws
  {
    let whole = try image(of: manyRows(900))
    func read(_ places: [Int]) throws {
      var bytes = whole
      for place in places { bytes.replaceSubrange(place..<place + 4, with: [0xFF, 0xFF, 0xFF, 0xFF]) }
      let reader = try BoltReader(BoltFile(copying: bytes))
      try reader.check()
      _ = try SnapshotStatus(of: reader)
    }
    try read([])
    for page in stride(from: 2 * 4096, to: whole.count, by: 4096) {
      // The page's number, its type and count, its overflow, and where the key of its first element lies.
      for field in [0, 4, 8, 12, 20] {
        #expect(throws: BoltError.self, "page \(page / 4096), byte \(field)") { try read([page + field]) }
      }
      // These may be flags, keys or values, which can have any bytes.
      for field in stride(from: 16, to: 96, by: 4) { try? read([page + field]) }
    }
    // One meta page stands in for the other, but both must not be damaged. The checksum covers all their fields.
    for field in stride(from: 16, to: 80, by: 4) where whole[field..<field + 4] != [0xFF, 0xFF, 0xFF, 0xFF] {
      try read([field])
      try read([4096 + field])
      #expect(throws: BoltError.self, "byte \(field) of the meta pages") { try read([field, 4096 + field]) }
    }
  }

  /// The original's image with pages 2 to 5 in use and page 6 free. The list is on page 7.
  private func withFreeList(_ free: [UInt64]) -> Bytes {
    var list = Bytes()
    list.append(u64: 7)
    list.append(u16: BoltPage.freeList)
    list.append(u16: UInt16(free.count))
    list.append(u32: 0)
    for page in [3, 4] + free { list.append(u64: page) }
    list[10] = UInt8(free.count + 2)
    list += Bytes(repeating: 0, count: 4096 - list.count)
    var meta = BoltMeta(pageBytes: 4096, root: 2, highWater: 8, transaction: 30)
    meta.freeList = 7
    return meta.page(number: 0) + GoSnapshot.bytes[4096..<7 * 4096] + list
  }
}

func manyRows(_ count: Int) -> MemoryBackend {
  let store = MemoryBackend()
  for main in 1...count {
    store.appendRow(
      Revision(main: Int64(main)), isTombstone: false,
      record: Bytes("record \(main)".utf8) + Bytes(repeating: 7, count: 90))
  }
  store.put(.cluster, "clusterVersion".bytes, "3.4.0".bytes)
  store.commitAndWait()
  return store
}

func image(of store: any Backend) throws -> Bytes {
  let writer = SnapshotWriter(store.frozenView())
  var image = Bytes()
  while let chunk = try writer.nextChunk() { image += chunk }
  return image
}
