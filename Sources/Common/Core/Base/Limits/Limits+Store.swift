extension Limits {
  /// The key-value store on disk.
  package enum Store {
    /// Default of `--quota-backend-bytes`.
    package static var defaultQuotaBytes: Int64 { 2 * 1024 * 1024 * 1024 }
    /// A larger quota gets a warning, because larger stores have not been tested.
    package static var suggestedQuotaBytes: Int64 { 32 * 1024 * 1024 * 1024 }
    /// Share of the quota in use above which the log and a metric warn.
    package static var quotaWarningPercent: Int64 { 80 }
    /// Share of the quota in use below which a member clears its own NOSPACE alarm.
    package static var quotaAlarmEndPercent: Int64 { 90 }
    /// Free disk space below which a member refuses writes: two of the largest requests and what a commit rewrites, so
    /// that deletions and compactions still work. Writes resume at twice as much.
    package static var diskReserveBytes: Int64 { 4 * 1024 * 1024 }
    /// Interval between attempts to write to a full disk.
    package static var fullDiskRetryInterval: TimeSpan { .milliseconds(200) }
    /// A write of the store that fails with EIO, although the disk has space, is repeated this often. Then the disk counts as broken.
    package static var repeatedWrites: Int { 3 }
    /// Writes that a follower holds in memory while its disk is full, before it takes no more entries.
    package static var fullDiskHeldBytes: Int { 128 * 1024 * 1024 }
    /// Address space reserved for the store, so that the map never has to grow. Halved until the system grants it.
    package static var mapBytes: Int { 1 << 40 }
    /// A smaller map would be of no use.
    package static var smallestMapBytes: Int { 1 << 30 }
    /// Read transactions at one time: the loop's own and the frozen views.
    package static var readers: UInt32 { 126 }
    /// Longer keys of small buckets go to a table of their own. The engine accepts 511 bytes.
    package static var keyBytes: Int { 500 }
    /// Rows and bytes per transaction when a whole store is loaded. An fsync of the WAL may have to wait for one of them.
    package static var rowsPerLoadTransaction: Int { 16_384 }
    package static var bytesPerLoadTransaction: Int { 4 * 1024 * 1024 }
    /// Rounds in which a defragmentation copies the rows that were written during the previous round. Commits wait for what is left then.
    package static var copyRounds: Int { 16 }
    /// A replaced store file is freed in steps of this size, each of which takes a few milliseconds.
    package static var releaseStepBytes: Int { 16 * 1024 * 1024 }
    /// After an automatic defragmentation, a member waits this long before the next. This bounds the cost of a low threshold.
    package static var autoDefragmentInterval: TimeSpan { .seconds(600) }
    /// A member whose automatic defragmentation has to wait for another member asks again after this time.
    package static var autoDefragmentRetryInterval: TimeSpan { .seconds(5) }
    /// A store of this size gets a row index. A start verifies a smaller one entirely, which takes two seconds at 125 MB/s.
    package static var indexedBytes: Int64 { 256 * 1024 * 1024 }
    /// The row index of a whole store is written in blocks of this size.
    package static var indexBlockBytes: Int { 1024 * 1024 }
    /// The row index is rebuilt when it has this many entries per row of the store. A rebuild reads the whole store, and a replaced row
    /// leaves two entries, so the rows have been replaced twice by then.
    package static var indexEntriesPerRow: Int { 5 }
    /// A rebuild is abandoned when the commits since its start take this much memory.
    package static var indexBacklogBytes: Int { 256 * 1024 * 1024 }
    /// Pause after a failed rebuild, which would otherwise be repeated after every commit.
    package static var indexRetryInterval: TimeSpan { .seconds(600) }
    /// A batch of writes goes to the commit thread when it has this size, if that thread is free.
    package static var batchBytes: Int { 16 * 1024 * 1024 }
    /// A batch keeps this much memory for its next use.
    package static var spareBatchRows: Int { 20_000 }
    package static var spareBatchChunks: Int { 32 }
    /// A batch with more rows is synced piece by piece. The commit thread frees it: millions take tens of milliseconds.
    package static var largeBatchRows: Int { 200_000 }
    /// Keys that a member deletes in one step. A larger deletion writes this many rows in each turn.
    package static var deletionSliceKeys: Int { 2_000 }
    /// After a backlog of entries has deleted this many slices of keys, deletions above this fraction of a slice are deferred too.
    package static var burstSlices: Int { 8 }
    /// Beyond this many deferred deletions, they are not. Finding the deletion of a hidden key takes a linear search.
    package static var burstDeletions: Int { 2_048 }
    /// A turn writes one more row of a deletion for every 32 bytes of later writes. This bounds the writes that wait in memory.
    package static var waitingBytesPerDeletedKey: Int { 32 }
    /// Rows that a HashKV request hashes per turn of the loop: about half a millisecond.
    package static var hashedRowsPerTurn: Int { 2_000 }
  }
}
