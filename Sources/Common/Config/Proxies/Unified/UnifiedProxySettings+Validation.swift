import EtcdBase

extension UnifiedProxySettings {
  /// Checks that the settings fit together, and derives the parsed forms in `base`.
  mutating func complete(_ input: ConfigInput) throws(ConfigFailure) {
    if let fault = faultOfMode ?? faultOfValues { throw .bare(fault) }
    for flag in UnifiedProxyFlag.all { if let name = flag.httpName { base.origins[name] = origins[flag.name] } }
    let hasCertificate: Bool = !base.clientTLS.isEmpty || base.clientTLS.isAutomatic
    base.listenClientURLs = try Self.urls(listenTexts, of: "listen-addr", isSecure: hasCertificate)
    base.listenMetricsURLs = try Self.urls(metricsTexts, of: "metrics-addr", isSecure: false)
    let urls: [EndpointURL] = base.listenClientURLs + base.listenMetricsURLs
    if !urls.contains(where: \.scheme.isSecure),
      let flag = changedFlags.first(where: Self.listenerTLSFlags.contains)
    {
      throw .bare(
        "--\(flag) needs a port with TLS: set --cert-file and --key-file, and no http:// in --listen-addr. To verify members, use --cacert"
      )
    }
    if isTCP, listenTexts.count > 1 || metricsTexts.count > 1 || urls.contains(where: { $0.scheme != .http }) {
      throw .bare("with --tcp, --listen-addr and --metrics-addr each take one HOST:PORT")
    }
    if base.join.isOn {
      base.join.target = try JoinTarget(parsing: base.join.text, isSecure: base.peerTLS != TLSFiles())
      if origins["refresh-interval"] == nil { base.proxyRefreshInterval = Limits.Upstream.joinRefreshInterval }
    }
    var reader = ConfigReader(input: input, settings: base)
    try reader.checkLogging()
    try reader.checkRegistry()
    try reader.checkStart()
    base = reader.settings
    if skipsVerification {
      warnings.append(
        "the members' certificates are not verified; use --insecure-skip-tls-verify only for testing")
    }
  }

  static let listenerTLSFlags: [String] = [
    "cert-file", "key-file", "auto-tls", "trusted-ca-file", "client-cert-auth", "client-crl-file",
    "client-cert-allowed-hostname",
  ]

  private var changedFlags: [String] {
    Self.allFlags.filter { $0.text(of: self) != $0.text(of: .defaults) }.map(\.name)
  }

  private var faultOfMode: String? {
    let changed: [String] = changedFlags
    let sources: [String] = Self.sourceFlags.filter(changed.contains)
    guard !sources.isEmpty else {
      return
        "name the cluster with --endpoints, --discovery-srv, --discovery or --join. See `etcd proxy --help`"
    }
    guard sources.count == 1 else {
      return sources.map { "--\($0) (\(origin(of: $0).text))" }.joined(separator: " and ")
        + " each name the cluster; use only one"
    }
    if isTCP, let flag = changed.first(where: { !UnifiedProxyFlag.tcpNames.contains($0) }) {
      return
        "--\(flag) (\(origin(of: flag).text)) cannot be used with --tcp, which forwards connections without looking into them"
    }
    let needs: [(flag: String, other: String)] = [
      ("send-proxy-protocol", "tcp"), ("stale", "mirror"), ("cert", "key"), ("key", "cert"),
      ("cert-file", "key-file"), ("key-file", "cert-file"),
      ("peer-cert-file", "peer-key-file"), ("peer-key-file", "peer-cert-file"),
      ("resolver-prefix", "advertise-client-urls"),
    ]
    return needs.first { changed.contains($0.flag) && !changed.contains($0.other) }.map {
      "--\($0.flag) requires --\($0.other)"
    }
  }

  private var faultOfValues: String? {
    if let flag = Self.allFlags.first(where: { $0.isTime && $0.text(of: self).hasPrefix("-") }) {
      return "--\(flag.name) must not be negative"
    }
    if listenTexts.isEmpty || base.dataDirectory.isEmpty {
      return "--listen-addr and --data-dir must not be empty"
    }
    if resolverTTL < .seconds(1) { return "--resolver-ttl must be at least 1s" }
    let features: ProxyFeatures = base.proxyFeatures
    let faults: [String?] = [
      features.preference.faultOfNames?.replacing("proxy-", with: "--", maxReplacements: 1),
      features.fault(flagPrefix: ""),
      features.faultOfIdentity(flagPrefix: "", trustedCAFile: base.clientTLS.trustedCAFile),
      drain.fault(flagPrefix: ""), base.clientPorts.fault,
    ]
    return faults.compactMap(\.self).first
  }

  private static func urls(_ texts: [String], of flag: String, isSecure: Bool) throws(ConfigFailure)
    -> [EndpointURL]
  {
    try texts.map { text throws(ConfigFailure) in
      let whole: String =
        text.contains("://")
        ? text : (isSecure ? "https://" : "http://") + (text.hasPrefix(":") ? "0.0.0.0" : "") + text
      if let url = try? EndpointURL(parsing: whole), url.scheme.isUnix || url.portNumber != nil { return url }
      throw .bare("invalid --\(flag) \(goQuoted(text)): expected HOST:PORT or a URL")
    }
  }
}
