import EtcdBase
import EtcdMVCC
import EtcdWAL

extension Limits.Fitness {
  /// A member that has been cut off or catching up for this many election timeouts cannot serve. An election takes up to two.
  static var unprovenFactor: Int { 3 }
  /// The WAL hangs after an election timeout without progress, but never sooner than this. After twice that time, a member that the
  /// cluster has left behind fails its requests.
  static var shortestHang: TimeSpan { .seconds(1) }
  /// A commit of the store may take this many times as long. No request waits for it.
  static var storeHangFactor: Int { 5 }
  /// `/health` fails once entries have waited this many election timeouts (at least `shortestHang` each) for a quorum.
  /// That leaves time for a failover.
  static var commitStallFactor: Int { 5 }
  /// A large write gets more time: as much as a disk of this speed would need.
  package static var slowBytesPerSecond: Int { 16 * 1024 * 1024 }
  /// The same for a commit of the store, in changes. Each kilobyte counts as a further change.
  static var slowChangesPerSecond: Int { 5_000 }
  /// A health check makes a test write unless the disk has completed a write within this time.
  static var provenTime: TimeSpan { .seconds(1) }
  /// A transfer has succeeded once its target has led for this many election timeouts.
  static var settledElections: Int { 5 }
  /// The pause before the next transfer to a member doubles after each failure, up to this many times.
  static var backoffDoublings: Int { 6 }
  /// A leader without space raises NOSPACE after so many failed transfers to each fit member.
  static var transfersBeforeAlarm: Int { 3 }
}

extension Limits.History {
  /// How long a member waits for a peer's statement, and for the entry that gives the cluster its identity.
  package static var replyTimeout: TimeSpan { .seconds(2) }
}

extension Limits.Lease {
  /// A quorum responds to every heartbeat, so a leader that has heard from none for this many heartbeat intervals has lost contact.
  static var toleratedHeartbeats: Int64 { 2 }
  /// Lease queries are sent up to so many times in an election timeout, because a message may be lost. Several attempts fit into the
  /// shortest TTL.
  static var sendsPerElectionTimeout: Int64 { 4 }
}

extension Limits.Peer {
  /// A request that another member forwards: a lease to renew, a hash to compare.
  package static var forwardedRequestBytes: Int { 64 * 1024 }
  /// The log is not shortened for this long after a snapshot was sent, so that its receiver can go on from there. As
  /// etcd 3.4: etcdserver/server.go, releaseDelayAfterSnapshot.
  static var snapshotGraceTime: TimeSpan { .seconds(30) }
}

extension Limits.Replica {
  /// On a slow network, this many requests for a read index may overlap without a pause. That serves a few clients in one round trip.
  static var promptReadRounds: Int { 4 }
  /// Further requests are spread over the round trip, so that a read waits for at most this fraction of it.
  static var readRoundsPerRoundTrip: Int64 { 8 }
  /// Followers commit by themselves only while a commit takes at most this many round trips. A read takes one in any case.
  static var promptCommitRoundTrips: Int64 { 2 }
  /// The queue of entries that they may commit exceeds the last one that committed promptly by at most this much: 20 ms at 200 kB/s.
  static var untimedReportBytes: Int { 4 * 1024 }
  /// It is never longer than this, because the link may have become narrower since.
  static var reportBytes: Int { 64 * 1024 }
  /// The most requests for a read index that overlap, as when the leader does not respond.
  static var readRounds: Int { 32 }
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
  static var leaderlessProposals: Int { 10_000 }
  static var leaderlessProposalBytes: Int { 64 * 1024 * 1024 }
  /// Changes of members that wait until an earlier one is applied: more than anybody makes at once.
  static var waitingChanges: Int { 16 }
  /// Finished proposals that may stay in the queue of deadlines before it is compacted: a busy tick's worth.
  static var finishedProposals: Int { 16_384 }
  /// Encoded bytes of the waiting proposals whose decoded requests are kept: several busy turns' worth. Further ones are decoded
  /// again when they are applied.
  package static var decodedProposalBytes: Int { 4 * 1024 * 1024 }
  /// Bytes of entries above which a member drops the oldest applied ones, whatever their number: at 100 MB/s, half a
  /// second of writes for a follower that restarts.
  package static var keptLogBytes: Int { 64 * 1024 * 1024 }
  /// Entries that all members have are kept only up to this fraction of it, from which a young cluster can still supply a new member.
  static var replicatedLogDivisor: Int { 8 }
  /// A leader keeps up to so many times `keptLogBytes` for a follower that is slow but receives entries. A snapshot would slow it more.
  static var slowFollowerLogFactor: Int { 4 }
  /// A leader that sends a snapshot keeps this multiple of `keptLogBytes`. That is 1 GiB: 10 MB/s of writes for 100 s.
  static var heldLogFactor: Int { 16 }
  /// Applied entries, and their bytes, that a cluster of one keeps in memory before it drops them, many at once.
  package static var singleMemberEntries: UInt64 { 1_000 }
  package static var singleMemberLogBytes: Int { 4 * 1024 * 1024 }
  /// Log bytes after which a member makes a raft snapshot: two segments, which a start reads in a fifth of a second.
  static var snapshotLogBytes: Int { 2 * Limits.WAL.segmentBytes }
}

extension Limits.Witness {
  /// Election timeouts for which a member must keep up before it gets the leadership for its priority. It may be starting or flapping.
  static var levelElections: Int { 3 }
  /// Pause after a transfer of leadership, before the next one for a priority. Each delays writes a little.
  static var handOverPause: TimeSpan { .seconds(60) }
}
