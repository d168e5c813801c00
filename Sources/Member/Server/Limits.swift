import EtcdBase
import EtcdMemberServices
import EtcdTracing
import EtcdV2Tree

extension Limits.Backup {
  /// Applied entries go to the backup's thread after this time or this many bytes. Waking it for each one would cost a put a tenth
  /// of its time.
  static var batchTime: TimeSpan { .milliseconds(100) }
  static var batchBytes: Int { 1024 * 1024 }
  /// A member hashes its keys for checkpoints at no more than this average rate, which takes under 1 % of a CPU.
  static var hashedBytesPerSecond: Int64 { 1_000_000 }
  /// A member that stops hashes a store up to this size at once, which takes some tens of milliseconds.
  static var hashedBytesAtStop: Int64 { 16_000_000 }
}

extension Limits.History {
  /// The pause between two rounds in which the leader asks the members to prove the join secret. Each request costs a TLS handshake.
  static var proofInterval: TimeSpan { .seconds(1) }
  /// A member that must stop because of a conflict waits this long, so that its peers can read its statement too.
  static var exitDelay: TimeSpan { .seconds(1) }
  /// A conflict that lasts is logged this often.
  static var reminderInterval: TimeSpan { .seconds(60) }
}

extension Limits.Ledger {
  /// Kubernetes compacts every five minutes. After this long without a compaction, the doctor assumes that nobody does.
  static var overdueTime: TimeSpan { .seconds(3_600) }
}

extension Limits.Repair {
  /// Wait for another member's digest.
  static var replyTimeout: TimeSpan { .seconds(2) }
  /// The check of log and store pauses this many times as long as it took, so it uses a hundredth of a processor at most.
  static var checkPauseFactor: Int64 { 100 }
}

extension Limits.Replica {
  /// After this time a turn applies no further entry.
  static var applyTimePerTurn: TimeSpan { .milliseconds(5) }
  /// A leader that transferred its leadership and stops stays for this long, for messages on their way to it: several
  /// round trips.
  static var transferGraceTime: TimeSpan { .milliseconds(100) }
  /// Interval between checks of all members' versions. As etcd 3.4: etcdserver/server.go, monitorVersionInterval.
  static var versionInterval: TimeSpan { .seconds(4) }
}

extension Limits.Scrub {
  /// Shortest pause between two scrubs of an idle member. A compaction or a suspicion ends the pause earlier.
  static var interval: TimeSpan { .seconds(5) }
  /// Average rate at which scrubs read the store and the WAL. A store of 2 GB is verified every four minutes.
  static var bytesPerSecond: Int { 8 * 1024 * 1024 }
}

extension Limits.Store {
  /// A larger quota gets a warning, because larger stores have not been tested.
  static var suggestedQuotaBytes: Int64 { 32 * 1024 * 1024 * 1024 }
  /// Writes that a follower holds in memory while its disk is full, before it takes no more entries.
  package static var fullDiskHeldBytes: Int { 128 * 1024 * 1024 }
  /// After an automatic defragmentation, a member waits this long before the next. This bounds the cost of a low threshold.
  static var autoDefragmentInterval: TimeSpan { .seconds(600) }
  /// A member whose automatic defragmentation has to wait for another member asks again after this time.
  static var autoDefragmentRetryInterval: TimeSpan { .seconds(5) }
}

extension Limits.Tracing {
  /// Spans that wait for a hanging disk, which may outlive their calls.
  static var openSyncs: Int { 10_000 }
}

extension Limits.V2 {
  /// Interval at which the leader proposes to remove expired nodes. As etcd 3.4: etcdserver/server.go, SyncTicker.
  static var expiryInterval: TimeSpan { .milliseconds(500) }
}

extension Limits.WAL {
  /// The event loop syncs the log itself only while syncs take less than this on average: nothing else is served meanwhile. Disks for
  /// servers need a tenth of it.
  static var promptSyncTime: TimeSpan { .milliseconds(1) }
  /// After a single sync that took so long, it leaves them to the log's thread for a while.
  package static var stalledSyncTime: TimeSpan { .milliseconds(20) }
  package static var afterStallTime: TimeSpan { .seconds(10) }
  /// Writes that go to the log's thread after several clients were seen to write. The thread syncs for all of them at once.
  package static var sharedWrites: Int { 64 }
}

extension Limits.Watch {
  /// How often short progress intervals are checked: a quarter of the shortest one.
  static var progressTickInterval: TimeSpan { .milliseconds(25) }
}

extension Limits.Witness {
  /// How often it removes old files and releases memory. Most of its memory is code that an election or a new link has touched once.
  static var cleanUpInterval: TimeSpan { .seconds(1) }
  /// Code that one page fault maps. A smaller value keeps less code resident, but costs more faults after each cleanup.
  static var faultAroundBytes: Int { 16 * 1024 }
}
