import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdWire

/// Reads a copy of a member's own store file.
///
/// LMDB itself would write to the file, and does not check what it reads. A copy may be truncated, or mix pages of
/// different commits if the member was writing meanwhile. So every offset is checked before it is followed, and
/// counts, order and revisions are compared. A bad file gives a `BoltError`, never a trap.
final class LMDBImage: StoreImage {
  private let file: BoltFile
  private let pages: LMDBPages
  private let tables: [Bytes: LMDBTable]
  private var readAhead: ReadAhead = ReadAhead()

  init(_ file: BoltFile) throws(BoltError) {
    self.file = file
    (pages, tables) = try Self.newestState(file.bytes)
  }

  /// The newest complete commit. If the member wrote while the file was copied, that may be the one before the last.
  private static func newestState(
    _ bytes: UnsafeRawBufferPointer
  ) throws(BoltError) -> (LMDBPages, [Bytes: LMDBTable]) {
    var problem = BoltError(page: 0, "neither meta page is valid")
    for meta in LMDBMeta.newestFirst(in: bytes) {
      let pages = LMDBPages(bytes: bytes, pageBytes: meta.pageBytes)
      do throws(BoltError) { return (pages, try checkedTables(pages, meta)) } catch {
        // Well-formed pages with wrong content are damage. Falling back would silently drop the newest writes.
        if error.isOfContent { throw error }
        problem = error
      }
    }
    throw problem
  }

  /// Throws if a later release has written the store. Damage is reported when the image is opened.
  static func checkVersion(_ bytes: UnsafeRawBufferPointer, _ path: String) throws(LaterRelease) {
    if LMDBMeta.isLater(bytes) { throw LaterRelease(path, .store) }
    for meta in LMDBMeta.newestFirst(in: bytes) {
      let pages = LMDBPages(bytes: bytes, pageBytes: meta.pageBytes)
      guard let tables = try? tables(pages, meta.tables), let format = tables["format".bytes],
        let version = try? version(pages, format)
      else { continue }
      return try DiskFormat.store.check(version, path)
    }
  }

  static func isStore(_ bytes: UnsafeRawBufferPointer) -> Bool {
    bytes.count >= 20 && bytes.u32(LMDBPages.headerBytes) == LMDBMeta.magic
  }

  let bucketNames = Bucket.allCases.map { $0.name.bytes }
  var sizeBytes: Int64 { Int64(file.bytes.count) }
  /// The whole file was checked when it was opened.
  func check() {}

  func scan(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    let bucket = Bucket.allCases[bucket]
    let long = bucket == .key ? [] : try longPairs(bucket)
    if long.isEmpty { return try scanTable(bucket.name.bytes, after: after, visit) }
    var pairs = long
    try scanTable(bucket.name.bytes, after: nil) { key, value in
      pairs.append((Bytes(key), Bytes(value)))
      return true
    }
    visitInOrder(pairs, after: after, visit)
  }

  private func longPairs(_ bucket: Bucket) throws(BoltError) -> [(key: Bytes, value: Bytes)] {
    var pairs: [(key: Bytes, value: Bytes)] = []
    var isDamaged = false
    try scanTable(LongKey.table.bytes, after: [bucket.rawValue]) { name, packed in
      guard name.first == bucket.rawValue else { return false }
      isDamaged = !LongKey.isWhole(packed)
      if !isDamaged { pairs.append(LongKey.unpack(packed)) }
      return !isDamaged
    }
    if isDamaged { throw BoltError(page: 0, "a long key that is longer than its pair") }
    return pairs
  }

  private func scanTable(_ name: Bytes, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    guard let table = tables[name] else { return }
    var walk = LMDBWalk(pages, table)
    walk.readAhead = exchange(&readAhead, with: ReadAhead())
    defer { readAhead = walk.readAhead }
    try walk.run(after: after) { (_, key, value) throws(BoltError) in visit(key, value) }
  }

  private static func tables(_ pages: LMDBPages, _ main: LMDBTable) throws(BoltError) -> [Bytes: LMDBTable] {
    var tables: [Bytes: LMDBTable] = [:]
    var walk = LMDBWalk(pages, main)
    try walk.run(after: nil) { (flags, name, value) throws(BoltError) in
      guard flags & LMDBPages.tableFlag != 0, let table = LMDBTable(value) else {
        throw BoltError(page: main.root, "a pair beside the tables")
      }
      tables[Bytes(name)] = table
      return true
    }
    return tables
  }

