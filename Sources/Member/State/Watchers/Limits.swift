import EtcdBase

extension Limits.DiskReads {
  /// A sliced task that meets a missing row also requests this many of its next rows, so that many reads are in flight.
  package static var aheadRows: Int { 256 }
}

extension Limits.Watch {
  /// Watchers that get a change at once. The others fall behind, and so many get events from history in one step.
  package static var watchersPerChange: Int { 1_000 }
  /// Bytes of events that watchers get in one turn as they happen: some ten milliseconds. Further watchers fall behind.
  static var bytesPerTurn: Int { 16 * 1024 * 1024 }
  /// The fixed cost of sending one event, counted in bytes.
  package static var eventOverheadBytes: Int { 512 }
  /// Watchers of a stream that get their periodic progress in one step.
  static var progressPerTick: Int { 16_384 }
  /// Changes of a revision times their watchers. Beyond it, all of them read the revision from history.
  static var matchesPerRevision: Int { 16_384 }
  /// Watchers that share one scan of the history. They leave it in one step, of a few milliseconds.
  static var watchersPerScan: Int { 131_072 }
  /// Rows of history read in one slice, so that the loop is not blocked. As etcd 3.4: mvcc/watcher_group.go,
  /// watchBatchMaxRevs.
  package static var sliceRows: Int { 1_000 }
  /// Events that one step finds in history, and bytes that it finds or gives to watchers.
  static var sliceEvents: Int { 4_096 }
  static var sliceBytes: Int { 1024 * 1024 }
  /// Watchers of closed streams removed at once: two tenths of a millisecond.
  static var removalsPerCall: Int { 512 }
  /// Watchers checked to find the slowest one: a tenth of a millisecond.
  static var sampledWatchers: Int { 65_536 }
  /// Largest response. One transaction may change very many keys, and a watcher may want the pairs before it. A
  /// watcher with a larger response is cancelled, since a transaction is never told in part.
  package static var responseBytes: Int { 128 * 1024 * 1024 }
}
