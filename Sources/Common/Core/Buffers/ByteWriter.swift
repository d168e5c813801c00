import CEtcdShim
import EtcdRuntime
import Glibc

/// A byte queue: appends at the end, removes from the start. For a connection's output, or a reply that is being built.
///
/// The memory is one block. `removeFirst` only moves the start, so it costs nothing. The gap is closed when space is needed.
/// The smallest methods are `@inlinable`. Without that, the compiler does not inline them in other modules.
@usableFromInline package struct ByteWriter: ~Copyable {
  @usableFromInline var memory: UnsafeMutableRawPointer?
  @usableFromInline var capacity = 0
  /// Invariant: 0 <= start <= end <= capacity. The content is between `start` and `end`.
  @usableFromInline var start = 0
  @usableFromInline var end = 0
  /// The spans that an `OutputBuffer` has given out. The memory must not be freed while there are any.
  var loans: Int = 0

  package init() {}
  package init(capacity: Int) { grow(by: capacity) }

  deinit {
    precondition(loans == 0)
    if let memory { cshim_block_free(memory) }
  }

  @inlinable package var count: Int { end - start }
  @inlinable package var isEmpty: Bool { start == end }
  package var spareCapacity: Int { capacity - count }

  /// Reserves space for `more` bytes, so that appending them does not move the content.
  @inlinable @inline(__always)
  package mutating func reserve(_ more: Int) {
    if capacity - end < more { grow(by: more) }
  }

  @usableFromInline @inline(never)
  mutating func grow(by more: Int) {
    invariant(loans == 0 && more >= 0, "a buffer grows while it is being read")
    if let memory, start > 0, start >= count, capacity - count >= more {
      memmove(memory, memory + start, count)
    } else if case let size = cshim_block_size(max(count + more, capacity + capacity / 2)), size > 0 {
      guard let fresh = cshim_block_allocate(size) else { broken("no memory for \(size) bytes of output") }
      if let memory {
        memcpy(fresh, memory + start, count)
        cshim_block_free(memory)
      }
      (memory, capacity) = (fresh, size)
    } else {
      let larger = max(count + more, capacity * 2, 256)
      if let memory, start > 0 { memmove(memory, memory + start, count) }
      // `realloc` often needs no copy. A long reply frees its buffers whenever they are empty, so they grow many times.
      guard let fresh = realloc(memory, larger) else { broken("no memory for \(larger) bytes of output") }
      memory = fresh
      capacity = larger
    }
    end -= start
    start = 0
  }

  @inlinable var address: UnsafeMutableRawPointer {
    guard let memory else { broken("a byte writer has no memory") }
    return memory
  }

  @inlinable @inline(__always)
  package mutating func append(_ byte: UInt8) {
    reserve(1)
    address.storeBytes(of: byte, toByteOffset: end, as: UInt8.self)
    end += 1
  }

  package mutating func append(_ bytes: UnsafeRawBufferPointer) {
    guard let source = bytes.baseAddress, bytes.count > 0 else { return }
    reserve(bytes.count)
    memcpy(address + end, source, bytes.count)
    end += bytes.count
  }

  @inline(__always) package mutating func append(_ bytes: ByteSpan) { append(bytes.pointer) }
  package mutating func append(_ bytes: Bytes) { bytes.withUnsafeBytes { append($0) } }
  package mutating func append(_ bytes: ArraySlice<UInt8>) { bytes.withUnsafeBytes { append($0) } }
  package mutating func append(_ text: StaticString) {
    append(text.raw)
  }
  package mutating func append(_ text: String) { text.withSpan { append($0) } }

  /// Appends an integer with its most significant byte first.
  @inline(__always)
  package mutating func append<T: FixedWidthInteger & BitwiseCopyable>(bigEndian value: T) {
    reserve(MemoryLayout<T>.size)
    address.storeBytes(of: value.bigEndian, toByteOffset: end, as: T.self)
    end += MemoryLayout<T>.size
  }

  /// Appends decimal digits.
  package mutating func append(decimal value: UInt64) { append(value, radix: 10) }

  /// Appends lower-case hex digits without leading zeros.
  package mutating func append(hex value: UInt64) { append(value, radix: 16) }

  // Inlined, so that the radix is a constant: a division by a variable is slow.
  @inline(__always)
  private mutating func append(_ value: UInt64, radix: UInt64) {
    withUnsafeTemporaryAllocation(byteCount: 20, alignment: 1) { digits in
      var position = 20
      var rest = value
      repeat {
        position -= 1
        let digit = UInt8(truncatingIfNeeded: rest % radix)
        digits[position] = digit < 10 ? 0x30 + digit : 0x61 + digit - 10
        rest /= radix
      } while rest > 0
      append(UnsafeRawBufferPointer(rebasing: digits[position...]))
    }
  }

  package mutating func append(decimal value: Int64) {
    if value < 0 { append(0x2D) }
    append(decimal: value.magnitude)
  }

  /// The last byte; nil if the writer is empty.
  package var last: UInt8? {
    isEmpty ? nil : memory?.load(fromByteOffset: end - 1, as: UInt8.self)
  }

  /// Appends a protobuf varint.
  package mutating func append(varint value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    append(UInt8(rest))
  }

  /// Appends `count` uninitialised bytes, which the caller must write before it does anything else with the writer.
  package mutating func appendUninitialized(_ count: Int) -> UnsafeMutableRawBufferPointer {
    guard count > 0 else { return UnsafeMutableRawBufferPointer(start: nil, count: 0) }
    reserve(count)
    defer { end += count }
    return UnsafeMutableRawBufferPointer(start: address + end, count: count)
  }

  /// Appends exactly `count` bytes that `write` encodes in place.
  @inline(__always)
  package mutating func append(count: Int, _ write: (inout FixedWriter) -> Void) {
    FixedWriter.fill(appendUninitialized(count), write)
  }

  /// Removes `count` bytes from the start, for example those that a socket accepted.
  package mutating func removeFirst(_ count: Int) {
    invariant(count >= 0 && count <= self.count, "more bytes removed than there are")
    start += count
    if start == end {
      start = 0
      end = 0
    }
  }

  /// Removes bytes from the end until `count` are left.
  package mutating func truncate(to count: Int) {
    invariant(count >= 0 && count <= self.count, "truncated to more bytes than there are")
    end = start + count
  }

  /// Removes the content. Keeps the memory if it has at most `keeping` bytes.
  package mutating func removeAll(keeping: Int = .max) {
    start = 0
    end = 0
    guard capacity > keeping else { return }
    invariant(loans == 0, "a buffer is freed while it is being read")
    cshim_block_free(memory)
    memory = nil
    capacity = 0
  }

  /// Calls `body` with the content. The pointer is valid during the call only.
  package borrowing func withUnsafeBytes<R, E: Error>(
    _ body: (UnsafeRawBufferPointer) throws(E) -> R
  ) throws(E) -> R {
    guard let memory else { return try body(UnsafeRawBufferPointer(start: nil, count: 0)) }
    return try body(UnsafeRawBufferPointer(start: memory + start, count: count))
  }

  @inline(__always)
  package borrowing func withSpan<Value, Failure: Error>(_ body: (ByteSpan) throws(Failure) -> Value)
    throws(Failure) -> Value
  {
    try body(UnsafeRawBufferPointer(start: memory.map { $0 + start }, count: count).span)
  }

  /// Replaces exactly `count` bytes of the content.
  @inline(__always)
  package mutating func overwrite(at offset: Int, count: Int, _ write: (inout FixedWriter) -> Void) {
    FixedWriter.fill(part(at: offset, count: count), write)
  }

  /// A part of the content, to be overwritten before anything else is done with the writer.
  package mutating func part(at offset: Int, count length: Int) -> UnsafeMutableRawBufferPointer {
    invariant(offset >= 0 && length >= 0 && offset + length <= count, "a part beyond the content")
    return UnsafeMutableRawBufferPointer(start: address + start + offset, count: length)
  }

  /// Overwrites the bytes at `offset` with an integer, most significant byte first.
  package mutating func patch(bigEndian value: UInt32, at offset: Int) {
    part(at: offset, count: 4).storeBytes(of: value.bigEndian, as: UInt32.self)
  }

  /// A copy of the content.
  package var bytes: Bytes { withUnsafeBytes { Bytes($0) } }

  /// Appends a length as a varint, then lets `encode` append the content. The length is known only afterwards, so it takes five bytes.
  ///
  /// - Parameter encode: returns the number of further bytes that belong to the length, and that the caller appends later.
  /// - Returns: the number of all bytes, with the varint.
  package mutating func appendDelimited(_ encode: (inout ByteWriter) -> Int) -> Int {
    let (start, width): (Int, Int) = (count, 5)
    append(0)
    append(bigEndian: UInt32(0))
    let later: Int = encode(&self)
    let length: Int = count - start - width + later
    let varint: UnsafeMutableRawBufferPointer = part(at: start, count: width)
    for place in 0..<width {
      varint[place] = UInt8(length >> (7 * place) & 0x7F) | (place < width - 1 ? 0x80 : 0)
    }
    return width + length
  }
}
