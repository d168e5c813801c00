/// A cursor over bytes, for formats with fixed fields: frames, records, pages. Reads return nil at the end.
///
/// The bytes must stay in place while the reader is used.
package struct ByteReader {
  private let buffer: UnsafeRawBufferPointer
  /// Bytes read so far.
  package private(set) var offset = 0

  package init(_ buffer: UnsafeRawBufferPointer) { self.buffer = buffer }

  package var remaining: Int { buffer.count - offset }
  package var isAtEnd: Bool { offset == buffer.count }

  package mutating func byte() -> UInt8? {
    guard remaining >= 1 else { return nil }
    defer { offset += 1 }
    return buffer[offset]
  }

  package mutating func bigEndian<T: FixedWidthInteger>(_ type: T.Type = T.self) -> T? {
    guard remaining >= MemoryLayout<T>.size else { return nil }
    defer { offset += MemoryLayout<T>.size }
    return T(bigEndian: buffer.loadUnaligned(fromByteOffset: offset, as: T.self))
  }

  /// A protobuf varint; nil if it is cut off or has more than ten bytes.
  @inline(__always) package mutating func varint() -> UInt64? {
    guard offset < buffer.count, case let byte = buffer[offset], byte < 0x80 else { return longVarint() }
    offset &+= 1
    return UInt64(byte)
  }

  private mutating func longVarint() -> UInt64? {
    var value: UInt64 = 0
    for position in 0..<10 {
      guard offset + position < buffer.count else { return nil }
      let byte = buffer[offset + position]
      value |= UInt64(byte & 0x7f) &<< UInt64(7 * position)
      if byte < 0x80 {
        offset += position + 1
        return value
      }
    }
    return nil
  }

  /// The next `count` bytes, without a copy.
  package mutating func raw(_ count: Int) -> UnsafeRawBufferPointer? {
    guard count >= 0, remaining >= count else { return nil }
    defer { offset += count }
    return UnsafeRawBufferPointer(rebasing: buffer[offset..<offset + count])
  }

  /// A copy of the next `count` bytes.
  package mutating func bytes(_ count: Int) -> Bytes? { raw(count).map { Bytes($0) } }
}
