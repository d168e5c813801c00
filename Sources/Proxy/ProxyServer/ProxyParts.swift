// Derives the settings of a proxy's three parts: how it finds its members, how it calls them, and how it treats requests.

import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdPipeline
import EtcdSettings
import EtcdTLS
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream

extension ProxySettings {
  /// Nil without `--discovery-srv`.
  var records: RecordSource? {
    discovery.domain.isEmpty
      ? nil : RecordSource(discovery, takesEitherKind: recordKind == "auto", needsTLS: ignoresPlainMembers)
  }

  /// With a certificate from the join secret, such a member is called with TLS instead.
  fileprivate var ignoresPlainMembers: Bool { callsWithTLS && !features.certificate.isFromSecret }
}

extension ClusterSource {
  init(_ settings: ProxySettings, usesServerRecords: Bool, ownURLs: [EndpointURL], standby: StandbyTLS?) throws
  {
    self.init(try Self.seeds(settings, usesServerRecords: usesServerRecords))
    let compatibility = settings.compatibility
    let hasMirror = settings.features.mirror.isOn
    if hasMirror || settings.hasDirectory || namesPeers && settings.join.isEmpty {
      directory = settings.dataDirectory
    }
    savesPeers = directory != nil && namesPeers
    isDefault = compatibility.usesSavedPeers
    refreshInterval = settings.timings.refreshInterval
    self.ownURLs = ownURLs
    extendsSeeds = !compatibility.syncsEndpoints
    startsWithoutEndpoints = hasMirror
    prefersTLS = settings.callsWithTLS && !settings.isTCP
    ignoresPlainRecords = settings.ignoresPlainMembers
    if settings.features.certificate == .issued { forcesTLS = { true } }
    if let standby, let clients = standby.clients {
      forcesTLS = standby.membersHaveSecret
      clientGate = clients.gate
    }
    toleratesPlainMembers = settings.toleratesPlainMembers
    ignoresPlainPeers =
      settings.peerTLS != TLSFiles() && !compatibility.usesSavedPeers
      && settings.listedPeers.allSatisfy(\.scheme.isSecure)
    followsRecordWeights = settings.isTCP
    modeFile = compatibility.modeFile
  }

  private static func seeds(_ settings: ProxySettings, usesServerRecords: Bool) throws -> Seeds {
    if let target = try settings.joinTarget() { return .query(.join(target, proxy: settings.discovery.proxy)) }
    if settings.discovery.usesToken { return .query(.token(settings.discovery)) }
    if let records = settings.records {
      if usesServerRecords { return .query(.peerRecords(records)) }
      if settings.features.certificate == .issued { return .query(.clientRecords(records, tls: nil)) }
      // Without --tcp, each connection verifies its member, so the proxy can start while all of them are down.
      let checks: Bool =
        settings.compatibility.checksRecords
        ?? (settings.isTCP && (settings.requiresTLS || !settings.memberTLS.trustedCAFile.isEmpty))
      var tls: TLSSettings = settings.memberTLS.outgoing.discovered(in: records.domain)
      tls.insecureSkipVerify = settings.skipsVerification
      return .query(.clientRecords(records, tls: checks ? tls : nil))
    }
    if !settings.initialCluster.isEmpty || settings.compatibility.usesSavedPeers {
      return .peers(settings.initialCluster)
    }
    return .endpoints(settings.isTCP ? try settings.endpoints.map(hostAndPort) : settings.endpoints)
  }

  private static func hostAndPort(_ text: String) throws -> String {
    guard let (_, port) = splitHostPort(authority(ofEndpoint: text)), UInt16(port) != nil else {
      throw ProxyFailure("error parsing endpoint \(goQuoted(text))")
    }
    return authority(ofEndpoint: text)
  }
}

extension UpstreamSettings {
  init(_ settings: ProxySettings, _ source: ClusterSource, standby: StandbyTLS?) {
    let given = settings.timings
    let features = settings.features
    self.init(
      failureWait: given.failureWait,
      dialTimeout: given.dialTimeout > .zero ? given.dialTimeout : .seconds(3_600),
      settings.compatibility.wording.style ?? (settings.isTCP ? .gateway : .httpProxy))
    weights = features.preference.weights
    prefersNearest = features.preference.prefersNearest
    if settings.isTCP {
      passThrough(settings)
    } else if features.handlesCalls {
      share(settings)
    } else {
      // Without a list from the peer ports, only gRPC's health check tells learners from voters.
      probesPage = source.namesPeers
      timings.busyInterval = Limits.Upstream.idleProbeInterval
      timings.silenceLimit = Limits.Upstream.silenceLimit
    }
    if given.hasFailureWait { timings.failureWait = given.failureWait }
    if !settings.isTCP { setTimeouts(given) }
    setTLS(settings, source)
    if settings.features.certificate == .issued { verifyMembers(settings) }
    if let own = standby?.clients?.upstream { endpointTLS = own }
    if let own = standby?.peers { peerTLS = own }
  }

