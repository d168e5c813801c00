import EtcdBase

/// `etcd grpc-proxy start`. As etcd 3.4: etcdmain/grpc_proxy.go.
extension ProxyCommand {
  fileprivate static let defaultAdvertisedAddress: String = "127.0.0.1:23790"
  private static let defaultSendBytes: Int = 1_572_864

  static let grpcProxy: ProxyCommand = ProxyCommand(
    name: "grpc-proxy",
    purpose: "Forward gRPC requests to the members of a cluster, coalescing watches and caching reads.",
    flags: addressFlags + grpcFlags + sameInGRPCProxy + ProxyCommandLine.connectionFlags
      + startupFlags,
    verify: conflictOfGRPCProxy, translate: translateGRPCProxy)

  /// Flags that are spelled as in `etcd proxy`.
  private static let sameInGRPCProxy: [ProxyFlag.Row] = [
    "resolver-prefix", "enable-pprof", "data-dir", "cert", "key", "cacert", "insecure-skip-tls-verify",
    "cert-file", "key-file", "trusted-ca-file", "auto-tls", "client-crl-file", "self-signed-cert-validity",
    "namespace", "dial-keepalive-time", "permit-without-stream",
  ].map { ProxyFlag.all[flag: $0] }

  private static let grpcFlags: [ProxyFlag.Row] = [
    Flag(
      "metrics-addr", .text(\.older.metricsAddress), "",
      "Additional URL that serves /health, /livez, /readyz and /metrics. The metrics include those of the proxy and of one member."
    ),
    Flag(
      "advertise-client-url", .text(\.older.advertisedAddress), defaultAdvertisedAddress,
      "Address of this proxy to advertise in the member list. If empty, the list contains the actual members, unless the proxy has a namespace."
    ),
    Flag("resolver-ttl", .int(\.older.resolverSeconds), "0", "TTL of the proxy's registration, in seconds."),
    Flag(
      "max-send-bytes", .int(\.older.sendBytes), String(defaultSendBytes),
      "Maximum size of a message sent to a member, in bytes."),
    Flag(
      "max-recv-bytes", .int(\.older.receiveBytes), "2147483647",
      "Maximum size of a message received from a member, in bytes."),
    Flag("debug", .bool(\.logging.debug), "false", "Enable debug logging."),
    Flag(
      "experimental-enable-grpc-logging", .bool(\.older.logsCalls), "false",
      "Not supported. Use `etcd proxy --access-log` to log each request."),
    ProxyFlag.all[flag: "refresh-interval"].spelled(
      name: "endpoints-auto-sync-interval", default: "0s",
      help:
        "Interval at which the endpoints are replaced with the client URLs from the member list. 0 disables this."
    ),
    ProxyFlag.all[flag: "dial-keepalive-timeout"].spelled(default: "20s"),
    ProxyFlag.all[flag: "cipher-suites"].spelled(name: "listen-cipher-suites"),
    ProxyFlag.all[flag: "tls-min-version"].spelled(kind: .text(\.tls.minVersion)),
    ProxyFlag.all[flag: "tls-max-version"].spelled(kind: .text(\.tls.maxVersion)),
    ProxyFlag.all[flag: "serializable-ordering"].spelled(name: "experimental-serializable-ordering"),
    ProxyFlag.all[flag: "leasing-prefix"].spelled(name: "experimental-leasing-prefix"),
  ]

  @Sendable private static func translateGRPCProxy(_ line: ProxyCommandLine, _ settings: inout ProxySettings) {
    line.translateAddresses(into: &settings)
    let older: OlderProxyFlags = line.older
    settings.features.sharesCalls = true
    settings.forwardsPages = false
    settings.metricsAddresses = older.metricsAddress.isEmpty ? [] : [older.metricsAddress]
    if ["", "default.proxy"].contains(settings.dataDirectory) {
      settings.dataDirectory = "default.proxy"
      settings.hasDirectory = false
    }
    if settings.tls.minVersion.isEmpty { settings.tls.minVersion = "TLS1.2" }
    if !line.isSet("dial-keepalive-timeout") { settings.timings.pingTimeout = .zero }
    if line.isSet("max-recv-bytes") { settings.maxResponseBytes = max(0, older.receiveBytes) }
    // The default is that of Go's proxy, which serves only gRPC.
    if older.sendBytes == defaultSendBytes {
      settings.compatibility.grpcRequestBytes = defaultSendBytes
    } else {
      settings.maxRequestBytes = older.sendBytes > 0 ? older.sendBytes : Limits.Client.sendBytes
    }
    if !settings.resolverPrefix.isEmpty {
      settings.resolverTTL = .seconds(Int64(min(older.resolverSeconds, Int(Int32.max))))
    }
    if !["", defaultAdvertisedAddress].contains(older.advertisedAddress) || !settings.resolverPrefix.isEmpty {
      settings.advertisedURLs = [older.advertisedAddress]
    }
    setCompatibility(ofGRPCProxy: line, &settings.compatibility)
    if settings.clientTLS.isEmpty, !settings.clientTLS.isAutomatic { settings.clientTLS = TLSFiles() }
  }

