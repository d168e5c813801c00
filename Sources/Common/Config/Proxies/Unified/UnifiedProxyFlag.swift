import EtcdBase

/// A flag of `etcd proxy`, with its names on the three older command lines. The help, the suggestions and `--print-config` follow from
/// this table.
struct UnifiedProxyFlag: Sendable {
  typealias Own = Flag<UnifiedProxySettings>

  let flag: Own
  /// The flag of `etcd --proxy` with the same meaning.
  private(set) var httpName: String?
  /// The same for `etcd grpc-proxy` and `etcd gateway`.
  private(set) var commandNames: [String]

  var name: String { flag.name }
  var variable: String { variableName("ETCD_PROXY", flag: name) }

  private init(
    _ name: String, _ kind: Own.Kind, _ defaultText: String, _ help: String, http: String? = nil,
    commands: [String] = []
  ) {
    (flag, httpName, commandNames) = (Flag(name, kind, defaultText, help), http, [name] + commands)
  }

  /// A flag of `etcd --proxy`, without the prefix `proxy-`.
  private static func shared(
    _ name: String, _ help: String? = nil, default text: String? = nil, commands: [String] = []
  ) -> Self {
    guard let old = MemberFlag.named("proxy-" + name) ?? MemberFlag.named(name) else {
      broken("no flag --\(name)")
    }
    let remarks: [String] = [" Not in Go etcd.", " Since 3.5.", " Since 3.6.", ", in milliseconds"]
    return Self(
      name, old.flag.kind.embedded(at: \UnifiedProxySettings.base),
      text ?? old.flag.embeddedText(of: .defaults),
      help ?? remarks.reduce(old.help) { $0.replacing($1, with: "") }, http: old.name,
      commands: commands + ["experimental-" + name])
  }

  private static func shared(_ names: [String]) -> [Self] { names.map { shared($0) } }

  static let groups: [(title: String, flags: [Self])] = [
    ("Common flags", common), ("TLS", tls), ("Features", features), ("Members", members), ("Clients", clients),
    ("Discovery", discovery), ("Logs and monitoring", monitoring),
  ]
  static let all: [Self] = groups.flatMap(\.flags)
  static func named(_ name: String) -> Self? { all.first { $0.name == name } }

  /// With `--tcp`, the proxy sees no requests, so it has no use for the other flags.
  static let tcpNames: Set<String> = startupFlagNames.union(
    discovery.map(\.name) + logNames + UnifiedProxySettings.sourceFlags
  ).union([
    "tcp", "listen-addr", "metrics-addr", "data-dir", "cacert", "cert", "key", "require-tls",
    "peer-trusted-ca-file", "peer-cert-file",
    "peer-key-file", "peer-insecure-skip-tls-verify", "refresh-interval", "failure-wait", "dial-timeout",
    "endpoint-weights", "nearest-first",
    "send-proxy-protocol", "threads", "drain-timeout", "drain-delay",
  ])

  private static let common: [Self] = [
    Self(
      "endpoints", .list(\.endpoints), "",
      "Client addresses of one or more members, such as 10.0.0.1:2379. The proxy finds the others."),
    shared(
      "discovery-srv",
      "Find the members by the DNS SRV records of this domain. If it has only _etcd-server records, the proxy needs access to the peer ports."
    ),
    shared(
      "discovery",
      "Find the members by their discovery URL. It names their peer ports, so the proxy needs access to those."),
    shared("join", "Find the members by the value of their own --join. It names their peer ports too."),
    Self(
      "listen-addr", .list(\.listenTexts), "localhost:2379",
      "Addresses or URLs on which to serve clients. An address uses TLS if --cert-file is set.",
      http: "listen-client-urls"),
    Self(
      "readonly", .bool(\.base.proxyFeatures.isReadOnly), "false", "Reject all requests that could modify data."
    ),
    shared("mirror"), shared("stale"),
    shared(
      "data-dir",
      "Directory for the mirror and for what the proxy knows about its cluster. The default one is created only if it is needed.",
      default: "default.proxy"),
    Self(
      "tcp", .bool(\.isTCP), "false",
      "Forward connections instead of requests, so that TLS ends at the members."),
    shared("config-file", "YAML file whose keys are the flag names. `etcd reload PID` reloads it."),
    shared(
      "print-config", "Print the effective settings as a configuration file, without passwords, and exit."),
    shared(
      "check-config", "Print each setting and its source, report problems that would prevent startup, and exit."
    ),
  ]

  private static let tls: [Self] =
    [
      shared("cert-file", "Server certificate that the proxy presents to clients."),
      shared("key-file", "Private key for --cert-file."),
      shared("trusted-ca-file", "Require clients to present a certificate from this CA."),
      Self(
        "cacert", .text(\.memberTLS.trustedCAFile), "", "CA bundle used to verify the members' client ports."),
      Self(
        "cert", .text(\.memberTLS.certificateFile), "", "Client certificate for the members' client ports.",
        http: "client-cert-file"),
      Self("key", .text(\.memberTLS.keyFile), "", "Private key for --cert.", http: "client-key-file"),
      shared(
        "peer-trusted-ca-file",
        "CA bundle used to verify the members' peer ports, if the discovery method names those."),
      shared("peer-cert-file", "Client certificate for the members' peer ports."),
      shared("peer-key-file", "Private key for --peer-cert-file."),
      Self(
        "require-tls", .bool(\.requiresTLS), "false",
        "Ignore client SRV records without TLS, and use TLS for --endpoints without a scheme. --cacert and --cert imply this."
      ),
      Self(
        "insecure-skip-tls-verify", .bool(\.skipsVerification), "false",
        "Do not verify the members' client ports. For testing only.", http: "auto-tls"),
      Self(
        "peer-insecure-skip-tls-verify", .bool(\.base.peerTLS.isAutomatic), "false",
        "Do not verify the members' peer ports. For testing only.", http: "peer-auto-tls"),
      shared(
        "client-cert-auth", "Also require a client's certificate to be valid for its address, if it names any."),
      shared("cipher-suites", commands: ["listen-cipher-suites"]),
      shared("self-signed-cert-validity", "Validity, in years, of the certificate generated by --auto-tls."),
    ]
    + shared([
      "auto-tls", "client-crl-file", "client-cert-allowed-hostname", "tls-min-version", "tls-max-version",
    ])

