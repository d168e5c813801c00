/// Outgoing connections that have output, for an owner that sends it at a time of its choice, such as a proxy with two sides.
/// Connections without a queue send their output once a turn.
package final class FlushQueue {
  private var waiting: [OutgoingConnection] = []
  /// The connections of the present `flush`. A property, so that its memory is used again.
  private var batch: [OutgoingConnection] = []

  package init() {}

  package var isEmpty: Bool { waiting.isEmpty }

  func add(_ connection: OutgoingConnection) { waiting.append(connection) }

  /// Sends what waits. This may produce further output. Returns false if nothing waited.
  package func flush() -> Bool {
    if waiting.isEmpty { return false }
    swap(&batch, &waiting)
    for connection in batch { connection.flush() }
    batch.removeAll(keepingCapacity: true)
    return true
  }
}
