import EtcdBase

/// Security settings that were read, but have nothing to act on. Each is refused only if the result is weaker than what was asked for, so
/// a port without TLS may stand beside one with TLS.
extension Restriction {
  /// For a member or a witness.
  static func requireEffect(ofMember settings: Settings) throws(ConfigFailure) {
    let clients = Port(
      files: settings.clientTLS, urls: settings.listenClientURLs + settings.listenClientHTTPURLs,
      remedy: "Write https:// in --listen-client-urls and --advertise-client-urls",
      hasOtherUse: settings.listenMetricsURLs.contains(where: \.scheme.isSecure))
    // While a cluster changes to TLS, a member may need its files only to call the others.
    let listed: [String: [EndpointURL]] =
      ((try? InitialCluster(parsing: settings.initialCluster))?.members ?? [:])
      .filter { $0.key != settings.name }
    let peers = Port(
      files: settings.peerTLS, isPeerPort: true, urls: settings.listenPeerURLs,
      remedy: "Write https:// in --listen-peer-urls and in the member's advertised peer URLs",
      hasOtherUse: listed.values.joined().contains(where: \.scheme.isSecure))
    try refuse(
      clients.fault ?? peers.fault ?? fault(ofDiscovery: settings.discovery) ?? fault(ofTokens: settings))
  }

  /// For `etcd --proxy`, whose key pairs and CAs serve in both directions.
  static func requireEffect(ofHTTPProxy settings: Settings) throws(ConfigFailure) {
    let proxy: ProxySettings = settings.proxySettings
    let hasSeparatePairs: Bool =
      !settings.clientTLS.isEmpty && !settings.clientTLS.outgoingCertificateFile.isEmpty
    let clients = Port(
      files: settings.clientTLS, urls: settings.listenClientURLs,
      remedy: "Write https:// in --listen-client-urls",
      hasOtherUse: !hasSeparatePairs || settings.listenMetricsURLs.contains(where: \.scheme.isSecure))
    try refuse(clients.fault ?? fault(ofPeers: proxy) ?? fault(ofDiscovery: proxy.discovery))
  }

  /// For `etcd proxy`, the gRPC proxy and the gateway.
  static func requireEffect(of line: ProxyCommandLine) throws(ConfigFailure) {
    let proxy: ProxySettings = line.proxySettings
    let hasDirectory: Bool = !line.certificateDirectory.isEmpty
    let files: TLSFiles = hasDirectory ? proxy.clientTLS : line.given.clientTLS
    let hasPair: Bool = !files.isEmpty || files.isAutomatic
    let clients = Port(
      files: files, urls: try proxy.listenURLs(),
      remedy: hasPair
        ? "Remove http:// from --listen-addr" : "Set --cert-file, --key-file and --trusted-ca-file",
      hasOtherUse: try proxy.metricsURLs().contains(where: \.scheme.isSecure) || hasDirectory)
    let members: String? = proxy.isTCP ? fault(ofTCPProxy: line) : fault(ofEndpoints: proxy)
    try refuse(
      clients.fault ?? members ?? fault(ofPeers: proxy) ?? fault(ofDiscovery: proxy.discovery)
        ?? fault(ofMirror: proxy))
    // Go's commands are documented to terminate TLS.
    guard line.command.name == "proxy", let url = proxy.openings.first?.url else { return }
    throw .bare(
      "anyone who reaches \(url.authority) would use the members with the proxy's --cert. To require client certificates, set "
        + (url.scheme.isSecure ? "--trusted-ca-file" : "--cert-file, --key-file and --trusted-ca-file")
        + ". If the port is meant to be open, write it as \(url.text) in --listen-addr")
  }

  private static func refuse(_ fault: String?) throws(ConfigFailure) { if let fault { throw .bare(fault) } }

  /// The client ports or the peer ports of a server.
  private struct Port {
    let files: TLSFiles
    var isPeerPort: Bool = false
    let urls: [EndpointURL]
    /// How to turn on TLS.
    let remedy: String
    /// The key pair and the CA have an effect even if none of `urls` uses TLS.
    let hasOtherUse: Bool

