extension Limits {
  /// One member's part in the cluster: proposals, applied entries and its log in memory.
  package enum Replica {
    /// Linearizable reads that wait for others before they request an index. Fewer do not wait.
    package static var gatheringReads: Int { 8 }
    /// They stop waiting when no other has come for this long. A client needs less to read a reply and to send its next request.
    package static var gatheringPause: TimeSpan { .microseconds(75) }
    /// They never wait longer. The loop runs turn after turn meanwhile.
    package static var gatheringTime: TimeSpan { .microseconds(300) }
    /// Committed entries not applied yet above which proposals get "too many requests". As etcd 3.4:
    /// etcdserver/v3_server.go, maxGapBetweenApplyAndCommitIndex.
    package static var unappliedEntries: UInt64 { 5_000 }
    /// Proposals that wait for a leader, and their bytes: an election's worth on a busy member. More are refused.
    package static var leaderlessProposals: Int { 10_000 }
    package static var leaderlessProposalBytes: Int { 64 * 1024 * 1024 }
    /// Changes of members that wait until an earlier one is applied: more than anybody makes at once.
    package static var waitingChanges: Int { 16 }
    /// Finished proposals that may stay in the queue of deadlines before it is compacted: a busy tick's worth.
    package static var finishedProposals: Int { 16_384 }
    /// Encoded bytes of the waiting proposals whose decoded requests are kept: several busy turns' worth. Further ones are decoded
    /// again when they are applied.
    package static var decodedProposalBytes: Int { 4 * 1024 * 1024 }
    /// After this time a turn applies no further entry.
    package static var applyTimePerTurn: TimeSpan { .milliseconds(5) }
    /// Entries kept behind a snapshot, so that a slow follower can catch up from the log. As etcd 3.4:
    /// etcdserver/server.go, DefaultSnapshotCatchUpEntries.
    package static var catchUpEntries: UInt64 { 5_000 }
    /// Bytes of entries above which a member drops the oldest applied ones, whatever their number: at 100 MB/s, half a
    /// second of writes for a follower that restarts.
    package static var keptLogBytes: Int { 64 * 1024 * 1024 }
    /// Entries that all members have are kept only up to this fraction of it, from which a young cluster can still supply a new member.
    package static var replicatedLogDivisor: Int { 8 }
    /// A leader keeps up to so many times `keptLogBytes` for a follower that is slow but receives entries. A snapshot would slow it more.
    package static var slowFollowerLogFactor: Int { 4 }
    /// A leader that sends a snapshot keeps this multiple of `keptLogBytes`. That is 1 GiB: 10 MB/s of writes for 100 s.
    package static var heldLogFactor: Int { 16 }
    /// Applied entries, and their bytes, that a cluster of one keeps in memory before it drops them, many at once.
    package static var singleMemberEntries: UInt64 { 1_000 }
    package static var singleMemberLogBytes: Int { 4 * 1024 * 1024 }
    /// Log bytes after which a member makes a raft snapshot: two segments, which a start reads in a fifth of a second.
    package static var snapshotLogBytes: Int { 2 * Limits.WAL.segmentBytes }
    /// A leader that transferred its leadership and stops stays for this long, for messages on their way to it: several
    /// round trips.
    package static var transferGraceTime: TimeSpan { .milliseconds(100) }
    /// Interval between checks of all members' versions. As etcd 3.4: etcdserver/server.go, monitorVersionInterval.
    package static var versionInterval: TimeSpan { .seconds(4) }
  }
}
