import EtcdWire

/// Receives the events of its watchers.
package protocol WatchOwner: AnyObject {
  /// Clients learn from this owner what its watchers receive.
  var informsClients: Bool { get }
  /// Watchers with the same number may share a stream that is kept apart from all others.
  var clientID: Int { get }
  func watchCreated(_ id: WatchTable.WatcherID, _ header: ResponseHeader)
  /// The watcher has ended. `wasCreated` is false when it ended before `watchCreated`.
  func watchEnded(_ id: WatchTable.WatcherID, _ reply: WatchResponse, wasCreated: Bool)
  /// The watcher receives the delivery's events from index `first` on.
  func watchDelivered(_ id: WatchTable.WatcherID, _ delivery: SharedEvents, first: Int)
  func watchProgressed(_ id: WatchTable.WatcherID, _ header: ResponseHeader)
  /// The member's stream broke. Events that happen until the next one is open come later.
  func watchInterrupted()
  /// The member ended its stream with a status that clients must receive.
  func watchStreamFailed(_ status: RPCStatus)
}

extension WatchOwner {
  package var informsClients: Bool { true }
  package var clientID: Int { 0 }
  package func watchProgressed(_ id: WatchTable.WatcherID, _ header: ResponseHeader) {}
  package func watchInterrupted() {}
}
