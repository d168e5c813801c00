import EtcdBase
import EtcdTLS

/// What the loop and an I/O thread tell each other in one turn: events of many connections in order, and their bytes behind each other.
final class CarriedEvents {
  enum Kind: UInt8 {
    /// Bytes of the client, or for it.
    case bytes
    /// This direction is over. From the thread, `count` is the error code.
    case end
    /// To the thread: whether the client is to be read.
    case pause, resume
    /// To the thread: send the rest, then close the connection.
    case close
    /// From the thread: it has forgotten the connection.
    case closed
    /// To the thread: give the connection back to the loop when all is sent.
    case giveBack
    /// Only tells how many bytes were taken.
    case taken
  }

  struct Event {
    /// The number of the connection with its thread.
    var connection: Int
    var kind: Kind
    var count = 0
    /// Bytes that the client's socket has taken since the last event of this connection.
    var taken = 0
  }

  /// A connection that changes its thread.
  struct Moved {
    var connection: Int
    var descriptor: Int32
    var tls: TLSSession?
    var isReading = true
  }

  private(set) var events: [Event] = []
  private(set) var bytes = ByteWriter()
  /// Handled before the events.
  var moved: [Moved] = []

  var isEmpty: Bool { events.isEmpty && moved.isEmpty }
  var byteCount: Int { bytes.count }

  func add(_ event: Event) { events.append(event) }

  func add(_ connection: Int, _ content: ByteSpan, taken: Int = 0) {
    events.append(Event(connection: connection, kind: .bytes, count: content.count, taken: taken))
    bytes.append(content)
  }

  /// Calls `body` with each event and its bytes.
  func forEach(_ body: (Event, ByteSpan) -> Void) {
    bytes.withSpan { all in
      var start = 0
      for event in events {
        let count = event.kind == .bytes ? event.count : 0
        body(event, all.extracting(start..<(start + count)))
        start += count
      }
    }
  }

  /// Keeps the memory for the next events.
  func removeAll() {
    events.removeAll(keepingCapacity: events.count <= Limits.IOThread.keptEvents)
    bytes.removeAll(keeping: Limits.IOThread.keptBytes)
    moved = []
  }
}

/// Empty events whose memory is used again.
struct SpareEvents {
  private var all: [CarriedEvents] = []

  mutating func take() -> CarriedEvents { all.popLast() ?? CarriedEvents() }

  mutating func keep(_ events: CarriedEvents) {
    events.removeAll()
    if all.count < Limits.IOThread.spareBatches { all.append(events) }
  }
}
