import EtcdRuntime

// `withSpan` keeps its own reference to the bytes. So its span stays valid even if `body` replaces the property from which they came,
// which matters in modules without exclusivity checks. The `span` property is enough for a local value.

extension [UInt8] {
  @inline(__always)
  package func withSpan<Value, Failure: Error>(_ body: (ByteSpan) throws(Failure) -> Value) throws(Failure)
    -> Value
  {
    try withUnsafeBufferPointer { bytes throws(Failure) in try body(UnsafeRawBufferPointer(bytes).span) }
  }

  @inline(__always) package init(_ bytes: ByteSpan) { self.init(bytes.pointer) }
  @inline(__always) package mutating func append(contentsOf bytes: ByteSpan) {
    append(contentsOf: bytes.pointer)
  }
  @inline(__always) package static func += (array: inout Bytes, bytes: ByteSpan) {
    array.append(contentsOf: bytes)
  }

  package static func + (array: consuming Bytes, bytes: ByteSpan) -> Bytes {
    array.append(contentsOf: bytes)
    return array
  }

  package mutating func overwrite(at offset: Int, with bytes: ByteSpan) {
    precondition(offset >= 0 && bytes.count <= count - offset)
    withUnsafeMutableBytes {
      UnsafeMutableRawBufferPointer(rebasing: $0[offset...]).copyMemory(from: bytes.pointer)
    }
  }

  /// The bytes of an integer, the most significant one first.
  package init(bigEndian number: some FixedWidthInteger) {
    self = Swift.withUnsafeBytes(of: number.bigEndian) { Bytes($0) }
  }
  package init(littleEndian number: some FixedWidthInteger) { self.init(bigEndian: number.byteSwapped) }

  package mutating func append(bigEndian number: some FixedWidthInteger) {
    Swift.withUnsafeBytes(of: number.bigEndian) { append(contentsOf: $0) }
  }
}

extension ArraySlice<UInt8> {
  @inline(__always)
  package func withSpan<Value, Failure: Error>(_ body: (ByteSpan) throws(Failure) -> Value) throws(Failure)
    -> Value
  {
    try withUnsafeBufferPointer { bytes throws(Failure) in try body(UnsafeRawBufferPointer(bytes).span) }
  }

  package init(_ bytes: ByteSpan) { self.init(bytes.pointer) }
  package static func += (array: inout Self, bytes: ByteSpan) { array.append(contentsOf: bytes.pointer) }
}

extension Collection<UInt8> {
  /// Copies the bytes unless they are contiguous.
  @inline(__always)
  package func withContiguousSpan<Value>(_ body: (ByteSpan) -> Value) -> Value {
    withContiguousStorageIfAvailable { body(UnsafeRawBufferPointer($0).span) } ?? Bytes(self).withSpan(body)
  }
}

extension String {
  /// Calls `body` with the UTF-8 bytes.
  @inline(__always)
  package func withSpan<Value>(_ body: (ByteSpan) -> Value) -> Value {
    var copy: String = self
    return copy.withUTF8 { body(UnsafeRawBufferPointer($0).span) }
  }

  /// Replaces invalid bytes by U+FFFD.
  package init(utf8 bytes: ByteSpan) { self.init(decoding: bytes.pointer, as: UTF8.self) }
}

extension StaticString {
  /// The UTF-8 bytes, without a copy.
  package var raw: ByteSpan {
    @inline(__always) @_lifetime(immortal) get {
      UnsafeRawBufferPointer(start: utf8Start, count: utf8CodeUnitCount).span
    }
  }
}

/// Calls `body` with `count` elements. A small number of them needs no allocation.
@inlinable @inline(__always)
package func withScratch<Element: BitwiseCopyable, Value>(
  repeating element: Element, count: Int, _ body: (inout MutableSpan<Element>) -> Value
) -> Value {
  withUnsafeTemporaryAllocation(of: Element.self, capacity: count) { memory in
    let used = UnsafeMutableBufferPointer(start: memory.baseAddress, count: count)
    used.initialize(repeating: element)
    var elements: MutableSpan<Element> = used.mutableSpan
    return body(&elements)
  }
}
