import CEtcdLMDB
import CEtcdShim
import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdPlatform
import Glibc
import Synchronization

/// An open LMDB file with its tables. It closes when the last transaction that refers to it is gone.
final class LMDBEnvironment: @unchecked Sendable {
  // `@unchecked` is right here: everything is constant after `init` or locked, and several threads may use LMDB's handles as
  // long as each transaction is used by one at a time.
  let handle: OpaquePointer
  let path: String
  /// The path of the store that this file is, or will replace.
  let storePath: String
  /// The file has been renamed to `storePath`.
  let isInstalled: AtomicFlag = AtomicFlag()
  /// A store of this size gets a row index. Set it before another thread has the environment.
  var indexedBytes: Int64 = Limits.Store.indexedBytes
  /// By `Bucket.rawValue`.
  let tables: [MDB_dbi]
  /// Pairs whose keys are too long for LMDB. See `LongKey`.
  let longTable: MDB_dbi
  /// The version of the format, and the checksums: see `LMDBFormat`.
  let formatTable: MDB_dbi
  /// An exclusive flock on the file while it is open. LMDB itself would let a second process write.
  private let lock: Int32
  let randomAccess: RandomAccess
  /// Another environment of the same file holds the lock too.
  private let isLockShared: AtomicFlag = AtomicFlag()

  private let flags: Int32
  /// As `sizes` saw it last; 0 before that.
  private let lastPage: Atomic<Int> = Atomic(0)
  /// As `sizes` saw it last. A file that shows an earlier one has lost a commit.
  private let knownTransaction: Atomic<Int> = Atomic(0)
  /// The checksums of a commit that has stored none: the first one of a new file, or one that an earlier release wrote.
  let baseline: Mutex<CommitChecksums?> = Mutex(nil)
  /// Where LMDB has mapped the file; 0 until a reader has found out.
  let mapAddress: Atomic<Int> = Atomic(0)
  private let damage: Mutex<String?> = Mutex(nil)
  /// Serves readers once this environment has failed.
  private let standby: Mutex<LMDBEnvironment?> = Mutex(nil)

  /// Opens or creates the file. The directory must exist.
  convenience init(
    path: String, storePath: String? = nil, unsafeNoSync: Bool, mapBytes: Int = Limits.Store.mapBytes
  ) throws(BackendError) {
    try LMDBLibrary.requireKnownVersion(toOpen: path)
    // Lock first: merely opening a second environment in one process would destroy the first one's table of readers.
    try self.init(
      path, storePath: storePath ?? LMDBFile.storePath(of: path), lock: try lockFile(at: path, creating: true),
      flags: unsafeNoSync ? MDB_NOSYNC : 0,
      mapBytes: mapBytes)
  }

  private init(
    _ path: String, storePath: String, lock: Int32, sharesLock: Bool = false, flags: Int32, mapBytes: Int
  ) throws(BackendError) {
    self.lock = lock
    self.flags = flags
    let handle: OpaquePointer
    do throws(BackendError) {
      handle = try Self.openHandle(path, flags: flags, mapBytes: mapBytes)
    } catch {
      Self.release(lock, isShared: sharesLock)
      throw error
    }
    do throws(BackendError) {
      try LMDBLibrary.requireKnownLayout(of: lock, path)
      (tables, longTable, formatTable) = try Self.openTables(handle, path, flags: flags & MDB_RDONLY)
    } catch {
      mdb_env_close(handle)
      Self.release(lock, isShared: sharesLock)
      throw error
    }
    self.handle = handle
    self.path = path
    self.storePath = storePath
    randomAccess = RandomAccess(lock)
    mdb_env_set_userctx(handle, Unmanaged.passUnretained(self).toOpaque())
  }

  deinit {
    mdb_env_set_userctx(handle, nil)
    randomAccess.close()
    if !isLockShared.isRaised,
      let replaced = ReplacedFile(handle, descriptor: lock, mapAddress: mapAddress.load(ordering: .relaxed))
    {
      replaced.releaseInBackground()
      return
    }
    mdb_env_close(handle)
    Self.release(lock, isShared: isLockShared.isRaised)
  }

