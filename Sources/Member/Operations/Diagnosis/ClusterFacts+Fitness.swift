import EtcdBase

// Why the cluster cannot count on a member. Its `Standing` has one cause, so each member gets at most one of these findings.

extension ClusterFacts {
  func fitness(of member: Member) -> Symptom? {
    if let refusal = replies.flatMap(\.facts.refusedTransfers).first(where: { $0.member == member.id }) {
      return member.symptom(.refusedTransfer(reason: refusal.reason), .freeDiskSpace)
    }
    if member.facts == nil, let obstacle = member.obstacle { return obstructed(member, obstacle) }
    switch standing(of: member).cause {
    case .impaired(let impairment?): return impaired(member, impairment)
    // `historyConflicts` compares only the members that take part in Raft.
    case .otherHistory: return member.process?.phase.map { notServing(member, $0) }
    case .phase(.starting) where isReceivingStore(member), .lagging where isReceivingStore(member),
      .stuck where isReceivingStore(member):
      return notServing(member, .receiving)
    case .phase(.starting) where isCutOff(member), .phase(.waiting) where isCutOff(member), .noLeader:
      return leaderless(member)
    case .phase(let phase): return notServing(member, phase)
    case .notStarted, .unreachable:
      return isReceivingStore(member) ? notServing(member, .receiving) : absent(member)
    case .damagedStore: return damaged(member)
    // The members of one side do not lag behind the leader of the other.
    case .stuck: return isSplit ? nil : member.symptom(.stuck, .checkReplication)
    case .lagging, .impaired(nil): return isSplit ? nil : lagging(member)
    case nil: return learner(member)
    }
  }

  /// The leader needs to send its store, and is hearing from the member. This also covers members that report no phase.
  private func isReceivingStore(_ member: Member) -> Bool {
    guard let progress = leaderStatus?.followers?.first(where: { $0.id == member.id }), progress.needsStore
    else { return false }
    return member.facts != nil
      || !member.isPortClosed && progress.age.map { $0 < Limits.Diagnosis.replyTimeout } == true
  }

  /// The member cannot finish its start, because it reaches no leader.
  private func isCutOff(_ member: Member) -> Bool {
    member.facts != nil && !member.isServing
      && (!member.error.isEmpty || member.facts?.links?.isEmpty == true || lostQuorum() != nil)
  }

  private func notServing(_ member: Member, _ phase: MemberStatus.Phase) -> Symptom {
    let status = (member.facts?.status ?? member.process).flatMap { $0.phase == phase ? $0 : nil }
    return member.symptom(
      .notServing(
        phase, age: status?.phaseAge, activity: status?.activity, status?.transfer, isLearner: member.isLearner),
      phase == .waiting || phase == .stopping ? nil : .awaitPhase)
  }

  private func absent(_ member: Member) -> Symptom {
    if member.name.isEmpty {
      return member.symptom(
        .neverStarted(peerURLs: member.peerURLs, isLearner: member.isLearner),
        .startAddedMember(isWitness: member.isWitness),
        .run(.removeUnstarted(member.id, endpoints: reachable)))
    }
    // Advice for the machine would now apply to the learner that is replacing this member.
    if usesJoin, members.contains(where: { $0.isLearner && $0.name == member.name && $0.facts != nil }) {
      return member.symptom(.down(errors: [member.error], isWitness: member.isWitness))
    }
    let deployment = deployment(of: member)
    // Unless the port is closed, the process may hang.
    return member.symptom(
      .down(errors: [member.error], isWitness: member.isWitness),
      .run(member.isPortClosed ? .start(member.title, deployment) : .restart(member.title, deployment)),
      .readLog(deployment),
      replacement(of: member).map { .when(.dataIsLost, $0) })
  }

  private func leaderless(_ member: Member) -> Symptom? {
    guard lostQuorum() == nil else { return nil }
    return member.symptom(
      .noLeader(peerErrors: member.error.isEmpty ? [] : [member.error]),
      member.obstacle == .certificate ? member.certificateRemedy(member.error) : nil,
      .checkPeerURLs(members.flatMap(\.peerURLs)))
  }

  private func impaired(_ member: Member, _ impairment: Impairment) -> Symptom? {
    switch impairment {
    case .lowSpace, .diskFull:
      // `diskSpace` has the figures, but only root gets them.
      return diskSpace(of: member) == nil
        ? member.symptom(.impaired(impairment), .freeDiskSpace) : damaged(member)
    case .fewPeers:
      let isExplained = brokenPairs.joined().contains(member) || !view.voters.allSatisfy(\.standing.isWorking)
      return damaged(member)
        ?? (isExplained
          ? nil : member.symptom(.impaired(impairment), .checkPeerURLs(members.flatMap(\.peerURLs))))
    default:
      return member.symptom(
        .impaired(impairment), .fixVolume, impairment == .diskFails ? .saveRemovedFiles : nil)
    }
  }

  private func damaged(_ member: Member) -> Symptom? {
    guard let facts = member.facts, facts.isStoreDamaged,
      !facts.alarms.contains(AlarmFacts("CORRUPT", of: member.id))
    else { return nil }
    return member.symptom(.damagedStore, replacement(of: member))
  }

  private func lagging(_ member: Member) -> Symptom? {
    // The fault is the leader's, or that of the link to it.
    if let leader = leader.flatMap(self.member),
      !standing(of: leader).isWorking || brokenPairs.contains(where: { Set($0) == [leader, member] })
    {
      return nil
    }
    let (committed, applied) = (leaderStatus?.committedIndex ?? 0, member.facts?.appliedIndex ?? 0)
    let entries = applied == 0 ? 0 : committed - min(committed, applied)
    guard member.isLearner else { return member.symptom(.lagging(entries: entries), .checkReplication) }
    return usesJoin ? nil : member.symptom(.laggingLearner(entries: entries), .awaitLearner)
  }

  /// With `--join`, the leader's plan describes the learners.
  private func learner(_ member: Member) -> Symptom? {
    guard member.isLearner, !member.isWitness, !usesJoin else { return nil }
    if member.facts?.appliedIndex == 0, view[member.id]?.isReplicating != true { return lagging(member) }
    return member.symptom(
      .readyLearner,
      view.safety(after: [.promote(member.id)]).verdict == .safe ? .run(.promote(member.id)) : nil)
  }

  private var leaderStatus: MemberStatus? { leader.flatMap(member)?.facts?.status }
}
