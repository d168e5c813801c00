import Base
import CLI
import Config
import Diagnosis
import Platform

// doctor: says what is wrong with the cluster. Etcd has no such command.

extension Command {
  static let doctor: Command = Command(
    use: "doctor", short: "Says what is wrong with the cluster, and what to do",
    long: """
      Asks every member, over each URL that it advertises, and says what is wrong: members and URLs that do not reply, a lost
      quorum, alarms, data, clocks, versions and settings that differ, certificates that end soon, disks that are slow or full,
      stores near their quota.

      Below each line is what to do. Commands run as they are printed.

      The exit code is 1 if there is a problem, and 0 if there are only warnings and notes. Members of Go etcd say less about
      themselves, so less is checked. While authentication is on, only root sees everything.
      """,
    flags: [.bool("no-hash", "Do not compare the members' data, which reads the whole store of each")],
    isOurs: true, run: examine)
}

private func examine(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "doctor command accepts no arguments")
  let printer = try invocation.printer()
  try printer.require(.simple, .json)
  let facts = try ClusterVisit(invocation).facts()
  try printer.show(json: facts.json.serialized()) { Output.write(facts.report) }
  if facts.findings().contains(where: { $0.severity == .problem }) { throw .reported }
}

extension ClusterFacts {
  /// The report for a person: a line for each finding, its remedy below it, and a line that sums up.
  var report: String {
    let findings = findings()
    var text = ""
    for finding in findings {
      let label = finding.severity.rawValue
      text += label + String(repeating: " ", count: 9 - label.count)
      text += (finding.member.isEmpty ? "" : finding.member + " ") + finding.text + "\n"
      for step in finding.remedy { text += "           " + step.line + "\n" }
    }
    let counts = Finding.Severity.allCases.compactMap { severity -> String? in
      let count = findings.count { $0.severity == severity }
      return count == 0 ? nil : "\(count) \(severity.rawValue)\(count == 1 ? "" : "s")"
    }
    let isHealthy = findings.allSatisfy { $0.severity == .note }
    let result = isHealthy ? ["healthy"] : counts
    return text + result.joined(separator: ", ") + ": " + summary + "\n"
      + omissions.map { "not checked: \($0)\n" }.joined()
  }
}

extension EtcdctlCall {
  /// The program, the endpoints and the flags of this run. A password is left out: the command asks for it.
  init(_ invocation: Invocation) throws(Failure) {
    self.init()
    program = ProcessArguments.texts.first ?? program
    let flags = invocation.flags
    func isVariable(_ name: String) -> Bool { ProcessEnvironment[Environment.variable(name)]?.isEmpty == false }
    func isGiven(_ name: String) -> Bool { flags.isChanged(name) && !isVariable(name) }
    hasEndpointsVariable = isVariable("endpoints")
    if isGiven("endpoints") || !flags.text("discovery-srv").isEmpty { endpoints = try invocation.endpoints() }
    for name in ["cacert", "cert", "key"] where isGiven(name) {
      self.flags.append("--\(name)=\(flags.text(name))")
    }
    if isGiven("user") {
      let user = flags.text("user")
      self.flags.append("--user=\(user.cut(at: ":")?.before ?? user)")
    }
    if isGiven("insecure-skip-tls-verify") { self.flags.append("--insecure-skip-tls-verify") }
  }
}
