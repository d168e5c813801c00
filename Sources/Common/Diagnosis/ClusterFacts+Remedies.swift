import EtcdBase

// Steps that several findings share. None has a command that the cluster would refuse in its present state.

extension ClusterFacts.Member {
  /// It replies, and is not known to lack a leader.
  package var isServing: Bool { facts?.status.mayHaveLeader ?? false }
}

extension ClusterFacts {
  var voters: [Member] { members.filter { !$0.isLearner } }
  private var hasServingQuorum: Bool { voters.count(where: \.isServing) > voters.count / 2 }

  /// Endpoints that serve, so that a remedy does not wait for one that is down or cut off.
  package var reachable: [String] {
    let found: [String] = voters.filter {
      $0.isServing && !$0.isWitness && $0.facts?.impairment?.preventsServing != true
    }.flatMap(\.reachableURLs)
    return found.isEmpty ? etcdctl.endpoints : found
  }

  /// A step on the machine of a member, where `etcdctl` cannot act.
  static func onMachine(of member: Member, _ text: String = "", run command: String) -> Finding.Step {
    Finding.Step("on the machine of \(member.title)" + (text.isEmpty ? "" : ", " + text), run: command)
  }

  /// A step whose command needs a quorum. Nil without one: the finding about that comes first.
  func withQuorum(_ text: String = "", run command: String) -> Finding.Step? {
    hasProvenQuorum || hasServingQuorum ? Finding.Step(text, run: command) : nil
  }

  /// How to give a member new data. The conditions are those of `etcdctl member replace`.
  func replacement(of member: Member, _ occasion: String = "") -> Finding.Step? {
    let lead: String = occasion.isEmpty ? "" : occasion + ", "
    // A running member may have the only copy of one side's writes.
    if member.facts != nil, isSplit || !historyConflicts().isEmpty {
      return Finding.Step(
        lead + "first resolve the conflict between the histories: replacing it now could lose data")
    }
    if member.isLearner {
      return withQuorum(
        lead + "remove it and add it again", run: etcdctl("member", "remove", member.id.hex, at: reachable))
    }
    let others: [Member] = voters.filter { $0.id != member.id }
    if others.allSatisfy(\.isWitness) {
      return Finding.Step(lead + "restore a backup: no other member has the data")
    }
    guard hasServingQuorum else { return nil }
    let missing: [String] = others.filter { !$0.isServing }.map(\.title)
    // Go's etcd adds no member while another is away.
    let needed: Int =
      others.contains { $0.isServing && $0.facts?.clock == nil } ? others.count : others.count / 2 + 1
    guard others.count - missing.count >= needed else {
      return Finding.Step(
        lead + "first bring back or remove \(Self.list(missing)): until then it cannot be replaced")
    }
    if isSelfManaged, !member.isWitness {
      return Finding.Step(lead + "move its data directory aside and start it again: it rejoins automatically")
    }
    let isNamed: Bool = members.count { $0.name == member.title } == 1 && !member.name.hasPrefix("-")
    let name: String = isNamed ? member.name : member.id.hex
    return Finding.Step(
      occasion,
      run: member.isServing
        ? etcdctl("member", "replace", "--force", name, at: reachable)
        : etcdctl("member", "replace", name, at: reachable))
  }

  /// Takes the leadership from a member whose disk is slow. Nil if it does not lead, or no other would do better.
  func handover(from member: Member) -> Finding.Step? {
    guard member.id == leader, let url: String = member.reachableURLs.first else { return nil }
    let able: [(member: Member, facts: MemberFacts)] = replies.filter { other, facts in
      other.id != member.id && !other.isLearner && !other.isWitness && facts.leader == member.id
        && facts.disk?.isSlow != true && facts.disk?.isFull != true && standing(of: other) == .fit
    }
    guard
      let best: (member: Member, facts: MemberFacts) = able.max(by: {
        $0.facts.leaderPriority ?? 1 < $1.facts.leaderPriority ?? 1
      })
    else {
      return nil
    }
    let returns: Bool = member.facts?.leaderPriority ?? 1 > best.facts.leaderPriority ?? 1
    return withQuorum(
      "transfer leadership to \(best.member.title)"
        + (returns ? " (for a minute, unless you lower --leader-priority of \(member.title))" : ""),
      run: etcdctl("move-leader", best.member.id.hex, at: [url]))
  }
}
