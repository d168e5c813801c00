import EtcdBase
import EtcdConfig
import EtcdTLS
import EtcdTransport

/// The TLS context of a member's client ports; nil if no URL uses TLS.
package func makeTLS(_ settings: Settings, _ log: Log, isTrial: Bool = false) throws -> TLSContext? {
  var port = PortTLS(
    settings.clientTLS, settings.tls, directory: settings.dataDirectory + "/fixtures/client", isTrial: isTrial)
  if !settings.peerTLS.revocationFile.isEmpty { port.otherPort = settings.otherPort(settings.peerTLS) }
  return try port.clientContext(
    settings.listenClientURLs + settings.listenClientHTTPURLs, metrics: settings.listenMetricsURLs, log)
}

extension Settings {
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
  package init() {}
}

/// TLS between members, from `--peer-*`. As etcd 3.4: embed/etcd.go, configurePeerListeners.
package func makePeerTLS(_ settings: Settings, _ log: Log, isTrial: Bool = false) throws -> PeerTLS {
  for url in settings.listenPeerURLs where !url.scheme.isSecure {
    warnOfIgnoredFiles(settings.peerTLS, url, log)
  }
  let own = (settings.listenPeerURLs + settings.advertisePeerURLs).filter(\.scheme.isSecure)
  let others = (try? InitialCluster(parsing: settings.initialCluster))?.members.values.flatMap { $0 } ?? []
  // With a discovery token, the URLs of the other members are not known yet.
  let mayMeetSecure = settings.discovery.usesToken && !settings.peerTLS.isEmpty
  guard !own.isEmpty || others.contains(where: \.scheme.isSecure) || mayMeetSecure else { return PeerTLS() }
  var port = PortTLS(
    settings.peerTLS, settings.tls, directory: settings.dataDirectory + "/fixtures/peer", isTrial: isTrial)
  port.otherPort = settings.otherPort(settings.clientTLS)
  guard var tls = try port.settings(for: own, forClientsToo: true) else { return PeerTLS() }
  tls.sharedName = settings.join.target?.dnsName ?? ""
  var result = PeerTLS()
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
