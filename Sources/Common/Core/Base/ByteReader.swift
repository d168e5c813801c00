/// A cursor over bytes, for formats with fixed fields: frames, records, pages. Reads return nil at the end.
package struct ByteReader: ~Escapable {
  private let buffer: ByteSpan
  /// Bytes read so far.
  package private(set) var offset = 0

  @_lifetime(copy buffer)
  package init(_ buffer: ByteSpan) { self.buffer = buffer }

  package var remaining: Int { buffer.count - offset }
  package var isAtEnd: Bool { offset == buffer.count }

  package mutating func byte() -> UInt8? {
    guard remaining >= 1 else { return nil }
    defer { offset += 1 }
    return buffer[offset]
  }

  @_lifetime(self: copy self)
  package mutating func bigEndian<T: FixedWidthInteger & BitwiseCopyable>(_ type: T.Type = T.self) -> T? {
    guard remaining >= MemoryLayout<T>.size else { return nil }
    defer { offset += MemoryLayout<T>.size }
    return buffer.bigEndian(T.self, at: offset)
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
  @_lifetime(copy self)
  package mutating func raw(_ count: Int) -> ByteSpan? {
    guard count >= 0, remaining >= count else { return nil }
    offset += count
    return buffer.extracting(offset - count..<offset)
  }

  /// The bytes that follow their length, which is a varint.
  @_lifetime(copy self)
  package mutating func delimited() -> ByteSpan? {
    guard let count = varint() else { return nil }
    return raw(Int(clamping: count))
  }

  /// A copy of the next `count` bytes.
  @_lifetime(self: copy self)
  package mutating func bytes(_ count: Int) -> Bytes? {
    if let content = raw(count) { Bytes(content) } else { nil }
  }
}
