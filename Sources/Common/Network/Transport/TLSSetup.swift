import EtcdBase
import EtcdConfig
import EtcdTLS

/// The TLS context of the client ports, from the configured files or a generated pair; nil if no URL uses TLS. As etcd 3.4:
/// embed/etcd.go, configureClientListeners.
///
/// - Parameter directory: the directory of a generated pair; nil for the member's default.
package func makeTLS(_ settings: Settings, _ log: Log, automaticIn directory: String? = nil) throws
  -> TLSContext?
{
  let urls = (settings.listenClientURLs + settings.listenClientHTTPURLs + settings.listenMetricsURLs)
    .filter(\.scheme.isSecure)
  guard let first = urls.first else { return nil }
  if settings.clientTLS.isEmpty, !settings.clientTLS.isAutomatic, settings.listenMetricsURLs.contains(first) {
    throw TLSSetupFailure(
      "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url \(first.text)")
  }
  var tls = try pair(of: settings.clientTLS, "client", urls, settings, automaticIn: directory)
  if settings.tlsMinVersion == "TLS1.3" { tls.minVersion = .tls13 }
  if settings.tlsMaxVersion == "TLS1.2" { tls.maxVersion = .tls12 }
  if tls.minVersion == .tls13, tls.maxVersion == .tls12 {
    throw TLSSetupFailure(
      "--tls-min-version=TLS1.3 and --tls-max-version=TLS1.2 leave no version to speak")
  }
  return try context(.server, tls, log)
}

/// The TLS contexts for connections between members: accepted ones and outgoing ones.
package struct PeerTLS {
  package var server: TLSContext?
  package var client: TLSContext?
  package init() {}
}

/// TLS between members, from `--peer-*`. As etcd 3.4: embed/etcd.go, configurePeerListeners.
package func makePeerTLS(_ settings: Settings, _ log: Log) throws -> PeerTLS {
  for url in settings.listenPeerURLs where !url.scheme.isSecure {
    warnOfIgnoredFiles(settings.peerTLS, url, log)
  }
  let own = (settings.listenPeerURLs + settings.advertisePeerURLs).filter(\.scheme.isSecure)
  let others = (try? InitialCluster(parsing: settings.initialCluster))?.members.values.flatMap { $0 } ?? []
  // With a discovery token, the URLs of the other members are not known yet.
  let mayMeetSecure = settings.usesToken && !settings.peerTLS.isEmpty
  guard !own.isEmpty || others.contains(where: \.scheme.isSecure) || mayMeetSecure else { return PeerTLS() }
  var tls = try pair(of: settings.peerTLS, "peer", own, settings)
  tls.sharedName = settings.join.target?.dnsName ?? ""
  var result = PeerTLS()
  result.server = try context(.server, tls, log)
  if !settings.peerTLS.outgoingCertificateFile.isEmpty {
    tls.certFile = settings.peerTLS.outgoingCertificateFile
    tls.keyFile = settings.peerTLS.outgoingKeyFile
  }
  // Offer no protocol by ALPN: Go's peer port would accept only h2 or nothing.
  tls.protocols = []
  // With DNS discovery and without a CA file, the certificates of members must contain the domain. As etcd 3.4: embed/config.go,
  // PeerURLsMapAndToken; etcd does this only at the first start.
  if !settings.discoveryDomain.isEmpty, tls.trustedCAFile.isEmpty { tls.serverName = settings.discoveryDomain }
  result.client = try context(.client, tls, log)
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

/// The TLS settings of the client or peer ports, with the configured pair or one generated for the hosts of `urls`.
private func pair(
  of files: TLSFiles, _ side: String, _ urls: [EndpointURL], _ settings: Settings,
  automaticIn directory: String? = nil
) throws -> TLSSettings {
  var tls = TLSSettings()
  if files.isAutomatic, files.isEmpty {
    tls = try SelfSigned.settings(
      in: directory ?? settings.dataDirectory + "/fixtures/\(side)", hosts: urls.map(\.host),
      forClientsToo: side == "peer", years: settings.selfSignedYears)
  } else if files.isEmpty {
    throw TLSSetupFailure(
      "cannot listen on TLS for \(urls.first?.authority ?? side): KeyFile and CertFile are not presented")
  } else if files.certificateFile.isEmpty || files.keyFile.isEmpty {
    throw TLSSetupFailure(
      "KeyFile and CertFile must both be present[key: \(files.keyFile), cert: \(files.certificateFile)]")
  } else {
    tls.certFile = files.certificateFile
    tls.keyFile = files.keyFile
  }
  tls.trustedCAFile = files.trustedCAFile
  tls.clientCertAuth = files.requiresClientCertificate
  tls.crlFile = files.revocationFile
  tls.allowedHostnames = files.allowedHostnames
  tls.allowedCNs = files.allowedCommonNames
  tls.cipherSuites = settings.cipherSuites
  return tls
}

private func context(_ role: TLSContext.Role, _ tls: TLSSettings, _ log: Log) throws -> TLSContext {
  let context: TLSContext
  do throws(TLSError) { context = try TLSContext(role, tls) } catch { throw TLSSetupFailure(error.explained) }
  if role == .server, let weakness = context.weakness {
    log(.warning, "the certificate \(tls.certFile) is used, but \(weakness)")
  }
  context.onReloadFailure = { error in
    log.paced(by: error.description)?(
      .warning,
      "the changed key pair \(tls.certFile) cannot be used, the former stays in use: \(error.explained)")
  }
  context.logTrustChanges(to: log)
  return context
}

extension TLSContext {
  /// Logs each reload of the CA file, and the reason if a changed CA file or revocation file cannot be used.
  package func logTrustChanges(to log: Log) {
    let file: String = settings.trustedCAFile
    let direction: String = role == .server ? "incoming" : "outgoing"
    onTrustChange = { change in
      switch change {
      case .reloaded(let subjects):
        let named: String = subjects.prefix(Limits.Auth.loggedCAs).map { goQuoted($0) }.joined(separator: ", ")
        log(
          .info,
          "reloaded the trusted CA file \(file) for \(direction) connections: \(subjects.count) trusted (\(named))"
        )
      case .keptPrevious(let error):
        log(.warning, "cannot reload the trusted CA file, the previous CAs stay in use: \(error.explained)")
      case .unreadableRevocations(let error):
        log(
          .warning,
          "cannot read the revocation file, all certificates are refused until it is fixed: \(error.explained)")
      }
    }
  }
}

/// The reason why TLS cannot be set up as configured.
package struct TLSSetupFailure: Error, CustomStringConvertible {
  package let description: String
  init(_ description: String) { self.description = description }
}
