import EtcdBase

extension Limits.Join {
  /// A reply with the largest number of addresses, each with a long host name.
  static var presenceBytes: Int { 128 << 10 }
  /// An upload is discarded if no part arrives for this long.
  static var uploadSilence: TimeSpan { .seconds(60) }
  /// The time between checks of the backup location before a bootstrap. Each one lists the whole location.
  static var backupCheckInterval: TimeSpan { .seconds(10) }
  /// An unchanged reason for waiting is logged again after this time, so that it appears in any recent part of the log.
  static var reminderInterval: TimeSpan { .seconds(60) }
}

extension Limits.Repair {
  /// Repairs in one process. More point to a broken disk or to a bug, and the member exits at the next damage.
  static var restarts: Int64 { 20 }
}
