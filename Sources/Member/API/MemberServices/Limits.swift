import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdV2Tree

extension Limits {
  /// What a member does for the tenants of proxies.
  package enum Ledger {
    /// Prefixes that a member measures, and compaction records in the store: enough for three of the largest tenants files.
    package static var prefixes: Int { 32_768 }
    /// As in a tenants file. It bounds the memory of each measured prefix.
    static var prefixBytes: Int { 256 }
    /// Keys whose value sizes one request may ask for: several transactions of the default maximum size.
    static var keys: Int { 1_024 }
    /// Holds 10,000 of the longest prefixes and 4 MiB of keys.
    static var requestBytes: Int { 8 << 20 }
    /// Requests that are being served, and their bytes. They are exempt from the limits per client, so more are refused.
    static var openRequests: Int { 4_096 }
    /// Enough for dozens of proxies that measure the largest tenants file at the same time.
    static var openBytes: Int { 128 << 20 }
    /// A measurement waits this long for first scans, so that its reply arrives before the proxy gives up.
    static var waitTime: TimeSpan { .seconds(3) }
    /// A prefix is measured for this long after the last request, so that a proxy that changes members causes no new scan.
    package static var idleTime: TimeSpan { .seconds(600) }
    /// Proxies measure every second, so a prefix that nobody asked for in this time no longer counts as configured.
    package static var configuredTime: TimeSpan { .seconds(10) }
    /// Between requests, new changes are counted this often: while their rows are in memory, and before they delay a compaction.
    static var followInterval: TimeSpan { .milliseconds(100) }
    /// Rows or leases read in one slice: a fraction of a millisecond.
    static var sliceRows: Int { 256 }
    /// Slices grow to at most this size while the meter is lagging, so that writes cannot outrun it.
    static var longestSliceRows: Int { 4_096 }
    /// Records added or removed by one log entry, as many as the operations of a client's transaction.
    static var recordsPerEntry: Int { 128 }
    /// The pause after a failed registration, which would otherwise be retried with every request.
    static var retryTime: TimeSpan { .seconds(5) }
    /// A compaction visits every key. With more keys than this, the store is compacted only if that removes a tenth of its revisions.
    package static var eagerCompactionKeys: Int { 10_000 }
  }

  /// Callers of Lock and Campaign.
  enum Lock {
    /// Calls that wait for their lock or election, about a kilobyte each. Another one is refused.
    static var waiters: Int { 100_000 }
    /// Keys kept in order of creation for contested prefixes, about 150 bytes each. A prefix that would exceed this is
    /// refused.
    static var queuedKeys: Int { 500_000 }
    /// Keys of a contested prefix scanned per turn: a fraction of a millisecond.
    static var keysPerTurn: Int { 1_024 }
    /// Keys of callers that gave up, whose deletion could not be proposed yet. Further ones stay until their lease
    /// expires.
    static var pendingReleases: Int { 10_000 }
    /// Slots of `GrantedKeys`, at 16 bytes each. A newer key may take the slot of an older one.
    static var grantedKeys: Int { 1_024 }
    /// Attempts to propose such a deletion, and the interval between them: as long as a lease of 60 seconds lives.
    static var releaseAttempts: Int { 60 }
    static var releaseRetryInterval: TimeSpan { .seconds(1) }
  }
}

extension Limits.Auth {
  /// Threads that check and hash passwords. One processor is left to the loop. More threads would starve the disk's.
  static var passwordThreads: Int { 4 }
  /// Password checks and hashes that wait, up to a tenth of a second each. Above it, the client with most of them
  /// gets "too many requests". Equal checks count once.
  package static var waitingPasswords: Int { 8_192 }
  /// Different passwords that wait for one user, or for all unknown names. All but one of them are wrong.
  package static var waitingPasswordsPerUser: Int { 64 }
  /// Tasks of clients that have gone are removed after this many new ones. Their memory counts for no connection.
  static var passwordsPerSweep: UInt64 { 64 }
  /// The queue forgets half of what it remembers of each client after this many checks, some ten seconds of work for
  /// one thread. The client with the fewest checks goes first.
  package static var rememberedPasswordChecks: Int { 256 }
  /// A sign-in is checked again this often if users change meanwhile.
  static var signInAttempts: Int { 8 }
  /// Checking a signature costs as much as this many requests, when turns are shared between connections.
  static var signatureWeight: Int { 16 }
  /// How often the review of v2 watches releases those that have ended, with their requests.
  static var v2WatchReviewInterval: TimeSpan { .milliseconds(250) }
  /// The highest cost of a hash that a client supplies, unless `--bcrypt-cost` is higher. Anybody can make a member check a password, which
  /// takes a second at this cost, and twice as long with each step.
  static var givenHashCost: Int { 14 }
  /// Users that one AuthStatus request may name. Each costs a look-up on the event loop.
  package static var usersPerStatus: Int { 4_096 }
  /// A discovery token of this length is taken to be random, so that knowing it can stand in for a user.
  static var secretTokenBytes: Int { 32 }
  /// Passwords of the v2 API remembered as good until they change.
  static var verifiedV2Passwords: Int { Aging.room(2, of: 1_024) }
}

extension Limits.Lease {
  /// Leases sorted on the loop for a list. Longer lists are sorted on a thread.
  static var listedLeases: Int { 5_000 }
  /// Renewals in one batch, which then adds 128 KiB to a Raft message.
  static var batchRenewals: Int { 8_192 }
  /// Batches of renewals that wait for the leader. With two, one lost reply does not hold up all renewals.
  static var batchesUnderWay: Int { 2 }
  /// While the leader answers others, a renewal holds up later replies of its stream for at most this long: a quarter of the shortest usual TTL.
  static var orderTime: TimeSpan { .milliseconds(500) }
  /// Memory of a renewal that waits for the leader. It counts for the client's connection.
  static var waitingRenewalBytes: Int { 112 }
}

extension Limits.Snapshot {
  /// Snapshots sent to clients at one time. Each holds a reader of the store (`Store.readers`).
  static var clients: Int { 64 }
  /// Each download has a thread. If a burst of requests started them all at once, the event loop would wait for a CPU behind them.
  static var startInterval: TimeSpan { .milliseconds(5) }
}

extension Limits.V2 {
  /// Encoded directories that wait for their clients. Above it, the client that has read nothing for longest is
  /// dropped.
  static var listedBytes: Int { 64 * 1024 * 1024 }
  /// Bytes of a form for each byte of the largest request. Each may be escaped as three, such as `%41`.
  static var formBytesPerRequestByte: Int { 3 }
  /// Bytes of a form besides keys and values: names of fields and flags.
  static var formOverheadBytes: Int { 64 * 1024 }
  /// Body of a request about users and roles: a role with some ten thousand paths.
  static var authBodyBytes: Int { 1024 * 1024 }
}
