import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdWire

/// This member's identity and its place in the cluster, as of now.
package protocol ReplicaStatus: ServerStatus {
  var id: MemberID { get }
  var clusterID: ClusterID { get }
  var isLeader: Bool { get }
  /// This member is the only voter.
  var isAlone: Bool { get }
  /// A member without a vote.
  var isLearner: Bool { get }
  /// A member without keys.
  var isWitness: Bool { get }
  /// Shutdown has begun: new requests are refused.
  var isStopping: Bool { get }
  /// This member does not keep up with a leader, because it is cut off, is catching up, or has a disk that is full or hangs. To a client
  /// that requires a leader, it has none.
  var isLeftBehind: Bool { get }
  /// Entries in this member's log have long been waiting for a quorum.
  var areCommitsStalled: Bool { get }
  /// As `Replica.hasSlowedReads`.
  func hasSlowedReads(since start: Instant) -> Bool
  /// Zero while no leader is known.
  var leaderID: UInt64 { get }
  /// When the last leader was lost; nil while one is known.
  var leaderlessSince: Instant? { get }
  var term: UInt64 { get }
  var committedIndex: UInt64 { get }
  var appliedIndex: UInt64 { get }
}

extension ReplicaStatus {
  /// Why a request for the leader is not tried again; nil while it is.
  package func failureOfLeaderCall(isLate: Bool) -> RPCStatus? {
    if isStopping { return .stopped }
    guard isLate else { return nil }
    return leaderID == 0 ? .noLeader : .timeout
  }

  /// As etcd 3.4: api/v3rpc/interceptor.go.
  package func refusal(of exchange: Exchange, _ method: EtcdWire.Method) -> RPCStatus? {
    if isStopping { return .stopped }
    if isLearner, !method.isServedByLearner { return .notSupportedForLearner }
    if isWitness, !method.isServedByWitness { return .notSupportedForWitness }
    if leaderID == 0 || isLeftBehind, exchange.headers.has("hasleader", "true") { return .noLeader }
    return nil
  }
}

extension EtcdWire.Method {
  /// Of ranges a learner serves the serializable ones; `Requests.read` refuses the others.
  /// As etcd 3.4: api/v3rpc/util.go, isRPCSupportedForLearner, and interceptor.go.
  fileprivate var isServedByLearner: Bool {
    ["Range", "RangeStream", "Status", "Snapshot"].contains(name)
  }

  fileprivate var isServedByWitness: Bool { ["Status", "MemberList"].contains(name) }
}
