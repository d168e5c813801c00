import EtcdBase

/// The checksums of one commit, as the store's table `format` has them. Releases before 0.3.0 left the record unchanged, so it
/// counts only for the transaction that it names.
package struct CommitChecksums: Sendable {
  package let transaction: UInt64
  package let sums: StoreChecksums

  package static let key: Bytes = "sums".bytes

  package init(transaction: UInt64, sums: StoreChecksums) {
    self.transaction = transaction
    self.sums = sums
  }

  /// Nil if the record is damaged.
  package init?(_ record: ByteSpan) {
    let bytes: UnsafeRawBufferPointer = record.pointer
    let end: Int = 8 + StoreChecksums.byteCount
    guard bytes.count == end + 4 else { return nil }
    var crc: CRC32C = CRC32C()
    crc.update(UnsafeRawBufferPointer(rebasing: bytes[..<end]))
    guard crc.value == bytes.loadUnaligned(fromByteOffset: end, as: UInt32.self) else { return nil }
    transaction = bytes.loadUnaligned(as: UInt64.self)
    sums = StoreChecksums(UnsafeRawBufferPointer(rebasing: bytes[8..<end]))
  }

  /// The transaction, the sums, and a CRC-32C of both.
  package var bytes: Bytes {
    let content: Bytes = withUnsafeBytes(of: transaction) { Bytes($0) } + sums.bytes
    return content + withUnsafeBytes(of: CRC32C.of(content)) { Bytes($0) }
  }
}