  private static let features: [Self] =
    shared([
      "mirror-user", "mirror-max-bytes", "max-staleness", "namespace", "namespace-isolation", "tenants-file",
      "forward-identity",
      "serializable-ordering", "leasing-prefix", "advertise-self",
    ]) + [
      shared(
        "share",
        "Coalesce watches and lease renewals, and cache serializable reads. A mirror, a namespace, tenants, ordering and leasing imply this."
      ),
      Self(
        "advertise-client-urls", .list(\.advertisedURLs), "",
        "URLs of this proxy for --advertise-self. If empty, each client is told the address that it used.",
        http: "advertise-client-urls", commands: ["advertise-client-url"]),
      Self(
        "resolver-prefix", .text(\.resolverPrefix), "",
        "Key prefix under which proxies register their advertised URL, so that each one's member list names them all."
      ),
      Self("resolver-ttl", .duration(\.resolverTTL), "1m0s", "TTL of that registration."),
    ]

  private static let members: [Self] =
    [
      shared(
        "refresh-interval",
        "Interval between refreshes of the member list. With 0, the proxy uses only the client ports that --endpoints or DNS names.",
        commands: ["endpoints-auto-sync-interval"]),
      shared(
        "failure-wait",
        "Maximum backoff before a failed endpoint is retried. Unless it is set, it is shorter with --share, a mirror or --tcp.",
        commands: ["retry-delay"]),
    ] + shared(["dial-timeout", "write-timeout", "read-timeout", "endpoint-weights", "nearest-first"]) + [
      Self(
        "dial-keepalive-time", .duration(\.keepAlives.memberInterval), "0s",
        "Idle time after which a member with active requests is sent a keepalive ping, at least 10s. 0 leaves it to the proxy."
      ),
      Self(
        "dial-keepalive-timeout", .duration(\.keepAlives.memberTimeout), "0s",
        "Time to wait for a member to acknowledge a keepalive ping. 0 leaves it to the proxy."),
      Self(
        "permit-without-stream", .bool(\.keepAlives.pingsIdleMembers), "false",
        "Send keepalive pings to members even if no request is active."),
      Self(
        "send-proxy-protocol", .bool(\.sendsProxyProtocol), "false",
        "With --tcp, send client addresses to members using the PROXY protocol."),
    ]

  private static let clients: [Self] =
    [
      Self(
        "forward-pages", .bool(\.forwardsPages), "true",
        "Forward the v2 API and the members' other HTTP endpoints. Without it, /health is the proxy's own, and --metrics-addr includes a member's metrics."
      ),
      Self(
        "max-request-bytes", .uint(\.maxRequestBytes), "0",
        "Maximum size of a request that the proxy decodes, such as 2MiB. With --share, it decodes all calls. 0 leaves the limit to the members.",
        http: "max-request-bytes", commands: ["max-send-bytes"]),
      Self(
        "max-response-bytes", .uint(\.maxResponseBytes), "0",
        "Maximum size of the response to such a request. 0 means 2GiB.", commands: ["max-recv-bytes"]),
    ]
    + shared([
      "max-open-requests-per-client", "max-requests-per-second-per-client", "max-concurrent-streams",
      "grpc-keepalive-min-time", "grpc-keepalive-interval",
      "grpc-keepalive-timeout", "host-whitelist", "cors", "proxy-protocol", "trusted-proxies", "threads",
      "drain-timeout", "drain-delay",
    ])

  private static let discovery: [Self] =
    [
      shared("discovery-srv-name"),
      Self(
        "discovery-srv-records", .choice(\.recordKind, ["auto", "client", "server"]), "auto",
        "The SRV records to use: 'client' (_etcd-client) or 'server' (_etcd-server, which name peer ports). 'auto' uses the latter only if the former do not exist."
      ),
      shared("initial-cluster", "Find the members by their peer URLs, given as NAME=URL,...", default: ""),
    ] + shared(["discovery-timeout", "discovery-proxy"] + MemberFlag.registryFlags.map(\.name))

  private static let logNames: [String] = [
    "log-level", "logger", "log-format", "log-outputs", "enable-log-rotation", "log-rotation-config-json",
  ]

  private static let monitoring: [Self] =
    [
      Self(
        "metrics-addr", .list(\.metricsTexts), "",
        "Additional addresses or URLs that serve only /metrics, /livez and /readyz, and with a mirror or --tcp also /health.",
        http: "listen-metrics-urls"),
      Self(
        "enable-pprof", .bool(\.base.enableProfiling), "false",
        "Serve the proxy's run-time profiles to clients under /debug/pprof/."),
    ]
    + shared(
      ["enable-console", "access-log", "access-log-format"] + logNames
        + Settings.tracingFlags { name, _, _, _ in name })
}
