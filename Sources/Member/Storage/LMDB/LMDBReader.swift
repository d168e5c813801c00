import CEtcdLMDB
import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import Glibc
import Synchronization

/// A read transaction with a cursor on the key table. Resetting and renewing it costs a sixth of a microsecond. Used
/// by one thread at a time, except after `prepareForSharing`.
///
/// If LMDB cannot read (a damaged page, for example), it reports damage: any result could be wrong. Only
/// scans end silently, because their callers compare checksums.
final class LMDBReader {
  let environment: LMDBEnvironment
  private(set) var handle: OpaquePointer
  private var rows: OpaquePointer
  private var isResting = false
  private let failure: Mutex<String?> = Mutex(nil)
  var scanFailure: String? { failure.withLock { $0 } }

  init(_ environment: LMDBEnvironment) throws(BackendError) {
    self.environment = environment
    (handle, rows) = try environment.begin(MDB_RDONLY, "read")
    Self.count.add(1, ordering: .relaxed)
  }

  /// Number of readers in this process, for metrics.
  static let count = Atomic(0)

  deinit {
    Self.count.subtract(1, ordering: .relaxed)
    mdb_cursor_close(rows)
    mdb_txn_abort(handle)
  }

  /// Releases the frozen state, so that its pages can be reused.
  func rest() {
    if isResting { return }
    mdb_txn_reset(handle)
    isResting = true
  }

  private func wake() {
    if !isResting { return }
    isResting = false
    let code: Int32 = mdb_txn_renew(handle)
    if code == MDB_PANIC { return beginAnew() }
    expect(code)
    expect(mdb_cursor_renew(handle, rows))
  }

  /// The environment has failed on a full disk. It begins new transactions elsewhere.
  private func beginAnew() {
    mdb_cursor_close(rows)
    mdb_txn_abort(handle)
    do throws(BackendError) { (handle, rows) = try environment.begin(MDB_RDONLY, "read") } catch {
      broken("the store cannot be read: \(error)")
    }
  }

  /// Lets several threads scan at once, each with its own cursor. LMDB 0.9 writes to a read transaction only to flag an error, and to load
  /// the root of a table at its first use, which this does in advance.
  func prepareForSharing() {
    var statistics = MDB_stat()
    for table in Bucket.allCases.map(environment.table) + [environment.longTable, environment.formatTable] {
      // A later scan reports any damage.
      _ = mdb_stat(handle, table, &statistics)
    }
  }

  /// The highest revision stored.
  var lastRevision: Revision? {
    wake()
    var key = MDB_val()
    var value = MDB_val()
    let code = mdb_cursor_get(rows, &key, &value, MDB_LAST)
    if code == MDB_NOTFOUND { return nil }
    expect(code)
    return RevisionKey.decode(key.bytes)?.revision
  }

  func get(_ bucket: Bucket, _ key: Bytes) -> Bytes? {
    wake()
    if LongKey.isLong(key) {
      return value(environment.longTable, LongKey.name(bucket, key)).map { LongKey.unpack($0).value }
    }
    return value(environment.table(bucket), key).map { Bytes($0) }
  }

  private func value(_ table: MDB_dbi, _ key: Bytes) -> UnsafeRawBufferPointer? {
    if key.isEmpty { return nil }
    var value = MDB_val()
    let code = key.withValue { mdb_get(handle, table, &$0, &value) }
    if code == MDB_NOTFOUND { return nil }
    expect(code)
    return value.bytes
  }

  /// The checksums of this reader's commit. Nil if they are lost.
  var checksums: StoreChecksums? {
    wake()
    var record: MDB_val = MDB_val()
    let code: Int32 = CommitChecksums.key.withValue { mdb_get(handle, environment.formatTable, &$0, &record) }
    return environment.checksums(of: UInt64(mdb_txn_id(handle)), stored: code == 0 ? record.bytes : nil)
  }

  /// Visits the pairs of a bucket behind `after`, ascending, until `visit` returns false. A scan that meets damage ends early, and sets
  /// `scanFailure`.
  func scan(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) {
    wake()
    let long = bucket == .key ? [] : longPairs(bucket)
    if long.isEmpty { return scanTable(environment.table(bucket), after: after, visit) }
    var pairs = long
    scanTable(environment.table(bucket), after: nil) { key, value in
      pairs.append((Bytes(key), Bytes(value)))
      return true
    }
    visitInOrder(pairs, after: after, visit)
  }

