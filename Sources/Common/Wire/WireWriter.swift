import EtcdBase
import Glibc

/// A cursor for writing a message into memory of exactly its `encodedSize`.
///
/// Writing beyond the end breaks an invariant: the message's size would not match its bytes.
package struct WireWriter {
  private var cursor: UnsafeMutableRawPointer
  private let end: UnsafeMutableRawPointer

  package init(_ buffer: UnsafeMutableRawBufferPointer) {
    cursor = buffer.baseAddress ?? UnsafeMutableRawPointer(bitPattern: 1).unsafelyUnwrapped
    end = cursor + buffer.count
  }

  /// Checks that all of the memory was written.
  package func finish() { invariant(cursor == end, "a message's size differs from its bytes") }

  // Each write checks the remaining space inline. `invariant` would cost a function call per byte here.
  @inline(never)
  private func overrun() -> Never { broken("a message is longer than its size") }

  @inline(__always)
  package mutating func byte(_ value: UInt8) {
    if cursor >= end { overrun() }
    cursor.storeBytes(of: value, as: UInt8.self)
    cursor += 1
  }

  @inline(__always)
  package mutating func varint(_ value: UInt64) {
    if value < 0x80 { byte(UInt8(truncatingIfNeeded: value)) } else { longVarint(value) }
  }

  @inline(never)
  private mutating func longVarint(_ value: UInt64) {
    if end - cursor < WireSize.varint(value) { overrun() }
    var rest = value
    while rest >= 0x80 {
      cursor.storeBytes(of: UInt8(truncatingIfNeeded: rest) | 0x80, as: UInt8.self)
      cursor += 1
      rest >>= 7
    }
    cursor.storeBytes(of: UInt8(truncatingIfNeeded: rest), as: UInt8.self)
    cursor += 1
  }

  /// Writes a tag: the field number times eight plus the wire type.
  @inline(__always)
  package mutating func tag(_ value: UInt32) { varint(UInt64(value)) }

  /// Writes bytes without a length.
  package mutating func raw(_ bytes: UnsafeRawBufferPointer) {
    guard let source = bytes.baseAddress, bytes.count > 0 else { return }
    if end - cursor < bytes.count { overrun() }
    memcpy(cursor, source, bytes.count)
    cursor += bytes.count
  }

  /// Writes a length and the bytes.
  package mutating func bytes(_ value: UnsafeRawBufferPointer) {
    varint(UInt64(value.count))
    raw(value)
  }

  @inline(never)
  package mutating func bytes(_ value: Bytes) {
    varint(UInt64(value.count))
    value.withUnsafeBytes { raw($0) }
  }

  @inline(never)
  package mutating func string(_ value: String) {
    var copy = value
    copy.withUTF8 { bytes(UnsafeRawBufferPointer($0)) }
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

extension Bytes {
  /// Exactly `size` bytes that `write` encodes in place.
  @inline(__always) package init(encoding size: Int, _ write: (inout WireWriter) -> Void) {
    self.init(unsafeUninitializedCapacity: size) { buffer, count in
      var writer = WireWriter(UnsafeMutableRawBufferPointer(buffer))
      write(&writer)
      writer.finish()
      count = size
    }
  }
}
