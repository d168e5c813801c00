import EtcdBase

/// A command line with the settings that members and proxies share. Each of those is declared once, here, and the tables of the commands
/// refer to it by name.
protocol CommonFlagOwner: Sendable {
  var logging: LogSettings { get set }
  var discovery: DiscoverySettings { get set }
  var clientPorts: ClientPortSettings { get set }
  var tls: TLSOptions { get set }
}

extension Array {
  /// The row of a flag table that has this name.
  subscript<Target>(flag name: String) -> Flag<Target> where Element == Flag<Target> {
    guard let flag = first(where: { $0.name == name }) else { broken("no flag --\(name)") }
    return flag
  }
}

extension CommonFlagOwner {
  static var logFlags: [Flag<Self>] {
    [
      Flag(
        "log-level", .text(\.logging.levelName), "info",
        "Minimum log level: debug, info, warn, error, dpanic, panic or fatal.", [.reloadsInMember, .tcp]),
      Flag(
        "logger", .text(\.logging.logger), "capnslog",
        "Logger to use: 'capnslog' for plain text, or 'zap' for one JSON object per line.", [.reopensLog, .tcp]),
      Flag(
        "log-format", .choice(\.logging.lineFormat, ["json", "console"]), "json",
        "Format of the zap logger: 'json', or 'console' for human-readable output. Implies --logger=zap unless --logger is set.",
        [.reopensLog, .tcp]),
      Flag(
        "log-outputs", .uniqueList(\.logging.outputs, goType: "[]string"), "default",
        "Comma-separated log destinations: 'default' (the journal under systemd, otherwise stderr), 'stderr', 'stdout', 'systemd/journal' or a file path. The last two, or multiple destinations, imply --logger=zap unless --logger is set.",
        [.reopensLog, .tcp]),
      Flag(
        "enable-log-rotation", .bool(\.logging.rotates), "false",
        "Rotate the log file when it reaches its maximum size. --log-outputs must contain exactly one file. Implies --logger=zap unless --logger is set.",
        [.reopensLog, .tcp]),
      Flag(
        "log-rotation-config-json", .text(\.logging.rotationText), LogRotation.standardText,
        "Log rotation settings as JSON: maxsize (file size in MB), maxage (days to retain) and maxbackups (files to retain). 0 disables a retention limit.",
        [.reopensLog, .tcp]),
    ]
  }

  static var discoveryFlags: [Flag<Self>] {
    [
      Flag("discovery", .text(\.discovery.url), "", "Discovery token URL used to bootstrap the cluster.", .tcp),
      Flag(
        "discovery-proxy", .text(\.discovery.proxy), "",
        "HTTP or SOCKS5 proxy for requests to the discovery service.", .tcp),
      Flag(
        "discovery-srv", .text(\.discovery.domain), "",
        "DNS domain whose SRV records list the initial members.", .tcp),
      Flag(
        "discovery-srv-name", .text(\.discovery.serviceName), "",
        "Suffix of the SRV service name, to distinguish clusters in the same domain.", .tcp),
      Flag(
        "discovery-timeout", .duration(\.discovery.timeout), "30s",
        "Time to wait for SRV records and their host names to resolve before startup fails.", .tcp),
    ]
  }

  static var registryFlags: [Flag<Self>] {
    [
      Flag(
        "discovery-token", .text(\.discovery.registry.token), "",
        "Token for v3 discovery, which bootstraps the cluster through another etcd cluster. Requires --discovery-endpoints.",
        .tcp),
      Flag(
        "discovery-endpoints", .list(\.discovery.registry.endpoints), "",
        "Comma-separated client URLs of the discovery cluster.", .tcp),
      Flag(
        "discovery-dial-timeout", .duration(\.discovery.registry.dialTimeout), "2s",
        "Timeout for each attempt to connect to the discovery cluster. With 0, only --discovery-request-timeout applies.",
        .tcp),
      Flag(
        "discovery-request-timeout", .duration(\.discovery.registry.requestTimeout), "5s",
        "Timeout after which a request to the discovery cluster is retried.", .tcp),
      Flag(
        "discovery-keepalive-time", .duration(\.discovery.registry.keepAliveTime), "2s",
        "Idle time after which the discovery cluster is sent a keepalive ping.", .tcp),
      Flag(
        "discovery-keepalive-timeout", .duration(\.discovery.registry.keepAliveTimeout), "6s",
        "Time to wait for the discovery cluster to acknowledge a keepalive ping.", .tcp),
      Flag(
        "discovery-insecure-transport", .bool(\.discovery.registry.isInsecure), "true",
        "Connect to the discovery cluster without TLS unless certificate files are set.", .tcp),
      Flag(
        "discovery-insecure-skip-tls-verify", .bool(\.discovery.registry.skipsVerification), "false",
        "Skip verification of the discovery cluster's certificates. For testing only.", .tcp),
      Flag(
        "discovery-cert", .text(\.discovery.registry.certificateFile), "",
        "Client certificate (PEM) for the discovery cluster.", .tcp),
      Flag(
        "discovery-key", .text(\.discovery.registry.keyFile), "", "Private key (PEM) of --discovery-cert.", .tcp
      ),
      Flag(
        "discovery-cacert", .text(\.discovery.registry.trustedCAFile), "",
        "CA certificates (PEM) used to verify the discovery cluster.", .tcp),
      Flag(
        "discovery-user", .text(\.discovery.registry.user), "",
        "User for the discovery cluster, as NAME or NAME:PASSWORD.", .tcp),
      Flag(
        "discovery-password", .text(\.discovery.registry.password), "",
        "Password for --discovery-user, if that flag does not include one.", .tcp),
    ]
  }

