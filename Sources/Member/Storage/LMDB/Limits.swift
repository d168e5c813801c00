import EtcdBase

extension Limits.DiskReads {
  /// Threads that fetch pages, each with one read in flight. A cloud volume needs about this many to reach its IOPS.
  static var threads: Int { 32 }
  /// Adjacent pages are fetched together up to this size, which is the largest single I/O of common cloud volumes.
  static var extentBytes: Int { 256 * 1024 }
  /// Rows that a scan in order of revision requests ahead. They share pages, so it needs more than `aheadRows`.
  static var scanAheadRows: Int { 1_024 }
  /// While a turn reads rows, it checks this often whether it has waited for the disk. Each check is a system call.
  static var faultCheckInterval: TimeSpan { .microseconds(500) }
  /// Rows whose residency is sampled every second while the store is believed to be in memory, and while it is not.
  static var warmSampleRows: Int { 8 }
  static var coldSampleRows: Int { 128 }
  /// Samples in a row that must be in memory, with no miss between them, before reads stop checking.
  static var warmReviews: Int { 5 }
}

extension Limits.Repair {
  /// Attempts of that check to read the store's meta pages between two commits. Then it gives up until its next run.
  static var metaReads: Int { 10 }
  /// Pause between two such attempts: about a commit's sync.
  static var metaReadPause: TimeSpan { .milliseconds(5) }
}

extension Limits.Scrub {
  /// A scan unmaps the pages that it has passed after this many bytes, but at most this many times.
  static var unmapBytes: Int { 4 * 1024 * 1024 }
  static var unmapSteps: Int { 256 }
}

extension Limits.Store {
  /// Address space reserved for the store, so that the map never has to grow. Halved until the system grants it.
  static var mapBytes: Int { 1 << 40 }
  /// A smaller map would be of no use.
  static var smallestMapBytes: Int { 1 << 30 }
  /// Read transactions at one time: the loop's own and the frozen views.
  static var readers: UInt32 { 126 }
  /// Rounds in which a defragmentation copies the rows that were written during the previous round. Commits wait for what is left then.
  static var copyRounds: Int { 16 }
  /// A replaced store file is freed in steps of this size, each of which takes a few milliseconds.
  static var releaseStepBytes: Int { 16 * 1024 * 1024 }
  /// A store of this size gets a row index. A start verifies a smaller one entirely, which takes two seconds at 125 MB/s.
  static var indexedBytes: Int64 { 256 * 1024 * 1024 }
  /// The row index of a whole store is written in blocks of this size.
  static var indexBlockBytes: Int { 1024 * 1024 }
  /// The row index is rebuilt when it has this many entries per row of the store. A rebuild reads the whole store, and a replaced row
  /// leaves two entries, so the rows have been replaced twice by then.
  static var indexEntriesPerRow: Int { 5 }
  /// A rebuild is abandoned when the commits since its start take this much memory.
  static var indexBacklogBytes: Int { 256 * 1024 * 1024 }
  /// Pause after a failed rebuild, which would otherwise be repeated after every commit.
  static var indexRetryInterval: TimeSpan { .seconds(600) }
  /// A batch keeps this much memory for its next use.
  static var spareBatchRows: Int { 20_000 }
  static var spareBatchChunks: Int { 32 }
  /// A batch with more rows is synced piece by piece. The commit thread frees it: millions take tens of milliseconds.
  package static var largeBatchRows: Int { 200_000 }
}
