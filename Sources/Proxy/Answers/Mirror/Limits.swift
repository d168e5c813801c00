import EtcdBase

extension Limits.Mirror {
  /// Each further read of a confirmation delays the next one by this. So reads gather only above 10,000 a second.
  static var pausePerRead: TimeSpan { TimeSpan(nanoseconds: 100_000) }
  /// The longest such delay, so that any number of linearizable reads costs the members 33 small
  /// reads a second: less than 2 % of a core for all of them together.
  package static var confirmationInterval: TimeSpan { .milliseconds(30) }
  /// After a pause, this much of that time is saved: 20 confirmations may follow each other at once.
  static var confirmationReserve: TimeSpan { .milliseconds(600) }
  /// Without reads, the mirror still confirms its state this often, so that it knows how old it is.
  static var idleConfirmationInterval: TimeSpan { .seconds(1) }
  /// The same while the cluster responds, if the allowed staleness is at least five times as long.
  static var relaxedConfirmationInterval: TimeSpan { .seconds(2) }
  /// A read that waited this long is passed on to a member.
  static var readWaitTime: TimeSpan { .seconds(1) }
  /// If changes are confirmed, and the watch stream brings nothing for this long, another member is watched.
  package static var silentWatchTime: TimeSpan { .seconds(3) }
  /// A mirror whose copy is older than this does not count as following. It allows for an idle interval and a late confirmation.
  static var followingAge: TimeSpan { .seconds(5) }
  /// The mirror reloads when this many watches in a row have failed at one revision, over at least this time.
  static var stalledWatches: Int { 3 }
  static var stalledTime: TimeSpan { .seconds(2) }
  /// The pause between such reloads. It doubles until a watch delivers a change.
  static var shortestReloadPause: TimeSpan { .seconds(5) }
  static var longestReloadPause: TimeSpan { .seconds(600) }
  /// A progress request without a reply is repeated after this time. Go members ignore it while a watcher is behind.
  package static var progressInterval: TimeSpan { .milliseconds(100) }
  /// Pause before a failed page, watch or copy is tried again. It doubles with each failure up to the longest.
  static var shortestPause: TimeSpan { .milliseconds(50) }
  static var longestPause: TimeSpan { .seconds(5) }
  /// Interval of `Mirror.tick`.
  package static var tickInterval: TimeSpan { .milliseconds(50) }
  /// A page of a copy without a reply for this long has failed.
  package static var pageTimeout: TimeSpan { .seconds(10) }
  /// The age of the state is stored this often, for a later process.
  package static var ageInterval: TimeSpan { .seconds(10) }
  /// Keys of the first page of a copy. Later ones have about `pageBytes`, and at most `pageKeys`: half a millisecond
  /// on the event loop.
  static var firstPageKeys: Int64 { 50 }
  static var pageKeys: Int64 { 1_000 }
  static var pageBytes: Int { 512 * 1024 }
  /// A copy waits for the disk while it has more rows than this to write.
  static var unwrittenRows: Int { 20_000 }
  /// Rows of this size are committed without waiting for `commitInterval`. If the previous commit is still running, the mirror stops
  /// receiving until it ends.
  static var unwrittenBytes: Int { 2 * 1024 * 1024 }
  /// If the mirror has waited this long for its disk, members take over its watches.
  package static var diskWaitTime: TimeSpan { .seconds(1) }
  /// Events that wait until all mirrored ranges have reached their revision: more than one revision can have.
  static var pendingBytes: Int { 256 * 1024 * 1024 }
  /// Rows are written to disk this often. A crash loses only what the cluster still has.
  package static var commitInterval: TimeSpan { .seconds(1) }
  static var commitRows: Int { 10_000 }
  /// How long the mirror remembers past revisions, for watches and reads that begin there.
  static var historyTime: TimeSpan { .seconds(300) }
  /// The history is cut this often.
  static var historyStep: TimeSpan { .seconds(30) }
  /// Time for the removal of the history when the mirror needs too much space. If it still does then, it stops.
  static var historyDropTime: TimeSpan { .seconds(2) }
  /// A right that a member confirmed holds for this long. A right that is taken away loses its effect within a second.
  package static var rightTime: TimeSpan { .milliseconds(800) }
  /// Rights that are cached or requested. Reads that need a further one are passed on.
  package static var rights: Int { Aging.room(8, of: 65_536) }
  /// Bytes of the tokens and keys in that table. Reads that need more go to a member.
  package static var rightsBytes: Int { 32 * 1024 * 1024 }
  /// Some changes of v2 keys have no event. If a confirmed index has not come after this time, it was such a change.
  package static var eventWaitTime: TimeSpan { .milliseconds(150) }
  /// The v2 tree is read anew at most this often, since it costs a member as much as reading each key.
  package static var treeInterval: TimeSpan { .seconds(5) }
  /// Without reads, the v2 tree is confirmed this often. Each time costs a Go member a small log entry.
  static var idleTreeInterval: TimeSpan { .seconds(5) }
  /// Pause after a failed call for v2 keys.
  package static var treePause: TimeSpan { .milliseconds(500) }
  /// Pause after members refused one: they do not serve the v2 API, or have its authentication enabled.
  static var refusalPause: TimeSpan { .seconds(60) }
}

extension Limits.ProxyHistory {
  /// A mirror up to this size, and with at most one page of keys, is compared with the cluster in full.
  static var fullComparisonBytes: Int64 { 4 * 1024 * 1024 }
  /// The newest changes that a larger mirror compares. A single one could match by chance, such as a periodic write of the same value.
  package static var recentChanges: Int { 8 }
  /// A stored copy is searched for them in this many last revisions first, and in full only if those have none.
  static var recentRevisions: Int64 { 64 }
}
