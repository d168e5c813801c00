import EtcdBase
import EtcdDiagnosis

/// What the doctor tells a person: whole, or as much as fits a screen.
struct DoctorReport {
  let facts: ClusterFacts
  let symptoms: [Symptom]
  let proxies: [ProxyReport]
  /// Members with the same condition share one.
  let findings: [Finding]

  /// - Parameter symptoms: replaces the results of the checks.
  init(_ facts: ClusterFacts, symptoms: [Symptom]? = nil, proxies: [ProxyReport] = []) {
    self.facts = facts
    self.symptoms = symptoms ?? facts.symptoms()
    self.proxies = proxies
    findings = facts.merged(self.symptoms) + proxies.flatMap(\.findings)
  }

  var json: JSONValue {
    let fields: [JSONValue.Member] = facts.json(with: symptoms).members ?? []
    return .object(
      proxies.isEmpty ? fields : fields + [JSONValue.Member("proxies", .array(proxies.map(\.json)))])
  }

  /// The lines that a small screen keeps longest come first.
  private enum Part: Comparable {
    case sum, finding, member, remedy, proxy, note, omission
    /// Counted from the newest.
    case event(age: Int)
  }

  private typealias Line = (part: Part, text: String)

  /// A line for each finding, its remedy below it, the events, a line that sums up, and the proxies.
  func text(showsEvents: Bool = true) -> String {
    let lines: [Line] =
      findingLines + (showsEvents ? eventLines : []) + [(.sum, sum)] + omissionLines + proxyLines
    return lines.map { Self.harmless($0.text) + "\n" }.joined()
  }

  /// The lines for a terminal of this size. Long ones are left to wrap, so that commands can be copied.
  func screen(time: String, rows: Int, columns: Int) -> [String] {
    let head: [Line] = ([(.sum, time + "  " + sum)] + memberLines).map { ($0, String($1.prefix(columns))) }
    let lines: [Line] = (head + proxyLines + findingLines + omissionLines + eventLines).map {
      ($0, Self.harmless($1))
    }
    let heights: [Int] = lines.map { Self.height(of: $0.text, columns: columns) }
    if heights.reduce(0, +) <= rows { return lines.map(\.text) }
    var room: Int = rows - 1
    var kept: [Int] = []
    for index in lines.indices.sorted(by: { (lines[$0].part, $0) < (lines[$1].part, $1) }) {
      room -= heights[index]
      if room < 0 { break }
      kept.append(index)
    }
    let rest: String = "(\(lines.count - kept.count) more: Ctrl-C prints all)"
    return kept.sorted().map { lines[$0].text } + [String(rest.prefix(columns))]
  }

  /// The rows that a line takes at most: a character beyond ASCII may be two columns wide.
  static func height(of line: String, columns: Int) -> Int {
    max(1, (line.unicodeScalars.reduce(0) { $0 + ($1.isASCII ? 1 : 2) } + columns - 1) / columns)
  }

  /// Differs between two reports if more than figures have changed.
  var state: [String] {
    let texts: [String] = findings.map { "\($0.severity) \($0.member) " + $0.text.filter { $0.isLetter } }
    return texts + facts.members.map { "\($0.id.hex) \($0.name) \(role(of: $0))" }
      + facts.events.suffix(1).map(\.id) + proxies.flatMap(\.state)
  }

  // MARK: Lines

  private var sum: String {
    let counts: [String] = Finding.Severity.allCases.compactMap { severity in
      let count: Int = findings.count { $0.severity == severity }
      return count == 0 ? nil : "\(count) \(severity.rawValue)\(count == 1 ? "" : "s")"
    }
    let result: String =
      findings.allSatisfy { $0.severity == .note } ? "healthy" : counts.joined(separator: ", ")
    return result + ": " + (facts.members.isEmpty ? "no member is known" : facts.summary)
  }

  private var findingLines: [Line] {
    findings.flatMap { finding -> [Line] in
      let member: String = finding.member.isEmpty ? "" : finding.member + " "
      let parts: (text: Part, remedy: Part) = finding.severity == .note ? (.note, .note) : (.finding, .remedy)
      return [(parts.text, finding.severity.rawValue.padded(to: 9) + member + finding.text)]
        + finding.remedy.map { (parts.remedy, "           " + $0.line) }
    }
  }

  private var eventLines: [Line] {
    facts.recentEvents.reversed().enumerated().reversed().map { (.event(age: $0), "event    " + $1.line) }
  }

  private var proxyLines: [Line] { proxies.flatMap(\.lines).map { (.proxy, $0) } }

  private var omissionLines: [Line] { facts.omissions.map { (.omission, "not checked: " + $0) } }

  private var memberLines: [Line] {
    let width: Int = (facts.members.map(\.title.count).max() ?? 0) + 2
    return facts.members.map { member in
      var cells: [String] = [member.clientURLs.first ?? member.peerURLs.first ?? ""]
      if let store: StoreFacts = member.facts?.store { cells.append(sizeText(store.inUseBytes) + " in use") }
      if let disk: DiskFacts = member.facts?.disk { cells.append(sizeText(disk.freeBytes) + " free") }
      let start: String = member.title.padded(to: width) + role(of: member).padded(to: 11)
      return (.member, "  " + start + cells.joined(separator: "  "))
    }
  }

  private func role(of member: ClusterFacts.Member) -> String {
    if case .phase(let phase)? = facts.standing(of: member).cause { return phase.rawValue }
    if member.facts == nil { return "no reply" }
    if !member.isServing { return "no leader" }
    if case .unfit = facts.standing(of: member) { return "unfit" }
    return member.isWitness
      ? "witness" : member.isLearner ? "learner" : member.id == facts.leader ? "leader" : "follower"
  }

  /// Names and errors come from other programs, and must not steer the terminal.
  private static func harmless(_ text: String) -> String {
    String(
      String.UnicodeScalarView(text.unicodeScalars.map { $0.properties.generalCategory == .control ? " " : $0 })
    )
  }
}