  private func longPairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] {
    var pairs: [(Bytes, Bytes)] = []
    scanTable(environment.longTable, after: [bucket.rawValue]) { name, packed in
      guard name.first == bucket.rawValue, LongKey.isWhole(packed) else { return false }
      pairs.append(LongKey.unpack(packed))
      return true
    }
    return pairs
  }

  /// The table of a bucket in this reader's commit.
  func tree(of bucket: Bucket) throws(BackendError) -> RowTree {
    var statistics: MDB_stat = MDB_stat()
    try check(mdb_stat(handle, Self.tableOfTables, &statistics), "stat", environment.path)
    let info: MDB_envinfo = environment.info
    let (pageBytes, pageCount): (Int, Int) = (Int(statistics.ms_psize), info.me_last_pgno &+ 1)
    guard let table: LMDBTable = table(named: bucket.name), pageCount > 0,
      pageCount <= info.me_mapsize / pageBytes,
      let pages: LMDBPages = try? pages(of: pageBytes, fileBytes: pageCount * pageBytes)
    else { throw .damaged(path: environment.path, rule: "its table \(bucket.name) cannot be found") }
    return RowTree(table, in: pages)
  }

  private static var tableOfTables: MDB_dbi { 1 }

  private func table(named name: String) -> LMDBTable? {
    var record: MDB_val = MDB_val()
    let code: Int32 = name.bytes.withValue { mdb_get(handle, Self.tableOfTables, &$0, &record) }
    return code == 0 ? LMDBTable(record.bytes) : nil
  }

  /// The pages of the file, as LMDB has mapped them. A second map would count twice as resident memory.
  func pages(of pageBytes: Int, fileBytes: Int) throws(BoltError) -> LMDBPages {
    // After a failed write the transaction may belong to a standby environment. Any map of the file will do while `environment` is open.
    if environment.mapAddress.load(ordering: .relaxed) == 0 {
      environment.mapAddress.store(try findMap(pageBytes: pageBytes, fileBytes: fileBytes), ordering: .relaxed)
    }
    let start: UnsafeRawPointer? = UnsafeRawPointer(bitPattern: environment.mapAddress.load(ordering: .relaxed))
    return LMDBPages(
      bytes: UnsafeRawBufferPointer(start: start, count: fileBytes), pageBytes: pageBytes, isMapped: true)
  }

  /// LMDB does not tell the address of its map, but each page begins with its number.
  private func findMap(pageBytes: Int, fileBytes: Int) throws(BoltError) -> Int {
    var value: MDB_val = MDB_val()
    guard "version".bytes.withValue({ mdb_get(handle, environment.formatTable, &$0, &value) }) == 0,
      let version: UnsafeRawPointer = value.bytes.baseAddress
    else { throw BoltError(page: 0, "the store has no version") }
    // The map is aligned only to the system's pages, and a store from another machine may have larger ones. The table has a single leaf.
    let step: Int = min(pageBytes, Int(getpagesize()))
    var page: UnsafeRawPointer = version - Int(bitPattern: version) % step
    for _ in 1..<pageBytes / step where page.load(as: UInt64.self) != table(named: LMDBSeal.table)?.root {
      page -= step
    }
    let number: Int = page.load(as: Int.self)
    guard number >= 2, number < fileBytes / pageBytes else {
      throw BoltError(page: 0, "a page has the number \(number)")
    }
    return Int(bitPattern: page) - number * pageBytes
  }

  private func scanTable(_ table: MDB_dbi, after: Bytes?, _ visit: PairVisitor) {
    var opened: OpaquePointer?
    let opening: Int32 = mdb_cursor_open(handle, table, &opened)
    guard opening == 0, let cursor = opened else { return failScan(opening) }
    defer { mdb_cursor_close(cursor) }
    var key = MDB_val()
    var value = MDB_val()
    var code: Int32
    if let after, !after.isEmpty {
      code = after.withValue { sought in
        let code = mdb_cursor_get(cursor, &sought, &value, MDB_SET_RANGE)
        key = sought
        return code
      }
      if code == 0, key.bytes.elementsEqual(after) {
        code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
      }
    } else {
      code = mdb_cursor_get(cursor, &key, &value, MDB_FIRST)
    }
    while code == 0 {
      if !visit(key.bytes, value.bytes) { return }
      code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
    }
    if code != MDB_NOTFOUND { failScan(code) }
  }

  private func failScan(_ code: Int32) {
    let rule: String = "the store cannot be read: \(lmdbText(of: code))"
    failure.withLock { $0 = rule }
    environment.note(damage: rule)
  }

  private func expect(_ code: Int32) {
    if code != 0 { environment.stop(damage: "the store cannot be read: \(lmdbText(of: code))") }
  }
}

