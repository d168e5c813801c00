import Base

/// Settings of `etcd grpc-proxy start`.
package struct GRPCProxySettings: ProxySettings, ClientPortOwner {
  package var listenAddress = ""
  package var endpoints: [String] = []
  package var discoveryDomain = ""
  package var discoveryServiceName = ""
  package var insecureDiscovery = false

  /// URL of a second listener for metrics. Empty: none.
  package var metricsURL = ""
  /// Address of this proxy in the member list that clients get. Empty: the list holds the members' addresses.
  package var advertiseClientURL = ""
  package var resolverPrefix = ""
  package var resolverTTLSeconds = 0
  package var enableProfiling = false
  package var dataDirectory = ""
  /// Largest message to a member, and from a member.
  package var maxSendBytes = 0
  package var maxReceiveBytes = 0
  package var debug = false
  package var maxConcurrentStreams: UInt32 = 0
  package var keepAlives = ProxyKeepAlives()
  /// The endpoints are replaced by the members' client URLs this often. Zero: never.
  package var endpointSyncInterval = TimeSpan.zero

  package var features = ProxyFeatures()
  /// Forwards requests that are no gRPC too: the JSON gateway, the v2 API and members' pages.
  package var forwardsPages = false
  package var hostWhitelist: [String] = []

  package var upstreamTLS = TLSFiles()
  /// Do not verify members' certificates.
  package var skipsVerification = false
  package var clientTLS = TLSFiles()
  /// IANA names of the cipher suites for clients. Empty: OpenSSL chooses.
  package var cipherSuites: [String] = []
  package var tlsMinVersion = ""
  package var tlsMaxVersion = ""
  package var selfSignedYears = 0
  /// Refused: the access log does this.
  var logsCalls = false
  package var clientPorts = ClientPortSettings()

  package init() { features.sharesCalls = true }

  package var listensSecurely: Bool {
    clientTLS.isAutomatic || !clientTLS.isEmpty || !clientTLS.trustedCAFile.isEmpty
  }
}

/// Pings on the connections of a gRPC proxy.
package struct ProxyKeepAlives: Sendable, Equatable {
  /// Silence after which a member is pinged. Zero: after `Limits.Client.pingInterval`.
  package var memberInterval = TimeSpan.zero
  package var memberTimeout = TimeSpan.zero
  /// Members are pinged also while no call is open.
  package var pingsIdleMembers = false
  /// A client that pings more often is disconnected.
  package var clientMinTime = TimeSpan.zero
  /// Silence after which a client is pinged. Zero: never.
  package var clientInterval = TimeSpan.zero
  package var clientTimeout = TimeSpan.zero
}

extension GRPCProxySettings {
  static let command = ProxyCommand(
    name: "grpc-proxy",
    purpose: "Forward gRPC to the members of a cluster: watches are shared, reads answered from a cache.",
    empty: GRPCProxySettings(), flags: flags, verify: conflict)

