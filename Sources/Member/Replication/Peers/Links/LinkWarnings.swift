import EtcdBase
import EtcdDiagnosis
import EtcdEvent

/// Logs refused and overloaded links in the words of etcd 3.5 to 3.7, which start scripts and log analyzers match.
///
/// Peers retry ten times a second, and anyone who reaches the peer port can cause a refusal. So each kind of warning is rate limited.
/// As etcd 3.7: etcdserver/api/rafthttp/{http,stream,peer}.go.
struct LinkWarnings {
  private let identity: PeerIdentity
  private let log: Log
  private let now: () -> Instant
  /// When each message was last logged. The messages are the few literals below.
  private var loggedAt: [String: Instant] = [:]

  init(_ identity: PeerIdentity, _ loop: EventLoop, log: Log) {
    self.identity = identity
    self.log = log
    now = { [loop] in loop.now }
  }

  /// A peer refused this member's stream because it belongs to another cluster.
  mutating func refusedByOtherCluster(_ peer: MemberID, clusterID: String) {
    warn(
      "request sent was ignored by remote peer due to cluster ID mismatch",
      LogField("remote-peer-id", peer.hex),
      LogField("remote-peer-cluster-id", clusterID), localCluster, LogField("error", "cluster ID mismatch"))
  }

  /// This member refused a request that named another cluster.
  mutating func refusedOtherCluster(_ clusterID: String, sender: String) {
    warn(
      "request cluster ID mismatch", localCluster, LogField("remote-peer-server-name", sender),
      LogField("remote-peer-cluster-id", clusterID))
  }

  /// This member refused a request from an old release of etcd-swift. Go etcd has no such line.
  mutating func refusedUnsupportedRelease(sender: String) {
    warn(
      "refused a request from a peer", LogField("remote-peer-id", sender),
      LogField("error", LinkObstacle.unsupportedReleaseText))
  }

  /// A peer expects a member with another ID at this member's address.
  mutating func refusedStream(from peer: MemberID, addressedTo target: String) {
    warn(
      "ignored streaming request; ID mismatch", LogField("remote-peer-id-header", target),
      LogField("remote-peer-id-from", peer.hex), LogField("cluster-id", identity.clusterID.hex))
  }

  mutating func droppedMessage(to peer: MemberID, isActive: Bool) {
    warn(
      "dropped internal Raft message since sending buffer is full", LogField("remote-peer-id", peer.hex),
      LogField("remote-peer-active", isActive))
  }

  private var localCluster: LogField { LogField("local-member-cluster-id", identity.clusterID.hex) }

  private mutating func warn(_ message: String, _ fields: LogField...) {
    if let last: Instant = loggedAt[message], now() - last < Limits.Peer.warningInterval { return }
    loggedAt[message] = now()
    var line = ZapLine(.warning, message, LogField("local-member-id", identity.id.hex))
    line.fields += fields
    log(matched: line)
  }
}
