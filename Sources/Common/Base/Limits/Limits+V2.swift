extension Limits {
  /// Clients of the v2 API.
  package enum V2 {
    /// Watchers, about 300 bytes each and their connection. Another one is refused.
    package static let watchers = 100_000
    /// Events kept for late watchers. As etcd 3.4: v2store/store.go, newWatchHub(1000).
    package static let historyEvents = 1_000
    /// Events that may wait for one watcher. One that is further behind ends. As etcd 3.4: v2store/watcher_hub.go.
    package static let unreadEvents = 100
    /// Watchers notified per turn of the loop: a millisecond. Their event is encoded once.
    package static let notificationsPerTurn = 500
    /// Nodes of a directory read and encoded at once. Larger ones are encoded on a thread.
    package static let listedNodes = 1_000
    /// Encoded directories that wait for their clients. Above it, the client that has read nothing for longest is
    /// dropped.
    package static let listedBytes = 64 * 1024 * 1024
    /// Depth of a key. Each directory takes two levels of `Input.jsonNesting` in a snapshot.
    package static let pathDepth = 400
    /// Bytes of a form for each byte of the largest request. Each may be escaped as three, such as `%41`.
    package static let formBytesPerRequestByte = 3
    /// Bytes of a form besides keys and values: names of fields and flags.
    package static let formOverheadBytes = 64 * 1024
    /// Body of a request about users and roles: a role with some ten thousand paths.
    package static let authBodyBytes = 1024 * 1024
    /// Interval at which the leader proposes to remove expired nodes. As etcd 3.4: etcdserver/server.go, SyncTicker.
    package static let expiryInterval = TimeSpan.milliseconds(500)
    /// Expired nodes that one such request removes: some milliseconds.
    package static let expiriesPerRequest = 1_000
    /// Appends from which `/v2/stats/self` computes its rates. As etcd 3.4: v2stats/queue.go.
    package static let statisticsSamples = 200
    /// Memory that a watcher counts for, besides its path.
    package static let watcherOverheadBytes: Int = 300
  }
}
