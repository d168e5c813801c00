extension Limits {
  /// A compaction, and what it may cost the requests beside it. `--auto-compaction-mode` starts compactions.
  package enum Compaction {
    /// A late reader holds up a compaction for at most this long. Then its range ends with the error "compacted". A
    /// late watcher never holds one up: it is cancelled as compacted.
    package static var readerWaitTime: TimeSpan { .seconds(60) }
    /// Keys of the index, and their old versions, in one slice: a tenth of a millisecond, so that requests hardly wait.
    package static var sliceKeys: Int { 256 }
    /// Rows removed in one slice, unless `--experimental-compaction-batch-limit` says otherwise.
    package static var sliceRows: Int { 128 }
    /// Pause between two slices while requests wait, so that commits do not crowd the log's syncs. This removes about
    /// 100,000 rows a second. etcd 3.4 removes 1,000 rows, then waits for a commit and 10 ms.
    package static var sliceInterval: TimeSpan { .milliseconds(1) }
    /// Rows found but not removed yet, 24 bytes each. Removing many at once touches fewer pages.
    package static var pendingRows: Int { 1_000_000 }
    /// A compaction pauses while more writes than this wait for a commit.
    package static var unsealedOperations: Int { 20_000 }
    /// Hashes of compactions that a member keeps for comparisons, as many as etcd 3.5.
    package static var hashes: Int { 10 }
  }
}
