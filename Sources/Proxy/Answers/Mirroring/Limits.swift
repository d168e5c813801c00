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
  /// The users that a mirror with `--cache-credentials` can authenticate during an outage.
  enum SavedUsers {
    /// Each review costs a member one linearizable read, however many users there are.
    static var reviewInterval: TimeSpan { .seconds(5) }
    /// Where members do not report their auth revision, each user is fetched this often. That writes a log entry for each role.
    static var fetchInterval: TimeSpan { .seconds(15) }
    /// A record that has not been confirmed for this long, while the cluster answered, is not used. It allows for two failed fetches.
    static var lifetime: TimeSpan { .seconds(60) }
    /// A member may have a queue of passwords to hash.
    static var callTime: TimeSpan { .seconds(10) }
    /// Fetches in progress. A change of users makes all records due at once.
    static var fetches: Int { 8 }
    /// All records are rewritten with the copy's age, every ten seconds. The least recently used ones are dropped first.
    static var count: Int { 1_000 }
    static var bytes: Int { 512 * 1024 }
    /// So that one user cannot displace all others.
    static var bytesEach: Int { 32 * 1024 }
    /// The default of `--bcrypt-cost`.
    static var hashCost: Int { Knob.savedPasswordCost.value ?? 10 }
    /// An unused token expires as one of a member does by default.
    static var tokenTime: TimeSpan { .seconds(300) }
  }

  /// The version, status and members that a mirror reports during an outage.
  enum SavedAnswers {
    /// They rarely change, and an idle proxy should cost the members little.
    static var interval: TimeSpan { .seconds(60) }
    /// Also the pause after a refresh that has failed.
    static var callTime: TimeSpan { .seconds(5) }
  }
}