  private mutating func passThrough(_ settings: ProxySettings) {
    timings.failureWait = Limits.Gateway.outageCheckInterval
    timings.outageWait = Limits.Gateway.outageCheckInterval
    if !settings.timings.hasDialTimeout { dialTimeout = Limits.Gateway.dialTimeout }
    passesTLSThrough = true
    sendsProxyProtocol = settings.sendsProxyProtocol
  }

  /// A call that clients share must never wait for an unreachable member, or lead back to the proxy.
  private mutating func share(_ settings: ProxySettings) {
    let hasMirror: Bool = settings.features.mirror.isOn
    timings.failureWait = hasMirror ? Limits.Mirror.failureWait : Limits.GRPCProxy.failureWait
    confirmsByReads = hasMirror
    if hasMirror { timings.idleInterval = Limits.Upstream.mirrorProbeInterval }
    connectWait = .forProxy
    keepalive = Keepalive(interval: Limits.Client.pingInterval, timeout: .seconds(20), onlyWithStreams: true)
    if !settings.compatibility.sharesDialTimeout { sharedDialTimeout = Limits.Client.connectTimeout }
    if !settings.timings.hasWriteTimeout { sharedWriteTimeout = .zero }
  }

  private mutating func setTimeouts(_ given: ProxyTimings) {
    writeTimeout = given.writeTimeout
    readTimeout = given.readTimeout
    keepalive = Keepalive(
      interval: given.pingInterval > .zero
        ? max(given.pingInterval, Limits.Client.pingInterval) : keepalive.interval,
      timeout: given.pingTimeout > .zero ? given.pingTimeout : keepalive.timeout,
      onlyWithStreams: !given.pingsIdleMembers)
  }

  private mutating func setTLS(_ settings: ProxySettings, _ source: ClusterSource) {
    func outgoing(_ files: TLSFiles, trustsAll: Bool) -> TLSSettings {
      var tls: TLSSettings = files.outgoing
      tls.insecureSkipVerify = trustsAll
      tls.crlFile = files.revocationFile
      if settings.compatibility.limitsMemberCiphers { tls.cipherSuites = settings.tls.cipherSuites }
      tls.sharedName = (try? settings.joinTarget())?.dnsName ?? ""
      return tls
    }
    certificateCheck = settings.compatibility.certificateCheck
    // The probes of a TCP proxy send nothing secret, and its clients verify the member themselves.
    endpointTLS = outgoing(settings.memberTLS, trustsAll: settings.skipsVerification || settings.isTCP)
    // Members take a common name for a user. Calls that clients share are marked as anonymous only by a proxy that needs one.
    endpointTLS.requiresEmptyCN = settings.features.handlesCalls && !settings.features.needsListing
    if case .query(.clientRecords(let records, _)) = source.seeds, !settings.isTCP,
      settings.compatibility.checksRecords != false
    {
      endpointTLS = endpointTLS.discovered(in: records.domain)
    }
    peerTLS = outgoing(settings.peerTLS, trustsAll: settings.peerTLS.isAutomatic)
    // As between members: without a CA of their own, peers' certificates must name the domain.
    if peerTLS.trustedCAFile.isEmpty { peerTLS.serverName = settings.discovery.domain }
  }

  /// Other proxies have certificates from the same CA, for hosts that DNS or a peer port could name. So only the operator's own
  /// endpoints may be anything but a member. That makes a list from a peer port a mere hint, which needs no verification.
  private mutating func verifyMembers(_ settings: ProxySettings) {
    endpointTLS.insecureSkipVerify = false
    endpointTLS.acceptMemberName(only: settings.endpoints.isEmpty)
    if peerTLS.trustedCAFile.isEmpty { peerTLS.insecureSkipVerify = true }
  }
}

extension PipelineSettings {
  init(_ settings: ProxySettings, listening: [EndpointURL]) {
    self.init()
    let compatibility: ProxyCompatibility = settings.compatibility
    let requestBytes: Int =
      settings.maxRequestBytes > 0 ? settings.maxRequestBytes : Limits.HTTPProxy.messageBytes
    let registers: Bool = !settings.resolverPrefix.isEmpty
    features = settings.features
    limits = MessageLimits(
      grpcRequest: compatibility.grpcRequestBytes ?? requestBytes, jsonRequest: requestBytes,
      reply: settings.maxResponseBytes > 0 ? settings.maxResponseBytes : Limits.Client.receiveBytes)
    access = AccessControl(settings.clientPorts)
    advertised = AdvertisedURLs(
      address: compatibility.listedAddress ?? (registers ? settings.advertisedURLs[0] : ""),
      configured: settings.advertisedURLs,
      listening: listening)
    if registers { registration = (settings.resolverPrefix, Int(settings.resolverTTL.seconds)) }
    hasConsole = settings.clientPorts.enableConsole
    mirrorDirectory = settings.dataDirectory + "/mirror"
    forwardsPages = settings.forwardsPages
    hasProfiles = settings.servesProfiles
    servesKeys = compatibility.servesKeys
  }
}
