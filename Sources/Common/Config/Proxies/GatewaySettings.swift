import EtcdBase

/// Settings of `etcd gateway start`.
package struct GatewaySettings: ProxySettings {
  package var listenAddress = ""
  package var endpoints: [String] = []
  package var discoveryDomain = ""
  package var discoveryServiceName = ""
  package var insecureDiscovery = false
  package var join: ProxyJoinSettings = ProxyJoinSettings()

  /// CA that verifies members found by DNS.
  package var trustedCAFile = ""
  /// Shown to members by the probes for learners and witnesses. Empty: none.
  package var certificateFile: String = ""
  package var keyFile: String = ""
  package var retryDelay = TimeSpan.zero
  package var preference = EndpointSettings()
  /// Begin each connection to a member with a header of the PROXY protocol.
  package var sendsProxyProtocol = false
  /// `host:port` of a listener for metrics. Empty: none.
  package var metricsAddress = ""
  package var threads = ThreadSettings()
  package var process: ProxyProcessSettings = ProxyProcessSettings()
}

extension GatewaySettings {
  package static var commandName: String { command.name }
  package static var allFlags: [Flag<Self>] { command.flags }

  package var warnings: [String] { process.warnings }

  static let command = ProxyCommand(
    name: "gateway", purpose: "Forward TCP connections to the members of a cluster.", empty: GatewaySettings(),
    flags: addressFlags + [
      Flag(
        "trusted-ca-file", .text(\.trustedCAFile), "",
        "CA bundle used to verify discovered members, unless --insecure-discovery is set."),
      Flag(
        "cert", .text(\.certificateFile), "",
        "Client certificate used to check whether members are learners or witnesses. Needed only if members require client certificates."
      ),
      Flag("key", .text(\.keyFile), "", "Private key for --cert."),
      Flag(
        "retry-delay", .duration(\.retryDelay), "1m0s",
        "Maximum backoff before a failed endpoint is retried. 0 means 5m. Unless it is set, failed endpoints are probed every second."
      ),
      Flag("endpoint-weights", .list(\.preference.weightTexts), "", EndpointSettings.helpOfWeights),
      Flag("nearest-first", .bool(\.preference.prefersNearest), "false", EndpointSettings.helpOfNearest),
      Flag(
        "send-proxy-protocol", .bool(\.sendsProxyProtocol), "false",
        "Send client addresses to members using the PROXY protocol. The members' --proxy-protocol must be 'on' or 'optional'."
      ),
      Flag(
        "metrics-addr", .text(\.metricsAddress), "",
        "Address on which to serve the gateway's /metrics, /health, /livez and /readyz endpoints. Disabled if empty."
      ),
      Flag("threads", .uint(\.threads.wanted), "0", ThreadSettings.help),
    ] + processFlags,
    verify: conflict)

  @Sendable private static func conflict(_ settings: GatewaySettings) -> String? {
    if settings.retryDelay < .zero {
      return "invalid retry-delay \(GoDuration.text(settings.retryDelay)): it must not be negative"
    }
    if settings.certificateFile.isEmpty != settings.keyFile.isEmpty {
      return "--cert and --key must be given together"
    }
    return settings.faultOfEndpoints(settings.preference)
  }
}