    var fault: String? {
      let prefix: String = isPeerPort ? "--peer-" : "--"
      let role: String = isPeerPort ? "--peer-" : "--client-"
      let checks: [String] = Restriction.given([
        prefix + "client-cert-auth": files.requiresClientCertificate,
        role + "cert-allowed-hostname": !files.allowedHostnames.isEmpty,
        role + "cert-allowed-cn": !files.allowedCommonNames.isEmpty,
        role + "crl-file": !files.revocationFile.isEmpty,
      ])
      let identity: [String] = Restriction.given([
        prefix + "cert-file": !files.certificateFile.isEmpty, prefix + "key-file": !files.keyFile.isEmpty,
        prefix + "trusted-ca-file": !files.trustedCAFile.isEmpty, prefix + "auto-tls": files.isAutomatic,
        prefix + "client-cert-file": !files.outgoingCertificateFile.isEmpty,
      ])
      let unused: [String] = (hasOtherUse ? [] : identity) + checks
      if !urls.isEmpty, !urls.contains(where: \.scheme.isSecure), !unused.isEmpty {
        return "\(unused.joined(separator: ", ")) cannot apply, because \(urls.text) does not use TLS. "
          + "\(remedy), or remove \(unused.count == 1 ? "that setting" : "these settings")"
      }
      guard files.trustedCAFile.isEmpty, let check = checks.first else { return nil }
      let outcome: String =
        files.requiresClientCertificate
        ? "would accept a certificate from any of the system's CAs" : "would check nothing"
      return "\(check) \(outcome). Set \(prefix)trusted-ca-file to the CA that issues the certificates"
    }
  }

  private static func given(_ flags: KeyValuePairs<String, Bool>) -> [String] {
    flags.filter(\.value).map(\.key)
  }

  private static func isPlain(_ endpoint: String) -> Bool { endpoint.lowercased().hasPrefix("http://") }

  private static func fault(ofEndpoints proxy: ProxySettings) -> String? {
    // For `--certs-dir`, the issuer of its certificate decides.
    guard !proxy.endpoints.isEmpty, proxy.features.certificate == .flags else { return nil }
    if proxy.peerTLS != TLSFiles(), !proxy.callsWithTLS,
      !proxy.endpoints.contains(where: { $0.hasPrefix("https:") })
    {
      return
        "the --peer-* settings cannot apply, because --endpoints names client ports. Use --cacert, --cert and --key"
    }
    let flags: [String] = given([
      "--cacert": !proxy.memberTLS.trustedCAFile.isEmpty, "--cert": !proxy.memberTLS.certificateFile.isEmpty,
      "--key": !proxy.memberTLS.keyFile.isEmpty, "--require-tls": proxy.requiresTLS,
    ])
    guard !flags.isEmpty, proxy.endpoints.allSatisfy(isPlain) else { return nil }
    return "\(flags.joined(separator: ", ")) cannot apply, because all of --endpoints begin with http://. "
      + "Write https://, or remove the TLS settings"
  }

  /// TLS ends at the members, so a CA verifies only those that SRV records name. Beside `--cert` it is harmless, whereas alone it
  /// suggests that the proxy checks someone.
  private static func fault(ofTCPProxy line: ProxyCommandLine) -> String? {
    guard !line.given.memberTLS.trustedCAFile.isEmpty else { return nil }
    let flag: String = line.command.name == "gateway" ? "--trusted-ca-file" : "--cacert"
    if line.older.insecureDiscovery {
      return "\(flag) cannot apply with --insecure-discovery. Remove one of them"
    }
    guard line.discovery.domain.isEmpty, line.given.memberTLS.isEmpty else { return nil }
    return
      "\(flag) cannot apply, because a TCP proxy verifies only the members that --discovery-srv finds, and never a client. Remove it"
  }

