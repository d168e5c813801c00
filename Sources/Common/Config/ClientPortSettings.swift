import Base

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

  package init() {}

  /// Why the settings cannot be used; nil if they can.
  var fault: String? {
    guard let text = trustedProxies.first(where: { AddressBlock($0) == nil }) else { return nil }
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
        "File that gets a line for each request, or 'stdout' or 'stderr'; opened again after SIGHUP. Empty writes none. Not in 3.4."
      ),
      Flag(
        "access-log-format", .choice(\.clientPorts.accessLogFormat, ["text", "json"]), "text",
        "Form of these lines: 'text' for the Common Log Format with further fields, 'json' for one object a line. Not in 3.4."
      ),
      Flag(
        "proxy-protocol", .choice(\.clientPorts.proxyProtocol, ProxyProtocolUse.allCases.map(\.rawValue)),
        "off",
        "Learn the clients' addresses from a load balancer by the PROXY protocol: 'on' requires its header, 'optional' accepts it. Not in 3.4."
      ),
      Flag(
        "trusted-proxies", .list(\.clientPorts.trustedProxies), "",
        "Addresses or networks (10.0.0.0/8) of proxies whose X-Forwarded-For names the client, for the access log and limits per client. Not in 3.4."
      ),
      Flag(
        "max-open-requests-per-client", .uint(\.clientPorts.maxOpenRequestsPerClient), "0",
        "Requests, watches included, that one user of a certificate or one address may have open; 0 sets no limit. Not in 3.4."
      ),
      Flag(
        "max-requests-per-second-per-client", .uint(\.clientPorts.maxRequestsPerSecondPerClient), "0",
        "Requests that the same client may begin in a second; 0 sets no limit. Not in 3.4."),
      Flag("threads", .uint(\.clientPorts.threads.wanted), "0", ThreadSettings.help + " Not in 3.4."),
      Flag(
        "enable-console", .bool(\.clientPorts.enableConsole), "true",
        "Serve a page for browsers at /, with the state of the cluster and its keys. Not in 3.4."),
    ]
  }
}
