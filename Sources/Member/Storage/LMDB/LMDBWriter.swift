import Base
import CLMDB
import CShim
import Glibc

/// A write transaction. It belongs to the thread that began it, and ends in `commit` or when it is dropped.
struct LMDBWriter: ~Copyable {
  private let environment: LMDBEnvironment
  private let handle: OpaquePointer
  private let rows: OpaquePointer
  private var isOpen = true
  /// What the writes so far add to the sum of the `LMDBSeal`.
  private var change: UInt64 = 0

  init(_ environment: LMDBEnvironment) throws(BackendError) {
    self.environment = environment
    (handle, rows) = try environment.begin(0, "write")
  }

  /// From the seal of the last commit. If that has none, from all pairs.
  private func sum() throws(BackendError) -> UInt64 {
    if let seal: LMDBSeal = try value(environment.formatTable, LMDBSeal.key).flatMap(LMDBSeal.init),
      seal.transaction == mdb_txn_id(handle) - 1
    {
      return seal.sum &+ change
    }
    var sum: UInt64 = 0
    for table in environment.tables + [environment.longTable] where table != environment.table(.key) {
      var cursor: OpaquePointer?
      try checkWrite(mdb_cursor_open(handle, table, &cursor))
      defer { mdb_cursor_close(cursor) }
      var (key, value): (MDB_val, MDB_val) = (MDB_val(), MDB_val())
      while mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0 {
        sum &+= LMDBSeal.term(key.bytes, value.bytes)
      }
    }
    return sum
  }

  private func value(_ table: MDB_dbi, _ key: Bytes) throws(BackendError) -> UnsafeRawBufferPointer? {
    var value: MDB_val = MDB_val()
    let code: Int32 = key.withValue { mdb_get(handle, table, &$0, &value) }
    if code == MDB_NOTFOUND { return nil }
    try checkWrite(code)
    return value.bytes
  }

  deinit { if isOpen { mdb_txn_abort(handle) } }

  consuming func commit() throws(BackendError) {
    let seal: LMDBSeal = LMDBSeal(transaction: UInt64(mdb_txn_id(handle)), sum: try sum())
    try store(environment.formatTable, LMDBSeal.key, seal.bytes)
    isOpen = false
    // A cursor of a write transaction must be closed before the transaction ends.
    mdb_cursor_close(rows)
    try checkWrite(mdb_txn_commit(handle), "commit")
  }

  /// LMDB reports a partial write as EIO. It is a full disk if there is no space. A large transaction writes before its commit.
  private func checkWrite(_ code: Int32, _ call: String = "write") throws(BackendError) {
    try check(code == EIO && Self.isFull(environment.path) ? ENOSPC : code, call, environment.path)
  }

  /// True if even the smallest write fails for lack of space. This tries it, since a quota does not show in the free
  /// space of the file system.
  private static func isFull(_ path: String) -> Bool {
    let probe = path + ".probe"
    let descriptor = cshim_open(probe, O_RDWR | O_CREAT, 0o600)
    guard descriptor >= 0 else { return errno == ENOSPC || errno == EDQUOT }
    defer {
      close(descriptor)
      unlink(probe)
    }
    return cshim_fallocate(descriptor, 0, 64 * 1024) != 0 && (errno == ENOSPC || errno == EDQUOT)
  }

  /// Rows must come in ascending order, above every row of the table.
  func append(_ revision: Revision, isTombstone: Bool, _ record: UnsafeRawBufferPointer) throws(BackendError) {
    var value = MDB_val(record)
    let code = withRowKey(revision, isTombstone: isTombstone) {
      mdb_cursor_put(rows, &$0, &value, UInt32(MDB_APPEND))
    }
    if code == MDB_KEYEXIST { damaged("row \(revision) is not above the rows of the store") }
    try checkWrite(code)
  }

  /// Missing rows are ignored.
  func deleteRow(_ revision: Revision, isTombstone: Bool) throws(BackendError) {
    let code = withRowKey(revision, isTombstone: isTombstone) {
      mdb_del(handle, environment.table(.key), &$0, nil)
    }
    if code != MDB_NOTFOUND { try checkWrite(code) }
  }

  mutating func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) throws(BackendError) {
    if LongKey.isLong(key) {
      return try put(environment.longTable, LongKey.name(bucket, key), LongKey.pack(key, value))
    }
    try put(environment.table(bucket), key, value)
  }

  private mutating func put(_ table: MDB_dbi, _ key: Bytes, _ value: Bytes) throws(BackendError) {
    try subtract(table, key)
    change &+= key.withUnsafeBytes { key in value.withUnsafeBytes { LMDBSeal.term(key, $0) } }
    try store(table, key, value)
  }

  /// Takes a pair out of the sum. A damaged one leaves the sum wrong, so it is still found.
  private mutating func subtract(_ table: MDB_dbi, _ key: Bytes) throws(BackendError) {
    guard let old: UnsafeRawBufferPointer = try value(table, key) else { return }
    change &-= key.withUnsafeBytes { LMDBSeal.term($0, old) }
  }

  private func store(_ table: MDB_dbi, _ key: Bytes, _ value: Bytes) throws(BackendError) {
    let code = key.withValue { k in value.withValue { v in mdb_put(handle, table, &k, &v, 0) } }
    try checkWrite(code)
  }

  mutating func delete(_ bucket: Bucket, _ key: Bytes) throws(BackendError) {
    let isLong = LongKey.isLong(key)
    let table = isLong ? environment.longTable : environment.table(bucket)
    let name: Bytes = isLong ? LongKey.name(bucket, key) : key
    try subtract(table, name)
    let code = name.withValue { mdb_del(handle, table, &$0, nil) }
    if code != MDB_NOTFOUND { try checkWrite(code) }
  }

  /// Writes a whole batch in a transaction of its own.
  static func commit(_ batch: Batch, to environment: LMDBEnvironment) throws(BackendError) {
    var writer: LMDBWriter = try LMDBWriter(environment)
    try writer.write(batch)
    try writer.commit()
  }

  private mutating func write(_ batch: Batch) throws(BackendError) {
    for row in batch.deletions { try deleteRow(row.revision, isTombstone: row.isTombstone) }
    for row in batch.rows where !batch.hides(row.revision) {
      try append(row.revision, isTombstone: row.isTombstone, row.record)
    }
    for bucket in Bucket.allCases {
      for (key, change) in batch.changes[Int(bucket.rawValue)] {
        switch change {
        case .put(let value): try put(bucket, key.bytes, value)
        case .delete: try delete(bucket, key.bytes)
        }
      }
    }
  }

  /// Adds a pair to a bucket that is filled in ascending order.
  mutating func load(_ bucket: Bucket, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer)
    throws(BackendError)
  {
    if bucket != .key { return try put(bucket, Bytes(key), Bytes(value)) }
    guard let (revision, isTombstone) = RevisionKey.decode(key) else {
      throw .damaged(path: environment.path, rule: "the key \(hex(key)) of a row is no revision")
    }
    try append(revision, isTombstone: isTombstone, value)
  }
}
