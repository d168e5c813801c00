import EtcdBase

// What a witness can and cannot make up for.

extension ClusterFacts {
  var witness: Member? { members.first(where: \.isWitness) }
  private var dataVoters: [Member] { members.filter { !$0.isLearner && !$0.isWitness } }

  /// With two voters, both are needed.
  func uselessWitness() -> Symptom? {
    guard let witness, dataVoters.count == 1 else { return nil }
    return Symptom(
      .uselessWitness(witness.title, dataMember: dataVoters[0].title),
      remedies: members.contains(where: \.isLearner)
        ? [.awaitLearner] : [.addDataMember, .run(.removeWitness(witness.id, endpoints: reachable))])
  }

  func reliance() -> Symptom? {
    guard let witness, let told = witness.facts?.reliesOnWitness, dataVoters.count > 1,
      let leader = leader.flatMap(member),
      let facts = leader.facts, facts.leader == leader.id
    else { return nil }
    // A Go leader does not report it, and the witness notices it only with a write.
    var mustRely = false
    if case .unsafe(.tooFewFit) = view.excusing(\.standing.isWorking).safety(after: [.stop(witness.id)]).verdict
    {
      mustRely = facts.protocolLevel == nil
    }
    guard told || facts.reliesOnWitness || mustRely else { return nil }
    let followers = dataVoters.filter { $0.id != leader.id }
    let unfit = followers.filter { standing(of: $0).cause?.stillReplicates == false }
    // Members that have just caught up are fit before the leader stops relying on the witness.
    let slowest = followers.sorted { $0.facts?.appliedIndex ?? 0 < $1.facts?.appliedIndex ?? 0 }.prefix(
      dataVoters.count / 2)
    let missing = unfit.count < slowest.count ? Array(slowest) : unfit
    return leader.symptom(
      .reliesOnWitness(
        witness.title, insteadOf: missing.map(\.title), copies: dataVoters.count - missing.count),
      .keepRunning(leader.title))
  }

  /// A quorum is up, but elects nobody: the witness has acknowledged entries that the data members beside it lack.
  func blockedElection() -> Symptom? {
    guard let witness, let acknowledged = witness.facts, let best = mostAdvancedVoter,
      dataVoters.compactMap(\.facts).allSatisfy({ $0.term > 0 && $0.leader == .none })
    else { return nil }
    // Without a leader the logs stand still, so they can be compared.
    var election = view.excusing { member($0.id)?.facts != nil }
    for (index, member) in members.enumerated() {
      election.members[index].isBehindWitness = member.facts?.status.isBehind(acknowledged.status) ?? true
      election.members[index].links = nil
    }
    let missing = dataVoters.filter { $0.facts == nil }
    // A member that is known to run needs its connections fixed. A forced cluster beside it would split the cluster.
    guard case .unsafe(.behindWitness(let candidates)) = election.safety().verdict, !missing.isEmpty,
      missing.allSatisfy({ $0.obstacle == nil && !$0.isOpeningData })
    else { return nil }
    let last = acknowledged.lastIndex ?? acknowledged.committedIndex
    let lost = last - min(last, best.facts?.committedIndex ?? 0)
    return Symptom(
      .blockedElection(witness: witness.title, candidates: candidates, missing: missing.map(\.title)),
      remedies: [
        .bringBack(missing.map(\.title)),
        .when(
          .othersAreLost, usesJoin ? .run(.recover(best.title)) : .forceNewCluster(best.title, lostWrites: lost)
        ),
      ])
  }
}
