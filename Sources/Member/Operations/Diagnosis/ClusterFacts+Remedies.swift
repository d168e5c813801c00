import EtcdBase

// Remedies that several findings share. None has a command that the cluster would refuse in its present state.

extension ClusterFacts.Member {
  /// It replies, and is not known to lack a leader.
  package var isServing: Bool { facts?.status.mayHaveLeader ?? false }

  func symptom(_ condition: Condition, _ remedies: Remedy?...) -> Symptom {
    Symptom(condition, member: title, remedies: remedies)
  }
}

extension ClusterFacts {
  var voters: [Member] { members.filter { !$0.isLearner } }

  /// Endpoints that serve, so that a remedy does not wait for one that is down or cut off.
  package var reachable: [String] {
    let found: [String] = voters.filter {
      !$0.isWitness && standing(of: $0).isWorking
    }.flatMap(\.reachableURLs)
    return found.isEmpty ? etcdctl.endpoints : found
  }

  /// A member that does not reply is assumed to be deployed like its peers, if they all agree.
  func deployment(of member: Member) -> Deployment {
    if let facts = member.facts { return facts.deployment ?? .unknown }
    let known = replies.filter { !$0.member.isWitness }.compactMap {
      $0.facts.deployment?.generalized(from: $0.member.title)
    }
    return Set(known).count == 1 ? known[0] : .unknown
  }

  /// How to give a member new data. `etcdctl member replace` asks the safety function the same question.
  func replacement(of member: Member) -> Remedy? {
    // A running member may have the only copy of one side's writes.
    if member.facts != nil, isSplit || !historyConflicts().isEmpty { return .resolveHistoriesFirst }
    if member.isLearner, !usesJoin { return .run(.removeLearner(member.id, endpoints: reachable)) }
    switch view.safety(ofReplacing: member.id).hazard {
    case .tooSmall: return .restoreBackup
    case .noQuorum: return nil
    case let hazard?: return .replaceLater(member.title, hazard)
    case nil:
      let isNamed = members.count { $0.name == member.title } == 1 && !member.name.hasPrefix("-")
      return .run(
        .replace(
          member.title, argument: isNamed ? member.name : member.id.hex, isServing: member.isServing,
          isWitness: member.isWitness, endpoints: reachable))
    }
  }

  /// Takes the leadership from a member whose disk is slow. Nil if it does not lead, or no other member would do better.
  func leadershipTransfer(from member: Member) -> Remedy? {
    guard member.id == leader, let url = member.reachableURLs.first else { return nil }
    let able = voters.filter {
      !$0.isWitness && $0.facts?.leader == member.id && $0.facts?.hasSlowDisk == false
        && $0.facts?.disk?.isFull != true
        && standing(of: $0) == .fit && !brokenPairs.joined().contains($0)
    }
    func priority(_ member: Member) -> Int64 { member.facts?.leaderPriority ?? 1 }
    return able.max { priority($0) < priority($1) }.map {
      .run(.moveLeader(to: $0.title, $0.id, leaderURL: url, isTemporary: priority(member) > priority($0)))
    }
  }
}
