import EtcdBase

// Members whose data does not belong together.

extension ClusterFacts {
  /// One finding for each refused member. Where both sides are running, the one with the leader describes the conflict.
  func historyConflicts() -> [Finding] {
    let reporters = replies.filter { $0.facts.leader != .none } + replies.filter { $0.facts.leader == .none }
    var found: [Finding] = []
    for (member, facts) in reporters where !found.contains(where: { $0.member == member.title }) {
      found += facts.conflicts.filter { conflict in !found.contains { $0.member == conflict.member } }
    }
    return found.isEmpty ? differentHistories() : found
  }

  /// Two groups of members seem to accept writes independently.
  var isSplit: Bool {
    replies.contains { $0.facts.joinPlan?.contains { $0.subject == .history } == true }
      || differingCopies.contains { !Self.agreeOnLeader($0.map(\.member)) }
  }

  /// Members that cannot reach each other do not know of their conflict.
  private func differentHistories() -> [Finding] {
    let groups = Self.groups(replies.compactMap { member, facts in facts.history.map { (member.title, $0) } })
    guard groups.count > 1 else { return [] }
    let sides = groups.map { "\($0.value) (\(Self.list($0.names)))" }.joined(separator: ", ")
    return [
      Finding(
        .problem, .history, "the members hold different histories: \(sides)",
        remedy: Finding.Step(
          "decide which data is right, and do not delete any data directory before you have decided. Then stop and replace the other members"
        ))
    ]
  }

  func quarantine(of member: Member) -> Finding? {
    guard let notes = member.facts?.quarantine, !notes.isEmpty else { return nil }
    return Finding(
      .note, .repair, member: member.title,
      "keeps \(notes.count) replaced \(notes.count == 1 ? "copy" : "copies") of its data in quarantine",
      remedy: Self.onMachine(
        of: member, "read how to restore or remove them",
        run: "cat " + notes.map(EtcdctlCall.quoted).joined(separator: " ")))
  }
}
