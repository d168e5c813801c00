import EtcdBase
import EtcdChecksums
import EtcdPlatform

/// Fills an empty store, in transactions of limited size.
struct StoreLoader {
  private let environment: LMDBEnvironment
  init(_ environment: LMDBEnvironment) {
    self.environment = environment
    environment.beginEmpty()
  }

  /// Throws unless the copy has the checksums of the view. Otherwise damage would get checksums that match it.
  func load(_ view: any FrozenView, unless stop: AtomicFlag) throws(BackendError) {
    for bucket in Bucket.allCases {
      try load(bucket) { (after, visit) throws(BackendError) in
        if stop.isRaised { throw .stopped(path: environment.path) }
        view.scan(bucket, after: after, visit)
      }
    }
    let copied: StoreChecksums = try LMDBReader(environment).checksums ?? StoreChecksums()
    guard let difference: String = view.checksums.flatMap(copied.difference) else { return }
    view.note(damage: difference)
    throw .damaged(path: environment.storePath, rule: difference)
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
    let writer: LMDBWriter = try LMDBWriter(environment)
    try writer.noteImport()
    try writer.commit()
  }

  /// One transaction for each slice of rows. A slice begins behind the last key of the one before.
  private func load(_ bucket: Bucket, _ scan: (_ after: Bytes?, PairVisitor) throws(BackendError) -> Void)
    throws(BackendError)
  {
    var last: Bytes?
    repeat { last = try loadSlice(bucket, after: last, scan) } while last != nil
  }

  /// Returns the last key of a full slice, and nil at the end of the bucket.
  private func loadSlice(
    _ bucket: Bucket, after: Bytes?, _ scan: (_ after: Bytes?, PairVisitor) throws(BackendError) -> Void
  ) throws(BackendError) -> Bytes? {
    var writer: LMDBWriter = try LMDBWriter(environment)
    var count = 0
    var bytes: Int = 0
    var last: Bytes?
    var failure: BackendError?
    try scan(after) { key, value in
      do throws(BackendError) { try writer.load(bucket, key, value) } catch {
        failure = error
        return false
      }
      count += 1
      bytes += key.count + value.count
      if count < Limits.Store.rowsPerLoadTransaction, bytes < Limits.Store.bytesPerLoadTransaction {
        return true
      }
      last = Bytes(key)
      return false
    }
    if let failure { throw failure }
    try writer.commit()
    return last
  }
}
