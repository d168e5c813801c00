extension Limits {
  /// The key-value store on disk.
  package enum Store {
    /// Default of `--quota-backend-bytes`.
    package static var defaultQuotaBytes: Int64 { 2 * 1024 * 1024 * 1024 }
    /// A larger quota gets a warning. As etcd 3.4: etcdserver/quota.go, MaxQuotaBytes.
    package static var suggestedQuotaBytes: Int64 { 8 * 1024 * 1024 * 1024 }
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
    /// Rows and bytes per transaction when a whole store is loaded. Its pages stay in memory until the commit.
    package static var rowsPerLoadTransaction: Int { 16_384 }
    package static var bytesPerLoadTransaction: Int { 16 * 1024 * 1024 }
    /// A batch of writes goes to the commit thread when it has this size, if that thread is free.
    package static var batchBytes: Int { 16 * 1024 * 1024 }
    /// A batch keeps this much memory for its next use.
    package static var spareBatchRows: Int { 20_000 }
    package static var spareBatchChunks: Int { 32 }
    /// A batch with more rows is synced piece by piece. The commit thread frees it: millions take tens of milliseconds.
    package static var largeBatchRows: Int { 200_000 }
    /// Keys that a member deletes in one step. A larger deletion writes this many rows in each turn.
    package static var deletionSliceKeys: Int { 2_000 }
    /// A turn writes one more row of a deletion for every 32 bytes of later writes. This bounds the writes that wait in memory.
    package static var waitingBytesPerDeletedKey: Int { 32 }
    /// Rows that a HashKV request hashes per turn of the loop: about half a millisecond.
    package static var hashedRowsPerTurn: Int { 2_000 }
  }
}
