import EtcdBase

/// A cursor for writing a message into memory of exactly its `encodedSize`.
package typealias WireWriter = FixedWriter

extension FixedWriter {
  /// Writes a tag: the field number times eight plus the wire type.
  @inline(__always)
  package mutating func tag(_ value: UInt32) { varint(UInt64(value)) }

  /// Writes a length and the bytes.
  package mutating func bytes(_ value: ByteSpan) {
    varint(UInt64(value.count))
    raw(value)
  }

  @inline(never)
  package mutating func bytes(_ value: Bytes) {
    varint(UInt64(value.count))
    value.withSpan { raw($0) }
  }

  @inline(never)
  package mutating func string(_ value: String) {
    value.withSpan { bytes($0) }
  }

  package mutating func bool(_ value: Bool) { byte(value ? 1 : 0) }

  /// Writes tag, length and fields of each message. Uses a span, because iterating over the array would copy elements and count
  /// references.
  @inline(__always)
  package mutating func messages<M: WireMessage>(_ tag: UInt32, _ values: [M]) {
    let span = values.span
    for index in span.indices {
      self.tag(tag)
      varint(UInt64(span[index].encodedSize))
      span[index].encode(to: &self)
    }
  }

  /// Writes length and fields of a nested message.
  package mutating func message<M: WireMessage>(_ value: M) {
    varint(UInt64(value.encodedSize))
    value.encode(to: &self)
  }
}

/// The encoded sizes of values in bytes, without their tags.
@usableFromInline package enum WireSize {
  @inlinable @inline(__always)
  package static func varint(_ value: UInt64) -> Int {
    // Each byte holds seven bits. The multiplication and shift divide by 7, exactly for up to 64 bits.
    let bits = 64 - (value | 1).leadingZeroBitCount
    return (bits &* 9 &+ 64) &>> 6
  }
  @inlinable @inline(__always)
  package static func varint(_ value: Int64) -> Int { varint(UInt64(bitPattern: value)) }
  /// A 32-bit enum or integer. protobuf extends its sign to 64 bits.
  @inlinable @inline(__always)
  package static func varint(_ value: Int32) -> Int { varint(UInt64(bitPattern: Int64(value))) }
  /// Messages with their lengths, and with tags of `tagSize` bytes.
  @inline(__always)
  package static func messages<M: WireMessage>(_ values: [M], tagSize: Int) -> Int {
    let span = values.span
    var size = 0
    for index in span.indices { size += tagSize + delimited(span[index].encodedSize) }
    return size
  }
  /// A length and `count` bytes of content.
  @inlinable @inline(__always)
  package static func delimited(_ count: Int) -> Int { varint(UInt64(count)) + count }
}
