import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdPlatform
import Glibc

// doctor: says what is wrong with the cluster. Etcd has no such command.

extension Command {
  package static let doctor: Command = Command(
    use: "doctor", short: "Diagnoses cluster problems and suggests remedies",
    long: """
      Checks every member at each URL that it advertises. Reports unreachable members and URLs, a lost quorum, alarms,
      mismatched data, clocks, versions and settings, expiring certificates, slow, full or stalled disks, members that make
      no progress, and stores near their quota. The summary shows how many more voters can fail.

      Each finding is followed by remedies, whose commands you can run as printed. Recent events follow the findings.
      If an endpoint is a proxy, the report ends with its mode, endpoints, mirror and last reload.

      With --watch, the command runs until Ctrl-C and does not compare the members' data. On a terminal, it updates one
      screen. With a pipe or -w json, it prints a new report whenever something other than a number has changed.

      The exit code is 1 if there is a problem, and 0 if there are only warnings and notes. Go etcd members report fewer
      details, so some checks are skipped. If authentication is enabled, a full diagnosis requires the root role.
      """,
    flags: [
      .bool("no-hash", "Skip the hash comparison, which reads each member's entire store"),
      .bool("watch", "Refresh the report about once per second"),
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
  for notice in visit.notices { Output.errorLine("not checked: " + notice) }
  let proxies: [ProxyReport] = try visit.proxies()
  let report: DoctorReport
  if case .failure = result, !proxies.isEmpty {
    // The reason follows on standard error.
    report = DoctorReport(
      ClusterFacts(), symptoms: [Symptom(.noEndpoint(error: "the members cannot be checked"))], proxies: proxies
    )
  } else {
    report = DoctorReport(try result.get(), proxies: proxies)
  }
  // For scripts, a healthy cluster stays one line.
  let showsEvents: Bool = !report.findings.isEmpty || isatty(1) == 1
  try printer.show(json: report.json.serialized()) {
    Output.write(report.text(showsEvents: showsEvents))
  }
  if case .failure(let failure) = result { throw failure }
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
    for name in ["cacert", "cert", "key", "password-file"] + TLSChoice.flags.map(\.name)
    where flags.isChanged(name) && ProcessEnvironment[Environment.variable(name)] != flags.text(name) {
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
    let user: String = Environment.variable("user")
    flags.removeAll { $0.hasPrefix("--user=") || $0.hasPrefix("--password-file=") }
    if ProcessEnvironment[user]?.isEmpty == false {
      variables.append(user + "=root")
    } else {
      flags.append("--user=root")
    }
    for name in ["password", "password-file"].map(Environment.variable)
    where ProcessEnvironment[name]?.isEmpty == false { variables.append(name + "=") }
  }
}
