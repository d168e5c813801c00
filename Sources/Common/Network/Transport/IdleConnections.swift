import EtcdBase
import EtcdEvent

/// Connections to other members between two calls, so that short requests (lease renewals, probes, messages while no stream is open)
/// do not cost a handshake each.
package final class IdleConnections {
  private struct Entry {
    let url: EndpointURL
    let connection: OutgoingConnection
    let since: Instant
    /// False until the last call's reply is read to its end.
    var isFree = false
  }

  private let loop: EventLoop
  /// Oldest first.
  private var entries: [Entry] = []
  private var sweep: Timer?
  package var idleTime: TimeSpan = Limits.Peer.idleTime

  init(_ loop: EventLoop) { self.loop = loop }

  deinit { close() }

  /// Removes the connection that was used last: the others grow old and are closed.
  func remove(for url: EndpointURL, where fits: (OutgoingConnection) -> Bool) -> OutgoingConnection? {
    guard
      let index = entries.lastIndex(where: {
        $0.isFree && $0.url == url && $0.connection.isAvailable && !$0.connection.isAddressAvoided
          && fits($0.connection)
      })
    else { return nil }
    return entries.remove(at: index).connection
  }

  /// Keeps a connection whose call has ended, or is just ending.
  func add(_ connection: OutgoingConnection, to url: EndpointURL) {
    guard entries.count(where: { $0.url == url }) < Limits.Peer.idleConnections else {
      return connection.close()
    }
    connection.owner = self
    entries.append(Entry(url: url, connection: connection, since: loop.now))
    sweepLater()
  }

  /// Closes all of them.
  package func close() {
    sweep = nil
    for entry in exchange(&entries, with: []) { entry.connection.close() }
  }

  private func sweepLater() {
    guard sweep == nil else { return }
    sweep = Timer(loop, after: .seconds(1)) { [unowned self] in
      sweep = nil
      while let oldest = entries.first, loop.now - oldest.since >= idleTime {
        entries.removeFirst()
        oldest.connection.close()
      }
      if !entries.isEmpty { sweepLater() }
    }
  }
}

extension IdleConnections: OutgoingConnectionOwner {
  package func outgoingReady(_ connection: OutgoingConnection) {}

  package func outgoingFreed(_ connection: OutgoingConnection) {
    if let index = entries.firstIndex(where: { $0.connection === connection }) { entries[index].isFree = true }
  }

  package func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
    entries.removeAll { $0.connection === connection }
  }
}