  private static func setCompatibility(ofGRPCProxy line: ProxyCommandLine, _ result: inout ProxyCompatibility) {
    let older: OlderProxyFlags = line.older
    result.listedAddress = older.advertisedAddress.isEmpty ? nil : older.advertisedAddress
    result.limitsMemberCiphers = false
    result.sharesDialTimeout = false
    result.servesKeys = false
    result.bindsEarly = true
    // OpenShift gives a proxy that only serves metrics a certificate with a common name. Metrics can be fetched with it; gRPC
    // connections are still refused, and the log says why.
    if !older.metricsAddress.isEmpty, older.advertisedAddress.isEmpty { result.certificateCheck = .metrics }

    func note(_ message: String, _ field: String, _ value: String, if condition: Bool = true) -> [ConfigNote] {
      condition ? [ConfigNote(level: .info, message: message, fields: [LogField(field, value)])] : []
    }
    result.wording.logPackage = "grpcproxy"
    result.wording.style = .grpcProxy
    result.wording.linesAtListening =
      note("gRPC proxy enabled pprof", "path", "/debug/pprof", if: line.given.servesProfiles)
      + note("listening for gRPC proxy client requests", "address", older.listenAddress)
      + note(
        "gRPC proxy listening for metrics", "address", older.metricsAddress, if: !older.metricsAddress.isEmpty)
    result.wording.linesAtStart = note("started gRPC proxy", "address", older.listenAddress)
  }

  /// As etcd 3.4: etcdmain/grpc_proxy.go, checkArgs.
  @Sendable private static func conflictOfGRPCProxy(_ line: ProxyCommandLine) -> String? {
    let older = line.older
    let registers = !line.given.resolverPrefix.isEmpty
    let files = line.given.clientTLS
    if registers, older.resolverSeconds < 1 { return "invalid resolver-ttl \(older.resolverSeconds)" }
    if !registers, older.resolverSeconds > 0 { return "invalid resolver-prefix \"\"" }
    if registers, older.advertisedAddress.isEmpty { return "invalid advertise-client-url \"\"" }
    let hasPair: Bool = !files.isEmpty || files.isAutomatic
    if !hasPair, !files.trustedCAFile.isEmpty {
      return "--trusted-ca-file needs --cert-file and --key-file, or --auto-tls"
    }
    do {
      if !older.metricsAddress.isEmpty, try EndpointURL(parsing: older.metricsAddress).scheme.isSecure, !hasPair
      {
        return "--metrics-addr \(older.metricsAddress) needs --cert-file and --key-file, or --auto-tls"
      }
    } catch { return "cannot parse \(goQuoted(older.metricsAddress)): \(error)" }
    return tlsConflict(line)
  }

  /// As etcd 3.5: etcdmain/grpc_proxy.go, checkArgs.
  private static func tlsConflict(_ line: ProxyCommandLine) -> String? {
    let oldest = line.tls.minVersion
    let newest = line.tls.maxVersion
    if line.given.clientTLS.isAutomatic, !(1...1_000).contains(line.tls.selfSignedYears) {
      return "selfSignedCertValidity is invalid,it should be greater than 0"
        + (line.tls.selfSignedYears > 0 ? " and at most 1000" : "")
    }
    for (name, version) in [("min", oldest), ("max", newest)]
    where !["", "TLS1.2", "TLS1.3"].contains(version) {
      return
        "tls-\(name)-version is invalid: unexpected TLS version \(goQuoted(version)) (must be one of: TLS1.2, TLS1.3)"
    }
    if oldest == "TLS1.3", newest == "TLS1.2" {
      return "min version (TLS1.3) is greater than max version (TLS1.2)"
    }
    if oldest == "TLS1.3", !line.tls.cipherSuites.isEmpty {
      return "cipher suites cannot be configured when only TLS1.3 is enabled"
    }
    if line.older.logsCalls {
      return
        "--experimental-enable-grpc-logging cannot be used: `etcd proxy --access-log=stderr` writes a line for each request"
    }
    return nil
  }
}

extension ProxyCommandLine {
  /// Empty for the gateway, which lacks these flags.
  var warningsOfGRPCProxy: [String] {
    var warnings: [String] = []
    let advertised: String = older.advertisedAddress
    if advertised == ProxyCommand.defaultAdvertisedAddress,
      proxyFeatures.namespace.isEmpty || !given.resolverPrefix.isEmpty,
      older.listenAddress.replacing("localhost", with: "127.0.0.1") != advertised
    {
      warnings.append(
        "the proxy listens on \(older.listenAddress) but advertises \(advertised), so clients that follow the member list may not reach it. "
          + "Set --advertise-client-url to the address that clients use")
    }
    if given.skipsVerification {
      warnings.append(
        "--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS "
          + "certificates. This option should be enabled only for testing purposes.")
    }
    return warnings
  }
}
