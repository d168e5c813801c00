import EtcdBase

/// Settings of `etcd proxy`.
package struct UnifiedProxySettings: ProgramSettings {
  /// The settings that `etcd --proxy` has too.
  package var base: Settings = .defaults
  package var endpoints: [String] = []
  /// `auto`, `client` or `server`.
  package var recordKind: String = ""
  var listenTexts: [String] = []
  var metricsTexts: [String] = []
  package var advertisedURLs: [String] = []
  package var isTCP: Bool = false
  package var sendsProxyProtocol: Bool = false
  package var forwardsPages: Bool = true
  /// For the members' client ports.
  package var memberTLS: TLSFiles = TLSFiles()
  package var requiresTLS: Bool = false
  package var skipsVerification: Bool = false
  package var keepAlives: ProxyKeepAlives = ProxyKeepAlives()
  /// Zero: the default.
  package var maxRequestBytes: Int = 0
  package var maxResponseBytes: Int = 0
  package var resolverPrefix: String = ""
  package var resolverTTL: TimeSpan = .zero
  package internal(set) var warnings: [String] = []
  var origins: [String: SettingOrigin] = [:]

  package static let commandName: String = "proxy"
  package static let allFlags: [Flag<Self>] = UnifiedProxyFlag.all.map(\.flag)
  static let defaults: Self = allFlags.reduce(into: Self()) { $1.applyDefault(to: &$0) }
  /// The flags that name the cluster. At most one may be set.
  static let sourceFlags: [String] = [
    "endpoints", "discovery", "discovery-srv", "join", "initial-cluster", "discovery-token",
  ]

  package var configFile: String { base.configFile }
  package var logging: Settings { base }
  package var drain: DrainSettings { base.drain }
  package var guardedFlags: Set<String> { ["readonly", "namespace", "namespace-isolation", "tenants-file"] }
  package func origin(of flag: String) -> SettingOrigin { origins[flag] ?? .byDefault }
  /// An endpoint without a scheme is called with TLS, and one from DNS must offer it.
  package var callsWithTLS: Bool { requiresTLS || skipsVerification || memberTLS != TLSFiles() }

  package mutating func adopt(_ flag: Flag<Self>, from new: Self) {
    flag.copy(from: new, to: &self)
    origins[flag.name] = new.origins[flag.name]
    (base.origins, base.logRotation) = (new.base.origins, new.base.logRotation)
  }
}
