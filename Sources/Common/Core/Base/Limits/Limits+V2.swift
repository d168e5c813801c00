extension Limits {
  /// Clients of the v2 API.
  package enum V2 {
    /// Watchers, about 300 bytes each and their connection. Another one is refused.
    package static var watchers: Int { 100_000 }
    /// Events kept for late watchers. As etcd 3.4: v2store/store.go, newWatchHub(1000).
    package static var historyEvents: Int { 1_000 }
    /// Events that may wait for one watcher. One that is further behind ends. As etcd 3.4: v2store/watcher_hub.go.
    package static var unreadEvents: Int { 100 }
    /// Watchers notified per turn of the loop: a millisecond. Their event is encoded once.
    package static var notificationsPerTurn: Int { 500 }
    /// Nodes of a directory read and encoded at once. Larger ones are encoded on a thread.
    package static var listedNodes: Int { 1_000 }
    /// Encoded directories that wait for their clients. Above it, the client that has read nothing for longest is
    /// dropped.
    package static var listedBytes: Int { 64 * 1024 * 1024 }
    /// Depth of a key. Each directory takes two levels of `Input.jsonNesting` in a snapshot.
    package static var pathDepth: Int { 400 }
    /// Bytes of a form for each byte of the largest request. Each may be escaped as three, such as `%41`.
    package static var formBytesPerRequestByte: Int { 3 }
    /// Bytes of a form besides keys and values: names of fields and flags.
    package static var formOverheadBytes: Int { 64 * 1024 }
    /// Body of a request about users and roles: a role with some ten thousand paths.
    package static var authBodyBytes: Int { 1024 * 1024 }
    /// Interval at which the leader proposes to remove expired nodes. As etcd 3.4: etcdserver/server.go, SyncTicker.
    package static var expiryInterval: TimeSpan { .milliseconds(500) }
    /// Expired nodes that one such request removes: some milliseconds.
    package static var expiriesPerRequest: Int { 1_000 }
    /// Appends from which `/v2/stats/self` computes its rates. As etcd 3.4: v2stats/queue.go.
    package static var statisticsSamples: Int { 200 }
    /// Memory that a watcher counts for, besides its path.
    package static var watcherOverheadBytes: Int { 300 }
  }
}
