import EtcdBase
import EtcdPlatform
import Synchronization

/// Writes to standard output, through a buffer, and to standard error. Takes bytes, because keys and values need not be
/// text.
package enum Output {
  private static let kept = 64 * 1024
  private static let waiting = Mutex<ByteWriter>(ByteWriter())
  /// Writes to a descriptor. Ignores errors: the reader has gone, and there is nowhere to report it. `Daemon` and tests replace it.
  package static var destination: (Bytes, Int32) -> Void {
    get { writer.withLock { $0 }.value }
    set {
      let box = TransferBox(newValue)
      writer.withLock { $0 = box }
    }
  }
  private static let writer: Mutex<TransferBox<(Bytes, Int32) -> Void>> = Mutex(
    TransferBox { _ = BlockingIO.write($0, to: $1) })

  /// Lets `append` encode into the buffer. It must not call `Output`, except for `drain`.
  package static func write(with append: (inout ByteWriter) -> Void) {
    waiting.withLock { waiting in
      append(&waiting)
      drain(&waiting)
    }
  }

  /// Sends the buffer if it is full. An encoder with much output calls this on the buffer that `write(with:)` has given it.
  package static func drain(_ buffer: inout ByteWriter) { if buffer.count >= kept { send(&buffer) } }

  package static func line(with append: (inout ByteWriter) -> Void) {
    write { output in
      append(&output)
      output.append(UInt8(ascii: "\n"))
    }
  }

  package static func write(_ bytes: Bytes) { write { $0.append(bytes) } }
  package static func write(_ text: String) { write { $0.append(text) } }
  package static func line(_ text: String) { line { $0.append(text) } }
  package static func line(_ bytes: Bytes) { line { $0.append(bytes) } }

  /// Writes the buffer out.
  package static func flush() { waiting.withLock { send(&$0) } }

  package static func errorLine(_ text: String) { error(text + "\n") }

  package static func error(_ text: String) {
    // Keeps the order of the lines if both streams go to the same place.
    flush()
    destination(text.bytes, 2)
  }

  /// Sends in pieces, so that a large result is not in memory twice.
  private static func send(_ output: inout ByteWriter) {
    while !output.isEmpty {
      let piece: Bytes = output.withSpan { Bytes($0.prefix(2 * kept)) }
      destination(piece, 1)
      output.removeFirst(piece.count)
    }
  }
}
