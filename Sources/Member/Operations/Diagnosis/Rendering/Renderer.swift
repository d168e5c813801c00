import EtcdBase

/// Turns symptoms and remedies into text for the log, the doctor and the console. It leaves out the commands that the cluster would
/// refuse, and rewords those that do not fit the deployment.
package struct Renderer: Sendable {
  let etcdctl: EtcdctlCall
  let usesJoin: Bool
  let hasQuorum: Bool

  /// - Parameter hasQuorum: false if the quorum is known to be lost.
  package init(etcdctl: EtcdctlCall = EtcdctlCall(), usesJoin: Bool, hasQuorum: Bool = true) {
    (self.etcdctl, self.usesJoin, self.hasQuorum) = (etcdctl, usesJoin, hasQuorum)
  }

  package func finding(_ symptom: Symptom) -> Finding { finding(symptom.condition, of: [symptom]) }

  /// The remedies as sentences, to follow an error message. The last one has no period.
  package func advice(_ remedies: Remedy...) -> String {
    remedies.compactMap(step).map(\.sentence).joined(separator: ". ")
  }

  /// One finding for all members that have the same condition.
  func grouped(_ symptoms: [Symptom]) -> [Finding] {
    var groups: [(condition: Condition, symptoms: [Symptom])] = []
    next: for symptom in symptoms {
      for (index, group) in groups.enumerated() where !symptom.member.isEmpty {
        guard group.symptoms.allSatisfy({ !$0.member.isEmpty && $0.member != symptom.member }),
          let combined = group.condition.combined(with: symptom.condition)
        else { continue }
        groups[index] = (combined, group.symptoms + [symptom])
        continue next
      }
      groups.append((symptom.condition, [symptom]))
    }
    return groups.map { group in
      var finding = finding(group.condition, of: group.symptoms)
      // A text that is also a log line names its member, and reports show that name before the text anyway.
      let subject = "member \(finding.member) "
      if finding.text.hasPrefix(subject) { finding.text.removeFirst(subject.count) }
      return finding
    }
  }

  private func finding(_ condition: Condition, of symptoms: [Symptom]) -> Finding {
    if case .reported(let finding) = condition { return finding }
    let members = symptoms.map(\.member).filter { !$0.isEmpty }
    var text = text(of: condition, members: members.count)
    if let tolerance = symptoms.compactMap(\.failureTolerance).min() {
      text += ". The failure tolerance is \(tolerance)"
      if tolerance == 0 {
        text +=
          members.isEmpty ? ": a single failure can stop all writes" : ": one more failure stops all writes"
      }
    }
    var finding = Finding(
      condition.classification.severity, condition.classification.subject, member: list(members), text)
    // The first remedies of all members come before any second one.
    let remedies = symptoms.flatMap { $0.remedies.enumerated() }.sorted { $0.offset < $1.offset }
    finding.remedy = remedies.compactMap { step($0.element) }.withoutDuplicates
    return finding
  }

  func list(_ names: [String]) -> String { ClusterFacts.list(names) }

  /// In milliseconds, or in seconds from ten on.
  func duration(_ span: TimeSpan) -> String {
    span.seconds >= 10 ? "\(Int(span.seconds)) s" : "\(Int(span.milliseconds)) ms"
  }

  func timestamp(_ time: TimeSpan) -> String { CivilTime(nanoseconds: time.nanoseconds).text(decimals: 0) }
}
