import EtcdBase

extension Limits {
  /// Reads below `/kv/`.
  enum KeyReads {
    /// Keys in a page, by default and at most. A member reads that many even if `pageBytes` ends the page earlier.
    static var defaultPageKeys: Int { 100 }
    static var pageKeys: Int { 1000 }
    /// A page ends with the key that reaches this size, because it is held in memory until its tag is known.
    static var pageBytes: Int { 1 << 20 }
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
