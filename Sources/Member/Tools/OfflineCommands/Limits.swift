import EtcdBase
import EtcdCLI

extension Limits {
  /// `etcdctl undelete`.
  package enum Undelete {
    /// Wait for a backup that lacks the newest revisions, and the time between two looks: a member closes a file every ten seconds.
    static var backupTime: TimeSpan { .seconds(15) }
    static var backupInterval: TimeSpan { .seconds(1) }
  }
}

extension Limits.Backup {
  /// Entries that a restore applies between two commits of its store.
  static var restoredEntries: Int { 10_000 }
  /// For the names of the restored users. A member reads only 64 KiB of its restore's output.
  static var userListBytes: Int { 16 * 1024 }
}

extension Limits.Etcdctl {
  /// Between two looks at the lock of a store, as in bbolt.
  static var lockRetryInterval: TimeSpan { .milliseconds(50) }
}