  private static let flags: [Flag<GRPCProxySettings>] =
    addressFlags + [
      Flag(
        "metrics-addr", .text(\.metricsURL), "",
        "URL of a further port that serves /health, and at /metrics a member's metrics along with the proxy's own."
      ),
      Flag(
        "advertise-client-url", .text(\.advertiseClientURL), "127.0.0.1:23790",
        "Where clients reach this proxy; the list of members names it. Empty: the list names the members themselves."
      ),
      Flag(
        "resolver-prefix", .text(\.resolverPrefix), "",
        "Key prefix under which proxies register themselves; the same for all proxies of a cluster."),
      Flag(
        "resolver-ttl", .int(\.resolverTTLSeconds), "0",
        "Seconds that a registration outlives its proxy."),
      Flag("namespace", .text(\.features.namespace), "", ProxyFeatures.helpOfNamespace),
      Flag("namespace-isolation", .bool(\.features.isolatesNamespace), "false", ProxyFeatures.helpOfIsolation),
      Flag("endpoint-weights", .list(\.features.preference.weightTexts), "", EndpointSettings.helpOfWeights),
      Flag(
        "nearest-first", .bool(\.features.preference.prefersNearest), "false", EndpointSettings.helpOfNearest),
      Flag("readonly", .bool(\.features.isReadOnly), "false", "Refuse every request that may write."),
      Flag(
        "forward-pages", .bool(\.forwardsPages), "false",
        "Forward requests that are no gRPC too: the JSON gateway, the v2 API and the members' pages."),
      Flag(
        "host-whitelist", .uniqueList(\.hostWhitelist, goType: "string"), "*",
        "Host names that unencrypted HTTP requests may use, separated by commas; empty or '*' allows all. "
          + "The members' own lists apply as well."),
      Flag(
        "enable-pprof", .bool(\.enableProfiling), "false",
        "Serve run-time profiles to clients under /debug/pprof/."),
      Flag(
        "data-dir", .text(\.dataDirectory), "default.proxy", "Where the certificate of --auto-tls is kept."),
      Flag(
        "max-send-bytes", .int(\.maxSendBytes), "1572864", "Longest message sent to a member."),
      Flag(
        "max-recv-bytes", .int(\.maxReceiveBytes), "2147483647", "Longest message taken from a member."),
      Flag("cert", .text(\.upstreamTLS.certificateFile), "", "Certificate shown to members."),
      Flag("key", .text(\.upstreamTLS.keyFile), "", "Its key."),
      Flag(
        "cacert", .text(\.upstreamTLS.trustedCAFile), "",
        "CA bundle that members' certificates are checked against."),
      Flag(
        "insecure-skip-tls-verify", .bool(\.skipsVerification), "false",
        "Do not check members' certificates. For tests only."),
      Flag("cert-file", .text(\.clientTLS.certificateFile), "", "Certificate shown to clients."),
      Flag("key-file", .text(\.clientTLS.keyFile), "", "Its key."),
      Flag(
        "trusted-ca-file", .text(\.clientTLS.trustedCAFile), "",
        "CA bundle that clients' certificates are checked against."),
      Flag(
        "listen-cipher-suites", .list(\.cipherSuites), "",
        "Cipher suites toward clients, as Go and IANA name them; empty leaves the choice to OpenSSL."),
      Flag(
        "auto-tls", .bool(\.clientTLS.isAutomatic), "false", "Show clients a certificate made for the purpose."),
      Flag(
        "client-crl-file", .text(\.clientTLS.revocationFile), "",
        "List of clients' certificates that are revoked."),
      Flag(
        "experimental-serializable-ordering", .bool(\.features.ordersReads), "false",
        ProxyFeatures.helpOfOrdering),
      Flag(
        "experimental-leasing-prefix", .text(\.features.leasingPrefix), "", ProxyFeatures.helpOfLeasing),
      Flag("mirror", .list(\.features.mirror.prefixes), "", MirrorSettings.helpOfPrefixes),
      Flag("mirror-max-bytes", .int(\.features.mirror.maxBytes), "8589934592", MirrorSettings.helpOfMaxBytes),
      Flag("mirror-user", .text(\.features.mirror.user), "", MirrorSettings.helpOfUser),
      Flag("stale", .text(\.features.mirror.stale), "never", MirrorSettings.helpOfStale),
      Flag(
        "max-staleness", .duration(\.features.mirror.maxStaleness), "10s", MirrorSettings.helpOfMaxStaleness),
      Flag("debug", .bool(\.debug), "false", "Log more."),
      Flag(
        "max-concurrent-streams", .uint32(\.maxConcurrentStreams), "4294967295",
        "Streams that a client may have open on one connection."),
    ] + laterFlags + clientPortFlags

