import EtcdBase

/// Settings of `etcd grpc-proxy start`.
package struct GRPCProxySettings: ProxySettings, ClientPortOwner {
  package var listenAddress = ""
  package var endpoints: [String] = []
  package var discoveryDomain = ""
  package var discoveryServiceName = ""
  package var insecureDiscovery = false
  package var join: ProxyJoinSettings = ProxyJoinSettings()

  /// URL of a second listener for metrics. Empty: none.
  package var metricsURL = ""
  /// Address of this proxy in the member list that clients get. Empty: the list holds the members' addresses.
  package var advertiseClientURL = ""
  package static let defaultAdvertisedURL: String = "127.0.0.1:23790"
  package static let defaultSendBytes: Int = 1_572_864
  package var resolverPrefix = ""
  package var resolverTTLSeconds = 0
  package var enableProfiling = false
  package var dataDirectory = ""
  /// Largest message to a member, and from a member.
  package var maxSendBytes = 0
  package var maxReceiveBytes = 0
  package var process: ProxyProcessSettings = ProxyProcessSettings()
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
  package static var commandName: String { command.name }
  package static var allFlags: [Flag<Self>] { command.flags }

  package var warnings: [String] {
    guard advertiseClientURL == Self.defaultAdvertisedURL, !features.hidesMembers || !resolverPrefix.isEmpty,
      listenAddress.replacing("localhost", with: "127.0.0.1") != advertiseClientURL
    else { return process.warnings }
    return process.warnings + [
      "the proxy listens on \(listenAddress) but advertises \(advertiseClientURL), so clients that follow the member list may not reach it. "
        + "Set --advertise-client-url to the address that clients use"
    ]
  }

  static let command = ProxyCommand(
    name: "grpc-proxy",
    purpose: "Forward gRPC requests to the members of a cluster, coalescing watches and caching reads.",
    empty: GRPCProxySettings(), flags: flags, verify: conflict)

  private static let flags: [Flag<GRPCProxySettings>] =
    addressFlags + [
      Flag(
        "metrics-addr", .text(\.metricsURL), "",
        "Additional URL that serves /health, /livez, /readyz and /metrics. The metrics include those of the proxy and of one member."
      ),
      Flag(
        "advertise-client-url", .text(\.advertiseClientURL), defaultAdvertisedURL,
        "Address of this proxy to advertise in the member list. If empty, the list contains the actual members."
      ),
      Flag(
        "resolver-prefix", .text(\.resolverPrefix), "",
        "Key prefix under which proxies register. Use the same prefix for all proxies of a cluster."),
      Flag(
        "resolver-ttl", .int(\.resolverTTLSeconds), "0",
        "TTL of the proxy's registration, in seconds."),
      Flag("endpoint-weights", .list(\.features.preference.weightTexts), "", EndpointSettings.helpOfWeights),
      Flag("readonly", .bool(\.features.isReadOnly), "false", "Reject all requests that could modify data."),
      Flag(
        "forward-pages", .bool(\.forwardsPages), "false",
        "Also forward non-gRPC requests: the JSON API, the v2 API and the members' other HTTP endpoints."),
      Flag(
        "host-whitelist", .uniqueList(\.hostWhitelist, goType: "string"), "*",
        "Comma-separated host names accepted in the Host header of unencrypted HTTP requests. Empty or '*' allows all. The members' own lists also apply."
      ),
      Flag(
        "enable-pprof", .bool(\.enableProfiling), "false",
        "Serve run-time profiles to clients under /debug/pprof/."),
      Flag(
        "data-dir", .text(\.dataDirectory), "default.proxy",
        "Directory for the mirror, the cluster's history, and the certificate generated by --auto-tls."),
      Flag(
        "max-send-bytes", .int(\.maxSendBytes), String(defaultSendBytes),
        "Maximum size of a message sent to a member, in bytes."),
      Flag(
        "max-recv-bytes", .int(\.maxReceiveBytes), "2147483647",
        "Maximum size of a message received from a member, in bytes."),
      Flag("cert", .text(\.upstreamTLS.certificateFile), "", "Client certificate for connections to members."),
      Flag("key", .text(\.upstreamTLS.keyFile), "", "Private key for --cert."),
      Flag(
        "cacert", .text(\.upstreamTLS.trustedCAFile), "",
        "CA bundle used to verify member certificates."),
      Flag(
        "insecure-skip-tls-verify", .bool(\.skipsVerification), "false",
        "Skip verification of member certificates. For testing only."),
      Flag("cert-file", .text(\.clientTLS.certificateFile), "", "Server certificate for client connections."),
      Flag("key-file", .text(\.clientTLS.keyFile), "", "Private key for --cert-file."),
      Flag(
        "trusted-ca-file", .text(\.clientTLS.trustedCAFile), "",
        "CA bundle used to verify client certificates."),
      Flag(
        "listen-cipher-suites", .list(\.cipherSuites), "",
        "IANA names of the cipher suites for client connections. If empty, OpenSSL's defaults apply."),
      Flag(
        "auto-tls", .bool(\.clientTLS.isAutomatic), "false",
        "Generate a self-signed certificate for client connections."),
      Flag(
        "client-crl-file", .text(\.clientTLS.revocationFile), "",
        "Revocation list for client certificates."),
      Flag("debug", .bool(\.process.debug), "false", "Enable debug logging."),
      Flag(
        "max-concurrent-streams", .uint32(\.maxConcurrentStreams), "4294967295",
        "Maximum number of concurrent streams per client connection."),
    ] + ofFeatures + laterFlags + clientPortFlags + tracing + processFlags

  private static let ofFeatures: [Flag<Self>] = featureFlags {
    Flag(["serializable-ordering", "leasing-prefix"].contains($0) ? "experimental-" + $0 : $0, $1, $2, $3)
  }

  private static let tracing: [Flag<Self>] = tracingFlags { Flag($0, $1, $2, $3) }

  /// Since 3.5.
  private static let laterFlags: [Flag<GRPCProxySettings>] = [
    Flag(
      "endpoints-auto-sync-interval", .duration(\.endpointSyncInterval), "0s",
      "Interval at which the endpoints are replaced with the client URLs from the member list. 0 disables this."
    ),
    Flag(
      "dial-keepalive-time", .duration(\.keepAlives.memberInterval), "0s",
      "Idle time after which a member with active requests is sent a keepalive ping, at least 10s. 0 means 10s."
    ),
    Flag(
      "dial-keepalive-timeout", .duration(\.keepAlives.memberTimeout), "20s",
      "Time to wait for a member to acknowledge a keepalive ping."),
    Flag(
      "permit-without-stream", .bool(\.keepAlives.pingsIdleMembers), "false",
      "Send keepalive pings to members even if no request is active."),
    Flag(
      "grpc-keepalive-min-time", .duration(\.keepAlives.clientMinTime), "5s",
      "Minimum interval between client keepalive pings. Clients that ping more often are disconnected."),
    Flag(
      "grpc-keepalive-interval", .duration(\.keepAlives.clientInterval), "2h0m0s",
      "Idle time after which a client is sent a keepalive ping. 0 disables pings."),
    Flag(
      "grpc-keepalive-timeout", .duration(\.keepAlives.clientTimeout), "20s",
      "Time to wait for a client to acknowledge a ping before closing its connection. 0 disables the timeout."),
    Flag(
      "tls-min-version", .text(\.tlsMinVersion), "TLS1.2",
      "Minimum TLS version for client connections: 'TLS1.2' or 'TLS1.3'."),
    Flag(
      "tls-max-version", .text(\.tlsMaxVersion), "",
      "Maximum TLS version for client connections. Empty means no limit."),
    Flag(
      "self-signed-cert-validity", .uint(\.selfSignedYears), "1",
      "Validity, in years, of the certificate generated by --auto-tls."),
    Flag(
      "experimental-enable-grpc-logging", .bool(\.logsCalls), "false",
      "Not supported. Use --access-log to log each request."),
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
      ?? settings.faultOfEndpoints(weights)
      ?? settings.features.fault(flagPrefix: "") ?? settings.clientPorts.fault
      ?? settings.features.faultOfIdentity(flagPrefix: "", trustedCAFile: settings.clientTLS.trustedCAFile)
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
