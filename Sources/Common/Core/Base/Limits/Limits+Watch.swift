extension Limits {
  /// Watchers of the v3 API.
  package enum Watch {
    /// How often short progress intervals are checked: a quarter of the shortest one.
    package static var progressTickInterval: TimeSpan { .milliseconds(25) }
    /// Watchers that get a change at once. The others fall behind, and so many get events from history in one step.
    package static var watchersPerChange: Int { 1_000 }
    /// Bytes of events that watchers get in one turn as they happen: some ten milliseconds. Further watchers fall behind.
    package static var bytesPerTurn: Int { 16 * 1024 * 1024 }
    /// The fixed cost of sending one event, counted in bytes.
    package static var eventOverheadBytes: Int { 512 }
    /// Watchers of a stream that get their periodic progress in one step.
    package static var progressPerTick: Int { 16_384 }
    /// Changes of a revision times their watchers. Beyond it, all of them read the revision from history.
    package static var matchesPerRevision: Int { 16_384 }
    /// Watchers that share one scan of the history. They leave it in one step, of a few milliseconds.
    package static var watchersPerScan: Int { 131_072 }
    /// Rows of history read in one slice, so that the loop is not blocked. As etcd 3.4: mvcc/watcher_group.go,
    /// watchBatchMaxRevs.
    package static var sliceRows: Int { 1_000 }
    /// Events that one step finds in history, and bytes that it finds or gives to watchers.
    package static var sliceEvents: Int { 4_096 }
    package static var sliceBytes: Int { 1024 * 1024 }
    /// Bytes of a stream's message that are printed as JSON in one turn: some 10,000 deletions, or 3 ms.
    package static var printedBytes: Int { 256 * 1024 }
    /// Watchers of closed streams removed at once: two tenths of a millisecond.
    package static var removalsPerCall: Int { 512 }
    /// Watchers checked to find the slowest one: a tenth of a millisecond.
    package static var sampledWatchers: Int { 65_536 }
    /// Largest response. One transaction may change very many keys, and a watcher may want the pairs before it. A
    /// watcher with a larger response is cancelled, since a transaction is never told in part.
    package static var responseBytes: Int { 128 * 1024 * 1024 }
    /// Events of one response that a lock or an election decodes. Beyond it they read their keys anew.
    package static var internalEvents: Int { 16_384 }
    /// Memory that a watcher counts for, besides its keys, if no other one has the same keys.
    package static var watcherOverheadBytes: Int { 120 }
  }
}
