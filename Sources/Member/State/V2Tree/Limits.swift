import EtcdBase

extension Limits {
  /// Clients of the v2 API.
  package enum V2 {
    /// Events kept for late watchers. As etcd 3.4: v2store/store.go, newWatchHub(1000).
    package static var historyEvents: Int { 1_000 }
    /// Events that may wait for one watcher. One that is further behind ends. As etcd 3.4: v2store/watcher_hub.go.
    package static var unreadEvents: Int { 100 }
    /// Nodes of a directory read and encoded at once. Larger ones are encoded on a thread.
    package static var listedNodes: Int { 1_000 }
    /// Depth of a key. Each directory takes two levels of `Input.jsonNesting` in a snapshot.
    package static var pathDepth: Int { 400 }
    /// Expired nodes that one such request removes: some milliseconds.
    static var expiriesPerRequest: Int { 1_000 }
  }
}
