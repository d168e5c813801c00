import EtcdBase

/// Translates one of the three older command lines into the settings of `etcd proxy`, for `--print-config`.
struct ProxyMigration {
  static let help: String =
    "Print the equivalent configuration file for `etcd proxy`, without passwords, and exit."

  /// By the names of the new flags.
  private var values: [String: String] = [:]

  /// `etcd --proxy`.
  init(_ old: Settings, _ input: ConfigInput) {
    for flag in UnifiedProxyFlag.all {
      guard let name = flag.httpName, old.origins[name] != nil else { continue }
      values[flag.name] = MemberFlag.named(name)?.flag.embeddedText(of: old)
    }
    (values["readonly"], values["data-dir"]) = (String(old.proxy == "readonly"), old.dataDirectory + "/proxy")
    (values["listen-addr"], values["initial-cluster"]) = (old.listenClientURLs.text, old.initialCluster)
    if !old.discoveryDomain.isEmpty { values["discovery-srv-records"] = "server" }
    // Without a flag that names the cluster, the old proxy uses the peers that it has saved.
    let isNamed: Bool =
      !old.initialCluster.isEmpty
      && ![.byDefault, .derived("--name")].contains(old.origin(of: "initial-cluster"))
    if !isNamed, !old.usesDiscovery, !old.join.isOn,
      let saved = try? input.readFile(old.dataDirectory + "/proxy/cluster").get(),
      let peers = (try? JSONValue(parsing: saved))?["PeerURLs"]?.array?.compactMap(\.string), !peers.isEmpty
    {
      values["initial-cluster"] = peers.enumerated().map { "peer\($0 + 1)=\($1)" }.joined(separator: ",")
    }
    if case .derived? = old.origins["advertise-client-urls"] { values["advertise-client-urls"] = nil }
    if values["max-request-bytes"] != nil {
      values["max-request-bytes"] = String(old.maxRequestBytes + Limits.Request.grpcOverheadBytes)
    }
    values["log-outputs"] = old.logOutputs.joined(separator: ",")
    if old.debug { values["log-level"] = "debug" }
    // The old flags served both directions.
    values["trusted-ca-file"] = old.clientTLS.trustedCAFile
    values["client-cert-auth"] = String(old.clientTLS.requiresClientCertificate)
    setOutgoing(old.proxyUsesPeerFiles ? old.peerTLS : old.clientTLS, as: ("cacert", "cert", "key"))
    setOutgoing(old.peerTLS, as: ("peer-trusted-ca-file", "peer-cert-file", "peer-key-file"))
    if !(old.listenClientURLs + old.listenMetricsURLs).contains(where: \.scheme.isSecure) {
      for name in UnifiedProxySettings.listenerTLSFlags { values[name] = nil }
    }
  }

  private mutating func setOutgoing(
    _ files: TLSFiles, as names: (authority: String, certificate: String, key: String)
  ) {
    values[names.authority] = files.trustedCAFile
    (values[names.certificate], values[names.key]) =
      files.outgoingCertificateFile.isEmpty
      ? (files.certificateFile, files.keyFile) : (files.outgoingCertificateFile, files.outgoingKeyFile)
  }

  /// `etcd grpc-proxy start` or `etcd gateway start`.
  init<Old: ProxySettings>(_ old: Old) {
    for flag in Old.allFlags where old.origin(of: flag.name) != .byDefault {
      guard let name = UnifiedProxyFlag.all.first(where: { $0.commandNames.contains(flag.name) })?.name else {
        continue
      }
      values[name] = flag.text(of: old)
    }
    (values["listen-addr"], values["logger"]) = (old.listenAddress, "zap")
    if old.process.debug { values["log-level"] = "debug" }
    let (joins, usesDNS) = (old.join.target != nil, !old.discoveryDomain.isEmpty)
    values["endpoints"] = joins || usesDNS ? nil : old.endpoints.joined(separator: ",")
    values["refresh-interval"] = joins ? nil : values["refresh-interval"] ?? "0s"
    if usesDNS {
      (values["discovery-srv-records"], values["require-tls"]) = ("client", String(!old.insecureDiscovery))
    }
    values["endpoint-weights"] = zip(old.endpoints, (values["endpoint-weights"] ?? "").split(separator: ","))
      .map { endpoint, weight in
        "\((try? EndpointURL(parsing: endpoint))?.authority ?? endpoint)=\(weight)"
      }.joined(separator: ",")
    if let old = old as? GRPCProxySettings { add(old) }
    if let old = old as? GatewaySettings { add(old) }
  }

  private mutating func add(_ old: GRPCProxySettings) {
    (values["share"], values["forward-pages"]) = ("true", String(old.forwardsPages))
    values["resolver-ttl"] = old.resolverPrefix.isEmpty ? nil : "\(old.resolverTTLSeconds)s"
    if !old.advertiseClientURL.isEmpty { values["advertise-self"] = "true" }
    if !old.resolverPrefix.isEmpty { values["advertise-client-urls"] = old.advertiseClientURL }
    if old.maxConcurrentStreams == 0 { values["max-concurrent-streams"] = nil }
    if old.dataDirectory.isEmpty { values["data-dir"] = nil }
  }

  private mutating func add(_ old: GatewaySettings) {
    (values["tcp"], values["trusted-ca-file"]) = ("true", nil)
    if !old.discoveryDomain.isEmpty, !old.insecureDiscovery { values["cacert"] = old.trustedCAFile }
    if old.retryDelay == .zero { values["failure-wait"] = "5m" }
  }

  var outcome: ConfigOutcome {
    var settings: UnifiedProxySettings = .defaults
    for flag in UnifiedProxySettings.allFlags {
      // A time counts even at its default, which may depend on other settings. `stale` had no effect without a mirror.
      guard let text = values[flag.name], text != flag.defaultText || flag.isTime || flag.name == "listen-addr",
        flag.name != "stale" || values["mirror"]?.isEmpty == false
      else { continue }
      do throws(InvalidFlagValue) { try flag.set(text, on: &settings, .pflag) } catch {
        return .exit(
          code: 1, standardOutput: "",
          standardError: "`etcd proxy` does not accept \(goQuoted(text)) for \(flag.name): \(error.reason)\n")
      }
      settings.origins[flag.name] = .flag
    }
    return .exit(code: 0, standardOutput: settings.fileText(withDefaults: false), standardError: "")
  }
}