  /// A shared lock must last until the other environment closes its descriptor too.
  private static func release(_ lock: Int32, isShared: Bool) {
    if isShared { close(lock) } else { unlockFile(lock) }
  }

  var skipsSync: Bool { flags & MDB_NOSYNC != 0 }

  var indexPath: String { (isInstalled.isRaised ? storePath : path) + RowIndex.suffix }

  func table(_ bucket: Bucket) -> MDB_dbi { tables[Int(bucket.rawValue)] }

  /// Begins a transaction, with a cursor on the table of rows. An error names `call`.
  func begin(_ flags: Int32, _ call: String) throws(BackendError) -> (
    handle: OpaquePointer, rows: OpaquePointer
  ) {
    var begun: OpaquePointer?
    let result: Int32 = mdb_txn_begin(handle, nil, UInt32(flags), &begun)
    if result == MDB_PANIC, flags == MDB_RDONLY { return try forReaders().begin(flags, call) }
    try check(result, call, path)
    guard let transaction = begun else { throw .lmdb(call: call, path: path, code: MDB_BAD_TXN) }
    var opened: OpaquePointer?
    let code = mdb_cursor_open(transaction, table(.key), &opened)
    guard code == 0, let rows = opened else {
      mdb_txn_abort(transaction)
      throw .lmdb(call: call, path: path, code: code)
    }
    return (transaction, rows)
  }

  // MARK: Checksums

  /// The checksums of a commit, given the record that it has in the table `format`. Nil if they are lost.
  func checksums(of transaction: UInt64, stored record: UnsafeRawBufferPointer?) -> StoreChecksums? {
    [baseline.withLock { $0 }, record.flatMap { CommitChecksums($0.span) }].first {
      $0?.transaction == transaction
    }??
    .sums
  }

  /// Call it before the first write to a new file.
  func beginEmpty() {
    let empty: CommitChecksums = CommitChecksums(transaction: UInt64(lastTransaction), sums: StoreChecksums())
    baseline.withLock { $0 = empty }
  }

  /// Keeps the first finding of any thread for `takeDamage`.
  /// Without the row index, the next start verifies the whole store and finds the damage too.
  func note(damage rule: String) {
    damage.withLock { known in
      if known == nil { unlink(indexPath) }
      known = known ?? rule
    }
  }

  /// For damage with which the process cannot continue.
  func stop(damage rule: String) -> Never {
    unlink(indexPath)
    damaged(rule)
  }

  func takeDamage() -> String? { damage.withLock { $0.take() } }

  // MARK: After a failed write of the meta page

  /// LMDB then begins no transaction any more. Open ones go on, and the file is intact.
  var hasFailed: Bool {
    var begun: OpaquePointer?
    let code: Int32 = mdb_txn_begin(handle, nil, 0, &begun)
    if code == 0 { mdb_txn_abort(begun) }
    return code == MDB_PANIC
  }

  /// The file, opened for reading. That needs no disk space, and no table of readers while nobody writes.
  private func forReaders() throws(BackendError) -> LMDBEnvironment {
    try standby.withLock { standby throws(BackendError) in
      let opened: LMDBEnvironment =
        if let standby { standby } else { try openAgain(flags: MDB_RDONLY | MDB_NOLOCK) }
      standby = opened
      return opened
    }
  }

  /// The file, opened anew with a table of readers of its own. It must not be written while this environment has readers.
  func successor() throws(BackendError) -> LMDBEnvironment {
    unlink(storePath + "-lock")
    let opened: LMDBEnvironment = try openAgain(flags: flags)
    let known: CommitChecksums? = baseline.withLock { $0 }
    opened.baseline.withLock { $0 = known }
    return opened
  }

  private func openAgain(flags: Int32) throws(BackendError) -> LMDBEnvironment {
    let shared: Int32 = fcntl(lock, F_DUPFD_CLOEXEC, 0)
    guard shared >= 0 else { throw .failed(call: "dup", path: path, code: errno) }
    let opened = try LMDBEnvironment(
      storePath, storePath: storePath, lock: shared, sharesLock: true, flags: flags,
      mapBytes: Limits.Store.mapBytes)
    opened.indexedBytes = indexedBytes
    for environment in [self, opened] { environment.isLockShared.raise() }
    return opened
  }

