import EtcdRuntime
import Glibc

/// A view of bytes that belong to something else. The compiler checks its lifetime, and each access checks its bounds.
///
/// A part of a span (`extracting`, `prefix`) begins at index 0 again, unlike the slice of an array. A span is not a `Collection`, so the
/// usual algorithms follow here.
package typealias ByteSpan = Span<UInt8>

// MARK: Parts

extension Span<UInt8> {
  @inline(__always) package var first: UInt8? { isEmpty ? nil : self[0] }
  @inline(__always) package var last: UInt8? { isEmpty ? nil : self[count &- 1] }

  /// At most `length` bytes.
  @inline(__always) @_lifetime(copy self)
  package func prefix(_ length: Int) -> ByteSpan { extracting(first: length) }

  /// Removes the first `length` bytes, which must be there, and returns them.
  @inline(__always) @discardableResult @_lifetime(copy self)
  package mutating func take(_ length: Int) -> ByteSpan {
    precondition(UInt(bitPattern: length) <= UInt(bitPattern: count))
    let taken: ByteSpan = extracting(unchecked: Range(uncheckedBounds: (0, length)))
    self = extracting(unchecked: Range(uncheckedBounds: (length, count)))
    return taken
  }

  /// The integer whose most significant byte is at `offset`.
  @inline(__always)
  package func bigEndian<Number: FixedWidthInteger & BitwiseCopyable>(_: Number.Type, at offset: Int) -> Number
  {
    littleEndian(Number.self, at: offset).byteSwapped
  }

  @inline(__always)
  package func littleEndian<Number: FixedWidthInteger & BitwiseCopyable>(_: Number.Type, at offset: Int)
    -> Number
  {
    precondition(offset >= 0 && offset <= count &- MemoryLayout<Number>.size)
    return Number(littleEndian: bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: Number.self))
  }
}

// MARK: Searching and comparing

extension Span<UInt8> {
  package func firstIndex(of byte: UInt8, from start: Int = 0) -> Int? {
    extracting(start..<count).withUnsafeBytes { rest in
      guard let base = rest.baseAddress, let found = memchr(base, Int32(byte), rest.count) else { return nil }
      return start &+ (UnsafeRawPointer(found) - base)
    }
  }

  @inline(__always)
  package func firstIndex(where passes: (UInt8) -> Bool) -> Int? {
    for index in indices where passes(self[unchecked: index]) { return index }
    return nil
  }

  package func lastIndex(of byte: UInt8) -> Int? { withUnsafeBufferPointer { $0.lastIndex(of: byte) } }
  package func contains(_ byte: UInt8) -> Bool { firstIndex(of: byte) != nil }
  @inline(__always) package func allSatisfy(_ passes: (UInt8) -> Bool) -> Bool {
    firstIndex { !passes($0) } == nil
  }

  @inline(__always)
  package func reduce<Value>(_ initial: Value, _ combine: (Value, UInt8) -> Value) -> Value {
    withUnsafeBufferPointer { $0.reduce(initial, combine) }
  }

  @inline(__always) package func equals(_ other: ByteSpan) -> Bool {
    count == other.count && compareBytes(self, other) == 0
  }
  @inline(__always) package func equals(_ text: StaticString) -> Bool { equals(text.raw) }
  package func equals(_ other: Bytes) -> Bool { equals(other.span) }
  @inline(__always) package func starts(with text: StaticString) -> Bool {
    prefix(text.utf8CodeUnitCount).equals(text)
  }
  package func starts(with other: Bytes) -> Bool { prefix(other.count).equals(other) }
}

/// Negative if `a` comes before `b`, zero if they are equal, positive otherwise. Compares byte by byte, a prefix first.
@inline(__always)
package func compareBytes(_ a: ByteSpan, _ b: ByteSpan) -> Int { compareBytes(a.pointer, b.pointer) }

package func compareBytes(_ a: Bytes, _ b: Bytes) -> Int { compareBytes(a.span, b.span) }

package func compareBytes(_ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer) -> Int {
  let shared: Int = min(a.count, b.count)
  if shared > 0, let x = a.baseAddress, let y = b.baseAddress {
    let order: Int32 = memcmp(x, y, shared)
    if order != 0 { return Int(order) }
  }
  return a.count - b.count
}

extension Hasher {
  package mutating func combine(bytes: ByteSpan) { combine(bytes: bytes.pointer) }
}

// MARK: For the rest of the unsafe core

extension Span<UInt8> {
  /// Valid as long as the span is. Nothing checks that.
  @inline(__always) package var pointer: UnsafeRawBufferPointer { withUnsafeBytes { $0 } }
}

extension UnsafeRawBufferPointer {
  /// Valid as long as the pointer is. Nothing checks that, so give it to other modules only as the argument of a call.
  package var span: ByteSpan {
    @inline(__always) @_lifetime(immortal) get {
      _overrideLifetime(ByteSpan(_unsafeElements: assumingMemoryBound(to: UInt8.self)), copying: ())
    }
  }
}
