import EtcdBase

extension ProxyCommandLine {
  /// The flags that name the cluster. At most one may be set.
  private static let sourceFlags: [String] = [
    "endpoints", "discovery", "discovery-srv", "join", "initial-cluster", "discovery-token",
  ]

  private static let replacedByDirectory: [String] = [
    "cert-file", "key-file", "trusted-ca-file", "cert", "key", "cacert", "auto-tls", "insecure-skip-tls-verify",
  ]

  /// Checks that the settings of `etcd proxy` fit together, and selects the logger.
  mutating func complete() throws(ConfigFailure) {
    let defaults: Self = command.defaults
    let changed: [Flag<Self>] = flags.filter { $0.text(of: self) != $0.text(of: defaults) }
    if let fault = faultOfMode(changed) ?? faultOfValues { throw .bare(fault) }
    let urls: [EndpointURL] = try proxySettings.listenURLs() + given.metricsURLs()
    if !urls.contains(where: \.scheme.isSecure),
      let flag = changed.first(where: { $0.traits.contains(.listenerTLS) })
    {
      throw .bare(
        "--\(flag.name) needs a port with TLS: set --cert-file and --key-file, and no http:// in --listen-addr. To verify members, use --cacert"
      )
    }
    if given.isTCP,
      given.listenAddresses.count > 1 || given.metricsAddresses.count > 1
        || urls.contains(where: { $0.scheme != .http })
    {
      throw .bare("with --tcp, --listen-addr and --metrics-addr each take one HOST:PORT")
    }
    _ = try given.joinTarget()
    try given.logging.complete(&origins)
    try given.discovery.check()
    try Restriction.requireEffect(of: self)
    if given.skipsVerification {
      warnings.append(
        "the members' certificates are not verified; use --insecure-skip-tls-verify only for testing")
    }
  }

  private func faultOfMode(_ flags: [Flag<Self>]) -> String? {
    let changed: [String] = flags.map(\.name)
    let sources: [String] = Self.sourceFlags.filter(changed.contains)
    guard !sources.isEmpty else {
      return
        "name the cluster with --endpoints, --discovery-srv, --discovery or --join. See `etcd proxy --help`"
    }
    guard sources.count == 1 else {
      return sources.map { "--\($0) (\(origin(of: $0).text))" }.joined(separator: " and ")
        + " each name the cluster; use only one"
    }
    if given.isTCP, let flag = flags.first(where: { !$0.traits.contains(.tcp) })?.name {
      return
        "--\(flag) (\(origin(of: flag).text)) cannot be used with --tcp, which forwards connections without looking into them"
    }
    if changed.contains("certs-dir"), let flag = Self.replacedByDirectory.first(where: changed.contains) {
      return "--certs-dir cannot be used with --\(flag) (\(origin(of: flag).text)); remove one of them"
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
    if let flag = flags.first(where: { $0.isTime && $0.text(of: self).hasPrefix("-") }) {
      return "--\(flag.name) must not be negative"
    }
    if given.listenAddresses.isEmpty || given.dataDirectory.isEmpty {
      return "--listen-addr and --data-dir must not be empty"
    }
    if given.resolverTTL < .seconds(1) { return "--resolver-ttl must be at least 1s" }
    if proxyFeatures.forwardsIdentity, proxySettings.clientTLS.trustedCAFile.isEmpty {
      return "--forward-identity requires --trusted-ca-file, to verify the clients' certificates"
    }
    return proxyFeatures.fault ?? given.drain.fault ?? clientPorts.fault ?? tls.fault
  }
}
