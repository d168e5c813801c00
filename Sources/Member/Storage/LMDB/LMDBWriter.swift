import CEtcdLMDB
import CEtcdShim
import EtcdBackend
import EtcdBase
import EtcdChecksums
import Glibc

/// A write transaction. It belongs to the thread that began it, and ends in `commit` or when it is dropped.
struct LMDBWriter: ~Copyable {
  private let environment: LMDBEnvironment
  private let handle: OpaquePointer
  private let rows: OpaquePointer
  private var isOpen = true
  /// What the writes so far add to the checksums of the store.
  private var change: StoreChecksums = StoreChecksums()

  init(_ environment: LMDBEnvironment) throws(BackendError) {
    self.environment = environment
    (handle, rows) = try environment.begin(0, "write")
  }

  /// Those of the last commit, with the changes of this one. Never computed from the file: that would hide its damage.
  private func checksums() throws(BackendError) -> CommitChecksums {
    let transaction: UInt64 = UInt64(mdb_txn_id(handle))
    let stored: UnsafeRawBufferPointer? = try value(environment.formatTable, CommitChecksums.key)
    guard var sums: StoreChecksums = environment.checksums(of: transaction - 1, stored: stored) else {
      throw .damaged(path: environment.path, rule: "its checksums are lost")
    }
    sums.add(change)
    return CommitChecksums(transaction: transaction, sums: sums)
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
    let checksums: CommitChecksums = try checksums()
    let seal: LMDBSeal = LMDBSeal(transaction: checksums.transaction, sum: checksums.sums.sumOfTables)
    try store(environment.formatTable, CommitChecksums.key, checksums.bytes)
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

  /// True if the disk lacks the reserve that a member needs. A smaller test would not do: ext4 can cut a write short while a megabyte is
  /// still free. This allocates the space, since a quota does not show in the free space of the file system.
  private static func isFull(_ path: String) -> Bool {
    let probe = path + ".probe"
    let descriptor = cshim_open(probe, O_RDWR | O_CREAT, 0o600)
    guard descriptor >= 0 else { return errno == ENOSPC || errno == EDQUOT }
    defer {
      close(descriptor)
      unlink(probe)
    }
    return cshim_fallocate(descriptor, 0, Int(Limits.Store.diskReserveBytes)) != 0
      && (errno == ENOSPC || errno == EDQUOT)
  }

  /// Rows must come in ascending order, above every row of the table.
  func append(_ revision: Revision, isTombstone: Bool, _ record: UnsafeRawBufferPointer) throws(BackendError) {
    var value = MDB_val(record)
    let code = withRowKey(revision, isTombstone: isTombstone) {
      mdb_cursor_put(rows, &$0, &value, UInt32(MDB_APPEND))
    }
    if code == MDB_KEYEXIST {
      throw .damaged(path: environment.path, rule: "row \(revision) is not above the rows of the store")
    }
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
      return try put(environment.longTable, LongKey.name(bucket, key), LongKey.pack(key, value), of: bucket)
    }
    try put(environment.table(bucket), key, value, of: bucket)
  }

  private mutating func put(_ table: MDB_dbi, _ key: Bytes, _ value: Bytes, of bucket: Bucket)
    throws(BackendError)
  {
    try subtract(table, key, of: bucket)
    change.add(
      key.withUnsafeBytes { key in value.withUnsafeBytes { StoreChecksums.term(key, $0) } }, to: bucket)
    try store(table, key, value)
  }

  /// Takes a pair out of the sum. A damaged one leaves the sum wrong, so it is still found.
  private mutating func subtract(_ table: MDB_dbi, _ key: Bytes, of bucket: Bucket) throws(BackendError) {
    guard let old: UnsafeRawBufferPointer = try value(table, key) else { return }
    change.add(0 &- key.withUnsafeBytes { StoreChecksums.term($0, old) }, to: bucket)
  }

  private func store(_ table: MDB_dbi, _ key: Bytes, _ value: Bytes) throws(BackendError) {
    let code = key.withValue { k in value.withValue { v in mdb_put(handle, table, &k, &v, 0) } }
    try checkWrite(code)
  }

  mutating func delete(_ bucket: Bucket, _ key: Bytes) throws(BackendError) {
    let isLong = LongKey.isLong(key)
    let table = isLong ? environment.longTable : environment.table(bucket)
    let name: Bytes = isLong ? LongKey.name(bucket, key) : key
    try subtract(table, name, of: bucket)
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
    change.add(batch.checksums)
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
  mutating func load(
    _ bucket: Bucket, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, _ index: RowIndexWriter?
  )
    throws(BackendError)
  {
    if bucket != .key { return try put(bucket, Bytes(key), Bytes(value)) }
    guard let (revision, isTombstone) = RevisionKey.decode(key) else {
      throw .damaged(path: environment.path, rule: "the key \(hex(key)) of a row is no revision")
    }
    try append(revision, isTombstone: isTombstone, value)
    let checksum: RowChecksum = RowChecksum(value, isTombstone: isTombstone)
    change.add(checksum, at: revision)
    index?.add(revision, checksum, value)
  }

  /// Reverts the `load` of a row. Missing rows are ignored.
  mutating func unload(_ revision: Revision, isTombstone: Bool) throws(BackendError) {
    let key: Bytes = RevisionKey.encode(revision, isTombstone: isTombstone)
    guard let record: UnsafeRawBufferPointer = try value(environment.table(.key), key) else { return }
    change.subtract(RowChecksum(record, isTombstone: isTombstone), at: revision)
    try deleteRow(revision, isTombstone: isTombstone)
  }

  /// See `LMDBFormat.importedIndexKey`.
  func noteImport() throws(BackendError) {
    guard let index: UnsafeRawBufferPointer = try value(environment.table(.meta), MetaKey.consistentIndex.bytes)
    else { return }
    try store(environment.formatTable, LMDBFormat.importedIndexKey, Bytes(index))
  }
}
