import EtcdBase

/// `etcd --proxy on|readonly`. As etcd 3.4: etcdmain/etcd.go, startProxy.
extension Settings {
  package var proxySettings: ProxySettings {
    var settings: ProxySettings = ProxyCommand.proxy.defaults.given
    settings.initialCluster = initialCluster
    settings.join = join.text
    settings.compatibility.joinTarget = join.target
    settings.discovery = discovery
    if !discovery.domain.isEmpty { settings.recordKind = "server" }
    settings.dataDirectory = dataDirectory + "/proxy"
    settings.hasDirectory = true
    settings.timings = proxyTimings
    settings.timings.hasFailureWait = isSet("proxy-failure-wait")
    settings.timings.hasWriteTimeout = isSet("proxy-write-timeout")
    settings.listenAddresses = listenClientURLs.map(\.text)
    settings.metricsAddresses = listenMetricsURLs.map(\.text)
    settings.clientPorts = clientPorts
    // The directory of a writable proxy starts one even without the flag.
    settings.features.isReadOnly = proxy == "readonly"
    // The real member list would lead clients past a readonly proxy.
    settings.features.advertisesSelf = settings.features.isReadOnly
    settings.compatibility.modeFile = proxy == "readonly" ? .readonly : .writable
    if isSet("max-request-bytes") {
      settings.maxRequestBytes = maxRequestBytes + Limits.Request.grpcOverheadBytes
    }
    // Go's proxy ignores this flag, so files often have its default, which is the address of a member on this machine.
    if isSet("advertise-client-urls"), advertiseClientURLs != Settings.defaults.advertiseClientURLs {
      settings.advertisedURLs = advertiseClientURLs.map(\.text)
    }
    settings.logging = logging
    settings.compatibility.usesSavedPeers =
      !join.isOn && !discovery.usesToken && discovery.domain.isEmpty
      && (!isSet("initial-cluster") || initialCluster.isEmpty)
    settings.compatibility.servesKeys = false
    settings.compatibility.pairFolder = "/clientCerts"
    translateTLS(into: &settings)
    translateLogLines(into: &settings.compatibility.wording)
    return settings
  }

  /// The same flags serve both directions. Without client TLS files, the peer files are used for the members' client ports too.
  private func translateTLS(into settings: inout ProxySettings) {
    let usesPeerFiles: Bool =
      clientTLS.isEmpty && clientTLS.trustedCAFile.isEmpty && clientTLS.outgoingCertificateFile.isEmpty
    settings.tls = tls
    if (listenClientURLs + listenMetricsURLs).contains(where: \.scheme.isSecure) {
      settings.clientTLS = clientTLS
    }
    // Otherwise the files may be meant only for the proxy's own port, or only for the peer ports.
    let verifiesMembers: Bool = !clientTLS.trustedCAFile.isEmpty && settings.clientTLS == TLSFiles()
    settings.toleratesPlainMembers = !verifiesMembers && clientTLS.outgoingCertificateFile.isEmpty
    settings.memberTLS = (usesPeerFiles ? peerTLS : clientTLS).outgoingFiles
    settings.skipsVerification = clientTLS.isAutomatic && !verifiesMembers
    settings.peerTLS = peerTLS.outgoingFiles
    settings.peerTLS.isAutomatic = peerTLS.isAutomatic && peerTLS.trustedCAFile.isEmpty
    settings.peerTLS.revocationFile = peerTLS.revocationFile
    let peerFlag = peerTLS.certificateFlag(prefix: "--peer-")
    settings.compatibility.wording.peerCertificate = peerFlag
    settings.compatibility.wording.memberCertificate =
      usesPeerFiles ? peerFlag : clientTLS.certificateFlag(prefix: "--")
  }

  private func translateLogLines(into wording: inout ProxyWording) {
    let mode = proxy == "readonly" ? "readonly" : "on"
    let isZap = logging.format == .zap
    wording.portsPackage = "embed"
    wording.logsFailure = true
    wording.linesAtLaunch = [
      isZap
        ? ConfigNote(level: .info, message: "v2 API proxy starting", fields: [LogField("mode", mode)])
        : ConfigNote(level: .notice, message: "proxy: \(mode) for the v2 API, the v3 API and its JSON form")
    ]
    let started: String = "v2 proxy started listening on client requests"
    wording.linesAtStart = listenClientURLs.map {
      ConfigNote(
        level: .info, message: isZap ? started : "\(started) on \(goQuoted($0.text))",
        fields: isZap ? [LogField("host", $0.text)] : [])
    }
  }
}

extension ProxySettings {
  /// `etcd proxy` needs a flag that names the cluster, so `--print-config` lists the peers that the proxy has saved.
  func withSavedPeers(_ input: ConfigInput) -> ProxySettings {
    guard compatibility.usesSavedPeers, let saved = try? input.readFile(dataDirectory + "/cluster").get(),
      let peers = (try? JSONValue(parsing: saved))?["PeerURLs"]?.array?.compactMap(\.string), !peers.isEmpty
    else { return self }
    var settings: ProxySettings = self
    settings.initialCluster = peers.enumerated().map { "peer\($0 + 1)=\($1)" }.joined(separator: ",")
    return settings
  }
}