  static var connectionFlags: [Flag<Self>] {
    [
      Flag(
        "max-concurrent-streams", .uint32(\.clientPorts.maxConcurrentStreams), "4294967295",
        "Maximum number of concurrent streams per client connection.", .reloads),
      Flag(
        "grpc-keepalive-min-time", .duration(\.clientPorts.keepAliveMinTime), "5s",
        "Minimum interval between client keepalive pings. Clients that ping more often are disconnected.",
        .reloads),
      Flag(
        "grpc-keepalive-interval", .duration(\.clientPorts.keepAliveInterval), "2h0m0s",
        "Idle time after which a client is sent a keepalive ping. 0 disables pings.", .reloads),
      Flag(
        "grpc-keepalive-timeout", .duration(\.clientPorts.keepAliveTimeout), "20s",
        "Time to wait for a client to acknowledge a ping before closing its connection. 0 disables the timeout.",
        .reloads),
    ]
  }

  static var securityFlags: [Flag<Self>] {
    [
      Flag(
        "self-signed-cert-validity", .uint(\.tls.selfSignedYears), "1",
        "Validity, in years, of generated certificates."),
      Flag(
        "cipher-suites", .list(\.tls.cipherSuites), "",
        "Comma-separated IANA names of TLS 1.2 cipher suites, in order of preference. If empty, the TLS library's defaults apply.",
        .restricts),
      Flag(
        "tls-min-version", .choice(\.tls.minVersion, ["TLS1.2", "TLS1.3"]), "TLS1.2",
        "Minimum TLS version: 'TLS1.2' or 'TLS1.3'.", .restricts),
      Flag(
        "tls-max-version", .choice(\.tls.maxVersion, ["", "TLS1.2", "TLS1.3"]), "",
        "Maximum TLS version. Empty means no limit."),
      Flag(
        "cors", .origins(\.clientPorts.corsOrigins), "",
        "Comma-separated origins, such as https://app.example, allowed to make cross-origin (CORS) requests. '*' allows any origin; empty allows same-origin requests only.",
        .restricts),
      Flag(
        "host-whitelist", .uniqueList(\.clientPorts.hostWhitelist, goType: "string"), "*",
        "Comma-separated host names accepted in the Host header of unencrypted HTTP requests. Unless it is set, programs may use any name, and browsers only the server's own. '*,NAME' adds a name for browsers, and '*' alone allows them all.",
        .restricts),
    ]
  }

  static var clientPortFlags: [Flag<Self>] {
    [
      Flag(
        "access-log", .text(\.clientPorts.accessLog), "",
        "Destination of the access log, which has one line per request: a file path, 'stdout' or 'stderr'. The file is reopened on SIGHUP. Disabled if empty.",
        .reloads),
      Flag(
        "access-log-format", .choice(\.clientPorts.accessLogFormat, ["text", "json"]), "text",
        "Access log format: 'text' (Common Log Format with additional fields) or 'json' (one object per line).",
        .reloads),
      Flag(
        "proxy-protocol", .choice(\.clientPorts.proxyProtocol, ProxyProtocolUse.allCases.map(\.rawValue)),
        "off",
        "Read client addresses from a load balancer's PROXY protocol header: 'on' requires the header, 'optional' accepts it."
      ),
      Flag(
        "trusted-proxies", .list(\.clientPorts.trustedProxies), "",
        "Addresses or networks (10.0.0.0/8) of proxies whose X-Forwarded-For header is trusted for the access log and per-client limits."
      ),
      Flag(
        "max-open-requests-per-client", .uint(\.clientPorts.maxOpenRequestsPerClient), "0",
        "Maximum number of concurrent requests, including watches, per client. Clients are identified by certificate or address. 0 means no limit.",
        [.reloads, .restricts]),
      Flag(
        "max-requests-per-second-per-client", .uint(\.clientPorts.maxRequestsPerSecondPerClient), "0",
        "Maximum number of requests per second per client. 0 means no limit.", [.reloads, .restricts]),
      Flag(
        "threads", .uint(\.clientPorts.threads.wanted), "0",
        "Number of threads for client connections. 1 uses only the main thread; 0 selects a number based on the CPU count.",
        .tcp),
      Flag(
        "enable-console", .bool(\.clientPorts.enableConsole), "true", "Serve the web console at /.", .restricts),
    ]
  }

  static var tracingFlags: [Flag<Self>] {
    [
      Flag(
        "enable-distributed-tracing", .bool(\.clientPorts.tracing.isEnabled), "false",
        "Export OpenTelemetry spans of client requests."),
      Flag(
        "distributed-tracing-address", .text(\.clientPorts.tracing.address), "localhost:4317",
        "Address of the collector, which receives OTLP over gRPC without TLS."),
      Flag(
        "distributed-tracing-service-name", .text(\.clientPorts.tracing.serviceName), "etcd",
        "The service.name of exported spans."),
      Flag(
        "distributed-tracing-instance-id", .text(\.clientPorts.tracing.instanceID), "",
        "The service.instance.id of exported spans. Give each process its own."),
      Flag(
        "distributed-tracing-sampling-rate", .int(\.clientPorts.tracing.samplesPerMillion), "0",
        "Number of requests per million to trace, among those without a trace context. Other requests follow their caller's decision."
      ),
    ]
  }
}
