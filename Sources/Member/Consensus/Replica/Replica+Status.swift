import EtcdBase
import EtcdDiagnosis
import EtcdRaft
import EtcdRecovery
import EtcdStateMachine

extension Replica {
  /// The facts of the member's status that the replica has. The owner adds those of the process and its links.
  package var status: MemberStatus {
    var status = MemberStatus()
    (status.id, status.history) = (id, history.current?.name)
    (status.isLearner, status.isWitness) = (isLearner, isWitness)
    status.leaderPriority = isWitness ? nil : Int64(options.role.leaderPriority)
    (status.leader, status.term) = (MemberID(node.lead), node.term)
    (status.committedIndex, status.appliedIndex) = (node.log.committed, node.log.applied)
    (status.lastTerm, status.lastIndex) = (node.log.term(at: node.log.lastIndex), node.log.lastIndex)
    (status.impairment, status.diskAge) = (impairment, options.heartbeatInterval * Int64(fitness.unprovenTicks))
    status.reliesOnWitness = node.reliesOnWitness || isReliedOn
    status.followers = isLeader ? followers : nil
    return status
  }

  /// The other members. Empty unless this member leads.
  package var followers: [FollowerProgress] { node.progress.filter { $0.id != id.rawValue }.map(follower) }

  func follower(_ progress: Progress) -> FollowerProgress {
    var follower = FollowerProgress()
    (follower.id, follower.matchIndex, follower.reportsFit) = (
      MemberID(progress.id), progress.match, progress.isFit
    )
    follower.needsStore = progress.state == .snapshot
    // An acknowledgement can wait for several fsyncs. A member that would report a hanging disk itself therefore gets more time.
    let reportsHangs = releases.runsSwift(follower.id) && progress.ticksSinceContact <= options.electionTicks
    let patience = reportsHangs ? hangTicks * Limits.Fitness.commitStallFactor : options.electionTicks
    follower.keepsUp =
      !follower.needsStore && progress.catchUpIndex == nil && progress.silentTicks <= patience
    follower.age = options.heartbeatInterval * Int64(progress.ticksSinceContact)
    return follower
  }
}
