import EtcdBackend
import EtcdBase

/// A checksum of all pairs that are no rows, which each commit stores beside its `CommitChecksums`. It is all that can be verified of a
/// commit of release 0.2.0. Its transaction also shows `LMDBImage` that a later commit has reused a page.
///
/// It counts only for the commit that wrote it: release 0.1.0 wrote to the store without it.
struct LMDBSeal {
  var transaction: UInt64
  /// Of `StoreChecksums.term` over the pairs.
  var sum: UInt64

  static let table: String = "format"
  static let key: Bytes = "checksum".bytes

  var bytes: Bytes { MetaKey.encode(transaction) + MetaKey.encode(sum) }
}

extension LMDBSeal {
  init?(_ bytes: UnsafeRawBufferPointer) {
    guard bytes.count == 16 else { return nil }
    self.init(transaction: bytes.u64(0).byteSwapped, sum: bytes.u64(8).byteSwapped)
  }
}
