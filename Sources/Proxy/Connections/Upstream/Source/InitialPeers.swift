import EtcdBase
import EtcdDiscovery
import EtcdProxyHistory
import EtcdSettings

/// What a proxy knows about its cluster when it starts.
///
/// The peers that were saved for the same flags come first (`SavedState`), then discovery, then `--initial-cluster`. etcd 3.4 prefers the
/// saved peers whatever the flags say: etcdmain/etcd.go, startProxy.
package struct InitialPeers {
  private(set) var urls: [EndpointURL] = []
  /// The peers that `--initial-cluster` or the token names, or that the SRV records named a moment ago.
  private(set) var configured: [EndpointURL] = []
  /// The peers in `proxy/cluster`, which Go etcd or an operator may have updated. Nil unless `urls` were saved.
  private(set) var shared: [EndpointURL]?
  private(set) var doubt: HistoryChoice<EndpointURL>.Doubt?
  let state: SavedState?

  /// For a running proxy that changes to peer records.
  init() { state = nil }

  /// Writes nothing, but blocks while it waits for a discovery token or SRV records.
  ///
  /// - Parameter isTrial: it does not ask for either.
  package init(_ source: ClusterSource, seed: UInt64, isTrial: Bool = false, _ log: Log) throws {
    let kept: [EndpointURL]? = source.savesPeers ? try source.clusterFile?.read() : []
    state = source.directory.map { SavedState(directory: $0, source, sharedPeers: kept, log: log) }
    guard let state, let file = source.clusterFile else {
      if let record = state?.record, record.identity != nil, !record.isVerified { doubt = .inherited }
      return
    }
    if !state.record.peers.isEmpty {
      (urls, shared) = (state.record.peers, kept)
      logFile(source, file, log)
      configured = source.isDefault && state.isInherited ? [] : source.peers + state.record.tokenPeers
      // The same name may lead to another cluster by now.
      let isName: Bool =
        if case .peerRecords? = source.query { true } else { source.joinTarget?.dnsName != nil }
      doubt = state.record.isVerified && !isName ? nil : .inherited
      return
    }
    if kept != nil {
      log(.notice, "proxy: ignoring the peers in \(goQuoted(file.path)), which were saved for other flags")
    }
    if isTrial, case .token(let settings)? = source.query { try checkTokenSettings(settings) }
    let followsRecords: Bool = source.startsWithoutEndpoints && source.query?.records?.takesEitherKind == true
    if source.joinTarget != nil || followsRecords || isTrial && source.query != nil { return }
    if case .peers(let text) = source.seeds {
      do { urls = try peerURLs(text) } catch { throw ProxyFailure(error.text) }
    }
    urls = try source.query?.waitForPeers(seed: seed, log) ?? urls
    if case .token? = source.query { state.note(tokenPeers: urls) }
    configured = urls
    guard !urls.isEmpty else {
      throw ProxyFailure("no member is known: name them with --initial-cluster NAME=PEER-URL,...")
    }
    log(
      .info, "proxy: using peer urls \(urls.bracketed)",
      zap: ZapLine(.info, "proxy using peer URLS", LogField("peer-urls", .texts(urls.map(\.text)))))
  }

  private func logFile(_ source: ClusterSource, _ file: ClusterFile, _ log: Log) {
    if case .token? = source.query {
      log(
        .warning,
        "discovery token ignored since the proxy has already been initialized. Valid cluster file found at \(goQuoted(file.path))",
        zap: ZapLine(
          .warning,
          "discovery token ignored since the proxy has already been initialized; valid cluster file found",
          LogField("cluster-file", file.path)))
    }
    log(
      .info, "proxy: using peer urls \(urls.bracketed) from cluster file \(goQuoted(file.path))",
      zap: ZapLine(
        .info, "proxy using peer URLS from cluster file", LogField("peer-urls", .texts(urls.map(\.text))),
        LogField("cluster-file", file.path)))
  }
}

extension ClusterSource {
  var clusterFile: ClusterFile? {
    savesPeers ? directory.map { ClusterFile(directory: $0, name: "cluster") } : nil
  }

  /// Call it before the proxy serves in this mode. The files are never removed, because several proxies may share the directory.
  package func recordMode() throws(ProxyFailure) {
    guard let directory, let modeFile else { return }
    let file: ClusterFile = ClusterFile(directory: directory, name: modeFile.rawValue)
    if try file.contents() == nil { try file.replace(with: []) }
  }
}

extension [EndpointURL] {
  /// As Go prints a list.
  var bracketed: String { "[\(map(\.text).joined(separator: " "))]" }
}
