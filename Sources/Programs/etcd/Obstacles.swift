import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdJoinHost
import EtcdLifecycle
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdProxyServer
import EtcdServer
import EtcdStartPlan
import EtcdTransport

/// Every reason why a start with some settings would fail. `--check-config`, a reload and an upgrade all use it. It runs what a
/// start runs first, and probes the directories, log files and ports that a start opens.
struct Obstacles {
  private(set) var found: [String] = []
  /// Warnings, and what could not be checked.
  private(set) var remarks: [String] = []

  private let command: String
  /// The process has the ports of the running server, so any other user of a port is a conflict.
  private let holdsPorts: Bool = !ListeningSockets.all.isEmpty

  init(to settings: any ProgramSettings) {
    command = settings.commandName
    warn(settings.warnings)
    guard let member = settings as? Settings else {
      checkProxy(settings.proxySettings)
      return
    }
    let facts = StartFacts(reading: member)
    found += [facts.contradiction].compactMap(\.self)
    warn([facts.warning].compactMap(\.self))
    facts.isProxy ? checkProxy(member.proxySettings) : checkMember(facts)
  }

  private mutating func checkProxy(_ settings: ProxySettings) {
    checkLogs(settings.logging, settings.clientPorts)
    do {
      let configuration = try ProxyConfiguration.checked(settings)
      warn(configuration.certificates.compactMap(\.misuse))
      found += [configuration.neededDirectory.flatMap(StartChecks.obstacle(toWritingIn:))].compactMap(\.self)
      var plan = ListenPlan()
      plan.add(configuration.listenURLs, for: "clients", settings.isTCP ? .none : .clients)
      plan.add(configuration.metricsURLs, for: "metrics", .reserved)
      found += plan.conflicts
      check(ports: configuration.listenURLs + configuration.metricsURLs, isProxy: true)
    } catch { found.append("\(error)") }
  }

  private mutating func checkMember(_ facts: StartFacts) {
    let settings = facts.settings
    let directory = settings.directory
    found += obstaclesToMember(facts)
    // A reload changes no member's standing.
    if ProcessArguments.texts.contains("--check-config") {
      found += PeerCertificateCheck(settings)?.obstacles ?? []
    }
    warn([CertificateUse](member: settings).compactMap(\.misuse))
    checkLogs(settings.logging, settings.clientPorts)
    var plan = ListenPlan(reusesPort: settings.reusesPort)
    plan.add(settings.listenClientURLs, for: "clients", .clients)
    plan.add(settings.listenClientHTTPURLs, for: "HTTP clients", .clients)
    plan.add(settings.listenPeerURLs, for: "peers", .reserved)
    plan.add(settings.listenMetricsURLs, for: "metrics", .reserved)
    found += plan.conflicts
    if !holdsPorts, StartChecks.isLocked(anyOf: [directory.member, directory.snap + "/db"]) {
      return remarks.append("note: a member is running on \(directory.path), so its ports were not checked")
    }
    let urls =
      settings.listenClientURLs + settings.listenClientHTTPURLs + settings.listenMetricsURLs
      + settings.listenPeerURLs
    check(ports: urls, isProxy: false, reusesPort: settings.reusesPort)
  }

  private mutating func warn(_ warnings: [String]) { remarks += warnings.map { "warning: \($0)" } }

  private mutating func checkLogs(_ logging: LogSettings, _ ports: ClientPortSettings) {
    found += (logging.outputs + [ports.accessLog]).filter { !$0.isEmpty }.compactMap(
      StartChecks.obstacle(toLoggingTo:))
  }

  private mutating func check(ports urls: [EndpointURL], isProxy: Bool, reusesPort: Bool = false) {
    guard !UpgradeComparison.isForPackage else { return }
    let problems = urls.compactMap { url in
      StartChecks.obstacle(toListeningAt: url, reusesPort: reusesPort) { port in
        guard isProxy, !holdsPorts, PortMarks.isSet(on: port, by: command) else { return false }
        remarks.append(
          "note: a proxy is running on port \(port); it could be reloaded or upgraded, but a second one could not start"
        )
        return true
      }
    }
    found += Set(problems).sorted()
  }
}
