import EtcdBase

extension Limits {
  /// Reads below `/kv/`.
  enum KeyReads {
    /// Keys in a page, by default and at most. A member reads that many even if `pageBytes` ends the page earlier.
    static var defaultPageKeys: Int { 100 }
    static var pageKeys: Int { 1000 }
    /// A page ends with the key that reaches this size, because it is held in memory until its tag is known.
    static var pageBytes: Int { 1 << 20 }
    /// For the expected size of a list that has not been read yet.
    static var usualPairBytes: Int { 256 }
    /// A read of up to this size never waits for memory.
    static var smallPageBytes: Int { 32 * 1024 }
    /// Expected bytes of the running reads in each lane of the `ReadQueue`: 256 small reads, or four full pages.
    static var runningBytes: Int { 4 << 20 }
    /// A read that takes longer than this lets further ones begin.
    static var roundTime: TimeSpan { .milliseconds(50) }
    /// While clients have not read their responses, one large read still begins after so many rounds.
    static var roundsBetweenTightReads: Int { 5 }
    /// Requests that get their result, or that are woken, in one step of deferred work.
    static var repliesPerStep: Int { 32 }
    static var wakesPerStep: Int { 256 }
    /// A longer response of a watch counts as a change, and is not read.
    static var watchResponseBytes: Int { 8 * 1024 }
    /// Bounds of `RecentPages`. The bodies come on top. A shorter page is encoded in a few microseconds.
    static var keptPageBytes: Int { 4 << 20 }
    static var keptPageTime: TimeSpan { .seconds(5) }
    static var smallestKeptPageBytes: Int { 2 * 1024 }
    /// Bounds the time for which a client that vanished without closing its connection occupies a watch.
    static var waitTime: TimeSpan { .seconds(3600) }
    /// Backoff of a waiting request after a failed call. The longest pause delays a change that follows an outage.
    static var firstPause: TimeSpan { .milliseconds(50) }
    static var longestPause: TimeSpan { .seconds(2) }
    /// How long a password is ignored because authentication was off. A client with a certificate gets no error that would end this.
    static var anonymousTime: TimeSpan { .seconds(1) }
    /// How long a wrong password is refused without a login. Each login costs a member about 85 ms of CPU time.
    static var wrongPasswordTime: TimeSpan { .seconds(3) }
    /// A member may have a queue of passwords to hash.
    static var loginTimeout: TimeSpan { .seconds(10) }
    /// Cached tokens. Evicting one costs only another login.
    static var passwords: Int { 4096 }
    /// Logins in progress for one client address. They continue after their requests are canceled.
    static var loginsPerClient: Int { 64 }
  }
}
