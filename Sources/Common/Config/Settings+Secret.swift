import EtcdBase

/// What the join secret secures. A port for which the operator sets certificates or a CA trusts only those.
extension Settings {
  private var isMemberWithSecret: Bool { !join.secretFile.isEmpty && proxy == "off" }

  /// `--peer-auto-tls` does not prevent it, because its certificates prove nothing.
  package var securesPeersWithSecret: Bool {
    isMemberWithSecret && peerTLS.isEmpty && peerTLS.trustedCAFile.isEmpty
      && peerTLS.outgoingCertificateFile.isEmpty
  }

  package var securesClientsWithSecret: Bool {
    isMemberWithSecret && clientTLS.isEmpty && clientTLS.trustedCAFile.isEmpty && !clientTLS.isAutomatic
  }

  /// A new cluster that this member leads gets authentication, and requires TLS of its clients.
  package var bootstrapsSecured: Bool {
    let lists: [(flag: String, urls: [EndpointURL])] = [
      ("listen-client-urls", listenClientURLs), ("listen-client-http-urls", listenClientHTTPURLs),
      ("advertise-client-urls", advertiseClientURLs),
    ]
    let given: [EndpointURL] = lists.filter { isGiven($0.flag) }.flatMap(\.urls)
    // Beside a plain URL, a secure one would otherwise give full access to anyone who can speak TLS.
    let asksForPlainText: Bool = !given.isEmpty && !given.contains(where: \.scheme.isSecure)
    return securesClientsWithSecret && !isWitness && !asksForPlainText
  }

  /// The hosts for the certificates that a member makes from the secret.
  package var certificateHosts: [String] {
    let urls: [EndpointURL] =
      advertiseClientURLs + advertisePeerURLs + listenClientURLs + listenClientHTTPURLs + listenPeerURLs
      + listenMetricsURLs
    return join.extraHosts + urls.filter { !$0.scheme.isUnix }.map(\.host)
      + [join.target?.dnsName ?? "", discovery.domain].filter { !$0.isEmpty } + join.machineHosts
  }

  private func isGiven(_ flag: String) -> Bool {
    switch origins[flag] ?? .byDefault {
    case .flag, .environment, .file: true
    case .byDefault, .derived: false
    }
  }
}

extension ConfigReader {
  /// Checks the settings that depend on the secret, and collects this machine's hosts.
  mutating func prepareSecret() throws(ConfigFailure) {
    let given: [String] = ["join-secret-file", "trusted-secret-file", "extra-hosts"].filter {
      !settings.text(ofFlag: $0).isEmpty
    }
    if given.isEmpty { return }
    guard settings.proxy == "off" else {
      for flag in given { note(.warning, "etcdmain", "--\(flag) has no effect on a proxy") }
      return
    }
    guard !settings.join.secretFile.isEmpty else {
      // Start scripts may use ETCD_EXTRA_HOSTS for their own purposes.
      if given == ["extra-hosts"], settings.origins["extra-hosts"] != .flag {
        return note(.warning, "etcdmain", "--extra-hosts has no effect without --join-secret-file")
      }
      throw .verifying("--\(given[0]) needs --join-secret-file")
    }
    if let host = settings.join.extraHosts.first(where: { certificateHost($0) == nil }) {
      throw .verifying(
        "--extra-hosts: \(goQuoted(host)) is not a host name or IP address that clients can dial. Give it without a scheme or port"
      )
    }
    let isUsed: Bool = settings.securesClientsWithSecret || settings.securesPeersWithSecret
    if !isUsed, given.contains("extra-hosts") {
      note(
        .warning, "etcdmain", "--extra-hosts has no effect, because both ports have certificates of their own")
    }
    settings.join.machineHosts = (input.hostName().map { [$0] } ?? []) + input.hostAddresses()
  }
}
