extension Limits {
  /// Reads of a store that is not entirely in the page cache.
  package enum DiskReads {
    /// Threads that fetch pages, each with one read in flight. A cloud volume needs about this many to reach its IOPS.
    package static var threads: Int { 32 }
    /// Adjacent pages are fetched together up to this size, which is the largest single I/O of common cloud volumes.
    package static var extentBytes: Int { 256 * 1024 }
    /// A sliced task that meets a missing row also requests this many of its next rows, so that many reads are in flight.
    package static var aheadRows: Int { 256 }
    /// The same for a scan in order of revision. Its rows share pages, so it needs more of them.
    package static var scanAheadRows: Int { 1_024 }
    /// It requests no further rows ahead once it waits for this many bytes.
    package static var aheadBytes: Int { 4 * 1024 * 1024 }
    /// A request that must run in one step waits for its rows at most this often, and then reads them on the event loop. A cold tree takes
    /// one round per level, so only a page cache that is too small for the request gets this far.
    package static var rounds: Int { 16 }
    /// While a turn reads rows, it checks this often whether it has waited for the disk. Each check is a system call.
    package static var faultCheckInterval: TimeSpan { .microseconds(500) }
    /// Rows whose residency is sampled every second while the store is believed to be in memory, and while it is not.
    package static var warmSampleRows: Int { 8 }
    package static var coldSampleRows: Int { 128 }
    /// Samples in a row that must be in memory, with no miss between them, before reads stop checking.
    package static var warmReviews: Int { 5 }
  }
}
