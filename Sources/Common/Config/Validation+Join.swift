import EtcdBase

extension JoinSettings {
  /// The flags that depend on `--join`. Without it, their variables and keys may have any value, because start scripts use names such as
  /// `ETCD_CLUSTER_SIZE` for their own purposes.
  static let memberFlags: [String] = ["cluster-size", "join-bootstrap", "join-replace-after"]

  static func noteOfUnused(_ flag: String) -> ConfigNote {
    ConfigNote(level: .warning, package: "etcdmain", message: "--\(flag) has no effect without --join")
  }
}

extension ConfigReader {
  /// Checks the settings of `--join`, and derives those that differ between machines from the host.
  mutating func prepareJoin() throws(ConfigFailure) {
    let memberFlags = JoinSettings.memberFlags.filter {
      isSet($0) || settings.origins[$0] == .flag
    }
    guard settings.join.isOn else {
      for flag in memberFlags {
        guard settings.origins[flag] != .flag else { throw .verifying("--\(flag) needs --join") }
        notes.append(JoinSettings.noteOfUnused(flag))
      }
      return
    }
    let rivals = [
      "initial-cluster", "initial-cluster-state", "discovery", "discovery-srv", "discovery-srv-name",
      "discovery-token", "witness",
    ]
    if let rival = rivals.first(where: isSet) {
      throw .verifying("--join cannot be used with --\(rival): remove one of them")
    }
    derive("initial-cluster", from: "--join") { $0.initialCluster = "" }
    if !isSet("proxy-refresh-interval") {
      derive("proxy-refresh-interval", from: "--join") {
        $0.proxyTimings.refreshInterval = Limits.Upstream.joinRefreshInterval
      }
    }
    guard settings.proxy == "off" else {
      for flag in memberFlags { note(.warning, "etcdmain", "--\(flag) has no effect on a proxy") }
      settings.join.target = try JoinTarget(
        parsing: settings.join.text, isSecure: settings.peerTLS != Settings.defaults.peerTLS)
      return
    }
    deriveName()
    try deriveURLs(
      "listen-peer-urls", \.listenPeerURLs, "initial-advertise-peer-urls", \.advertisePeerURLs, settings.peerTLS
    )
    try deriveURLs(
      "listen-client-urls", \.listenClientURLs, "advertise-client-urls", \.advertiseClientURLs,
      settings.clientTLS)
    guard let own = settings.advertisePeerURLs.first, let port = own.portNumber, !own.scheme.isUnix else {
      throw .verifying("--join needs a peer URL with http or https and a port")
    }
    settings.join.target = try JoinTarget(
      parsing: settings.join.text, port: port, isSecure: own.scheme.isSecure)
    try checkJoinOfMember()
  }

  /// A configuration file may list every key with its default.
  private func isSet(_ flag: String) -> Bool {
    !["", Settings.defaults.text(ofFlag: flag)].contains(settings.text(ofFlag: flag))
  }

  private mutating func derive(_ flag: String, from source: String, _ change: (inout Settings) -> Void) {
    change(&settings)
    settings.origins[flag] = .derived(source)
  }

  private mutating func deriveName() {
    guard settings.origins["name"] == nil || settings.name.isEmpty, let host = input.hostName() else { return }
    // The data must still be found after the host name has changed.
    if settings.dataDirectory.isEmpty {
      derive("data-dir", from: "--join") { $0.dataDirectory = "default.etcd" }
    }
    derive("name", from: "the host name") { $0.name = host }
  }

  private mutating func deriveURLs(
    _ listenFlag: String, _ listen: WritableKeyPath<Settings, [EndpointURL]>, _ advertiseFlag: String,
    _ advertise: WritableKeyPath<Settings, [EndpointURL]>, _ tls: TLSFiles
  ) throws(ConfigFailure) {
    let isAdvertised = settings.origins[advertiseFlag] != nil && !settings[keyPath: advertise].isEmpty
    if settings.origins[listenFlag] == nil,
      let model = settings[keyPath: isAdvertised ? advertise : listen].first
    {
      let scheme: EndpointURL.Scheme =
        isAdvertised ? model.scheme : tls.isEmpty && !tls.isAutomatic ? .http : .https
      derive(listenFlag, from: "--join") {
        $0[keyPath: listen] = [EndpointURL(scheme: scheme, host: "0.0.0.0", port: model.port)]
      }
    }
    let bound = settings[keyPath: listen].filter { !$0.scheme.isUnix }
    guard !isAdvertised,
      let url = bound.first(where: { !["localhost", "127.0.0.1", "::1"].contains($0.host) }) ?? bound.first
    else { return }
    guard let host = ["0.0.0.0", "::"].contains(url.host) ? input.hostAddress() : url.host else {
      throw .verifying("--join cannot tell which address of this host to advertise: set --\(advertiseFlag)")
    }
    derive(advertiseFlag, from: "the host's address") {
      $0[keyPath: advertise] = [EndpointURL(scheme: url.scheme, host: host, port: url.port)]
    }
  }

  private func checkJoinOfMember() throws(ConfigFailure) {
    guard (1...Limits.Join.voters).contains(settings.join.clusterSize) else {
      throw .verifying("--cluster-size must be a number from 1 to \(Limits.Join.voters)")
    }
    guard ["auto", "manual"].contains(settings.join.bootstrap) else {
      throw .verifying("--join-bootstrap must be auto or manual")
    }
    guard settings.join.replaceAfter >= Limits.Join.goneTime else {
      throw .verifying(
        "--join-replace-after must be at least \(GoDuration.text(Limits.Join.goneTime)), and should be longer than a reboot"
      )
    }
    guard settings.maxLearners > 0 else {
      throw .verifying("--join adds members as learners, so --max-learners must be at least 1")
    }
    let verifiesPeers =
      !settings.peerTLS.isEmpty && !settings.peerTLS.trustedCAFile.isEmpty
      && settings.peerTLS.requiresClientCertificate
      && (settings.listenPeerURLs + settings.advertisePeerURLs).allSatisfy(\.scheme.isSecure)
    guard verifiesPeers || !settings.join.secretFile.isEmpty else {
      throw .verifying(
        "--join needs --join-secret-file, or https peer URLs with --peer-cert-file, --peer-key-file, --peer-trusted-ca-file and "
          + "--peer-client-cert-auth")
    }
  }
}
