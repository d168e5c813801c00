import EtcdBase

extension Limits.Join {
  /// Every process polls every address, so the traffic grows with the square of this number.
  package static var addresses: Int { 128 }
  /// The polling interval of a process that has just started or seen a change. A bootstrap takes about five rounds.
  package static var busyInterval: TimeSpan { .milliseconds(100) }
  /// The polling interval otherwise. It determines the CPU time that `--join` costs in an idle cluster.
  package static var idleInterval: TimeSpan { .seconds(1) }
  /// How long a process keeps the short interval: enough for an election and the addition of a learner.
  package static var busyTime: TimeSpan { .seconds(5) }
  /// Covers a TLS handshake across continents.
  package static var replyTimeout: TimeSpan { .seconds(2) }
  /// An older reply is ignored. It is longer than one interval and one timeout, so it matters only after the process was paused.
  package static var replyLifetime: TimeSpan { .seconds(4) }
  /// An address that nothing mentions any more is polled for this long, which bridges a restart or a gap in DNS.
  package static var addressLifetime: TimeSpan { .seconds(10) }
  /// A member with data waits this long for replies before it starts. An unreachable peer must not delay a restart by more.
  package static var startCheckTime: TimeSpan { .seconds(1) }
  /// A member with `--force-new-cluster` waits this long for others that were started with it, and for their DNS records.
  static var forceCheckTime: TimeSpan { .seconds(3) }
  /// The same while the name does not list the member itself. Kubernetes caches a negative answer for 30 seconds.
  static var forceCheckTimeWithoutName: TimeSpan { .seconds(35) }
  /// A member whose start has failed tries again after this time. It takes no commands during an attempt, so the pause is much longer than one.
  package static var retryTime: TimeSpan { .seconds(60) }
  /// `etcdctl cluster init` repeats its request, so its consent ends shortly after the command does.
  package static var consentTime: TimeSpan { .seconds(3) }
  /// A learner must be fit for this long before it is promoted: two election timeouts with the default settings.
  package static var stableTime: TimeSpan { .seconds(2) }
  /// An absence up to this long is treated as a restart: no standby is called in, and no lost quorum is reported.
  package static var restartTime: TimeSpan { .seconds(10) }
  /// A takeover that has enough pledges waits this long for the remaining ones.
  static var pledgeTime: TimeSpan { .seconds(5) }
  /// A takeover without enough pledges is withdrawn after this time. The members that have pledged do not serve meanwhile.
  static var takeoverTime: TimeSpan { .seconds(15) }
  /// The coordinator reports the reason for a withdrawal for this long, so that `etcdctl` can fetch it, also through another process.
  static var withdrawalTime: TimeSpan { .seconds(2) }
  /// A process has several pledges only if the coordinators of the earlier ones are unreachable.
  static var pledges: Int { 8 }
  /// The start of 2025. Neither this value nor the next may ever grow, because later timelines would begin below earlier ones.
  static var revisionEpoch: TimeSpan { .seconds(1_735_689_600) }
  /// Allows for an average of 100,000 revisions per second. For 30 years, revisions stay within the 14 digits that Lua prints exactly.
  static var revisionTime: TimeSpan { TimeSpan(nanoseconds: 10_000) }
  /// A member with a leader adds a file or a checkpoint to its backups within this time.
  package static var backupSilence: TimeSpan {
    Limits.Backup.checkpointTime + Limits.Backup.checkTime + .seconds(5)
  }
  /// The preparation of a restore leaves a running member this much disk space: one segment of the WAL.
  package static var restoreReserveBytes: Int64 { 64_000_000 }
  /// Short enough that a fast disk does not fill that reserve between two checks.
  package static var restoreSpaceInterval: TimeSpan { .milliseconds(10) }
}
