import EtcdBase

extension ClusterFacts {
  /// What is wrong, worst first. Empty: all is well.
  package func findings() -> [Finding] {
    // A blocked election explains the missing leader, and the silent client port of a member that waits for one.
    var found: [Finding] = blockedElection().map { [$0] } ?? availability()
    found += members.compactMap(fitness)
    // A member that holds another history must not simply be restarted or replaced, as the other findings would advise.
    let conflicts: [Finding] = historyConflicts()
    found = conflicts + found.filter { finding in !conflicts.contains { $0.member == finding.member } }
    found += foreignEndpoints()
    found += alarms() + hashes() + members.compactMap(space) + members.flatMap(disk)
    found += members.flatMap(certificates) + clocks() + members.compactMap(progress)
    found += members.compactMap(repair) + members.compactMap(quarantine) + [difference()].compactMap(\.self)
    found += members.compactMap(backups)
    for finding in replies.flatMap({ $0.facts.joinPlan ?? [] }) where !found.contains(finding) {
      found.append(finding)
    }
    // A member that waits for the leader's store looks as if it had a fault of the network, or had no entries to catch up on.
    for refusal in refusedTransfers() {
      found.removeAll {
        $0.member == refusal.member && [.reachability, .leader, .lag, .learner].contains($0.subject)
      }
      found.insert(refusal, at: 0)
    }
    // The members of one side do not lag behind the leader of the other.
    if isSplit { found.removeAll { $0.subject == .lag } }
    found += versions() + settings() + failedChecks() + deletions()
    return found.enumerated().sorted { ($0.element.severity, $0.offset) < ($1.element.severity, $1.offset) }
      .map(\.element)
  }

  private func availability() -> [Finding] {
    let witnessing: [Finding] = [reliance(), uselessWitness()].compactMap(\.self)
    return quorum() + witnessing + members.flatMap(reachability) + unknownEndpoints() + leadership()
  }

  /// A check without a result must not pass for a good one.
  private func failedChecks() -> [Finding] {
    Set(members.flatMap(\.unchecked.keys)).sorted().flatMap { check in
      let reasons: [(name: String, value: String)] = members.compactMap { member in
        member.unchecked[check].map { (member.title, $0) }
      }
      return Self.groups(reasons).map { reason, names in
        Finding(
          .warning, .unchecked, "could not check \(check) of \(Self.list(names)): \(reason)",
          remedy: Finding.Step("run this again, with --user root if authentication is on"))
      }
    }
  }

  /// One line for a cluster without findings: `3 members, leader m1, revision 4711, failure tolerance 1`.
  package var summary: String {
    var kinds: [String] = [Self.count(members.count { !$0.isLearner && !$0.isWitness }, "member")]
    let learners: Int = members.count(where: \.isLearner)
    if learners > 0 { kinds.append(Self.count(learners, "learner")) }
    if let witness { kinds.append("the witness \(witness.title)") }
    var parts: [String] = [Self.list(kinds)]
    if let leader = leader.flatMap(member) { parts.append("leader \(leader.title)") }
    if let revision = members.compactMap({ $0.facts?.revision }).max(), revision > 0 {
      parts.append("revision \(revision)")
    }
    parts.append("failure tolerance " + (failureTolerance.map { "\($0)" } ?? "unknown"))
    if let backupSummary { parts.append(backupSummary) }
    return parts.joined(separator: ", ")
  }

  /// The members promote and replace each other by themselves, with `--join`.
  var isSelfManaged: Bool {
    !replies.isEmpty && replies.allSatisfy { $0.facts.joinPlan != nil || $0.member.isWitness }
  }

  /// Facts of all members that replied.
  var replies: [(member: Member, facts: MemberFacts)] {
    members.compactMap { member in member.facts.map { (member, $0) } }
  }

  /// The leader that the newest term knows; nil without one.
  package var leader: MemberID? {
    ClusterView.leader(of: replies.map(\.facts.status))
  }

  func member(_ id: MemberID) -> Member? { members.first { $0.id == id } }

  // MARK: Texts

  static func count(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }

  /// `m1, m2 and m3`
  package static func list(_ names: [String]) -> String {
    guard names.count > 1, let last = names.last else { return names.first ?? "" }
    return names.dropLast().joined(separator: ", ") + " and " + last
  }

}
