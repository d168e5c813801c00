import EtcdBase

/// The key of a revision in the key bucket: main and sub as eight big-endian bytes each with `_` between them, and a
/// `t` at the end for a tombstone. As etcd 3.4: mvcc/revision.go.
///
/// Storage uses it for every row, so it is in this module, from which it can be inlined.
package enum RevisionKey {
  package static let plainLength = 17
  package static let tombstoneLength = 18

  package static func encode(_ revision: Revision, isTombstone: Bool) -> Bytes {
    Bytes(unsafeUninitializedCapacity: tombstoneLength) { buffer, count in
      store(revision, isTombstone: isTombstone, in: UnsafeMutableRawBufferPointer(buffer))
      count = isTombstone ? tombstoneLength : plainLength
    }
  }

  /// The same without an allocation.
  @inline(__always)
  package static func withEncoded<Result>(
    _ revision: Revision, isTombstone: Bool, _ body: (UnsafeRawBufferPointer) -> Result
  ) -> Result {
    var memory: (UInt64, UInt64, UInt64) = (0, 0, 0)
    return withUnsafeMutableBytes(of: &memory) { buffer in
      store(revision, isTombstone: isTombstone, in: buffer)
      return body(
        UnsafeRawBufferPointer(start: buffer.baseAddress, count: isTombstone ? tombstoneLength : plainLength))
    }
  }

  /// Writes the key into a buffer of at least 18 bytes.
  private static func store(_ revision: Revision, isTombstone: Bool, in buffer: UnsafeMutableRawBufferPointer) {
    buffer.storeBytes(of: revision.main.bigEndian, toByteOffset: 0, as: Int64.self)
    buffer[8] = UInt8(ascii: "_")
    buffer.storeBytes(of: revision.sub.bigEndian, toByteOffset: 9, as: Int64.self)
    if isTombstone { buffer[17] = UInt8(ascii: "t") }
  }

  package static func decode(_ key: ByteSpan) -> (revision: Revision, isTombstone: Bool)? {
    decode(key.pointer)
  }

  /// Nil if the bytes have neither format.
  package static func decode(_ key: UnsafeRawBufferPointer) -> (revision: Revision, isTombstone: Bool)? {
    guard key.count == plainLength || key.count == tombstoneLength, key[8] == UInt8(ascii: "_") else {
      return nil
    }
    if key.count == tombstoneLength, key[17] != UInt8(ascii: "t") { return nil }
    let main = Int64(bigEndian: key.loadUnaligned(fromByteOffset: 0, as: Int64.self))
    let sub = Int64(bigEndian: key.loadUnaligned(fromByteOffset: 9, as: Int64.self))
    return (Revision(main: main, sub: sub), key.count == tombstoneLength)
  }
}
