extension Limits {
  /// The key-value store on disk.
  package enum Store {
    /// Default of `--quota-backend-bytes`.
    package static let defaultQuotaBytes: Int64 = 2 * 1024 * 1024 * 1024
    /// A larger quota gets a warning. As etcd 3.4: etcdserver/quota.go, MaxQuotaBytes.
    package static let suggestedQuotaBytes: Int64 = 8 * 1024 * 1024 * 1024
    /// Share of the quota in use above which the log and a metric warn.
    package static let quotaWarningPercent: Int64 = 80
    /// Share of the quota in use below which a member clears its own NOSPACE alarm.
    package static let quotaAlarmEndPercent: Int64 = 90
    /// Free disk space below which a member refuses writes: two of the largest requests and what a commit rewrites, so
    /// that deletions and compactions still work. Writes resume at twice as much.
    package static let diskReserveBytes: Int64 = 4 * 1024 * 1024
    /// Interval between attempts to write to a full disk.
    package static let fullDiskRetryInterval = TimeSpan.milliseconds(200)
    /// A write of the store that fails with EIO, although the disk has space, is repeated this often. Then the disk counts as broken.
    package static let repeatedWrites: Int = 3
    /// Writes that a follower holds in memory while its disk is full, before it takes no more entries.
    package static let fullDiskHeldBytes = 128 * 1024 * 1024
    /// Address space reserved for the store, so that the map never has to grow. Halved until the system grants it.
    package static let mapBytes = 1 << 40
    /// A smaller map would be of no use.
    package static let smallestMapBytes = 1 << 30
    /// Read transactions at one time: the loop's own and the frozen views.
    package static let readers: UInt32 = 126
    /// Longer keys of small buckets go to a table of their own. The engine accepts 511 bytes.
    package static let keyBytes = 500
    /// Rows and bytes per transaction when a whole store is loaded. Its pages stay in memory until the commit.
    package static let rowsPerLoadTransaction = 16_384
    package static let bytesPerLoadTransaction: Int = 16 * 1024 * 1024
    /// A batch of writes goes to the commit thread when it has this size, if that thread is free.
    package static let batchBytes = 16 * 1024 * 1024
    /// A batch keeps this much memory for its next use.
    package static let spareBatchRows = 20_000
    package static let spareBatchChunks = 32
    /// A batch with more rows is synced piece by piece. The commit thread frees it: millions take tens of milliseconds.
    package static let largeBatchRows: Int = 200_000
    /// Keys that a member deletes in one step. A larger deletion writes this many rows in each turn.
    package static let deletionSliceKeys: Int = 2_000
    /// A turn writes one more row of a deletion for every 32 bytes of later writes. This bounds the writes that wait in memory.
    package static let waitingBytesPerDeletedKey: Int = 32
    /// Rows that a HashKV request hashes per turn of the loop: about half a millisecond.
    package static let hashedRowsPerTurn = 2_000
  }
}
