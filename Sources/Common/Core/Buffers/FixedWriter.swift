import EtcdRuntime
import Glibc

/// A cursor that fills memory of a size that was computed beforehand. Writing more or less than that breaks an invariant.
///
/// It takes the place of `OutputRawSpan`, which cannot append a span in Swift 6.2. It cannot be copied, and closures get it only `inout`,
/// so it never outlives its memory.
package struct FixedWriter: ~Copyable {
  private var cursor: UnsafeMutableRawPointer
  private let end: UnsafeMutableRawPointer

  @inline(__always)
  private init(_ memory: UnsafeMutableRawBufferPointer) {
    cursor = memory.baseAddress ?? UnsafeMutableRawPointer(bitPattern: 1).unsafelyUnwrapped
    end = cursor + memory.count
  }

  @inline(__always)
  package static func fill(_ memory: UnsafeMutableRawBufferPointer, _ write: (inout FixedWriter) -> Void) {
    var writer = FixedWriter(memory)
    let end: UnsafeMutableRawPointer = writer.end
    write(&writer)
    // The second comparison notices a writer that was swapped for another.
    if writer.cursor != end || writer.end != end { mismatch() }
  }

  /// Calls `use` with the `count` bytes that `write` produces. A small number of them needs no allocation.
  @inline(__always)
  package static func withTemporary<Value>(
    count: Int, _ write: (inout FixedWriter) -> Void, use: (ByteSpan) -> Value
  ) -> Value {
    withUnsafeTemporaryAllocation(byteCount: count, alignment: 1) { memory in
      let used = UnsafeMutableRawBufferPointer(start: memory.baseAddress, count: count)
      fill(used, write)
      return use(UnsafeRawBufferPointer(used).span)
    }
  }

  // Each write checks the remaining space inline. `invariant` would cost a function call per byte here.
  @inline(never)
  private static func mismatch() -> Never {
    broken("an encoder's bytes differ from the size that it has computed")
  }

  @inline(__always)
  package mutating func byte(_ value: UInt8) {
    if cursor >= end { Self.mismatch() }
    cursor.storeBytes(of: value, as: UInt8.self)
    cursor += 1
  }

  @inline(__always)
  package mutating func bigEndian<Number: FixedWidthInteger & BitwiseCopyable>(_ value: Number) {
    if end - cursor < MemoryLayout<Number>.size { Self.mismatch() }
    cursor.storeBytes(of: value.bigEndian, as: Number.self)
    cursor += MemoryLayout<Number>.size
  }

  /// Writes bytes without a length.
  package mutating func raw(_ bytes: ByteSpan) {
    guard let source = bytes.pointer.baseAddress, bytes.count > 0 else { return }
    if end - cursor < bytes.count { Self.mismatch() }
    memcpy(cursor, source, bytes.count)
    cursor += bytes.count
  }

  /// Writes what `transform` returns for each index and byte.
  @inline(__always)
  package mutating func raw(_ bytes: ByteSpan, _ transform: (Int, UInt8) -> UInt8) {
    if end - cursor < bytes.count { Self.mismatch() }
    let start: UnsafeMutableRawPointer = cursor
    for index in bytes.indices {
      start.storeBytes(of: transform(index, bytes[unchecked: index]), toByteOffset: index, as: UInt8.self)
    }
    cursor = start + bytes.count
  }

  /// Writes a protobuf varint.
  @inline(__always)
  package mutating func varint(_ value: UInt64) {
    if value < 0x80 { byte(UInt8(truncatingIfNeeded: value)) } else { longVarint(value) }
  }

  @inline(never)
  private mutating func longVarint(_ value: UInt64) {
    var rest: UInt64 = value
    var next: UnsafeMutableRawPointer = cursor
    while true {
      if next >= end { Self.mismatch() }
      if rest < 0x80 { break }
      next.storeBytes(of: UInt8(truncatingIfNeeded: rest) | 0x80, as: UInt8.self)
      next += 1
      rest >>= 7
    }
    next.storeBytes(of: UInt8(truncatingIfNeeded: rest), as: UInt8.self)
    cursor = next + 1
  }
}

extension [UInt8] {
  /// Exactly `size` bytes that `write` encodes in place.
  @inline(__always)
  package init(encoding size: Int, _ write: (inout FixedWriter) -> Void) {
    self.init(unsafeUninitializedCapacity: size) { buffer, count in
      FixedWriter.fill(UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: size), write)
      count = size
    }
  }
}
