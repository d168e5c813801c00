import EtcdBase
import EtcdPlatform

extension Limits.Mirror {
  /// The leader is asked first, because any other member must ask it too. Without its reply for this long, another member is asked.
  static var leaderReplyTime: TimeSpan { .milliseconds(300) }
  /// The default of `--max-txn-ops`. A longer transaction goes to a member, which knows the configured limit.
  static var txnOperations: Int { 128 }
  /// The same for the longest message that members accept by default.
  static var requestBytes: Int { 2 * 1024 * 1024 }
  /// A call of the mirror that finds no connection for this long has failed.
  static var connectWaitTime: TimeSpan { .milliseconds(500) }
  /// Members are asked for their version this often: an upgrade may change what the mirror can do.
  static var versionInterval: TimeSpan { .seconds(60) }
  /// The same while a member has not answered yet.
  static var versionRetryInterval: TimeSpan { .seconds(2) }
  /// The recovery of a watch is logged this long after its last failure.
  static var recoveryTime: TimeSpan { .seconds(1) }
  /// A larger v2 tree is not mirrored: reading the reply would hold the event loop for too long.
  static var treeBytes: Int { 4 * 1024 * 1024 }
}

extension Limits {
  /// The clients that a mirror can serve during an outage.
  enum KnownClients {
    /// The shortest pause between reviews, each of which costs a member one linearizable read, and what each fetch adds to it.
    static var pause: TimeSpan { .milliseconds(100) }
    static var pausePerFetch: TimeSpan { .milliseconds(5) }
    /// The pause without `--stale`, and with Go members, which write a log entry for a review.
    static var slowPause: TimeSpan { .seconds(1) }
    /// The same while no mirrored key changes.
    static var idleInterval: TimeSpan { .seconds(5) }
    /// Where members do not report their auth revision, roles are read this often. That writes a log entry for each role.
    static var exploreInterval: TimeSpan { .seconds(15) }
    /// How long an unconfirmed client stays usable while keys change, and while none does. Twice the grace must be below the five
    /// seconds that an outage may show less than the copy.
    static var grace: TimeSpan { .seconds(2) }
    static var lifetime: TimeSpan { .seconds(60) }
    /// A member may have a queue of passwords to hash.
    static var callTime: TimeSpan { .seconds(10) }
    /// Prefixes that are tried for a token whose user is not known.
    static var guesses: Int { 32 }
    /// Fetches in progress.
    static var fetches: Int { 8 }
    /// For users and for tokens, so that a program that logs in for each call displaces no user. All are stored in one row.
    static var users: Int { 1_000 }
    static var tokens: Int { 4_000 }
    static var bytes: Int { 512 * 1024 }
    /// So that one client cannot displace all others.
    static var bytesEach: Int { 32 * 1024 }
    /// The default of `--bcrypt-cost`.
    static var hashCost: Int { Knob.savedPasswordCost.value ?? 10 }
    /// The default of `--auth-token-ttl`. An unused token lapses after it, and its client no longer counts as active.
    static var idleTime: TimeSpan { .seconds(300) }
    /// Two mirrors may differ by this much in their clocks, and in when they have lost the cluster.
    static var clockSkew: TimeSpan { .seconds(60) }
    /// A client whose token was refused is back with a new one within this time.
    static var loginTime: TimeSpan { .seconds(3) }
    /// A client that alternates logs in once in this time. If its other endpoint has failed, Go's client retries for 2.5 seconds.
    static var redirectTime: TimeSpan { .seconds(1) }
  }

  /// The version, status and members that a mirror reports during an outage.
  enum SavedAnswers {
    /// They rarely change, and an idle proxy should cost the members little.
    static var interval: TimeSpan { .seconds(60) }
    /// Also the pause after a refresh that has failed.
    static var callTime: TimeSpan { .seconds(5) }
  }
}
