import Base
import CLI
import Config
import Diagnosis
import Glibc
import Platform

// doctor: says what is wrong with the cluster. Etcd has no such command.

extension Command {
  static let doctor: Command = Command(
    use: "doctor", short: "Says what is wrong with the cluster, and what to do",
    long: """
      Asks every member, over each URL that it advertises, and says what is wrong: members and URLs that do not reply, a lost
      quorum, alarms, data, clocks, versions and settings that differ, certificates that end soon, disks that are slow, full or
      hanging, members that make no progress, stores near their quota. The last line says how many more voters may fail.

      Below each line is what to do. Commands run as they are printed. The newest events of the last hour follow.

      With --watch it goes on until Ctrl-C, and does not compare the members' data. A terminal shows one screen that is kept up
      to date. Into a pipe, or with -w json, it prints a report whenever more than a figure has changed.

      The exit code is 1 if there is a problem, and 0 if there are only warnings and notes. Members of Go etcd say less about
      themselves, so less is checked. While authentication is on, only root sees everything.
      """,
    flags: [
      .bool("no-hash", "Do not compare the members' data, which reads the whole store of each"),
      .bool("watch", "Keep looking, about once a second"),
    ],
    isOurs: true, run: examine)
}

private func examine(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "doctor command accepts no arguments")
  let printer = try invocation.printer()
  try printer.require(.simple, .json)
  let visit: ClusterVisit = try ClusterVisit(
    invocation, comparesData: !invocation.flags.bool("no-hash") && !invocation.flags.bool("watch"))
  if invocation.flags.bool("watch") { return try DoctorWatch(invocation, visit, printer).run() }
  let result: Result<ClusterFacts, Failure> = Result { () throws(Failure) in try visit.facts() }
  for notice in visit.notices { Output.errorLine(notice) }
  let facts: ClusterFacts = try result.get()
  let report: DoctorReport = DoctorReport(facts)
  // For scripts, a healthy cluster stays one line.
  let showsEvents: Bool = !report.findings.isEmpty || isatty(1) == 1
  try printer.show(json: facts.json.serialized()) {
    Output.write(report.text(showsEvents: showsEvents))
  }
  if report.findings.contains(where: { $0.severity == .problem }) { throw .reported }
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
    let used: [String] = try invocation.endpoints()
    let isInherited: Bool = ProcessEnvironment[Environment.variable("endpoints")] == used.joined(separator: ",")
    if flags.isChanged("endpoints") && !isInherited || !flags.text("discovery-srv").isEmpty { endpoints = used }
    for name in ["cacert", "cert", "key"] where isGiven(name) {
      self.flags.append("--\(name)=\(flags.text(name))")
    }
    if isGiven("user") {
      let user = flags.text("user")
      self.flags.append("--user=\(user.cut(at: ":")?.before ?? user)")
    }
    if isGiven("insecure-skip-tls-verify") { self.flags.append("--insecure-skip-tls-verify") }
  }

  /// Remedies need the root role, so the cluster would refuse them from a user who lacks it.
  mutating func runAsRoot() {
    let (user, password): (String, String) = (Environment.variable("user"), Environment.variable("password"))
    flags.removeAll { $0.hasPrefix("--user=") }
    if ProcessEnvironment[user]?.isEmpty == false {
      variables.append(user + "=root")
    } else {
      flags.append("--user=root")
    }
    if ProcessEnvironment[password]?.isEmpty == false { variables.append(password + "=") }
  }
}
