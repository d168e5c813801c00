import EtcdBase
import EtcdPlatform
import Synchronization

/// Writes to standard output, through a buffer, and to standard error. Takes bytes, because keys and values need not be
/// text.
package enum Output {
  private static let kept = 64 * 1024
  private static let waiting = Mutex<Bytes>([])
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

  package static func write(_ bytes: Bytes) {
    waiting.withLock { waiting in
      waiting += bytes
      if waiting.count >= kept { send(&waiting) }
    }
  }

  package static func write(_ text: String) { write(text.bytes) }
  package static func line(_ text: String) { write(text + "\n") }
  package static func line(_ bytes: Bytes) { write(bytes + [0x0A]) }

  /// Writes the buffer out.
  package static func flush() { waiting.withLock { send(&$0) } }

  package static func errorLine(_ text: String) { error(text + "\n") }

  package static func error(_ text: String) {
    // Keeps the order of the lines if both streams go to the same place.
    flush()
    destination(text.bytes, 2)
  }

  private static func send(_ bytes: inout Bytes) {
    destination(bytes, 1)
    bytes.removeAll(keepingCapacity: true)
  }
}
