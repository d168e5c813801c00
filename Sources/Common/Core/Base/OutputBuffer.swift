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

  /// The unsent bytes; valid until the next change.
  package var unsent: UnsafeRawBufferPointer { writer.withUnsafeBytes { $0 } }

  package func append(_ bytes: UnsafeRawBufferPointer) { writer.append(bytes) }
  package func append(_ bytes: Bytes) { writer.append(bytes) }
  package func append(_ text: StaticString) { writer.append(text) }
  package func append(_ text: String) { writer.append(text) }

  /// Appends decimal digits.
  package func append(decimal value: Int) { writer.append(decimal: Int64(value)) }

  /// Appends lower-case hex digits without leading zeros.
  package func append(hex value: Int) { writer.append(hex: UInt64(value)) }

  /// Appends `count` bytes that `fill` writes.
  package func append(count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
    writer.append(count: count, fill)
  }

  /// Removes `count` bytes from the start.
  package func consume(_ count: Int) {
    writer.removeFirst(count)
    if writer.isEmpty { removeAll() }
  }

  package func removeAll() { writer.removeAll(keeping: Self.keptBytes) }
}
