import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdPlatform

/// Fills an empty store, in transactions of limited size.
///
/// Each transaction goes to the disk soon. One fsync at the end would instead queue gigabytes in front of the WAL.
struct StoreLoader {
  enum Purpose {
    /// The member may be serving, so each transaction is fsynced before the next begins. Otherwise an fsync of the WAL, which flushes the
    /// disk's cache, would have to flush these writes too. The row index of the original stays valid.
    case copy
    /// The member is waiting for this store, so each transaction is written while the next is filled. The store gets a row index.
    case replacement
  }

  struct Slice {
    /// Nil if it had no pair.
    let lastKey: Bytes?
    /// False at the end of the bucket.
    let isFull: Bool
  }

  private let environment: LMDBEnvironment
  private let purpose: Purpose
  /// Saves the first start of the new store a scan of its values.
  private let index: RowIndexWriter?

  init(_ environment: LMDBEnvironment, for purpose: Purpose) {
    (self.environment, self.purpose) = (environment, purpose)
    index = purpose == .replacement ? RowIndexWriter(creating: environment.path + RowIndex.suffix) : nil
    environment.beginEmpty()
    if purpose == .replacement { environment.suspendSync() }
  }

  /// Makes the store durable.
  func finish() throws(BackendError) {
    try environment.resumeSync()
    if try environment.sizes().inUseBytes >= environment.indexedBytes {
      index?.finish()
    } else {
      index?.discard()
    }
  }

  /// Throws unless the copy then has the checksums of the view. Otherwise damage would get checksums that match it.
  func load(_ view: any FrozenView, _ buckets: [Bucket] = Bucket.allCases, unless stop: AtomicFlag)
    throws(BackendError)
  {
    for bucket in buckets {
      try load(bucket) { (after, visit) throws(BackendError) in
        if stop.isRaised { throw .stopped(path: environment.path) }
        view.scan(bucket, after: after, visit)
      }
    }
    let copied: StoreChecksums = try checksums()
    guard let difference: String = view.checksums.flatMap(copied.difference) else { return }
    view.note(damage: difference)
    throw .damaged(path: environment.storePath, rule: difference)
  }

  /// Of everything loaded so far.
  func checksums() throws(BackendError) -> StoreChecksums {
    try LMDBReader(environment).checksums ?? StoreChecksums()
  }

  /// Buckets unknown to etcd 3.4 are left out.
  func load(_ reader: BoltReader, path: String) throws(BackendError) {
    for (place, name) in reader.bucketNames.enumerated() {
      guard let bucket = Bucket.allCases.first(where: { $0.name.bytes == name }) else { continue }
      try load(bucket) { (after, visit) throws(BackendError) in
        do throws(BoltError) { try reader.scan(place, after: after, visit) } catch {
          throw .damaged(path: path, rule: error.description)
        }
      }
    }
    try noteImport()
  }

  /// For a store that another member has written.
  func noteImport() throws(BackendError) {
    let writer: LMDBWriter = try LMDBWriter(environment)
    try writer.noteImport()
    try writer.commit()
  }

  /// Deletes rows that were loaded before. Others are ignored.
  func delete(_ rows: [Batch.DeletedRow]) throws(BackendError) {
    var writer: LMDBWriter = try LMDBWriter(environment)
    for row in rows { try writer.unload(row.revision, isTombstone: row.isTombstone) }
    try writer.commit()
  }

  /// One transaction for each slice of rows. A slice begins behind the last key of the one before.
  private func load(
    _ bucket: Bucket, _ scan: @escaping (_ after: Bytes?, PairVisitor) throws(BackendError) -> Void
  )
    throws(BackendError)
  {
    var slice: Slice = Slice(lastKey: nil, isFull: true)
    while slice.isFull {
      slice = try loadSlice(bucket) { [after = slice.lastKey] (visit) throws(BackendError) in
        try scan(after, visit)
      }
    }
  }

  /// Loads the pairs that `scan` visits in one transaction, and ends the scan when that is full.
  func loadSlice(_ bucket: Bucket, _ scan: (PairVisitor) throws(BackendError) -> Void) throws(BackendError)
    -> Slice
  {
    var writer: LMDBWriter = try LMDBWriter(environment)
    var (count, bytes, isFull): (Int, Int, Bool) = (0, 0, false)
    var last: Bytes = []
    var failure: BackendError?
    try scan { key, value in
      do throws(BackendError) { try writer.load(bucket, key, value, index) } catch {
        failure = error
        return false
      }
      count += 1
      bytes += key.count + value.count
      last.replaceSubrange(last.indices, with: key)
      isFull = count >= Limits.Store.rowsPerLoadTransaction || bytes >= Limits.Store.bytesPerLoadTransaction
      return !isFull
    }
    if let failure { throw failure }
    try writer.commit()
    if purpose == .replacement { environment.writeBehind() }
    return Slice(lastKey: count == 0 ? nil : last, isFull: isFull)
  }
}
