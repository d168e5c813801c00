import EtcdBase
import EtcdCLI

extension Limits.Etcdctl {
  /// As RFC 5280: ub-common-name.
  static var commonNameBytes: Int { 64 }
  /// The longest validity that `etcdctl cert` issues: a hundred years.
  static var certificateDays: Int64 { 36_500 }
  /// Puts that `make-mirror` has in progress while it copies: enough to hide the round trip.
  static var mirrorPuts: Int { 64 }
  /// The time between SIGTERM and SIGKILL for the command of `lock`, while the lock is still held: enough to clean up.
  static var lockStopTime: TimeSpan { .seconds(5) }
  /// The same once the lock is known to be lost. It is short, because the next holder may already be running.
  static var lostLockStopTime: TimeSpan { .milliseconds(500) }
  /// After a signal, `lock` and `elect` wait this long for an unavailable cluster to delete their key.
  static var unlockTime: TimeSpan { .seconds(3) }
  /// The pause before the key of a lock is read after its watch has ended, so that a refused watch causes no busy loop.
  static var keyCheckInterval: TimeSpan { .milliseconds(500) }
  /// Downloads of a snapshot that turns out to be stale. A proxy may choose another member, or the member may have caught up.
  static var snapshotAttempts: Int { 3 }
}
