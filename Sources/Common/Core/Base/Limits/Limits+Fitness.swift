extension Limits {
  /// When a member counts as unfit, and how the cluster reacts.
  package enum Fitness {
    /// The WAL hangs after an election timeout without progress, but never sooner than this. After twice that time, a member that the
    /// cluster has left behind fails its requests.
    package static var shortestHang: TimeSpan { .seconds(1) }
    /// A commit of the store may take this many times as long. No request waits for it.
    package static var storeHangFactor: Int { 5 }
    /// `/health` fails once entries have waited this many election timeouts (at least `shortestHang` each) for a quorum.
    /// That leaves time for a failover.
    package static var commitStallFactor: Int { 5 }
    /// A large write gets more time: as much as a disk of this speed would need.
    package static var slowBytesPerSecond: Int { 16 * 1024 * 1024 }
    /// The same for a commit of the store, in changes. Each kilobyte counts as a further change.
    package static var slowChangesPerSecond: Int { 5_000 }
    /// A health check makes a test write unless the disk has completed a write within this time.
    package static var provenTime: TimeSpan { .seconds(1) }
    /// How long a diagnosis waits for its test write before it reports the disk as unverified. Peers wait two seconds for it.
    package static var probeTimeout: TimeSpan { .milliseconds(1_500) }
    /// A transfer has succeeded once its target has led for this many election timeouts.
    package static var settledElections: Int { 5 }
    /// The pause before the next transfer to a member doubles after each failure, up to this many times.
    package static var backoffDoublings: Int { 6 }
    /// A leader without space raises NOSPACE after so many failed transfers to each fit member.
    package static var transfersBeforeAlarm: Int { 3 }
    /// While the leader's disk or event loop is late, leases expire later by this multiple of the delay. A renewal may wait for two
    /// fsyncs, and at a follower behind another renewal that does.
    package static var leaseDelayFactor: Int64 { 4 }
    /// How long the doctor waits for a member that is behind to apply another entry, and the pause between its requests.
    package static var progressTime: TimeSpan { .seconds(2) }
    package static var progressInterval: TimeSpan { .milliseconds(200) }
    /// How often the doctor asks for hashes until it has a revision that all members can hash.
    package static var hashRounds: Int { 3 }
  }
}
