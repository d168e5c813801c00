import Base

/// A checksum of all pairs that are no rows, which each commit stores. A member reads those pairs only at its start, so no comparison with
/// other members would show their damage before it does harm.
///
/// It counts only for the commit that wrote it: earlier releases write to the store without it.
struct LMDBSeal {
  var transaction: UInt64
  /// Of `term` over the pairs.
  var sum: UInt64

  static let table: String = "format"
  static let key: Bytes = "checksum".bytes

  static func term(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> UInt64 {
    var crc: CRC32C = CRC32C()
    crc.update(key)
    crc.update(value)
    return UInt64(crc.value)
  }

  var bytes: Bytes { MetaKey.encode(transaction) + MetaKey.encode(sum) }
}

extension LMDBSeal {
  init?(_ bytes: UnsafeRawBufferPointer) {
    guard bytes.count == 16 else { return nil }
    self.init(transaction: bytes.u64(0).byteSwapped, sum: bytes.u64(8).byteSwapped)
  }
}