  /// The tables by name, each checked once.
  private static func checkedTables(
    _ pages: LMDBPages, _ meta: LMDBMeta
  ) throws(BoltError) -> [Bytes: LMDBTable] {
    let tables = try tables(pages, meta.tables)
    guard let format = tables["format".bytes] else { throw BoltError(page: 0, "not a store of this program") }
    _ = try version(pages, format)
    // A later commit may have written its tables to the very page that the meta page names.
    var walk: LMDBWalk = LMDBWalk(pages, format)
    var commit: LMDBFormat = LMDBFormat(transaction: meta.transaction)
    try walk.run(after: nil) { (_, key, value) throws(BoltError) in
      if key.elementsEqual(LMDBSeal.key), let seal: LMDBSeal = LMDBSeal(value),
        seal.transaction > meta.transaction
      {
        throw BoltError(page: meta.tables.root, "of a later commit")
      }
      try commit.read(key, value)
      return true
    }
    var found: StoreChecksums = StoreChecksums()
    for (name, table) in tables { try check(pages, table, named: name, addingTo: &found) }
    try commit.checkSeal(found)
    if let difference: String = commit.checksums.flatMap(found.difference) {
      throw BoltError(content: difference)
    }
    return tables
  }

  /// True of an intact LMDB file that has none of a store's tables.
  static func isOfAnotherProgram(_ pages: LMDBPages, _ meta: LMDBMeta) -> Bool {
    var walk: LMDBWalk = LMDBWalk(pages, meta.tables)
    var isOurs: Bool = meta.tables.entries == 0
    let names: [Bytes] = [LMDBSeal.table.bytes, Bucket.key.name.bytes]
    let walked: Void? = try? walk.run(after: nil) { _, name, _ in
      isOurs = isOurs || names.contains(Bytes(name))
      return true
    }
    return walked != nil && walk.isComplete && !isOurs
  }

  /// See `StoreEngine.lastApplied`. Reads only two small tables, and verifies no checksum.
  static func lastApplied(_ pages: LMDBPages, _ meta: LMDBMeta) throws(BoltError) -> WALSnapshot? {
    let tables: [Bytes: LMDBTable] = try tables(pages, meta.tables)
    func number(_ wanted: Bytes, in name: String) throws(BoltError) -> UInt64 {
      guard let table: LMDBTable = tables[name.bytes] else { return 0 }
      var (walk, number): (LMDBWalk, UInt64) = (LMDBWalk(pages, table), 0)
      try walk.run(after: nil) { _, key, value in
        if key.elementsEqual(wanted) { number = MetaKey.decode(value.span) ?? 0 }
        return true
      }
      return number
    }
    let index: UInt64 = try number(MetaKey.consistentIndex.bytes, in: Bucket.meta.name)
    guard index > (try number(LMDBFormat.importedIndexKey, in: LMDBSeal.table)) else { return nil }
    return WALSnapshot(index: index, term: try number(MetaKey.term.bytes, in: Bucket.meta.name))
  }

  private static func version(_ pages: LMDBPages, _ table: LMDBTable) throws(BoltError) -> UInt64 {
    var version: UInt64?
    var walk = LMDBWalk(pages, table)
    try walk.run(after: nil) { (_, key, value) throws(BoltError) in
      if Bytes(key) == "version".bytes { version = DiskFormat.parsed(Bytes(value)) }
      return true
    }
    guard let version else { throw BoltError(page: 0, "the store has no version") }
    return version
  }

  private static func check(
    _ pages: LMDBPages, _ table: LMDBTable, named name: Bytes, addingTo sums: inout StoreChecksums
  ) throws(BoltError) {
    let bucket: Bucket? = Bucket.allCases.first { $0.name.bytes == name }
    let (isRows, isLong): (Bool, Bool) = (bucket == .key, name == LongKey.table.bytes)
    var walk = LMDBWalk(pages, table)
    var last: UnsafeRawBufferPointer?
    try walk.run(after: nil) { (_, key, value) throws(BoltError) in
      if let last, compareBytes(last, key) >= 0 { throw BoltError(page: table.root, "keys out of order") }
      last = key
      if isRows, !isRow(key, value) { throw BoltError(page: table.root, "a row of another revision") }
      if let bucket { sums.add(bucket, key, value) }
      if isLong { sums.add(StoreChecksums.term(key, value), to: LongKey.bucket(of: key)) }
      return true
    }
    guard walk.isComplete else { throw BoltError(page: table.root, "pages or pairs are missing") }
  }

  /// True if the record names the revision of its row, or is a tombstone.
  static func isRow(_ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer) -> Bool {
    guard let (revision, _) = RevisionKey.decode(key) else { return false }
    var fields = FieldReader(record.span)
    while let field = fields.next() {
      if case .number(3, let modified) = field, modified != UInt64(bitPattern: revision.main) { return false }
    }
    return !fields.isBroken
  }
}