  /// Grows with each commit that the file shows.
  var lastTransaction: Int { info.me_last_txnid }

  var info: MDB_envinfo {
    var info: MDB_envinfo = MDB_envinfo()
    mdb_env_info(handle, &info)
    return info
  }

  /// Call it before a commit. LMDB would write behind a damaged end, and the store would seem to be over its quota.
  func checkEnd() throws(BackendError) {
    let known: Int = lastPage.load(ordering: .relaxed)
    guard known == 0 || known == info.me_last_pgno, lastTransaction >= knownTransaction.load(ordering: .relaxed)
    else {
      throw .damaged(path: path, rule: "its meta page has changed since the last commit")
    }
  }

  /// A reader of the newest commit, with its meta page and the size of the file. Nil if commits keep overtaking it.
  func newestCommit() throws(BoltError) -> (LMDBReader, LMDBMeta, fileBytes: Int)? {
    var head: Bytes = Bytes(repeating: 0, count: 2 * LMDBMeta.largestPageBytes)
    var status: stat = stat()
    var former: Bytes = []
    for _ in 0..<Limits.Repair.metaReads {
      let known: Int = knownTransaction.load(ordering: .acquiring)
      guard let reader: LMDBReader = try readerUnlessBusy(), pread(lock, &head, head.count, 0) > 0,
        fstat(lock, &status) == 0
      else { return nil }
      do throws(BoltError) {
        let meta: LMDBMeta = try head.withUnsafeBufferPointer { bytes throws(BoltError) in
          try LMDBAudit.newestMeta(in: UnsafeRawBufferPointer(bytes))
        }
        if meta.transaction < known { throw BoltError(page: 0, "the newest commit is lost") }
        // The reader begins only at a commit whose meta page is complete.
        if meta.transaction == mdb_txn_id(reader.handle) { return (reader, meta, status.st_size) }
      } catch {
        // A page that is being written looks damaged only once.
        if head == former { throw error }
      }
      former = head
      System.sleep(for: Limits.Repair.metaReadPause)
    }
    return nil
  }

  private func readerUnlessBusy() throws(BoltError) -> LMDBReader? {
    do throws(BackendError) { return try LMDBReader(self) } catch {
      if case .damaged(_, let rule) = error { throw BoltError(page: 0, rule) }
      return nil
    }
  }

  func sync() throws(BackendError) { try check(mdb_env_sync(handle, 1), "sync", path) }

  // MARK: Loading a new file

  /// Commits do not fsync until `resumeSync`.
  func suspendSync() { mdb_env_set_flags(handle, UInt32(MDB_NOSYNC), 1) }

  /// Waits until the previous commit has reached the disk, and starts writing the last one. The kernel reports a write error once per
  /// descriptor, so this must not use the descriptor of `sync`.
  func writeBehind() { if !skipsSync { clmdb_write_behind(lock) } }

  func resumeSync() throws(BackendError) {
    mdb_env_set_flags(handle, UInt32(MDB_NOSYNC), skipsSync ? 1 : 0)
    try sync()
  }

  // MARK: Opening

  /// LMDB writes to its table of readers through a map. On a full disk, a page without a block would end the process.
  /// The first page holds sixty readers. `clmdb_open` uses this table only if shared memory is not available.
  private static func reserveReaders(_ path: String) throws(BackendError) {
    let table = path + "-lock"
    let descriptor = cshim_open(table, O_RDWR | O_CREAT, 0o600)
    guard descriptor >= 0 else { throw .failed(call: "open", path: table, code: errno) }
    defer { close(descriptor) }
    if cshim_fallocate(descriptor, 0, 12_288) == 0 || cshim_fallocate(descriptor, 0, 4_096) == 0 { return }
    if errno == ENOSPC || errno == EDQUOT { throw .failed(call: "allocate", path: table, code: errno) }
  }

