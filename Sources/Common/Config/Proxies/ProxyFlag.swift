import EtcdBase

/// The flags of `etcd proxy`. The help, the variables, the keys of the file, `--print-config` and a reload follow from this table.
enum ProxyFlag {
  typealias Row = Flag<ProxyCommandLine>

  static let groups: [(title: String, flags: [Row])] = [
    ("Common flags", common), ("TLS", tls), ("Features", features), ("Members", members), ("Clients", clients),
    ("Discovery", discovery), ("Logs and monitoring", monitoring),
  ]
  static let all: [Row] = groups.flatMap(\.flags)

  private static let declared: [Row] =
    ProxyCommandLine.discoveryFlags + ProxyCommandLine.securityFlags + ProxyCommandLine.clientPortFlags
    + extras

  private static func shared(_ names: String...) -> [Row] { names.map { declared[flag: $0] } }

  private static let common: [Row] = [
    Row(
      "endpoints", .list(\.given.endpoints), "",
      "Client addresses of one or more members, such as 10.0.0.1:2379. The proxy finds the others.",
      [.reloads, .tcp]),
    declared[flag: "discovery-srv"].spelled(
      help:
        "Find the members by the DNS SRV records of this domain. If it has only _etcd-server records, the proxy needs access to the peer ports."
    ),
    declared[flag: "discovery"].spelled(
      help:
        "Find the members by their discovery URL. It names their peer ports, so the proxy needs access to those."
    ),
    Row(
      "join", .text(\.given.join), "",
      "Find the members by the value of their own --join. It names their peer ports too.", .tcp),
    Row(
      "listen-addr", .list(\.given.listenAddresses), "localhost:2379",
      "Addresses or URLs on which to serve clients. An address uses TLS if --certs-dir or --cert-file is set. With --cert, a port on the network that checks no client certificates must be written as a URL.",
      .tcp),
    Row(
      "readonly", .bool(\.given.features.isReadOnly), "false", "Reject all requests that could modify data.",
      [.reloads, .guarded]),
    declared[flag: "mirror"], declared[flag: "stale"], declared[flag: "certs-dir"],
    Row(
      "data-dir", .text(\.given.dataDirectory), "default.proxy",
      "Directory for the mirror and for what the proxy knows about its cluster. The default one is created only if it is needed.",
      .tcp),
    Row(
      "tcp", .bool(\.given.isTCP), "false",
      "Forward connections instead of requests, so that TLS ends at the members.", .tcp),
    Row(
      "config-file", .text(\.configFile), "",
      "YAML file whose keys are the flag names. `etcd reload PID` reloads it.", .startup),
    Row(
      "print-config", .bool(\.printsConfig), "false",
      "Print the effective settings as a configuration file, without passwords, and exit.", .startup),
    Row(
      "check-config", .bool(\.checksOnly), "false",
      "Print each setting and its source, report problems that would prevent startup, and exit.", .startup),
  ]

  private static let tls: [Row] = [
    Row(
      "cert-file", .text(\.given.clientTLS.certificateFile), "",
      "Server certificate that the proxy presents to clients.", .listenerTLS),
    Row("key-file", .text(\.given.clientTLS.keyFile), "", "Private key for --cert-file.", .listenerTLS),
    Row(
      "trusted-ca-file", .text(\.given.clientTLS.trustedCAFile), "",
      "Require clients to present a certificate from this CA.", .listenerTLS),
    Row(
      "cacert", .text(\.given.memberTLS.trustedCAFile), "",
      "CA bundle used to verify the members' client ports.", [.restricts, .tcp]),
    Row(
      "cert", .text(\.given.memberTLS.certificateFile), "", "Client certificate for the members' client ports.",
      .tcp),
    Row("key", .text(\.given.memberTLS.keyFile), "", "Private key for --cert.", .tcp),
    Row(
      "peer-trusted-ca-file", .text(\.given.peerTLS.trustedCAFile), "",
      "CA bundle used to verify the members' peer ports, if the discovery method names those.",
      [.restricts, .tcp]),
    Row(
      "peer-cert-file", .text(\.given.peerTLS.certificateFile), "",
      "Client certificate for the members' peer ports.", .tcp),
    Row("peer-key-file", .text(\.given.peerTLS.keyFile), "", "Private key for --peer-cert-file.", .tcp),
    Row(
      "require-tls", .bool(\.given.requiresTLS), "false",
      "Ignore SRV records and advertised client URLs without TLS, and use TLS for --endpoints without a scheme. --cacert and --cert imply this. Setting it to false lets such a proxy use a cluster that advertises no TLS at all.",
      [.restricts, .tcp]),
    Row(
      "insecure-skip-tls-verify", .bool(\.given.skipsVerification), "false",
      "Do not verify the members' client ports. For testing only."),
    Row(
      "peer-insecure-skip-tls-verify", .bool(\.given.peerTLS.isAutomatic), "false",
      "Do not verify the members' peer ports. For testing only.", .tcp),
    Row(
      "client-cert-auth", .bool(\.given.clientTLS.requiresClientCertificate), "false",
      "Also require a client's certificate to be valid for its address, if it names any.", .listenerTLS),
    declared[flag: "cipher-suites"], declared[flag: "self-signed-cert-validity"],
    Row(
      "auto-tls", .bool(\.given.clientTLS.isAutomatic), "false",
      "Generate a self-signed certificate for client connections.", .listenerTLS),
    Row(
      "client-crl-file", .text(\.given.clientTLS.revocationFile), "",
      "Revocation lists for client certificates (PEM or DER), each applied to its issuer; reloaded when the file changes.",
      .listenerTLS),
    Row(
      "client-cert-allowed-hostname", .list(\.given.clientTLS.allowedHostnames), "",
      "Comma-separated host names. A client certificate must be valid for one of them.", .listenerTLS),
    declared[flag: "tls-min-version"], declared[flag: "tls-max-version"],
  ]

