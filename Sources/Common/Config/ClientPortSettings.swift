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
  package var enableConsole = true
  package var threads = ThreadSettings()
  package var tracing: TracingSettings = TracingSettings()

  package init() {}

  /// Why the settings cannot be used; nil if they can.
  var fault: String? {
    guard let text = trustedProxies.first(where: { AddressBlock($0) == nil }) else { return tracing.fault }
    return "invalid trusted-proxies \(goQuoted(text)): expected an IP address or a network such as 10.0.0.0/8"
  }
}

/// Whether connections begin with a header of the PROXY protocol.
package enum ProxyProtocolUse: String, Sendable, CaseIterable {
  case off, optional, on
}

/// Settings of a program that has ports for clients.
package protocol ClientPortOwner: Sendable {
  var clientPorts: ClientPortSettings { get set }
}

extension ClientPortOwner {
  static var clientPortFlags: [Flag<Self>] {
    [
      Flag(
        "access-log", .text(\.clientPorts.accessLog), "",
        "Destination of the access log, which has one line per request: a file path, 'stdout' or 'stderr'. The file is reopened on SIGHUP. Disabled if empty. Not in Go etcd."
      ),
      Flag(
        "access-log-format", .choice(\.clientPorts.accessLogFormat, ["text", "json"]), "text",
        "Access log format: 'text' (Common Log Format with additional fields) or 'json' (one object per line). Not in Go etcd."
      ),
      Flag(
        "proxy-protocol", .choice(\.clientPorts.proxyProtocol, ProxyProtocolUse.allCases.map(\.rawValue)),
        "off",
        "Read client addresses from a load balancer's PROXY protocol header: 'on' requires the header, 'optional' accepts it. Not in Go etcd."
      ),
      Flag(
        "trusted-proxies", .list(\.clientPorts.trustedProxies), "",
        "Addresses or networks (10.0.0.0/8) of proxies whose X-Forwarded-For header is trusted for the access log and per-client limits. Not in Go etcd."
      ),
      Flag(
        "max-open-requests-per-client", .uint(\.clientPorts.maxOpenRequestsPerClient), "0",
        "Maximum number of concurrent requests, including watches, per client. Clients are identified by certificate or address. 0 means no limit. Not in Go etcd."
      ),
      Flag(
        "max-requests-per-second-per-client", .uint(\.clientPorts.maxRequestsPerSecondPerClient), "0",
        "Maximum number of requests per second per client. 0 means no limit. Not in Go etcd."),
      Flag("threads", .uint(\.clientPorts.threads.wanted), "0", ThreadSettings.help + " Not in Go etcd."),
      Flag(
        "enable-console", .bool(\.clientPorts.enableConsole), "true",
        "Serve the web console at /. Not in Go etcd."),
    ]
  }
}
