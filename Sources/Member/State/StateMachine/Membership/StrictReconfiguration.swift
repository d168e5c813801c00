import EtcdBase
import EtcdWire

/// The checks of `--strict-reconfig-check`: a change may not leave the cluster without a working quorum.
///
/// `isConnected` is true for a member that has been connected for five seconds without a break, and for the local
/// one. As etcd 3.5.30: etcdserver/server.go, mayAddMember, mayPromote, mayRemoveMember. That counts a learner as a voter.
package struct StrictReconfiguration {
  private let voters: [MemberRecord]
  private let members: [MemberRecord]
  private let isConnected: (MemberID) -> Bool

  package init(members: [MemberRecord], isConnected: @escaping (MemberID) -> Bool) {
    self.members = members
    voters = members.filter { !$0.isLearner }
    self.isConnected = isConnected
  }

  package func checkAdd(isLearner: Bool) throws(RPCStatus) {
    if !isLearner, !canAddVoter { throw .notEnoughStartedMembers }
    if voters.count == 1 { return }
    // The new voter may not be there at once. A learner does not count.
    let needed = quorum(isLearner ? voters.count : voters.count + 1)
    if voters.count(where: { isConnected($0.id) }) < needed { throw .unhealthy }
  }

  /// The caller also compares the learner's log with the leader's. A learner that never started cannot be ready. As
  /// etcd 3.4.24.
  package func checkPromote(_ id: MemberID) throws(RPCStatus) {
    if let learner = members.first(where: { $0.id == id }), !learner.isStarted { throw .learnerNotReady }
    if startedVoters + 1 < quorum(voters.count + 1) { throw .notEnoughStartedMembers }
  }

  /// `isActive` is true if the member to remove is connected at all, or is the local one.
  package func checkRemove(_ id: MemberID, isActive: Bool) throws(RPCStatus) {
    if members.first(where: { $0.id == id })?.isLearner == true { return }
    let rest = voters.filter { $0.id != id }
    if rest.count(where: \.isStarted) < quorum(rest.count) { throw .notEnoughStartedMembers }
    // A stopped member is not part of the active quorum.
    if !isActive { return }
    let active = voters.count { isConnected($0.id) }
    if active - 1 < 1 + (voters.count - 1) / 2 { throw .unhealthy }
  }

  private var startedVoters: Int { voters.count(where: \.isStarted) }

  private func quorum(_ count: Int) -> Int { count / 2 + 1 }

  private var canAddVoter: Bool {
    // A cluster of one may grow, so that it can be restored from one copy.
    if startedVoters == 1, voters.count == 1 { return true }
    return startedVoters >= quorum(voters.count + 1)
  }
}
