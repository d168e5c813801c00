import EtcdBase
import EtcdStateMachine
import EtcdWire

/// Changes the members of the cluster and its leader. Each `done` of a membership change gets the new members.
package protocol ClusterChanges: AnyObject {
  typealias MembershipCompletion = (Result<[MemberRecord], RPCStatus>) -> Void
  typealias DowngradeCompletion = (Result<DowngradeResponse, RPCStatus>) -> Void

  func addMember(_ record: MemberRecord, _ done: @escaping MembershipCompletion)
  func removeMember(_ target: MemberID, _ done: @escaping MembershipCompletion)
  func updateMember(_ target: MemberID, peerURLs: [String], _ done: @escaping MembershipCompletion)
  /// Makes a learner a voter. Only the leader can, since only it knows the learner's progress.
  func promote(_ target: MemberID, _ done: @escaping MembershipCompletion)
  /// Takes the cluster down to an earlier version, or cancels that.
  func downgrade(_ request: DowngradeRequest, _ done: @escaping DowngradeCompletion)
  /// Calls `done` with true when the target leads, with false when that does not happen in time.
  func transferLeadership(to target: MemberID, _ done: @escaping (Bool) -> Void)
}
