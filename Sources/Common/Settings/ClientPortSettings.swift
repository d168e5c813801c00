import EtcdBase

/// Settings of the ports for clients, the same for members and proxies.
package struct ClientPortSettings: Sendable {
  /// A file, `stdout` or `stderr`. Empty: no access log.
  package var accessLog = ""
  package var accessLogFormat = ""
  package var proxyProtocol = ""
  /// Addresses and networks of proxies.
  package var trustedProxies: [String] = []
  /// 0: no limit.
  package var maxOpenRequestsPerClient = 0
  package var maxRequestsPerSecondPerClient = 0
  package var maxConcurrentStreams: UInt32 = 0
  /// A client that pings more often is disconnected.
  package var keepAliveMinTime: TimeSpan = .zero
  /// Silence after which a client is pinged. Zero: never.
  package var keepAliveInterval: TimeSpan = .zero
  package var keepAliveTimeout: TimeSpan = .zero
  /// `*` allows all origins.
  package var corsOrigins: [String] = []
  /// Host names allowed in unencrypted HTTP. `*` or an empty list allows all.
  package var hostWhitelist: [String] = []
  /// The names that browsers may use without TLS, besides those of the machine. `*` allows all.
  package var browserHosts: [String] = []
  package var enableConsole = true
  package var threads = ThreadSettings()
  package var tracing: TracingSettings = TracingSettings()

  package init() {}

  /// The part that holds for peer ports too.
  package var forPeerPorts: ClientPortSettings {
    var settings = ClientPortSettings()
    settings.browserHosts = browserHosts
    return settings
  }

  /// Why the settings cannot be used; nil if they can.
  package var fault: String? {
    guard let text = trustedProxies.first(where: { AddressBlock($0) == nil }) else { return tracing.fault }
    return "invalid trusted-proxies \(goQuoted(text)): expected an IP address or a network such as 10.0.0.0/8"
  }
}

/// Whether connections begin with a header of the PROXY protocol.
package enum ProxyProtocolUse: String, Sendable, CaseIterable {
  case off, optional, on
}
