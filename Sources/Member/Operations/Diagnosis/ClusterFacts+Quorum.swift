import EtcdBase

// The quorum and the leader.

extension ClusterFacts {
  /// The cluster can commit entries, so it accepts the commands that need that.
  var hasQuorum: Bool { hasProvenQuorum || view.excusing(\.standing.isWorking).unmetQuorum == nil }

  /// Too many voters are absent. Those that reply are excused, because they lack a leader as a consequence.
  func lostQuorum() -> Symptom? {
    guard !hasProvenQuorum, let quorum = view.excusing({ member($0.id)?.facts != nil }).unmetQuorum else {
      return nil
    }
    let missing = voters.filter { $0.facts == nil }
    return Symptom(
      .noQuorum(replying: voters.count - missing.count, voters: voters.count, quorum: quorum),
      remedies: quorumRemedies(missing))
  }

  /// A forced cluster is proposed only if no missing member is known to run with data, because it would split the cluster.
  private func quorumRemedies(_ missing: [Member]) -> [Remedy?] {
    let down = missing.filter { $0.obstacle == nil && !$0.isOpeningData }.map(\.title)
    let obstructed = missing.filter { $0.obstacle != nil }
    let foreign = obstructed.filter { $0.obstacle == .otherCluster || $0.obstacle == .otherHistory }.map(
      \.title)
    let survivor = down.count == missing.count ? mostAdvancedVoter?.title : nil
    return [
      obstructed.isEmpty ? nil : .fixConnections(obstructed.map(\.title)),
      down.isEmpty ? nil : .bringBack(down),
      foreign.isEmpty ? nil : .stopForeignMembers(foreign),
      survivor.map { .when(.othersAreLost, usesJoin ? .run(.recover($0)) : .forceNewCluster($0)) },
    ]
  }

  /// The data member that would lose the fewest writes as the source of a forced cluster.
  var mostAdvancedVoter: Member? {
    replies.filter { !$0.member.isLearner && !$0.member.isWitness }.max {
      $0.facts.status.isBehind($1.facts.status)
    }?.member
  }

  func frequentElections() -> Symptom? {
    guard let changes = replies.compactMap(\.facts.leaderChanges).max(), changes >= Threshold.leaderChanges,
      lostQuorum() == nil
    else { return nil }
    let slow = members.filter { !$0.isWitness && $0.facts?.hasSlowDisk == true }.map(\.title)
    return Symptom(
      .frequentElections(count: changes), remedies: [slow.isEmpty ? .tuneElections : .speedUpDisks(slow)])
  }
}
