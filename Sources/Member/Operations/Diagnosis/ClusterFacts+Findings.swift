import EtcdBase

extension ClusterFacts {
  /// What is wrong, worst first. Empty if all is well.
  package func symptoms() -> [Symptom] {
    // A member that holds another history must not simply be restarted or replaced, as its other findings would advise.
    // The same holds for one that lacks the join secret.
    let conflicts = historyConflicts()
    let security = peerPort() + [authentication()].compactMap(\.self)
    let explained = conflicts + security.filter { !$0.member.isEmpty }
    var found =
      conflicts + availability().filter { symptom in !explained.contains { $0.member == symptom.member } }
    found += foreignEndpoints() + alarms() + hashes()
    for check in [space, diskSpace, diskSpeed] { found += members.compactMap(check) }
    found += members.flatMap(certificates) + clocks()
    for check in [repair, quarantine, backups, unencryptedBackups, unsupportedRelease] {
      found += members.compactMap(check)
    }
    found +=
      [missingCompaction(), trimmedHistory(), difference(), versions(), go37BelowItsVersion()].compactMap(
        \.self) + joinPlan()
    found += security + settings() + failedChecks() + deletions()
    return Finding.Severity.allCases.flatMap { severity in
      found.filter { $0.condition.classification.severity == severity }
    }
  }

  /// For people: members with the same condition share one finding.
  package func merged(_ symptoms: [Symptom]) -> [Finding] { renderer.grouped(symptoms) }

  var renderer: Renderer { Renderer(etcdctl: etcdctl, usesJoin: usesJoin, hasQuorum: hasQuorum) }

  private func availability() -> [Symptom] {
    // A blocked election explains the missing leader, and the silent client port of a member that waits for one.
    if let blocked = blockedElection() {
      return [blocked]
        + members.filter {
          $0.process != nil || $0.facts?.impairment != nil && standing(of: $0) != .unfit(.noLeader)
        }.compactMap(fitness)
    }
    let safety = view.safety()
    var found = [lostQuorum(), reliance(), uselessWitness(), brokenLinks()].compactMap(\.self)
    for member in members {
      var symptom = fitness(of: member)
      if !member.isLearner, safety.verdict == .safe { symptom?.failureTolerance = safety.failureTolerance }
      if let symptom { found.append(symptom) }
      if case .notServing? = symptom?.condition { continue }
      if case .refusedTransfer? = symptom?.condition { continue }
      found += connections(to: member)
    }
    return found + unknownEndpoints() + [frequentElections()].compactMap(\.self)
  }

  /// The only problem that members report under the subject `join` is the lost quorum.
  private func joinPlan() -> [Symptom] {
    replies.flatMap { $0.facts.joinPlan ?? [] }.withoutDuplicates
      .filter { ($0.severity, $0.subject) != (.problem, .join) || lostQuorum() == nil }.map(
        Symptom.init(reported:))
  }

  /// In a cluster that the secret has secured, nobody knows root's first password.
  private func retry(at names: [String]) -> Remedy {
    guard replies.contains(where: { $0.facts.clientTLS == .required }) else { return .retryAsRoot }
    let withoutSecret: [String] = members.filter { $0.facts != nil && $0.facts?.clientTLS == nil }.map(\.title)
      .filter(names.contains)
    return withoutSecret.isEmpty ? .retryWithSecret : .retryWithPassword(withoutSecret)
  }

  /// A check without a result must not pass for a good one. An unfit member already has a finding, which explains the failure.
  private func failedChecks() -> [Symptom] {
    let members = members.filter { standing(of: $0).cause?.stillReplicates ?? true }
    return Set(members.flatMap(\.unchecked.keys)).sorted().flatMap { check in
      Self.groups(members.compactMap { member in member.unchecked[check].map { (member.title, $0) } }).map {
        Symptom(.unchecked(check: check, members: $0.names, error: $0.value), remedies: [retry(at: $0.names)])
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
    // One member's backups are enough for a restore.
    if let time = replies.compactMap(\.facts.backup?.restorable).max() {
      parts.append("backups restorable to " + renderer.timestamp(time))
    }
    return parts.joined(separator: ", ")
  }

  /// The members promote and replace each other by themselves, with `--join`.
  var usesJoin: Bool {
    let withData = replies.filter { !$0.member.isWitness }
    return !withData.isEmpty && withData.allSatisfy { $0.facts.usesJoin == true }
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
