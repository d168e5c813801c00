import EtcdBase

// The one answer to "is this change safe?".
//
// A cluster works if it has a quorum of fit voters that all reach each other, one of which can win their election. A leader with followers
// that reach only the leader commits entries too, but that cluster cannot survive an election, so it does not count.
//
// Some facts may be unknown. The cluster is therefore judged twice, once with the worst and once with the best value for each of them, and
// the result is unknown if the two differ.
//
// For example, A leads, and its followers B and C cannot reach each other. The quorums are A with B, and A with C. Stopping B is safe.
// Stopping A is not, so the failure tolerance is 0 although all three are fit.

extension ClusterView {
  package enum Change: Hashable, Sendable {
    /// The member stays a voter, and no longer takes part.
    case stop(MemberID)
    case remove(MemberID)
    case promote(MemberID)
  }

  /// Judges the cluster as it would be after all these changes. Without changes, it judges the cluster as it is.
  package func safety(after changes: [Change] = []) -> Safety {
    let voters = members.filter {
      !changes.contains(.remove($0.id)) && (!$0.isLearner || changes.contains(.promote($0.id)))
    }
    let running = voters.filter { !changes.contains(.stop($0.id)) }
    let quorum = voters.count / 2 + 1
    guard running.count >= quorum, !running.allSatisfy(\.isWitness) else {
      return Safety(.unsafe(.tooSmall(voters: voters.count)), failureTolerance: members.isEmpty ? nil : 0)
    }
    let changesMembership = changes.contains { if case .stop = $0 { false } else { true } }
    if changesMembership, !canCommit(counting: [.fit, .unknown]) {
      return Safety(.unsafe(.noQuorum(self.voters)), failureTolerance: 0)
    }
    let (fit, possible) = (running.filter { $0.standing == .fit }, running.filter { $0.standing.cause == nil })
    let worst = fatalFailures(among: fit, quorum: quorum, isHopeful: false)
    let best = fatalFailures(among: possible, quorum: quorum, isHopeful: true)
    let tolerance = max(worst, 1) == max(best, 1) ? max(worst, 1) - 1 : nil
    if best == 0 { return Safety(.unsafe(hazard(running, possible, quorum: quorum)), failureTolerance: 0) }
    if worst > 0, !changesMembership || canCommit(counting: [.fit]) {
      return Safety(.safe, failureTolerance: tolerance)
    }
    let unchecked = members.filter { $0.standing == .unknown }.map(\.name)
    let links = pairs(among: possible, linked: nil).map { [$0.name, $1.name] }
    return Safety(.unknown(.unchecked(members: unchecked, links: links)), failureTolerance: tolerance)
  }

  /// Judges the removal of a member, and whether its successor can be added afterwards.
  ///
  /// Go etcd adds a member only while it is connected to all voters. As etcd 3.4: etcdserver/server.go, mayAddMember.
  package func safety(ofReplacing id: MemberID) -> Safety {
    let removal = safety(after: [.remove(id)])
    if case .unsafe = removal.verdict { return removal }
    let others = voters.filter { $0.id != id }
    let strict = others.filter { $0.mayRunGoEtcd && $0.standing.cause == nil }
    let absent = others.filter { other in
      [.notStarted, .unreachable, .noLeader].contains(other.standing.cause)
        || strict.contains { $0.id != other.id && areLinked($0, other) == false }
    }
    if strict.isEmpty || absent.isEmpty { return removal }
    return Safety(.unsafe(.blocksAddition(absent.map(\.name))), failureTolerance: removal.failureTolerance)
  }

  /// A membership change needs a quorum of the present voters too, though only once.
  private func canCommit(counting standings: [Standing]) -> Bool {
    voters.count { standings.contains($0.standing) || $0.standing.cause?.stillReplicates == true } > voters
      .count / 2
  }

  private func hazard(_ running: [Member], _ possible: [Member], quorum: Int) -> Safety.Hazard {
    if possible.count < quorum { return .tooFewFit(running, quorum: quorum) }
    let broken = pairs(among: possible, linked: false).map { [$0.name, $1.name] }
    return broken.isEmpty ? .behindWitness(possible.filter { !$0.isWitness }.map(\.name)) : .brokenLinks(broken)
  }

  /// The smallest number of these voters whose failure leaves no working quorum; 0 if they contain none.
  private func fatalFailures(among voters: [Member], quorum: Int, isHopeful: Bool) -> Int {
    let unreached = voters.map { own in
      voters.indices.filter { voters[$0].id != own.id && !(areLinked(own, voters[$0]) ?? isHopeful) }
    }
    let connected = voters.indices.filter { unreached[$0].isEmpty }.map { voters[$0] }
    guard connected.count < voters.count, voters.count <= Limits.Diagnosis.enumeratedVoters else {
      return Self.fatalFailures(amongLinked: isHopeful ? voters : connected, quorum: quorum)
    }
    // Each subset is a bit mask, so all its own subsets come before it.
    var works = [Bool](repeating: false, count: 1 << voters.count)
    for subset in works.indices where subset.nonzeroBitCount >= quorum {
      let places = voters.indices.filter { subset & 1 << $0 != 0 }
      works[subset] =
        places.contains { works[subset ^ 1 << $0] }
        || !places.contains { unreached[$0].contains(where: places.contains) }
          && Self.fatalFailures(amongLinked: places.map { voters[$0] }, quorum: quorum) > 0
    }
    return voters.count - (works.indices.filter { !works[$0] }.map(\.nonzeroBitCount).max() ?? 0)
  }

  /// Voters that all reach each other fail if too few remain, or if they need the witness and it votes for none of them.
  private static func fatalFailures(amongLinked voters: [Member], quorum: Int) -> Int {
    let withData = voters.filter { !$0.isWitness }
    let toBlockElections = max(withData.count { !$0.isBehindWitness }, withData.count - quorum + 1)
    return max(0, min(voters.count - quorum + 1, toBlockElections))
  }
}
