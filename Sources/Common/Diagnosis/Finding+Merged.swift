// Findings that differ only in the member, and in its addresses and figures, are shown as one.

extension Finding {
  /// The `member` of a merged finding is `m1, m2 and m3`. Words that differ are listed in that order: `takes [85, 86, 85] %`.
  package static func merged(_ findings: [Finding]) -> [Finding] {
    var groups: [[Finding]] = []
    for var finding in findings {
      // A text that is also a log line names its member, whose name is shown before it anyway.
      let subject: String = "member \(finding.member) "
      if finding.text.hasPrefix(subject) { finding.text.removeFirst(subject.count) }
      if let index: Int = groups.firstIndex(where: { $0.allSatisfy(finding.isLike) }) {
        groups[index].append(finding)
      } else {
        groups.append([finding])
      }
    }
    return groups.map(merge)
  }

  /// Remedies for histories and repairs are about one member each. Applied to several, they could split the cluster.
  private func isLike(_ other: Finding) -> Bool {
    guard !member.isEmpty, !other.member.isEmpty, member != other.member, severity == other.severity,
      subject == other.subject, subject != .history, subject != .repair
    else { return false }
    return sentences.elementsEqual(other.sentences) { own, others in
      own.elementsEqual(others) { word, otherWord in
        word == otherWord || word.replacing(member, with: other.member) == otherWord
          || word.contains(where: \.isNumber) && otherWord.contains(where: \.isNumber)
      }
    }
  }

  /// The words of the text, then those of each step.
  private var sentences: [[Substring]] { ([text] + remedy.map(\.text)).map { $0.split(separator: " ") } }

  private static func merge(_ group: [Finding]) -> Finding {
    guard group.count > 1 else { return group[0] }
    let names: [String] = group.map(\.member)
    let all: [[[Substring]]] = group.map(\.sentences)
    let texts: [String] = all[0].indices.map { sentence in
      all[0][sentence].indices.map { place in merge(all.map { $0[sentence][place] }, of: names) }
        .joined(separator: " ")
    }
    var merged: Finding = Finding(
      group[0].severity, group[0].subject, member: ClusterFacts.list(names), texts[0])
    for (index, step) in group[0].remedy.enumerated() {
      // Commands must run as they are, so those that differ all stay.
      let steps: [Step] = group.map { $0.remedy[index] }
      let isShared: Bool = steps.allSatisfy { $0.command == step.command }
      merged.remedy += isShared ? [Step(texts[index + 1], run: step.command)] : steps
    }
    return merged
  }

  private static func merge(_ words: [Substring], of names: [String]) -> String {
    guard Set(words).count > 1 else { return String(words[0]) }
    let mark: String = [":", ",", "."].first { mark in words.allSatisfy { $0.hasSuffix(mark) } } ?? ""
    let cores: [String] = words.map { String($0.dropLast(mark.count)) }
    return (cores == names ? ClusterFacts.list(names) : "[" + cores.joined(separator: ", ") + "]") + mark
  }
}
