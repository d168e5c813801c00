import EtcdBase
import EtcdDiagnosis

extension Limits.Diagnosis {
  /// The leader asks for its peers' statuses this soon after a link or the leader has changed, and then with exponential backoff.
  static var firstStatusDelay: TimeSpan { .milliseconds(100) }
}

extension Limits.History {
  /// For a peer's revisions. Go etcd reads its whole store before it replies.
  static var revisionsTimeout: TimeSpan { .seconds(60) }
  /// Between two requests for the revisions of a peer whose bump is not verified.
  static var revisionsInterval: TimeSpan { .seconds(5) }
}

extension Limits.Peer {
  /// After the peer port has closed, the peers have this long to learn that and to end their streams without the secret.
  static var unprovenStreamTime: TimeSpan { .seconds(1) }
  /// Between two rounds of asking the other members for their member lists, which anyone with a server certificate can cause.
  static var memberListInterval: TimeSpan { .milliseconds(500) }
  /// For a member list. A member that hangs must delay neither the next round nor `--check-config` for long.
  static var memberListTimeout: TimeSpan { .seconds(2) }
  /// Longest message on a stream. As etcd 3.4: rafthttp/msgappv2_codec.go (512 MB).
  static var frameBytes: UInt64 { 512 * 1024 * 1024 }
  /// Unsent output for one peer above which messages are dropped and the peer counts as unreachable. Raft sends again
  /// what is missing.
  static var outputBytes: Int { 64 * 1024 * 1024 }
  /// Interval between attempts to open a stream. As etcd 3.4: rafthttp/transport.go, DialRetryFrequency.
  static var dialInterval: TimeSpan { .milliseconds(100) }
  /// Different reasons that are logged while no stream can be opened. A few tell an operator everything; some name a port that
  /// changes with every attempt.
  static var loggedFailures: Int { 4 }
  /// Shortest interval between two warnings of one kind about refused or overloaded links, whose cause recurs many times a second.
  static var warningInterval: TimeSpan { .seconds(60) }
  /// While a peer rejects the attempts, the interval doubles up to this, because each may cost both sides a handshake. If only an
  /// operator can end the rejection, it grows to `Limits.Retry.refusalPause`.
  static var refusedDialInterval: TimeSpan { .seconds(2) }
  /// The other end sends a heartbeat three times as often. As etcd 3.4: rafthttp/stream.go, linkHeartbeatMessage.
  static var heartbeatInterval: TimeSpan { .milliseconds(1_666) }
  /// Without a stream, messages are posted one by one: at the same time, and waiting. As etcd 3.4:
  /// rafthttp/pipeline.go, connPerPipeline and pipelineBufSize.
  static var concurrentPosts: Int { 4 }
  static var waitingPosts: Int { 64 }
  /// Lease queries whose repetition is recognized. A few batches of renewals are under way at a time, and other queries come between them.
  static var notedLeaseQueries: Int { 64 }
  /// Interval between probes of a link. As etcd 3.4: rafthttp/probing_status.go, proberInterval.
  package static var probeInterval: TimeSpan { .seconds(4) }
  /// Interval between reports about the probes, if they succeed and if they fail.
  static var probeReportInterval: TimeSpan { .seconds(30) }
  static var failedProbeReportInterval: TimeSpan { .seconds(5) }
  /// Requests that wait for one of these connections. Further ones are tried again with the next tick.
  static var forwardedRequests: Int { 1_024 }
  /// The leader's reply, which may list all keys of a lease.
  static var leaderReplyBytes: Int { 256 * 1024 * 1024 }
  /// One posted message: an append has a megabyte at most, or one entry.
  static var postBytes: Int { 64 * 1024 * 1024 }
  /// Snapshots sent to other members at one time. Each pins pages of the store. As etcd 3.4: etcdserver/raft.go,
  /// maxInFlightMsgSnap.
  static var snapshots: Int { 16 }
  /// Senders outside the known membership that can get replies. Removed members are among them, so a new one replaces the one that was
  /// heard from least recently.
  package static var unknownSenders: Int { Aging.room(2, of: 16) }
}
