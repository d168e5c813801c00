import EtcdBase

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
  /// A larger v2 tree is not mirrored: reading the reply would hold the event loop for too long.
  static var treeBytes: Int { 4 * 1024 * 1024 }
}
