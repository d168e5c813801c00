extension Limits {
  /// Automatic membership with `--join`.
  package enum Join {
    /// The largest cluster size. More voters only slow down writes, so a larger number is most likely a typing error.
    package static var voters: Int { 9 }
    /// Every process polls every address, so the traffic grows with the square of this number.
    package static var addresses: Int { 128 }
    /// A reply with the largest number of addresses, each with a long host name.
    package static var presenceBytes: Int { 128 << 10 }
    /// A shorter secret could be guessed from one observed request.
    package static var secretBytes: ClosedRange<Int> { 16...4_096 }
    /// The polling interval of a process that has just started or seen a change. A bootstrap takes about five rounds.
    package static var busyInterval: TimeSpan { .milliseconds(100) }
    /// The polling interval otherwise. It determines the CPU time that `--join` costs in an idle cluster.
    package static var idleInterval: TimeSpan { .seconds(1) }
    /// How long a process keeps the short interval: enough for an election and the addition of a learner.
    package static var busyTime: TimeSpan { .seconds(5) }
    /// The time between lookups of the name. Record TTLs are ignored, because the resolver's cache applies them.
    package static var lookupInterval: TimeSpan { .seconds(1) }
    /// A discovery service is shared by many clusters, so it is asked less often than DNS.
    package static var registrationInterval: TimeSpan { .seconds(5) }
    /// The TTL of a registration at a discovery service. It survives a few failed renewals.
    package static var registrationSeconds: Int { 30 }
    /// Covers a TLS handshake across continents.
    package static var replyTimeout: TimeSpan { .seconds(2) }
    /// An older reply is ignored. It is longer than one interval and one timeout, so it matters only after the process was paused.
    package static var replyLifetime: TimeSpan { .seconds(4) }
    /// An address that nothing mentions any more is polled for this long, which bridges a restart or a gap in DNS.
    package static var addressLifetime: TimeSpan { .seconds(10) }
    /// A member with data waits this long for replies before it starts. An unreachable peer must not delay a restart by more.
    package static var startCheckTime: TimeSpan { .seconds(1) }
    /// A member with `--force-new-cluster` waits this long for others that were started with it, and for their DNS records.
    package static var forceCheckTime: TimeSpan { .seconds(3) }
    /// The same while the name does not list the member itself. Kubernetes caches a negative answer for 30 seconds.
    package static var forceCheckTimeWithoutName: TimeSpan { .seconds(35) }
    /// A member whose start has failed tries again after this time. It takes no commands during an attempt, so the pause is much longer than one.
    package static var retryTime: TimeSpan { .seconds(60) }
    /// One part of an uploaded snapshot. A process holds it in memory before it can check the signature.
    package static var uploadPartBytes: Int { 1 << 20 }
    /// An upload is discarded if no part arrives for this long.
    package static var uploadSilence: TimeSpan { .seconds(60) }
    /// The wait for the reply to a recovery order, which covers an examination of all members or the deletion of a large store.
    package static var orderTimeout: TimeSpan { .seconds(20) }
    /// `etcdctl cluster init` repeats its request, so its consent ends shortly after the command does.
    package static var consentTime: TimeSpan { .seconds(3) }
    /// A learner must be fit for this long before it is promoted: two election timeouts with the default settings.
    package static var stableTime: TimeSpan { .seconds(2) }
    /// A member must be unreachable for this long before an empty one with its name counts as its successor and not as a duplicate.
    package static var goneTime: TimeSpan { .seconds(3) }
    /// An absence up to this long is treated as a restart: no standby is called in, and no lost quorum is reported.
    package static var restartTime: TimeSpan { .seconds(10) }
    /// Data that was set aside is never deleted automatically, so a member stops rejoining before the copies fill its disk.
    package static var copiesSetAside: Int { 3 }
    /// The time between checks of the backup location before a bootstrap. Each one lists the whole location.
    package static var backupCheckInterval: TimeSpan { .seconds(10) }
    /// An unchanged reason for waiting is logged again after this time, so that it appears in any recent part of the log.
    package static var reminderInterval: TimeSpan { .seconds(60) }
  }
}
