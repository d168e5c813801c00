import EtcdBase

extension Limits.Backup {
  /// The shortest backup interval, backup retention and compaction period. Anything shorter is a wrong unit, such as `5ms` for `5m`.
  static var shortestSetting: TimeSpan { .seconds(1) }
  /// A retention below this is accepted only with a backup interval below it, as in a rehearsal. Nobody can react to a mistake that fast.
  static var rehearsalTime: TimeSpan { .seconds(60) }
  /// The shortest retention that a configuration file may give as a plain number, which means nanoseconds. A month that was meant as
  /// seconds, milliseconds or microseconds is below it.
  static var shortestPlainRetention: TimeSpan { .seconds(60 * 60) }
}

extension Limits.Compaction {
  /// Pause between two slices while requests wait, so that commits do not crowd the log's syncs. This removes about
  /// 100,000 rows a second. etcd 3.4 removes 1,000 rows, then waits for a commit and 10 ms.
  static var sliceInterval: TimeSpan { .milliseconds(1) }
}

extension Limits.Input {
  /// A larger configuration file was not written by a person.
  package static var configFileBytes: Int { 1024 * 1024 }
  /// Lists within lists of a configuration file. Two are of use.
  static var configFileDepth: Int { 32 }
  /// Keys of one map of a configuration file. Merging could otherwise double them again and again.
  static var configFileKeys: Int { 10_000 }
}

extension Limits.Join {
  /// The largest cluster size. More voters only slow down writes, so a larger number is most likely a typing error.
  package static var voters: Int { 9 }
}

extension Limits.Witness {
  /// Entries between two raft snapshots. They bound its memory and its log, at 40 bytes each.
  static var snapshotCount: Int { 20_000 }
  /// Files of the log and raft snapshots that it keeps. The older one serves if the newer snapshot is damaged.
  static var keptFiles: Int { 2 }
}