  /// Since 3.5.
  private static let laterFlags: [Flag<GRPCProxySettings>] = [
    Flag(
      "endpoints-auto-sync-interval", .duration(\.endpointSyncInterval), "0s",
      "Interval between fetches of the list of members, whose client URLs then replace the endpoints; 0 keeps --endpoints."
    ),
    Flag(
      "dial-keepalive-time", .duration(\.keepAlives.memberInterval), "0s",
      "Silence after which a member is pinged while calls are open, at least 10s; 0 means 10s."),
    Flag(
      "dial-keepalive-timeout", .duration(\.keepAlives.memberTimeout), "20s",
      "Time for a member's reply to such a ping."),
    Flag(
      "permit-without-stream", .bool(\.keepAlives.pingsIdleMembers), "false",
      "Ping members also while no call is open."),
    Flag(
      "grpc-keepalive-min-time", .duration(\.keepAlives.clientMinTime), "5s",
      "Shortest pause between two pings of a client; one that pings faster is sent away."),
    Flag(
      "grpc-keepalive-interval", .duration(\.keepAlives.clientInterval), "2h0m0s",
      "Pause after which the proxy pings a silent client; 0 never pings."),
    Flag(
      "grpc-keepalive-timeout", .duration(\.keepAlives.clientTimeout), "20s",
      "Time a pinged client has to answer before its connection is closed; 0 waits without end."),
    Flag(
      "tls-min-version", .text(\.tlsMinVersion), "TLS1.2",
      "Oldest version of TLS that clients may speak: 'TLS1.2' or 'TLS1.3'."),
    Flag(
      "tls-max-version", .text(\.tlsMaxVersion), "",
      "Newest version of TLS that clients may speak; empty sets no bound."),
    Flag(
      "self-signed-cert-validity", .uint(\.selfSignedYears), "1",
      "Years that the certificate of --auto-tls is valid."),
    Flag(
      "experimental-enable-grpc-logging", .bool(\.logsCalls), "false",
      "Refused: --access-log writes a line for each request."),
  ]

  /// As etcd 3.4: etcdmain/grpc_proxy.go, checkArgs.
  @Sendable private static func conflict(_ settings: GRPCProxySettings) -> String? {
    if !settings.resolverPrefix.isEmpty, settings.resolverTTLSeconds < 1 {
      return "invalid resolver-ttl \(settings.resolverTTLSeconds)"
    }
    if settings.resolverPrefix.isEmpty, settings.resolverTTLSeconds > 0 {
      return "invalid resolver-prefix \"\""
    }
    if !settings.resolverPrefix.isEmpty, settings.advertiseClientURL.isEmpty {
      return "invalid advertise-client-url \"\""
    }
    let weights = settings.features.preference
    return tlsConflict(settings)
      ?? weights.fault(among: settings.endpoints, inDNS: !settings.discoveryDomain.isEmpty)
      ?? settings.features.fault(flagPrefix: "") ?? settings.clientPorts.fault
  }

  /// As etcd 3.5: etcdmain/grpc_proxy.go, checkArgs.
  private static func tlsConflict(_ settings: GRPCProxySettings) -> String? {
    let (oldest, newest) = (settings.tlsMinVersion, settings.tlsMaxVersion)
    if settings.clientTLS.isAutomatic, !(1...1_000).contains(settings.selfSignedYears) {
      return "selfSignedCertValidity is invalid,it should be greater than 0"
        + (settings.selfSignedYears > 0 ? " and at most 1000" : "")
    }
    for (name, version) in [("min", oldest), ("max", newest)]
    where !["", "TLS1.2", "TLS1.3"].contains(version) {
      return
        "tls-\(name)-version is invalid: unexpected TLS version \(goQuoted(version)) (must be one of: TLS1.2, TLS1.3)"
    }
    if oldest == "TLS1.3", newest == "TLS1.2" {
      return "min version (TLS1.3) is greater than max version (TLS1.2)"
    }
    if oldest == "TLS1.3", !settings.cipherSuites.isEmpty {
      return "cipher suites cannot be configured when only TLS1.3 is enabled"
    }
    if settings.logsCalls {
      return
        "--experimental-enable-grpc-logging cannot be used: --access-log=stderr writes a line for each request"
    }
    return nil
  }
}
