extension Limits {
  /// Other members, and the links to them.
  package enum Peer {
    /// Longest message on a stream. As etcd 3.4: rafthttp/msgappv2_codec.go (512 MB).
    package static var frameBytes: UInt64 { 512 * 1024 * 1024 }
    /// Unsent output for one peer above which messages are dropped and the peer counts as unreachable. Raft sends again
    /// what is missing.
    package static var outputBytes: Int { 64 * 1024 * 1024 }
    /// Interval between attempts to open a stream. As etcd 3.4: rafthttp/transport.go, DialRetryFrequency.
    package static var dialInterval: TimeSpan { .milliseconds(100) }
    /// Different reasons that are logged while no stream can be opened. A few tell an operator everything; some name a port that
    /// changes with every attempt.
    package static var loggedFailures: Int { 4 }
    /// Shortest interval between two warnings of one kind about refused or overloaded links, whose cause recurs many times a second.
    package static var warningInterval: TimeSpan { .seconds(60) }
    /// While a peer rejects the attempts, the interval doubles up to this, because each may cost both sides a handshake. If only an
    /// operator can end the rejection, it grows to `Limits.Retry.refusalPause`.
    package static var refusedDialInterval: TimeSpan { .seconds(2) }
    /// A link without input for this long is dropped. As etcd 3.4: rafthttp/peer.go, ConnReadTimeout.
    package static var silenceTime: TimeSpan { .seconds(5) }
    /// The other end sends a heartbeat three times as often. As etcd 3.4: rafthttp/stream.go, linkHeartbeatMessage.
    package static var heartbeatInterval: TimeSpan { .milliseconds(1_666) }
    /// Without a stream, messages are posted one by one: at the same time, and waiting. As etcd 3.4:
    /// rafthttp/pipeline.go, connPerPipeline and pipelineBufSize.
    package static var concurrentPosts: Int { 4 }
    package static var waitingPosts: Int { 64 }
    /// Time for the response to a posted message or a request.
    package static var replyTimeout: TimeSpan { .seconds(5) }
    /// Idle connections kept for one address.
    package static var idleConnections: Int { leaderConnections }
    /// An idle connection is kept for this long: shorter than a member of 3.4 keeps it (five seconds), longer than the
    /// interval between two probes.
    package static var idleTime: TimeSpan { .milliseconds(4_500) }
    /// Interval between probes of a link. As etcd 3.4: rafthttp/probing_status.go, proberInterval.
    package static var probeInterval: TimeSpan { .seconds(4) }
    /// Interval between reports about the probes, if they succeed and if they fail.
    package static var probeReportInterval: TimeSpan { .seconds(30) }
    package static var failedProbeReportInterval: TimeSpan { .seconds(5) }
    /// Difference between two members' clocks that gets a warning.
    package static var clockDifference: TimeSpan { .seconds(1) }
    /// Requests to the leader at one time, each over a connection. Two followers stay within `Server.peerPortConnections`.
    package static var leaderConnections: Int { 24 }
    /// Requests that wait for one of these connections. Further ones are tried again with the next tick.
    package static var forwardedRequests: Int { 1_024 }
    /// The leader's reply, which may list all keys of a lease.
    package static var leaderReplyBytes: Int { 256 * 1024 * 1024 }
    /// A request that another member forwards: a lease to renew, a hash to compare.
    package static var forwardedRequestBytes: Int { 64 * 1024 }
    /// A page that another member serves: a list of members, a version.
    package static var pageBytes: Int { 4 * 1024 * 1024 }
    /// One posted message: an append has a megabyte at most, or one entry.
    package static var postBytes: Int { 64 * 1024 * 1024 }
    /// Snapshots sent to other members at one time. Each pins pages of the store. As etcd 3.4: etcdserver/raft.go,
    /// maxInFlightMsgSnap.
    package static var snapshots: Int { 16 }
    /// Senders outside the known membership that can get replies. Removed members are among them, so a new one replaces the one that was
    /// heard from least recently.
    package static var unknownSenders: Int { Aging.room(2, of: 16) }
    /// The message before a received store: the v2 tree as JSON.
    package static var snapshotMessageBytes: UInt64 { 512 * 1024 * 1024 }
    /// The log is not shortened for this long after a snapshot was sent, so that its receiver can go on from there. As
    /// etcd 3.4: etcdserver/server.go, releaseDelayAfterSnapshot.
    package static var snapshotGraceTime: TimeSpan { .seconds(30) }
  }
}