  /// Reserves the map once, as large as the system grants: growing it under readers is not safe.
  private static func openHandle(_ path: String, flags: Int32, mapBytes: Int) throws(BackendError)
    -> OpaquePointer
  {
    if flags & MDB_NOLOCK == 0 { try reserveReaders(path) }
    var mapBytes = mapBytes
    while true {
      var made: OpaquePointer?
      try check(mdb_env_create(&made), "create", path)
      guard let handle = made else { throw .failed(call: "create", path: path, code: ENOMEM) }
      mdb_env_set_maxdbs(handle, UInt32(Bucket.allCases.count + 2))
      mdb_env_set_maxreaders(handle, Limits.Store.readers)
      mdb_env_set_assert(handle) { handle, text in
        let rule: String = text.map { String(cString: $0) } ?? "a page is wrong"
        guard let owner: UnsafeMutableRawPointer = mdb_env_get_userctx(handle) else { damaged(rule) }
        Unmanaged<LMDBEnvironment>.fromOpaque(owner).takeUnretainedValue().stop(damage: rule)
      }
      mdb_env_set_mapsize(handle, mapBytes)
      let code = clmdb_open(handle, path, UInt32(MDB_NOSUBDIR | MDB_NOTLS | flags))
      if code == 0 { return handle }
      mdb_env_close(handle)
      guard code == ENOMEM || code == EINVAL, mapBytes / 2 >= Limits.Store.smallestMapBytes else {
        if code == MDB_INVALID { throw .foreign(path: path) }
        if code == MDB_VERSION_MISMATCH { throw .laterRelease(LaterRelease(path, .store)) }
        throw .lmdb(call: "open", path: path, code: code)
      }
      mapBytes /= 2
    }
  }

  /// Opens the tables. Creates them in a new file.
  private static func openTables(_ handle: OpaquePointer, _ path: String, flags: Int32)
    throws(BackendError) -> (buckets: [MDB_dbi], long: MDB_dbi, format: MDB_dbi)
  {
    var begun: OpaquePointer?
    try check(mdb_txn_begin(handle, nil, UInt32(flags), &begun), "open", path)
    guard let transaction = begun else { throw .failed(call: "open", path: path, code: ENOMEM) }
    var isCommitted = false
    defer { if !isCommitted { mdb_txn_abort(transaction) } }

    // First: a later release may have other tables.
    let formatTable: MDB_dbi = try openFormat(transaction, path)
    try checkFormat(transaction, formatTable, path)
    var tables: [MDB_dbi] = []
    for bucket in Bucket.allCases { tables.append(try openTable(transaction, bucket.name, path)) }
    let longTable = try openTable(transaction, LongKey.table, path)
    isCommitted = true  // a failed commit ends the transaction as well
    try check(mdb_txn_commit(transaction), "open", path)
    return (tables, longTable, formatTable)
  }

  private static func openTable(_ transaction: OpaquePointer, _ name: String, _ path: String)
    throws(BackendError) -> MDB_dbi
  {
    var table: MDB_dbi = 0
    try check(mdb_dbi_open(transaction, name, UInt32(MDB_CREATE), &table), "open", path)
    return table
  }

  /// A file with tables but without our format table is not ours.
  private static func openFormat(_ transaction: OpaquePointer, _ path: String) throws(BackendError) -> MDB_dbi {
    var table: MDB_dbi = 0
    let code = mdb_dbi_open(transaction, "format", 0, &table)
    if code == 0 { return table }
    guard code == MDB_NOTFOUND else { throw .lmdb(call: "open", path: path, code: code) }
    var root: MDB_dbi = 0
    try check(mdb_dbi_open(transaction, nil, 0, &root), "open", path)
    var statistics = MDB_stat()
    try check(mdb_stat(transaction, root, &statistics), "open", path)
    guard statistics.ms_entries == 0 else { throw .foreign(path: path) }
    return try openTable(transaction, "format", path)
  }

  /// Writes the version into a new file.
  private static func checkFormat(_ transaction: OpaquePointer, _ table: MDB_dbi, _ path: String)
    throws(BackendError)
  {
    let name = "version".bytes
    var found: Bytes?
    try name.withValue { (key) throws(BackendError) in
      var value = MDB_val()
      let code = mdb_get(transaction, table, &key, &value)
      if code == 0 { return found = Bytes(value.bytes) }
      guard code == MDB_NOTFOUND else { throw .lmdb(call: "open", path: path, code: code) }
      var written = key
      let version = String(DiskFormat.store.version).bytes
      let versionCode = version.withValue { mdb_put(transaction, table, &written, &$0, 0) }
      try check(versionCode, "open", path)
    }
    guard let found else { return }
    guard let version = DiskFormat.parsed(found) else {
      throw .damaged(path: path, rule: "\(String(utf8: found)) is no version of a store")
    }
    do throws(LaterRelease) { try DiskFormat.store.check(version, path) } catch { throw .laterRelease(error) }
  }

