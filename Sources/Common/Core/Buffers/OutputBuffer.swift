import EtcdRuntime

/// A connection's unsent bytes. The protocol code appends them, the socket removes them, so a reply is copied only once.
///
/// An empty buffer keeps little memory, so that idle connections are cheap. It has no limit of its own: writers must check
/// `count` (see `Limits.Connection.outputHighWaterBytes`).
package final class OutputBuffer {
  /// An empty buffer keeps at most this much memory.
  private static let keptBytes = 4096

  /// The content, for encoders that write in place. While an encoder runs, nothing else may use the buffer.
  package var writer = ByteWriter()

  package init() {}

  package var count: Int { writer.count }
  package var isEmpty: Bool { writer.isEmpty }

  /// Calls `body` with the unsent bytes. The process stops if `body` makes the buffer move or free them.
  @inline(__always)
  package func withUnsent<Value, Failure: Error>(_ body: (ByteSpan) throws(Failure) -> Value) throws(Failure)
    -> Value
  {
    writer.loans &+= 1
    defer { writer.loans &-= 1 }
    return try body(writer.withUnsafeBytes { $0 }.span)
  }

  /// Removes the unsent bytes, and calls `body` with them. `body` may use this buffer.
  @inline(__always)
  package func takeUnsent(_ body: (ByteSpan) -> Void) {
    var taken = ByteWriter()
    swap(&taken, &writer)
    taken.withSpan(body)
    guard writer.isEmpty else { return }
    taken.removeAll(keeping: Self.keptBytes)
    swap(&taken, &writer)
  }

  package func append(_ bytes: ByteSpan) { writer.append(bytes) }
  package func append(_ bytes: Bytes) { writer.append(bytes) }
  package func append(_ text: StaticString) { writer.append(text) }
  package func append(_ text: String) { writer.append(text) }

  /// Appends decimal digits.
  package func append(decimal value: Int) { writer.append(decimal: Int64(value)) }

  /// Appends lower-case hex digits without leading zeros.
  package func append(hex value: Int) { writer.append(hex: UInt64(value)) }

  /// Appends `count` bytes that `fill` writes.
  @inline(__always)
  package func append(count: Int, _ fill: (inout FixedWriter) -> Void) {
    let memory: UnsafeMutableRawBufferPointer = writer.appendUninitialized(count)
    writer.loans &+= 1
    FixedWriter.fill(memory, fill)
    writer.loans &-= 1
  }

  /// Removes `count` bytes from the start.
  package func consume(_ count: Int) {
    writer.removeFirst(count)
    if writer.isEmpty { removeAll() }
  }

  package func removeAll() { writer.removeAll(keeping: Self.keptBytes) }
}
