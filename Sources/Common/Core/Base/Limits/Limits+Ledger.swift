extension Limits {
  /// What a member does for the tenants of proxies.
  package enum Ledger {
    /// Prefixes that a member measures, and compaction records in the store: enough for three of the largest tenants files.
    package static var prefixes: Int { 32_768 }
    /// As in a tenants file. It bounds the memory of each measured prefix.
    package static var prefixBytes: Int { 256 }
    /// Keys whose value sizes one request may ask for: several transactions of the default maximum size.
    package static var keys: Int { 1_024 }
    /// Holds 10,000 of the longest prefixes and 4 MiB of keys.
    package static var requestBytes: Int { 8 << 20 }
    /// Requests that are being served, and their bytes. They are exempt from the limits per client, so more are refused.
    package static var openRequests: Int { 4_096 }
    /// Enough for dozens of proxies that measure the largest tenants file at the same time.
    package static var openBytes: Int { 128 << 20 }
    /// A measurement waits this long for first scans, so that its reply arrives before the proxy gives up.
    package static var waitTime: TimeSpan { .seconds(3) }
    /// A prefix is measured for this long after the last request, so that a proxy that changes members causes no new scan.
    package static var idleTime: TimeSpan { .seconds(600) }
    /// Proxies measure every second, so a prefix that nobody asked for in this time no longer counts as configured.
    package static var configuredTime: TimeSpan { .seconds(10) }
    /// Between requests, new changes are counted this often: while their rows are in memory, and before they delay a compaction.
    package static var followInterval: TimeSpan { .milliseconds(100) }
    /// Rows or leases read in one slice: a fraction of a millisecond.
    package static var sliceRows: Int { 256 }
    /// Slices grow to at most this size while the meter is lagging, so that writes cannot outrun it.
    package static var longestSliceRows: Int { 4_096 }
    /// Records added or removed by one log entry, as many as the operations of a client's transaction.
    package static var recordsPerEntry: Int { 128 }
    /// The pause after a failed registration, which would otherwise be retried with every request.
    package static var retryTime: TimeSpan { .seconds(5) }
    /// A compaction visits every key. With more keys than this, the store is compacted only if that removes a tenth of its revisions.
    package static var eagerCompactionKeys: Int { 10_000 }
    /// Kubernetes compacts every five minutes. After this long without a compaction, the doctor assumes that nobody does.
    package static var overdueTime: TimeSpan { .seconds(3_600) }
  }
}
