import EtcdBase
import EtcdEvent
import EtcdStateMachine
import EtcdWatchers

/// Watches that the server itself needs: one for each contested prefix and each Observe call. They share a stream of the hub,
/// whose events come here instead of to a client. The stream is never paused.
package final class InternalWatches {
  package enum Event {
    /// Changes in order: of one revision, or of several if the watch was behind.
    case changes([Change], revision: Int64)
    /// The watch has ended, since a revision that it needed was compacted or changed too many of its keys.
    case lost
  }

  private let hub: WatchHub
  private let loop: EventLoop
  /// Nil while there are no watches.
  private var stream: StreamID?
  /// By watch ID.
  private var receivers: [Int64: (Event) -> Void] = [:]

  init(_ hub: WatchHub, _ loop: EventLoop) {
    self.hub = hub
    self.loop = loop
  }

  /// Watches `[key, rangeEnd)`, or the key alone if `rangeEnd` is empty, from revision `from` on.
  package func watch(
    _ key: Bytes, _ rangeEnd: Bytes, from: Int64, options: WatchOptions = [],
    _ receive: @escaping (Event) -> Void
  ) -> Int64 {
    let stream = stream ?? hub.openStream(now: loop.now)
    self.stream = stream
    do throws(WatchRefusal) {
      let id = try hub.create(on: stream, key: key, rangeEnd: rangeEnd, startRevision: from, options: options)
      receivers[id] = receive
      return id
    } catch { broken("a watch of the server's own was refused: \(error.reason)") }
  }

  package func cancel(_ id: Int64) {
    guard receivers.removeValue(forKey: id) != nil, let stream else { return }
    _ = hub.cancel(id, on: stream)
  }

  /// Passes on a delivery that belongs to no client.
  func receive(_ delivery: WatchDelivery, of output: WatchOutput) {
    guard delivery.stream == stream, let receive = receivers[delivery.watchID] else { return }
    switch delivery.kind {
    case .events, .history:
      if output.eventCount(of: delivery) > Limits.Watch.internalEvents { fallthrough }
      receive(.changes(output.changes(of: delivery), revision: delivery.revision))
    case .compacted, .tooLarge:
      cancel(delivery.watchID)
      receive(.lost)
    case .progress: break
    }
  }

  /// Closes the stream if there are no watches. Not safe while events are being delivered: the hub uses the stream's number
  /// again.
  package func closeIfUnused() {
    guard receivers.isEmpty, let stream else { return }
    hub.closeStream(stream)
    self.stream = nil
  }
}
