import EtcdBase
import EtcdConfig
import EtcdJoinSecret
import EtcdTLS
import EtcdTransport

/// The TLS context of a member's client ports; nil if no URL uses TLS, or if they have a `ClientGate`.
package func makeTLS(_ settings: Settings, _ log: Log, isTrial: Bool = false) throws -> TLSContext? {
  if settings.securesClientsWithSecret { return nil }
  var port = PortTLS(
    settings.clientTLS, settings.tls, directory: settings.dataDirectory + "/fixtures/client", isTrial: isTrial)
  if !settings.peerTLS.revocationFile.isEmpty { port.otherPort = settings.otherPort(settings.peerTLS) }
  return try port.clientContext(
    settings.listenClientURLs + settings.listenClientHTTPURLs, metrics: settings.listenMetricsURLs, log)
}

/// Nil unless the join secret secures the client ports. The gate does not require TLS yet.
package func makeClientGate(_ settings: Settings, _ log: Log) throws -> ClientGate? {
  guard settings.securesClientsWithSecret else { return nil }
  let own: TLSSettings = try settings.secretTLS(for: .clientPort(hosts: settings.certificateHosts), log)
  return ClientGate(server: try TLSContext.logged(.server, own, log))
}

private func makePeerGate(_ settings: Settings, _ log: Log, isClosed: Bool) throws -> PeerGate {
  var own: TLSSettings = try settings.secretTLS(for: .peer(hosts: settings.certificateHosts), log)
  let server: TLSContext = try TLSContext.logged(.server, own, log)
  own.protocols = []
  return PeerGate(server: server, client: try TLSContext.logged(.client, own, log), isClosed: isClosed)
}

extension Settings {
  fileprivate func secretTLS(for holder: ClusterSecrets.Holder, _ log: Log) throws -> TLSSettings {
    try tls.check()
    let secrets = try ClusterSecrets(secretFile: join.secretFile, trustedFile: join.trustedSecretFile)
    var own: TLSSettings = try secrets.settings(for: holder)
    tls.apply(to: &own)
    let lacksECDSA: Bool = !own.cipherSuites.isEmpty && !own.cipherSuites.contains { $0.contains("ECDSA") }
    if own.maxVersion == .tls12, lacksECDSA {
      log(
        .warning,
        "no handshake with the join secret's certificates can succeed: add an ECDSA suite to --cipher-suites")
    }
    return own
  }

  /// Nil where it does not matter whether the client port and the peer port share a CA.
  fileprivate func otherPort(_ files: TLSFiles) -> TLSSettings.OtherPort? {
    if peerTLS.trustedCAFile.isEmpty || peerTLS.identifiesPeers { return nil }
    // A witness serves no keys, so it may lack the clients' CA although its cluster shares one.
    let caFile: String = files.trustedCAFile.isEmpty && isWitness ? peerTLS.trustedCAFile : files.trustedCAFile
    return caFile.isEmpty ? nil : TLSSettings.OtherPort(trustedCAFile: caFile, crlFile: files.revocationFile)
  }
}

/// The TLS contexts for connections between members: accepted ones and outgoing ones.
package struct PeerTLS {
  package var server: TLSContext?
  package var client: TLSContext?
  /// Nil unless the join secret secures the peer port. With a gate, the two contexts exist only for `--peer-auto-tls`.
  package var gate: PeerGate?
  package init() {}
}

/// TLS between members, from `--peer-*` or the join secret. As etcd 3.4: embed/etcd.go, configurePeerListeners.
///
/// - Parameter isClosed: the initial state of the gate.
package func makePeerTLS(_ settings: Settings, _ log: Log, isTrial: Bool = false, isClosed: Bool = true) throws
  -> PeerTLS
{
  var result = PeerTLS()
  if settings.securesPeersWithSecret {
    result.gate = try makePeerGate(settings, log, isClosed: isClosed)
    if !settings.peerTLS.isAutomatic { return result }
  }
  for url in settings.listenPeerURLs where !url.scheme.isSecure {
    warnOfIgnoredFiles(settings.peerTLS, url, log)
  }
  let own = (settings.listenPeerURLs + settings.advertisePeerURLs).filter(\.scheme.isSecure)
  let others = (try? InitialCluster(parsing: settings.initialCluster))?.members.values.flatMap { $0 } ?? []
  // With a discovery token, the URLs of the other members are not known yet.
  let mayMeetSecure = settings.discovery.usesToken && !settings.peerTLS.isEmpty
  guard !own.isEmpty || others.contains(where: \.scheme.isSecure) || mayMeetSecure else { return result }
  var port = PortTLS(
    settings.peerTLS, settings.tls, directory: settings.dataDirectory + "/fixtures/peer", isTrial: isTrial)
  port.otherPort = settings.otherPort(settings.clientTLS)
  guard var tls = try port.settings(for: own, forClientsToo: true) else { return result }
  tls.sharedName = settings.join.target?.dnsName ?? ""
  result.server = try TLSContext.logged(.server, tls, log)
  if !settings.peerTLS.outgoingCertificateFile.isEmpty {
    tls.certFile = settings.peerTLS.outgoingCertificateFile
    tls.keyFile = settings.peerTLS.outgoingKeyFile
  }
  // Offer no protocol by ALPN: Go's peer port would accept only h2 or nothing.
  tls.protocols = []
  // With DNS discovery and without a CA file, the certificates of members must contain the domain. As etcd 3.4: embed/config.go,
  // PeerURLsMapAndToken; etcd does this only at the first start.
  if !settings.discovery.domain.isEmpty, tls.trustedCAFile.isEmpty {
    tls.serverName = settings.discovery.domain
  }
  result.client = try TLSContext.logged(.client, tls, log)
  return result
}

private func warnOfIgnoredFiles(_ files: TLSFiles, _ url: EndpointURL, _ log: Log) {
  let scheme = "The scheme of peer url \(url.text) is HTTP while"
  if !files.isEmpty {
    log(.warning, "\(scheme) peer key/cert files are presented. Ignored peer key/cert files.")
  }
  if files.requiresClientCertificate {
    log(
      .warning,
      "\(scheme) client cert auth (--peer-client-cert-auth) is enabled. Ignored client cert auth for this url.")
  }
}

extension [CertificateUse] {
  package init(member settings: Settings) {
    self = []
    if (settings.listenClientURLs + settings.listenClientHTTPURLs + settings.listenMetricsURLs).contains(
      where: \.scheme.isSecure)
    {
      append(CertificateUse(.servingClients, settings.clientTLS.serving, CertificateFlag("--cert-file")))
    }
    let files = settings.peerTLS
    let listens = settings.listenPeerURLs.contains(where: \.scheme.isSecure)
    if listens { append(CertificateUse(.servingPeers, files.serving, CertificateFlag("--peer-cert-file"))) }
    let others = (try? InitialCluster(parsing: settings.initialCluster))?.members.values.flatMap { $0 } ?? []
    if listens || others.contains(where: \.scheme.isSecure) {
      append(CertificateUse(.callingPeers, files.outgoing, files.certificateFlag(prefix: "--peer-")))
    }
  }
}
