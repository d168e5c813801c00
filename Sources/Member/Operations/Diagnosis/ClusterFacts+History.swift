import EtcdBase

// Members whose data does not belong together.

extension ClusterFacts {
  /// One finding for each refused member. Where both sides are running, the one with the leader describes the conflict.
  func historyConflicts() -> [Symptom] {
    let reporters = replies.filter { $0.facts.leader != .none } + replies.filter { $0.facts.leader == .none }
    var found: [Finding] = []
    for (member, facts) in reporters where !found.contains(where: { $0.member == member.title }) {
      found += facts.conflicts.filter { conflict in !found.contains { $0.member == conflict.member } }
    }
    return found.isEmpty ? differentHistories() : found.map(Symptom.init(reported:))
  }

  /// Two groups of members seem to accept writes independently.
  var isSplit: Bool {
    replies.contains { $0.facts.joinPlan?.contains { $0.subject == .history } == true }
      || differingCopies.contains { !Self.agreeOnLeader($0.map(\.member)) }
  }

  /// Members that cannot reach each other do not know of their conflict.
  private func differentHistories() -> [Symptom] {
    let groups = Self.groups(replies.compactMap { member, facts in facts.history.map { (member.title, $0) } })
    guard groups.count > 1 else { return [] }
    return [Symptom(.differentHistories(groups), remedies: [.chooseHistory, .healSplit])]
  }

  func quarantine(of member: Member) -> Symptom? {
    guard let notes = member.facts?.quarantine, !notes.isEmpty else { return nil }
    return member.symptom(.quarantine(copies: notes.count), .readQuarantineNotes(notes))
  }
}