  /// Size of the pages in use, and of the whole file.
  func sizes() throws(BackendError) -> StoreSizes {
    let transaction = try LMDBReader(self)
    var pages = 2  // the two meta pages
    var pageBytes = 4096
    var rows: Int = 0
    // 0 and 1 are LMDB's own: the list of free pages and the table of tables.
    for table in [0, 1] + tables + [longTable] {
      var statistics = MDB_stat()
      try check(mdb_stat(transaction.handle, table, &statistics), "stat", path)
      pages &+= statistics.ms_branch_pages &+ statistics.ms_leaf_pages &+ statistics.ms_overflow_pages
      pageBytes = Int(statistics.ms_psize)
      if table == self.table(.key) { rows = statistics.ms_entries }
    }
    let last: Int = info.me_last_pgno
    guard last < Int(Int32.max) << 8, pages > 0, pages - 1 <= last else {
      throw .damaged(path: path, rule: "its tables count more pages than it has")
    }
    lastPage.store(last, ordering: .relaxed)
    knownTransaction.store(mdb_txn_id(transaction.handle), ordering: .releasing)
    return StoreSizes(
      allocatedBytes: Int64((last + 1) * pageBytes), inUseBytes: Int64(pages * pageBytes), rows: rows)
  }

  /// The table of rows in the newest commit. Call it while nothing is being committed.
  func rowTree() throws(BackendError) -> RowTree { try LMDBReader(self).tree(of: .key) }
}

/// Size of the durable store.
struct StoreSizes: Sendable {
  var allocatedBytes: Int64
  var inUseBytes: Int64
  var rows: Int
}

extension BackendError {
  /// LMDB returns error numbers of the system, and negative ones of its own.
  static func lmdb(call: String, path: String, code: Int32) -> BackendError {
    if code > 0 { return .failed(call: call, path: path, code: code) }
    // The last three follow when LMDB does not find a table: it does not report that itself.
    let ofDamage: [Int32] = [
      MDB_CORRUPTED, MDB_PAGE_NOTFOUND, MDB_CURSOR_FULL, MDB_INCOMPATIBLE, MDB_PAGE_FULL, MDB_MAP_RESIZED,
      MDB_BAD_TXN, MDB_BAD_DBI, MDB_NOTFOUND,
    ]
    if ofDamage.contains(code) {
      return .damaged(path: path, rule: lmdbText(of: code))
    }
    return .engine(call: call, path: path, reason: lmdbText(of: code), isOutOfSpace: code == MDB_MAP_FULL)
  }
}

func lmdbText(of code: Int32) -> String {
  if code > 0 { return BackendError.text(of: code) }
  return code == MDB_MAP_FULL
    ? "the address space reserved for the store is used up" : String(cString: mdb_strerror(code))
}

/// Throws for any code but success.
func check(_ code: Int32, _ call: String, _ path: String) throws(BackendError) {
  if code != 0 { throw .lmdb(call: call, path: path, code: code) }
}

extension MDB_val {
  var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: mv_data, count: mv_size) }

  /// LMDB's functions have mutable pointers but do not write through them.
  init(_ bytes: UnsafeRawBufferPointer) {
    self.init(mv_size: bytes.count, mv_data: UnsafeMutableRawPointer(mutating: bytes.baseAddress))
  }
}

extension Bytes {
  /// The bytes in LMDB's form, for the duration of the call.
  func withValue<Result, Failure: Error>(_ body: (inout MDB_val) throws(Failure) -> Result) throws(Failure)
    -> Result
  {
    try withUnsafeBufferPointer { bytes throws(Failure) in
      var value = MDB_val(UnsafeRawBufferPointer(bytes))
      return try body(&value)
    }
  }
}
