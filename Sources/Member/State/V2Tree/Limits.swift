import EtcdBase

extension Limits {
  /// Clients of the v2 API.
  package enum V2 {
    /// Events kept for late watchers. As etcd 3.4: v2store/store.go, newWatchHub(1000).
    package static var historyEvents: Int { 1_000 }
    /// Events that may wait for a watcher that does not read. One that is further behind ends. As etcd 3.4: v2store/watcher_hub.go.
    package static var unreadEvents: Int { 100 }
    /// Deliveries that queued events may still need: about a second of work. Beyond it, the streams that cause most of them end.
    package static var owedDeliveries: Int { 1_000_000 }
    /// Bytes of a queued event's values that count as one delivery, which limits the queue to about 128 MB of them.
    static var bytesPerDelivery: Int { 128 }
    /// Nodes that take about a millisecond to read and encode, or to free.
    package static var listedNodes: Int { 1_000 }
    /// Nodes of a listing that are printed in one step. A listing with no more is answered at once.
    static var stepNodes: Int { 64 }
    /// Bytes of a listing that one step copies.
    static var pieceBytes: Int { 256 * 1024 }
    /// Children in one chunk of a directory. An insertion moves half of them, and a copy of the directory visits each chunk.
    static var chunkChildren: Int { 128 }
    /// Depth of a key. Each directory takes two levels of `Input.jsonNesting` in a snapshot.
    package static var pathDepth: Int { 400 }
    /// Expired nodes that one such request removes: some milliseconds.
    static var expiriesPerRequest: Int { 1_000 }
  }
}