  private static func fault(ofPeers proxy: ProxySettings) -> String? {
    let listed: [EndpointURL] = proxy.listedPeers
    // `etcd --proxy` may have its peer files only for the members' client ports.
    let isUnused: Bool = ![TLSFiles(), proxy.memberTLS].contains(proxy.peerTLS.outgoingFiles)
    guard isUnused, !listed.isEmpty, !listed.contains(where: \.scheme.isSecure) else { return nil }
    return
      "the --peer-* settings cannot apply, because \(listed.text) does not use TLS. Write https://, or remove them"
  }

  private static func fault(ofDiscovery discovery: DiscoverySettings) -> String? {
    let registry: RegistrySettings = discovery.registry
    let flags: [String] = given([
      "--discovery-cacert": !registry.trustedCAFile.isEmpty,
      "--discovery-cert": !registry.certificateFile.isEmpty,
      "--discovery-key": !registry.keyFile.isEmpty,
    ])
    let credentials: [String] = given([
      "--discovery-user": !registry.user.isEmpty, "--discovery-password": !registry.password.isEmpty,
    ])
    guard let first = registry.endpoints.first else {
      guard discovery.isOn, let flag = (flags + credentials).first else { return nil }
      return "\(flag) applies only to --discovery-endpoints. Remove it"
        + (discovery.url.isEmpty ? "" : ". To verify --discovery with a CA of your own, set SSL_CERT_FILE")
    }
    if credentials.count == 1, !registry.user.contains(":") {
      return "--discovery-user and --discovery-password must be given together"
    }
    guard isPlain(first),
      let flag = flags.first ?? (registry.isInsecure ? nil : "--discovery-insecure-transport=false")
    else { return nil }
    return
      "\(flag) cannot apply, because --discovery-endpoints begins with http://. Write https://, or remove it"
  }

  private static func fault(ofMirror proxy: ProxySettings) -> String? {
    guard !proxy.features.mirror.user.isEmpty, !proxy.features.mirror.isOn else { return nil }
    return "--mirror-user applies only to --mirror. Set that too, or remove it"
  }

  private static func fault(ofTokens settings: Settings) -> String? {
    guard case .signed(let options) = settings.authTokenType else {
      let names: [String] = commaSeparated(settings.authToken).dropFirst().compactMap {
        $0.cut(at: "=")?.before
      }
      return names.first { JWTOptions.names.contains($0) }.map {
        "the option \($0) of --auth-token applies only to the type jwt. Begin the value with \"jwt,\", or remove the option"
      }
    }
    for name in options.unknown {
      let meant: String = didYouMean(name, JWTOptions.names)
      if !meant.isEmpty { return "--auth-token has the unknown option \(name)\(meant)" }
    }
    let ttl: TimeSpan = settings.authTokenTTL
    guard ttl != Settings.defaults.authTokenTTL, ttl > .zero, ttl < options.ttl else { return nil }
    return
      "--auth-token-ttl applies only to simple tokens. Remove it, and set ttl=\(GoDuration.text(ttl)) in --auth-token"
  }
}

extension ProxySettings {
  /// The listen addresses at which anyone on the network could act with the proxy's client certificate. One that is written as a URL is
  /// not among them, because the operator has then chosen the kind of port.
  var openings: [(index: Int, url: EndpointURL)] {
    guard !memberTLS.isEmpty, !isTCP else { return [] }
    return ((try? listenURLs()) ?? []).enumerated().filter { index, url in
      let isLoopback: Bool =
        ["localhost", "::1"].contains(url.host) || url.hasAddress && url.host.hasPrefix("127.")
      let checksClients: Bool = url.scheme.isSecure && (!clientTLS.trustedCAFile.isEmpty || features.hasTenants)
      return !listenAddresses[index].contains("://") && !isLoopback && !checksClients
    }.map { ($0.offset, $0.element) }
  }

  /// The peer URLs that `--initial-cluster` or `--join` spells out.
  package var listedPeers: [EndpointURL] {
    if case .urls(let urls)? = try? joinTarget() { return urls }
    guard !compatibility.usesSavedPeers, let cluster = try? InitialCluster(parsing: initialCluster) else {
      return []
    }
    return cluster.members.values.joined().sorted()
  }
}
