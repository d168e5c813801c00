import EtcdBase

/// From when on a fact is worth a finding.
enum Threshold {
  /// Changes of the leader in an hour. One comes with every restart of a leader, so a rolling upgrade of five members stays below.
  static let leaderChanges: Int64 = 6
  /// A healthy follower is some entries behind at any moment. So many take it a noticeable time.
  static let lateEntries: UInt64 = 5_000
  /// An fsync is slow if it takes longer than both the heartbeat interval and this fraction of the election timeout.
  static let slowSyncsPerElection: Int64 = 10
  /// For a member that does not report its settings.
  static let defaultHeartbeatMilliseconds: Int64 = 100
  /// Members log a warning from the same difference on.
  static let clockDifference = Limits.Peer.clockDifference
  /// Less empty space than this is not worth a defragmentation.
  static let emptyBytes: Int64 = 100 * 1_000 * 1_000
  /// A store that nobody compacts is reported from this many revisions and this size on, or from a quarter of a smaller quota.
  static let uncompactedRevisions: Int64 = 1_000
  static let uncompactedBytes: Int64 = 500 * 1_000 * 1_000
  /// The write-ahead log prepares files of 64 MB, and keeps five.
  static let freeDisk: Int64 = 500 * 1_000 * 1_000
  /// The log and the snapshots of a witness stay below this.
  static let freeWitnessDisk: Int64 = 10 * 1_000 * 1_000
  /// A repair stays a finding for a week, so that a weekly look sees it.
  static let recentRepair: TimeSpan = .seconds(7 * 86_400)
  /// Working backups are at most half a minute old. The second age is that of the alert `etcdBackupsBehind`.
  static let lateBackup: TimeSpan = .seconds(2 * 60)
  static let staleBackup: TimeSpan = .seconds(15 * 60)
  /// Older events seldom explain what is wrong now. `etcdctl events` has them.
  static let recentEvent: TimeSpan = .seconds(3_600)
  /// So many events and deletions leave the findings room on a screen.
  static let shownEvents: Int = 5
  static let shownDeletions: Int = 3
  /// That of release 0.6.0. Members refuse peers below `ProtocolLevel.oldestSupported`, which is the same.
  static let oldestProtocolLevel: Int64 = 5
  /// Below this a member refuses writes, and continues at twice as much.
  static let diskReserve = 2 * Limits.Store.diskReserveBytes
}
