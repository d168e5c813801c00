import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdLaunch
import EtcdPeers
import EtcdProxyServer
import EtcdServer
import EtcdTracing
import EtcdTransport

/// Every reason why a start with some settings would fail. `--check-config`, a reload and an upgrade all use it.
struct Obstacles {
  private(set) var found: [String] = []
  /// Warnings, and what could not be checked.
  private(set) var remarks: [String] = []

  private let command: String
  /// The process has the ports of the running server, so any other user of a port is a conflict.
  private let holdsPorts: Bool = !ListeningSockets.all.isEmpty

  init(to settings: any ProgramSettings) {
    command = type(of: settings).commandName
    warn(settings.warnings)
    do {
      switch settings {
      case let settings as Settings:
        check(settings)
        _ = try SpanExporter.collector(in: settings.clientPorts.tracing)
      case let settings as UnifiedProxySettings:
        check(CertificateUses(settings), logs: settings.base.logOutputs + [settings.base.clientPorts.accessLog])
        check(ports: try checkProxy(settings), isProxy: true)
        _ = try SpanExporter.collector(in: settings.base.clientPorts.tracing)
      case let settings as GRPCProxySettings:
        check(CertificateUses(settings), logs: [settings.clientPorts.accessLog])
        check(ports: try checkGRPCProxy(settings), isProxy: true)
        _ = try SpanExporter.collector(in: settings.clientPorts.tracing)
      case let settings as GatewaySettings:
        check(CertificateUses(settings), logs: [])
        check(ports: try checkGateway(settings), isProxy: true)
      default: broken("etcd \(command) has no checks")
      }
    } catch { found.append("\(error)") }
  }

  private mutating func check(_ settings: Settings) {
    let directory = settings.directory
    var role = Role(settings, use: .nothing)
    do { role = try Role(settings) } catch { found.append("\(error)") }
    warn(role.warning.map { [$0] } ?? [])
    found += role.isProxy ? obstaclesToProxy(settings) : obstaclesToMember(settings)
    check(
      role.isProxy ? CertificateUses(proxy: settings) : CertificateUses(member: settings),
      logs: settings.logOutputs + [settings.clientPorts.accessLog])
    if !holdsPorts, StartChecks.isLocked(anyOf: [directory.member, directory.snap + "/db"]) {
      return remarks.append("note: a member is running on \(directory.path), so its ports were not checked")
    }
    let urls = settings.listenClientURLs + settings.listenClientHTTPURLs + settings.listenMetricsURLs
    check(
      ports: urls + (role.isProxy ? [] : settings.listenPeerURLs), isProxy: role.isProxy,
      reusesPort: settings.reusesPort)
  }

  private mutating func warn(_ warnings: [String]) { remarks += warnings.map { "warning: \($0)" } }

  private mutating func check(_ certificates: CertificateUses, logs: [String]) {
    warn(certificates.warnings)
    found += certificates.problems + logs.filter { !$0.isEmpty }.compactMap(StartChecks.obstacle(toLoggingTo:))
  }

  private mutating func check(ports urls: [EndpointURL], isProxy: Bool, reusesPort: Bool = false) {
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