  private static let features: [Row] =
    shared(
      "mirror-user", "mirror-password-file", "cache-credentials", "mirror-max-bytes", "max-staleness",
      "namespace",
      "namespace-isolation", "tenants-file",
      "forward-identity", "serializable-ordering", "leasing-prefix", "advertise-self", "share") + [
      Row(
        "advertise-client-urls", .list(\.given.advertisedURLs), "",
        "URLs of this proxy for --advertise-self. If empty, each client is told the address that it used."),
      Row(
        "resolver-prefix", .text(\.given.resolverPrefix), "",
        "Key prefix under which proxies register their advertised URL, so that each one's member list names them all."
      ),
      Row("resolver-ttl", .duration(\.given.resolverTTL), "1m0s", "TTL of that registration."),
    ]

  private static let members: [Row] = [
    Row(
      "refresh-interval", .duration(\.given.timings.refreshInterval), "30s",
      "Interval between refreshes of the member list. Unless it is set, it is 15s with --join. With 0, the proxy uses only the client ports that --endpoints or DNS names.",
      [.reloads, .tcp]),
    Row(
      "failure-wait", .duration(\.given.timings.failureWait), "5s",
      "Maximum backoff before a failed endpoint is retried. Unless it is set, it is shorter with --share, a mirror or --tcp.",
      [.reloads, .tcp]),
    Row(
      "dial-timeout", .duration(\.given.timings.dialTimeout), "1s",
      "Timeout for connecting to a member. Unless it is set, it is 5s with --tcp. 0 disables the timeout.",
      [.reloads, .tcp]),
    Row(
      "write-timeout", .duration(\.given.timings.writeTimeout), "5s",
      "Timeout for writing to a member. Unless it is set, it does not apply to HTTP/2 with --share. 0 disables the timeout.",
      .reloads),
    Row(
      "read-timeout", .duration(\.given.timings.readTimeout), "0s",
      "Timeout for reading an HTTP/1.1 response from a member. 0 disables the timeout, which watches require.",
      .reloads),
    declared[flag: "endpoint-weights"], declared[flag: "nearest-first"],
    Row(
      "dial-keepalive-time", .duration(\.given.timings.pingInterval), "0s",
      "Idle time after which a member with active requests is sent a keepalive ping, at least 10s. 0 leaves it to the proxy.",
      .reloads),
    Row(
      "dial-keepalive-timeout", .duration(\.given.timings.pingTimeout), "0s",
      "Time to wait for a member to acknowledge a keepalive ping. 0 leaves it to the proxy.", .reloads),
    Row(
      "permit-without-stream", .bool(\.given.timings.pingsIdleMembers), "false",
      "Send keepalive pings to members even if no request is active.", .reloads),
    Row(
      "send-proxy-protocol", .bool(\.given.sendsProxyProtocol), "false",
      "With --tcp, send client addresses to members using the PROXY protocol.", .tcp),
  ]

  private static let clients: [Row] =
    [
      Row(
        "forward-pages", .bool(\.given.forwardsPages), "true",
        "Forward the v2 API and the members' other HTTP endpoints. Without it, /health is the proxy's own, and --metrics-addr includes a member's metrics.",
        .restricts),
      Row(
        "max-request-bytes", .uint(\.given.maxRequestBytes), "0",
        "Maximum size of a request that the proxy decodes, such as 2MiB. With --share, it decodes all calls. 0 leaves the limit to the members.",
        .reloads),
      Row(
        "max-response-bytes", .uint(\.given.maxResponseBytes), "0",
        "Maximum size of the response to such a request. 0 means 2GiB.", .reloads),
    ]
    + shared("max-open-requests-per-client", "max-requests-per-second-per-client")
    + ProxyCommandLine.connectionFlags
    + shared(
      "host-whitelist", "cors", "proxy-protocol", "trusted-proxies", "threads", "drain-timeout", "drain-delay")

  private static let discovery: [Row] =
    [
      declared[flag: "discovery-srv-name"],
      Row(
        "discovery-srv-records", .choice(\.given.recordKind, ["auto", "client", "server"]), "auto",
        "The SRV records to use: 'client' (_etcd-client) or 'server' (_etcd-server, which name peer ports). 'auto' uses the latter only while the former do not exist.",
        .tcp),
      Row(
        "initial-cluster", .text(\.given.initialCluster), "",
        "Find the members by their peer URLs, given as NAME=URL,...", [.reloads, .tcp]),
    ] + shared("discovery-timeout", "discovery-proxy") + ProxyCommandLine.registryFlags

  private static let monitoring: [Row] =
    [
      Row(
        "metrics-addr", .list(\.given.metricsAddresses), "",
        "Additional addresses or URLs that serve only /metrics, /livez and /readyz, and with a mirror or --tcp also /health.",
        .tcp),
      Row(
        "enable-pprof", .bool(\.given.servesProfiles), "false",
        "Serve the proxy's run-time profiles to clients under /debug/pprof/."),
    ]
    + shared("enable-console", "access-log", "access-log-format") + ProxyCommandLine.logFlags
    + ProxyCommandLine.tracingFlags
}

extension Flag<ProxyCommandLine> {
  var variable: String { variableName("ETCD_PROXY", flag: name) }
}
