import EtcdBase
import EtcdCLI
import EtcdDiagnosis

/// The checks of `cluster resize --require-order` and `--rolling-update`. A StatefulSet with `size` replicas runs the pods with the
/// ordinals below `size`, whichever members the cluster needs.
struct StatefulSetOrder {
  struct Voter {
    var name: String
    var standing: Standing = .fit
    var leaderPriority: Int64 = 1
  }

  let size: Int

  static func voters(of cluster: ClusterFacts) -> [Voter] {
    cluster.members.filter { !$0.isLearner && !$0.isWitness }.map {
      Voter(name: $0.title, standing: cluster.standing(of: $0), leaderPriority: $0.facts?.leaderPriority ?? 1)
    }
  }

  func checkNames(_ voters: [String]) throws(Failure) {
    if let name = voters.first(where: { Self.ordinal(of: $0) == nil }) {
      throw refusal("the name \(goQuoted(name)) does not end in an ordinal, as etcd-0 does")
    }
  }

  /// Throws unless the leader would remove the last voters. It removes unfit ones first, then those with the lowest priority:
  /// `Autopilot.shrink`.
  func checkShrink(_ voters: [Voter]) throws(Failure) {
    guard voters.count > size else { return }
    let sorted = voters.sorted { precedes($0.name, $1.name) }
    for kept in sorted.prefix(size) {
      guard keepsRunning(kept.name) else {
        throw refusal("\(kept.name) would remain a voter, because a pod with a lower ordinal is not one")
      }
      guard kept.standing == .fit else {
        throw refusal(
          "\(kept.name) must stay, but is not fit (\(kept.standing.cause?.text ?? "its state is unknown")), and unfit voters are removed first"
        )
      }
      if let other = sorted.dropFirst(size).first(where: { $0.leaderPriority > kept.leaderPriority }) {
        throw refusal(
          "\(kept.name) would be removed before \(other.name), which has a higher --leader-priority")
      }
    }
  }

  /// Throws if a rolling update after the resize could lose the quorum.
  ///
  /// With the Parallel policy, the controller replaces the pods from the last to the first. It waits for each new pod to become ready, but
  /// ignores the state of those that it has not reached. The check therefore ends at the first broken member: the update either repairs
  /// that member or goes no further.
  func checkRollingUpdate(_ cluster: ClusterView, formerSize: Int) throws(Failure) {
    let voters = cluster.voters.filter { !$0.isWitness }
    try checkNames(voters.map(\.name))
    let pods = min(size, max(formerSize, voters.count))
    // A smaller cluster cannot be updated without an outage.
    guard pods >= 3 else { return }
    let removals = voters.filter { !keepsRunning($0.name) }.map { ClusterView.Change.remove($0.id) }
    for ordinal in (0..<pods).reversed() {
      guard let voter = voters.first(where: { Self.ordinal(of: $0.name) == ordinal }) else { return }
      if let hazard = cluster.safety(after: removals + [.stop(voter.id)]).hazard {
        throw Failure(
          .error,
          "nothing was changed, because a rolling update could lose the quorum when it stops \(voter.name): \(hazard.text)\n"
            + "Repair the cluster first. If a member needs the new settings, upgrade with updateStrategy.type=OnDelete, and delete only its pod"
        )
      }
      if voter.standing.cause != nil { return }
    }
  }

  func checkResult(_ voters: [String]) throws(Failure) {
    guard !voters.isEmpty else {
      throw Failure(.error, "the member does not report the voters yet; run the command again")
    }
    let needed = voters.filter { !keepsRunning($0) }
    guard !needed.isEmpty else { return }
    throw Failure(
      .error,
      "do not scale the StatefulSet to \(size): the cluster still needs \(ClusterFacts.list(needed)). "
        + "Resize the cluster to the present number of pods, wait until all of them are voters, and try again")
  }

  private func keepsRunning(_ name: String) -> Bool { Self.ordinal(of: name).map { $0 < size } ?? false }

  private static func ordinal(of name: String) -> Int? {
    Int(String(name.reversed().prefix(while: \.isNumber).reversed()))
  }

  private func refusal(_ reason: String) -> Failure { Failure(.error, "the size was not changed: " + reason) }
}
