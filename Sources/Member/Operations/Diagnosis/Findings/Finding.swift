/// A rendered `Symptom`, as reports show it and as members exchange it in JSON.
package struct Finding: Hashable, Sendable {
  package enum Severity: String, Hashable, Comparable, Sendable, CaseIterable {
    /// Something fails, or will as soon as one more thing does.
    case problem
    /// It still works, but needs somebody's attention.
    case warning
    /// Good to know.
    case note

    package static func < (a: Severity, b: Severity) -> Bool { a.rank < b.rank }
    private var rank: Int { Severity.allCases.firstIndex(of: self) ?? 0 }
  }

  /// What it is about. Stable, for programs that read the JSON.
  package enum Subject: String, Hashable, Sendable {
    case quorum, reachability, leader, alarm, clock, certificate, disk, quota, fragmentation, version, hash
    case settings, learner, lag, unchecked, witness, repair, deletion, history, backup, join, standby, security
  }

  package var severity = Severity.note
  package var subject = Subject.quorum
  /// The member's name; empty if it is about the whole cluster.
  package var member = ""
  package var text = ""
  /// What to do, step by step. What helps soonest comes first.
  package var remedy: [Step] = []

  /// One step of a remedy.
  package struct Step: Hashable, Sendable {
    /// What to do, or where or when to run the command. Empty if the command says it all.
    package var text = ""
    /// Runs as it is. Empty if no command can do it.
    package var command = ""

    package init() {}
    init(_ text: String) { self.text = text }

    /// For the log, where a command needs delimiters.
    var sentence: String {
      let parts: [String] = [text, command.isEmpty ? "" : "run `\(command)`"]
      let whole = parts.filter { !$0.isEmpty }.joined(separator: ": ")
      return whole.prefix(1).uppercased() + whole.dropFirst()
    }

    /// `on the machine of m3: systemctl start etcd`
    package var line: String { [text, command].filter { !$0.isEmpty }.joined(separator: ": ") }
  }

  package init() {}
  package init(_ severity: Severity, _ subject: Subject, member: String = "", _ text: String) {
    self.severity = severity
    self.subject = subject
    self.member = member
    self.text = text
  }

  /// `line`, after the name of the member that it is about.
  package var sentence: String { member.isEmpty ? line : member + " " + line }

  /// Text and remedy in one line, for the log.
  package var line: String {
    ([text] + remedy.map(\.sentence)).joined(separator: ". ")
  }
}

extension Finding.Severity: JSONConvertible {}

extension Finding.Subject: JSONConvertible {}

extension Finding: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("severity", \.severity), JSONField("subject", \.subject), JSONField("member", \.member),
      JSONField("text", \.text), JSONField("remedy", \.remedy),
    ]
  }
}

extension Finding.Step: JSONRecord {
  package static var fields: [JSONField<Self>] { [JSONField("text", \.text), JSONField("command", \.command)] }
}
