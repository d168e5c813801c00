import EtcdBase
import EtcdConfig
import EtcdDiscovery

/// The peer URLs that the HTTP proxy starts with.
///
/// The file of the last run comes first, then discovery, then `--initial-cluster`. Where DNS names the cluster the proxy follows it from
/// then on, whichever was used (`PeerDiscovery`). As etcd 3.4: etcdmain/etcd.go, startProxy.
package struct InitialPeers {
  let urls: [EndpointURL]
  package let isFromFile: Bool

  /// - Parameter discover: nil where the settings name no discovery service.
  package init(_ settings: Settings, _ file: ClusterFile, _ log: Log, _ discover: () throws -> [EndpointURL]?)
    throws
  {
    if let kept = try file.read() {
      Self.logFile(settings, file, kept, log)
      urls = kept
      isFromFile = true
      return
    }
    isFromFile = false
    if settings.join.isOn {
      urls = []
      return
    }
    if let found = try discover() {
      urls = found
    } else {
      do throws(ConfigFailure) { urls = try peerURLs(settings.initialCluster) } catch {
        throw ProxyFailure(error.text)
      }
    }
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
    if !settings.discoveryDomain.isEmpty {
      log(
        .warning,
        "DNS SRV records are asked only where no member is reached, since the proxy has already been initialized. Valid cluster file found at \(goQuoted(file.path))"
      )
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

private func peerURLs(_ cluster: String) throws(ConfigFailure) -> [EndpointURL] {
  Set(try InitialCluster(parsing: cluster).members.values.flatMap { $0 }).sorted()
}
