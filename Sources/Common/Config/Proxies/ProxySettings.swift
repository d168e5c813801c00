import EtcdBase

/// Settings that the gateway and the gRPC proxy share: the listen address, how to find the members, and how the process runs.
package protocol ProxySettings: ProgramSettings {
  /// `host:port`.
  var listenAddress: String { get set }
  /// Each a `host:port` or a URL. Not used if `discoveryDomain` is set.
  var endpoints: [String] { get set }
  /// Domain whose SRV records name the members. Empty: use `endpoints`.
  var discoveryDomain: String { get set }
  var discoveryServiceName: String { get set }
  var insecureDiscovery: Bool { get set }
  var join: ProxyJoinSettings { get set }
  var process: ProxyProcessSettings { get set }
}

package struct ProxyProcessSettings: Sendable {
  var configFile: String = ""
  var checksOnly: Bool = false
  var printsConfig: Bool = false
  var logLevel: String = ""
  var debug: Bool = false
  var drain: DrainSettings = DrainSettings()
  /// For each flag that was set, in the order of the names.
  var origins: [(flag: String, origin: SettingOrigin)] = []
  /// About variables that have no effect.
  var warnings: [String] = []
}

extension ProxySettings {
  package var configFile: String { process.configFile }
  package var drain: DrainSettings { process.drain }

  package func origin(of flag: String) -> SettingOrigin {
    process.origins.first { $0.flag == flag }?.origin ?? .byDefault
  }

  package var guardedFlags: Set<String> {
    Set(
      ["readonly", "namespace", "namespace-isolation", "tenants-file"]
        + (discoveryDomain.isEmpty && join.target == nil ? ["endpoints"] : []))
  }

  /// JSON lines on standard error, as in etcd 3.4.
  package var logging: Settings {
    var settings = Settings.defaults
    (settings.logger, settings.logOutputs) = (LogFormat.zap.rawValue, ["stderr"])
    (settings.logLevelName, settings.debug) = (process.logLevel, process.debug)
    return settings
  }

  static var processFlags: [Flag<Self>] {
    [
      Flag(
        "log-level", .choice(\.process.logLevel, ["debug", "info", "warn", "error"]), "info",
        "Minimum log level: 'debug', 'info', 'warn' or 'error'."),
      Flag("drain-timeout", .duration(\.process.drain.timeout), "5s", DrainSettings.helpOfTimeout),
      Flag("drain-delay", .duration(\.process.drain.delay), "0s", DrainSettings.helpOfDelay),
      Flag(
        "config-file", .text(\.process.configFile), "",
        "YAML file with further settings, whose keys are the flag names. SIGHUP reloads it."),
      Flag(
        "check-config", .bool(\.process.checksOnly), "false",
        "Print each setting and its source, report problems that would prevent startup, and exit."),
      Flag("print-config", .bool(\.process.printsConfig), "false", ProxyMigration.help),
    ]
  }

  /// Why the flags that name the members do not fit together; nil if they do.
  func faultOfEndpoints(_ preference: EndpointSettings) -> String? {
    if join.target != nil, !preference.weightTexts.isEmpty {
      return "--endpoint-weights cannot be used with --join"
    }
    return join.fault(usesSRV: !discoveryDomain.isEmpty)
      ?? preference.fault(among: endpoints, inDNS: !discoveryDomain.isEmpty)
  }

  static var addressFlags: [Flag<Self>] {
    [
      Flag(
        "listen-addr", .text(\.listenAddress), "127.0.0.1:23790", "Address to listen on for client connections."
      ),
      Flag(
        "endpoints", .list(\.endpoints), "127.0.0.1:2379",
        "Comma-separated client addresses of the members. Ignored with --discovery-srv or --join."),
      Flag(
        "discovery-srv", .text(\.discoveryDomain), "",
        "DNS domain whose SRV records list the members. Records are refreshed when their TTL expires."),
      Flag(
        "discovery-srv-name", .text(\.discoveryServiceName), "",
        "Suffix of the SRV service name, to distinguish clusters in the same domain."),
      Flag(
        "insecure-discovery", .bool(\.insecureDiscovery), "false",
        "Accept SRV records of members without TLS, and skip verification of discovered members."),
      Flag(
        "join", .text(\.join.text), "",
        "Find the members as `etcd --join` does, and follow their changes. The member list is read from their peer ports."
      ),
      Flag(
        "peer-trusted-ca-file", .text(\.join.peerTLS.trustedCAFile), "",
        "CA bundle used to verify peer ports, with --join."),
      Flag(
        "peer-cert-file", .text(\.join.peerTLS.certificateFile), "",
        "Client certificate for peer ports, with --join."),
      Flag("peer-key-file", .text(\.join.peerTLS.keyFile), "", "Private key for --peer-cert-file."),
    ]
  }
}
