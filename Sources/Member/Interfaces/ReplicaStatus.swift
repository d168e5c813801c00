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
  /// If false, this member has no leader as far as such a call is concerned, even if it knows one.
  func meets(_ need: LeaderNeed) -> Bool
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

/// What a call needs from the leader. Each need includes the ones before it. If a client requires a leader (`hasleader`), its call ends with
/// "no leader" only while the member does not meet that call's need.
package enum LeaderNeed {
  /// The leader answers by itself, so the member must only reach it.
  case answers
  /// The call uses local state, which may lag but must keep advancing.
  case entries
  /// The call waits until the member has applied all committed entries, and would time out behind a long backlog.
  case currentState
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
    // The need of a method is looked up only while the member has a fault.
    let lacksLeader: Bool = leaderID == 0 || !meets(.currentState) && !meets(method.leaderNeed)
    return lacksLeader && exchange.headers.has("hasleader", "true") ? .noLeader : nil
  }
}

extension EtcdWire.Method {
  /// A range is admitted as if it were serializable. `Requests.read` checks the others again.
  package var leaderNeed: LeaderNeed {
    switch name {
    case "LeaseKeepAlive", "LeaseTimeToLive": .answers
    case "Watch", "Observe", "Range", "RangeStream": .entries
    default: describesThisMember ? .entries : .currentState
    }
  }

  /// The call works without a quorum.
  package var describesThisMember: Bool {
    ["Status", "Hash", "HashKV", "Snapshot", "Defragment", "MemberList"].contains(name)
  }

  /// Of ranges a learner serves the serializable ones; `Requests.read` refuses the others.
  /// As etcd 3.4: api/v3rpc/util.go, isRPCSupportedForLearner, and interceptor.go.
  fileprivate var isServedByLearner: Bool {
    ["Range", "RangeStream", "Status", "Snapshot"].contains(name)
  }

  fileprivate var isServedByWitness: Bool { ["Status", "MemberList"].contains(name) }
}
