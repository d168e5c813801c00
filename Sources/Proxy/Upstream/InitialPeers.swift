import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdProxyHistory

/// The peer URLs that the HTTP proxy starts with.
///
/// The peers that were saved for the same flags come first (`SavedState`), then discovery, then `--initial-cluster`. etcd 3.4 prefers the
/// saved peers whatever the flags say: etcdmain/etcd.go, startProxy.
package struct InitialPeers {
  let urls: [EndpointURL]
  /// The peers that `--initial-cluster` or the token names, or that the SRV records named a moment ago.
  let configured: [EndpointURL]
  /// The peers in `proxy/cluster`, which another release or an operator may have updated. Nil unless `urls` were saved.
  let shared: [EndpointURL]?
  let doubt: HistoryChoice<EndpointURL>.Doubt?
  let state: SavedState

  /// - Parameter discover: nil where the settings name no discovery service.
  package init(_ settings: Settings, _ file: ClusterFile, _ log: Log, _ discover: () throws -> [EndpointURL]?)
    throws
  {
    let (source, kept) = (ClusterSource(settings), try file.read())
    state = SavedState(directory: file.directory, source, sharedPeers: kept, log: log)
    let record: SavedState.Record = state.record
    if !record.peers.isEmpty {
      Self.logFile(settings, file, record.peers, log)
      (urls, shared) = (record.peers, kept)
      configured = source.isDefault && state.isInherited ? [] : source.peers + record.tokenPeers
      // The same name may lead to another cluster by now.
      let isName: Bool = settings.join.target?.dnsName != nil || !settings.discoveryDomain.isEmpty
      doubt = record.isVerified && !isName ? nil : .inherited
      return
    }
    if kept != nil {
      log(.notice, "proxy: ignoring the peers in \(goQuoted(file.path)), which were saved for other flags")
    }
    (shared, doubt) = (nil, nil)
    if settings.join.isOn {
      (urls, configured) = ([], [])
      return
    }
    if let found = try discover() {
      urls = found
      if settings.usesToken { state.note(tokenPeers: found) }
    } else {
      do throws(ConfigFailure) { urls = try peerURLs(settings.initialCluster) } catch {
        throw ProxyFailure(error.text)
      }
    }
    configured = urls
    guard !urls.isEmpty else {
      throw ProxyFailure("no member is known: name them with --initial-cluster NAME=PEER-URL,...")
    }
    log(
      .info, "proxy: using peer urls [\(urls.map(\.text).joined(separator: " "))]",
      zap: ZapLine(.info, "proxy using peer URLS", LogField("peer-urls", .texts(urls.map(\.text)))))
  }

  private static func logFile(_ settings: Settings, _ file: ClusterFile, _ urls: [EndpointURL], _ log: Log) {
    if settings.usesToken {
      log(
        .warning,
        "discovery token ignored since the proxy has already been initialized. Valid cluster file found at \(goQuoted(file.path))",
        zap: ZapLine(
          .warning,
          "discovery token ignored since the proxy has already been initialized; valid cluster file found",
          LogField("cluster-file", file.path)))
    }
    log(
      .info,
      "proxy: using peer urls [\(urls.map(\.text).joined(separator: " "))] from cluster file \(goQuoted(file.path))",
      zap: ZapLine(
        .info, "proxy using peer URLS from cluster file", LogField("peer-urls", .texts(urls.map(\.text))),
        LogField("cluster-file", file.path)))
  }
}

/// The peer URLs that a discovery token or DNS names; nil where the settings name neither. The proxy does not register itself. Blocks until
/// all members of a token have registered.
package func discoverPeers(_ settings: Settings, seed: UInt64, _ log: Log) throws -> [EndpointURL]? {
  let cluster: String
  if settings.usesToken {
    do throws(DiscoveryFailure) {
      cluster = try findFirstMembers(settings, as: .observer, seed: seed, log: log)
    } catch { throw ProxyFailure("failed to join discovery cluster (\(error))") }
  } else if !settings.discoveryDomain.isEmpty {
    let members = SRVMembers(
      domain: settings.discoveryDomain, serviceName: settings.discoveryServiceName,
      patience: settings.discoveryTimeout, log: log.named("embed"))
    do throws(SRVFailure) {
      cluster = try members.find(name: "", advertised: [], isProxy: true).joined(separator: ",")
    } catch { throw ProxyFailure("error setting up initial cluster: \(error)") }
  } else {
    return nil
  }
  return try peerURLs(cluster)
}

func peerURLs(_ cluster: String) throws(ConfigFailure) -> [EndpointURL] {
  Set(try InitialCluster(parsing: cluster).members.values.flatMap { $0 }).sorted()
}