/// The key of a row for the duration of the call, without an allocation.
@inline(__always)
func withRowKey<Result>(_ revision: Revision, isTombstone: Bool, _ body: (inout MDB_val) -> Result) -> Result {
  RevisionKey.withEncoded(revision, isTombstone: isTombstone) { bytes in
    var key: MDB_val = MDB_val(bytes)
    return body(&key)
  }
}

/// A frozen view for another thread: a read transaction that it shares only with its siblings.
final class LMDBView: FrozenView, @unchecked Sendable {
  // `@unchecked` is right here: `FrozenView` is read by one thread at a time, and a transaction of an environment
  // opened with MDB_NOTLS is not bound to a thread.
  private let reader: LMDBReader
  /// The table of the last scan.
  private var scanned: (bucket: Bucket, tree: RowTree?)?
  private(set) var readAhead: ReadAhead

  /// - Parameter readAhead: that of an earlier view of the same environment, whose scan this one continues.
  init(_ environment: LMDBEnvironment, readAhead: ReadAhead = ReadAhead()) throws(BackendError) {
    reader = try LMDBReader(environment)
    self.readAhead = readAhead
  }

  private init(sharing reader: LMDBReader) {
    self.reader = reader
    readAhead = ReadAhead()
  }

  func sibling() -> any FrozenView {
    reader.prepareForSharing()
    return LMDBView(sharing: reader)
  }

  func scan(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) {
    scan(bucket, after: after, readsValues: true, visit)
  }

  /// LMDB finds the address and the length of a large value in its leaf.
  func scanSizes(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) {
    scan(bucket, after: after, readsValues: false, visit)
  }

  private func scan(_ bucket: Bucket, after: Bytes?, readsValues: Bool, _ visit: PairVisitor) {
    if scanned?.bucket != bucket { scanned = (bucket, try? reader.tree(of: bucket)) }
    var ahead: ReadAhead = readAhead
    ahead.begin(scanned?.tree, after: after, readsValues: readsValues)
    reader.scan(bucket, after: after) { key, value in
      defer { ahead.didVisit(key, value) }
      return visit(key, value)
    }
    readAhead = ahead
  }

  var storedChecksums: StoreChecksums? { reader.checksums }

  /// If a commit of this process has lost its checksums, these are the sums of an empty store, which no content matches.
  var checksums: StoreChecksums? {
    storedChecksums ?? (reader.environment.baseline.withLock { $0 == nil } ? nil : StoreChecksums())
  }

  func note(damage rule: String) { reader.environment.note(damage: rule) }

  func verify(isPaced: Bool) -> StoreVerdict {
    let verdict: StoreVerdict = audit(isPaced: isPaced)
    if case .damaged = verdict { unlink(reader.environment.indexPath) }
    return verdict
  }

  private func audit(isPaced: Bool) -> StoreVerdict {
    do throws(BoltError) {
      guard let (reader, meta, fileBytes) = try reader.environment.newestCommit() else { return .unknown }
      defer { withExtendedLifetime(reader) {} }
      var pace: ReadPace = ReadPace()
      let content: LMDBAudit.Content = try LMDBAudit.check(
        reader.pages(of: meta.pageBytes, fileBytes: fileBytes), meta
      ) { _, _, record in if isPaced { pace.didRead(bytes: record.count) } }
      guard let expected: StoreChecksums = content.stored ?? reader.checksums else {
        return .damaged(rule: "its checksums are lost")
      }
      return content.found.difference(from: expected).map { .damaged(rule: $0) } ?? .intact
    } catch { return .damaged(rule: error.description) }
  }
}
