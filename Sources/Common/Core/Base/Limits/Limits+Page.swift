extension Limits {
  /// Pages for operators: health, metrics, profiles, key prefixes.
  package enum Page {
    /// Request body of a page. They accept the name of a log level at most.
    package static var bodyBytes: Int { 64 * 1024 }
    /// Time for the read that `/health` waits for. As etcd 3.4: etcdhttp/metrics.go, checkHealth.
    package static var healthTimeout: TimeSpan { .seconds(1) }
    /// Space reserved for a page of metrics, which has some 160 KB.
    package static var metricsBytes: Int { 192 * 1024 }
    /// Distinct `client-api-version` values with a metric of their own. Further ones count as "other".
    package static var clientVersions: Int { 32 }
    /// Key prefixes whose cost is recorded. With so many, any prefix that causes a hundredth of the load is among them.
    /// The table is searched in groups of 16.
    package static var prefixes: Int { 128 }
    /// Bytes kept of a key prefix: two parts of a path of the usual length.
    package static var prefixBytes: Int { 64 }
    /// Prefixes that the page shows.
    package static var shownPrefixes: Int { 50 }
    /// The table of prefixes starts anew after this time, so that it shows the present. The one before is kept beside
    /// it.
    package static var prefixWindow: TimeSpan { .seconds(600) }
    /// A window younger than this says little; the one before is shown instead.
    package static var shortestPrefixWindow: TimeSpan { .seconds(30) }
    /// The console's load "now" is that of one to two such times: a flood shows within seconds.
    package static var presentLoad: TimeSpan { .seconds(3) }
    /// One point of the console's plots: short enough to see a pause, long enough to cost nothing.
    package static var activityStep: TimeSpan { .seconds(5) }
    /// One hour, in some 50 KB: what happened before somebody looked.
    package static var activitySteps: Int { 720 }
    /// Prefixes and clients in a reply to the console: a table that can be read.
    package static var consoleRows: Int { 20 }
    /// Keys, and changes, that are read to estimate what fills the store: a prefix with a hundredth of it is seen ten times.
    package static var sampledRows: Int { 1_000 }
    /// Of them in one turn of the loop: as much as a small range.
    package static var sampledRowsPerTurn: Int { 25 }
    /// The estimate is used for this long, however many people look at the console, unless the store's size changes by a tenth.
    package static var estimateAge: TimeSpan { .seconds(30) }
    /// Leases whose last client a member remembers, in some 600 KB. Those of locks are the last to be forgotten.
    package static var leaseClients: Int { 4_096 }
    /// Where more leases are renewed, each eight of these take a new one at most this often: forgetting costs more than a renewal.
    package static var leaseClientPause: TimeSpan { .milliseconds(100) }
    /// Bytes kept of the addresses that proxies name for a client: two of IPv6.
    package static var forwardedAddressBytes: Int { 96 }
    /// Leases that one request for their clients may name: the address stays below 4 KB.
    package static var askedLeases: Int { 200 }
    /// Keys with a lease that one search for locks looks at: some 20 ms in all.
    package static var leasedKeys: Int { 200_000 }
    /// Of them in one turn of the loop, and of one lease: as much as a small range.
    package static var leasedKeysPerTurn: Int { 2_000 }
    /// Holders and waiters after which that search ends. They are sorted in one turn.
    package static var foundLockKeys: Int { 10_000 }
    /// Locks in a reply to the console, and their holders and waiters together: a page that can be read.
    package static var shownLocks: Int { 50 }
    package static var shownLockKeys: Int { 400 }
    /// Deleted keys of a folder that are looked at to tell when it last had a key: a millisecond.
    package static var deletedKeys: Int { 20_000 }
    /// Requests for the figures of all members that are under way at a time. The console has two of them.
    package static var clusterPages: Int { 16 }
    /// Time for another member to tell its figures.
    package static var clusterPageTimeout: TimeSpan { .seconds(2) }
    /// Longest CPU profile.
    package static var profileSeconds: Int { 300 }
    /// Memory for its samples, in words: 8 MB, some forty thousand stacks.
    package static var profileWords: Int { 1 << 20 }
    /// Bytes read of a file in `/proc`, which reports no size: a thousand mappings.
    package static var processFileBytes: Int { 1024 * 1024 }
    /// Threads in a stack dump. A member has four and a few short-lived ones.
    package static var dumpedThreads: Int { 64 }
    /// Time for all threads to write their stack: a hundred times what it takes, unless they are inside the kernel.
    package static var dumpTime: TimeSpan { .milliseconds(20) }
  }
}
