extension Limits {
  /// Watchers of the v3 API.
  package enum Watch {
    /// How often short progress intervals are checked: a quarter of the shortest one.
    package static let progressTickInterval: TimeSpan = .milliseconds(25)
    /// Watchers that get a change at once. The others fall behind and read it from history, in slices.
    package static let watchersPerChange = 1_000
    /// Watchers served by one scan over history. As etcd 3.4: mvcc/watchable_store.go, maxWatchersPerSync.
    package static let watchersPerScan = 512
    /// Rows of history read in one slice, so that the loop is not blocked. As etcd 3.4: mvcc/watcher_group.go,
    /// watchBatchMaxRevs.
    package static let sliceRows = 1_000
    /// Events, and bytes of their records, that one slice gives to watchers.
    package static let sliceEvents = 4_096
    package static let sliceBytes = 1024 * 1024
    /// Watchers of closed streams removed at once: two tenths of a millisecond.
    package static let removalsPerCall = 512
    /// Watchers checked to find the slowest one: a tenth of a millisecond.
    package static let sampledWatchers = 65_536
    /// Largest response. One transaction may change very many keys, and a watcher may want the pairs before it. A
    /// watcher with a larger response is cancelled, since a transaction is never told in part.
    package static let responseBytes = 128 * 1024 * 1024
    /// Memory that a watcher counts for, besides its keys.
    package static let watcherOverheadBytes = 300
  }
}
