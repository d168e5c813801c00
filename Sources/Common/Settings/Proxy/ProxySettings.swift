import EtcdBase

/// Everything that configures a proxy. The flags of `etcd proxy` set these properties, and Go's three commands are translated into them.
package struct ProxySettings: Sendable {
  // Finding the members. At most one way is set.
  package var endpoints: [String] = []
  package var initialCluster: String = ""
  package var join: String = ""
  package var discovery: DiscoverySettings = DiscoverySettings()
  /// `auto`, `client` or `server`.
  package var recordKind: String = ""
  package var dataDirectory: String = ""
  /// The operator has chosen `dataDirectory`. The default one is created only if it is needed.
  package var hasDirectory: Bool = false

  // Members
  package var timings: ProxyTimings = ProxyTimings()
  package var memberTLS: TLSFiles = TLSFiles()
  package var peerTLS: TLSFiles = TLSFiles()
  package var requiresTLS: Bool = false
  /// Despite TLS settings, the proxy uses a member list that has no client URL with TLS.
  package var toleratesPlainMembers: Bool = false
  package var skipsVerification: Bool = false
  package var sendsProxyProtocol: Bool = false

  // Clients
  /// Each is a `HOST:PORT` or a URL.
  package var listenAddresses: [String] = []
  package var metricsAddresses: [String] = []
  package var clientPorts: ClientPortSettings = ClientPortSettings()
  package var clientTLS: TLSFiles = TLSFiles()
  package var tls: TLSOptions = TLSOptions()
  package var isTCP: Bool = false
  package var features: ProxyFeatures = ProxyFeatures()
  package var forwardsPages: Bool = true
  package var servesProfiles: Bool = false
  /// Zero: the default.
  package var maxRequestBytes: Int = 0
  package var maxResponseBytes: Int = 0
  package var advertisedURLs: [String] = []
  package var resolverPrefix: String = ""
  package var resolverTTL: TimeSpan = .zero

  package var drain: DrainSettings = DrainSettings()
  package var logging: LogSettings = LogSettings()
  package var compatibility: ProxyCompatibility = ProxyCompatibility()

  package init() {}

  /// An endpoint without a scheme is called with TLS, and one from DNS must offer it.
  package var callsWithTLS: Bool { requiresTLS || skipsVerification || memberTLS != TLSFiles() }

  package func joinTarget() throws(ConfigFailure) -> JoinTarget? {
    if join.isEmpty { return nil }
    if let target = compatibility.joinTarget { return target }
    return try JoinTarget(parsing: join, isSecure: peerTLS != TLSFiles())
  }

  package func listenURLs() throws(ConfigFailure) -> [EndpointURL] {
    try Self.urls(listenAddresses, of: "listen-addr", isSecure: !clientTLS.isEmpty || clientTLS.isAutomatic)
  }

  package func metricsURLs() throws(ConfigFailure) -> [EndpointURL] {
    try Self.urls(metricsAddresses, of: "metrics-addr", isSecure: false)
  }

  private static func urls(_ texts: [String], of flag: String, isSecure: Bool) throws(ConfigFailure)
    -> [EndpointURL]
  {
    try texts.map { text throws(ConfigFailure) in
      if text.contains("://") {
        if let url = try? EndpointURL(parsing: text), url.scheme.isUnix || url.portNumber != nil { return url }
      } else if let (host, port) = splitHostPort(text), UInt16(port) != nil {
        return EndpointURL(scheme: isSecure ? .https : .http, host: host.isEmpty ? "0.0.0.0" : host, port: port)
      }
      throw .bare("invalid --\(flag) \(goQuoted(text)): expected HOST:PORT or a URL")
    }
  }
}

/// A proxy's timeouts and intervals for its members.
package struct ProxyTimings: Sendable {
  package var refreshInterval: TimeSpan = .zero
  package var failureWait: TimeSpan = .zero
  /// Zero disables each of these.
  package var dialTimeout: TimeSpan = .zero
  package var writeTimeout: TimeSpan = .zero
  package var readTimeout: TimeSpan = .zero
  /// The operator has chosen each of these. Their defaults depend on the mode.
  package var hasFailureWait: Bool = false
  package var hasDialTimeout: Bool = false
  package var hasWriteTimeout: Bool = false
  /// Zero leaves each of these to the proxy.
  package var pingInterval: TimeSpan = .zero
  package var pingTimeout: TimeSpan = .zero
  /// Members are pinged also while no call is open.
  package var pingsIdleMembers: Bool = false

  package init() {}
}

/// The `host:port` or the socket path of an endpoint that may be written as a URL.
package func authority(ofEndpoint text: String) -> String {
  if let (scheme, path) = text.cut(at: ":"), ["unix", "unixs"].contains(scheme) {
    return String(path.trimmingPrefix("//"))
  }
  return text.firstRange(of: "://").map { String(text[$0.upperBound...].prefix { $0 != "/" }) } ?? text
}
