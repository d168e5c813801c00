import EtcdBase
import EtcdConfig

// Logs the settings at a start. Tools read these lines, so texts and field names are etcd's.

/// Logs the settings: in capnslog's format a line each, in zap's one line with fields.
/// As etcd 3.4: embed/etcd.go, print.
func announceStart(_ settings: Settings, isUsed: Bool, _ log: Log) {
  switch settings.logging.format {
  case .capnslog: announceInLines(settings, isUsed: isUsed, log)
  case .zap: announceInFields(settings, isUsed: isUsed, log)
  }
  if settings.isWitness { log(.info, "this member is a witness: it votes, stores no keys and never leads") }
}

/// Logs the addresses that are served. Capnslog's format has no such line. As etcd 3.4: embed/etcd.go, StartEtcd.
func announceServing(_ settings: Settings, member: String, _ log: Log) {
  guard settings.logging.format == .zap else { return }
  log(
    .info, "now serving peer/client/metrics", LogField("local-member-id", member),
    texts("initial-advertise-peer-urls", settings.advertisePeerURLs),
    texts("listen-peer-urls", settings.listenPeerURLs),
    texts("advertise-client-urls", settings.advertiseClientURLs),
    texts("listen-client-urls", settings.listenClientURLs),
    texts("listen-metrics-urls", settings.listenMetricsURLs))
}

/// As etcd 3.4: etcdserver/quota.go, NewBackendQuota.
func announceQuota(_ settings: Settings, _ log: Log) {
  func fields(_ prefix: String, _ bytes: Int64) -> (LogField, LogField) {
    (LogField(prefix + "-bytes", .integer(bytes)), LogField(prefix, sizeText(bytes)))
  }
  let name = LogField("quota-name", "v3-applier")
  guard let limit = settings.quotaBytes else {
    let given = LogField("quota-size-bytes", .integer(settings.quotaBackendBytes))
    return log(.warning, "disabling backend quota", zap: ZapLine(.info, "disabled backend quota", name, given))
  }
  let (bytes, text) = fields("quota-size", limit)
  let maximum = Limits.Store.suggestedQuotaBytes
  if limit > maximum {
    let (most, mostText) = fields("quota-maximum-size", maximum)
    log(
      .warning, "backend quota \(limit) exceeds maximum recommended quota \(maximum)",
      zap: ZapLine(.warning, "quota exceeds the maximum value", name, bytes, text, most, mostText))
  }
  guard settings.logging.format == .zap else { return }
  let isDefault = settings.quotaBackendBytes == 0
  log(.info, "enabled backend quota" + (isDefault ? " with default value" : ""), name, bytes, text)
}

private func announceInLines(_ settings: Settings, isUsed: Bool, _ log: Log) {
  log(.info, "name = \(settings.name)")
  if settings.forceNewCluster { log(.info, "force new cluster") }
  log(.info, "data dir = \(settings.dataDirectory)")
  log(.info, "member dir = \(settings.shownMemberDirectory)")
  if !settings.walDirectory.isEmpty { log(.info, "dedicated WAL dir = \(settings.walDirectory)") }
  log(.info, "heartbeat = \(Int(settings.heartbeatInterval.milliseconds))ms")
  log(.info, "election = \(Int(settings.tickedElectionTimeout.milliseconds))ms")
  log(.info, "snapshot count = \(settings.snapshotCount)")
  if !settings.discovery.url.isEmpty {
    log(.info, "discovery URL= \(SecretFlags.redacted(url: settings.discovery.url))")
    if !settings.discovery.proxy.isEmpty {
      log(.info, "discovery proxy = \(SecretFlags.redacted(url: settings.discovery.proxy))")
    }
  }
  log(.info, "advertise client URLs = \(settings.advertiseClientURLs.map(\.text).joined(separator: ","))")
  guard isUsed else { return }
  log(.info, "initial advertise peer URLs = \(settings.advertisePeerURLs.map(\.text).joined(separator: ","))")
  log(.info, "initial cluster = ")
}

private func announceInFields(_ settings: Settings, isUsed: Bool, _ log: Log) {
  let retention = settings.shownRetention
  log(
    .info, "starting an etcd server", LogField("etcd-version", etcdVersion),
    LogField("member-initialized", isUsed),
    LogField("name", settings.name), LogField("data-dir", settings.dataDirectory),
    LogField("wal-dir", settings.walDirectory), LogField("wal-dir-dedicated", settings.walDirectory),
    LogField("member-dir", settings.shownMemberDirectory),
    LogField("force-new-cluster", settings.forceNewCluster),
    LogField("heartbeat-interval", settings.heartbeatInterval),
    LogField("election-timeout", settings.tickedElectionTimeout),
    LogField("initial-election-tick-advance", settings.advancesInitialElectionTicks),
    LogField("snapshot-count", settings.snapshotCount), LogField("max-wals", settings.maxWALs),
    LogField("max-snapshots", settings.maxSnapshots),
    LogField("snapshot-catchup-entries", settings.snapshotCatchUpEntries),
    texts("initial-advertise-peer-urls", settings.advertisePeerURLs),
    texts("listen-peer-urls", settings.listenPeerURLs),
    texts("advertise-client-urls", settings.advertiseClientURLs),
    texts("listen-client-urls", settings.listenClientURLs),
    texts("listen-metrics-urls", settings.listenMetricsURLs),
    LogField("cors", .texts(settings.clientPorts.corsOrigins.sorted())),
    LogField("host-whitelist", .texts(settings.clientPorts.hostWhitelist.sorted())),
    LogField("initial-cluster", isUsed ? "" : settings.initialCluster),
    LogField("initial-cluster-state", settings.initialClusterState),
    LogField("initial-cluster-token", settings.initialClusterToken),
    LogField("quota-backend-bytes", Int(settings.quotaBytes ?? settings.quotaBackendBytes)),
    LogField("max-request-bytes", settings.maxRequestBytes),
    LogField("max-concurrent-streams", UInt64(settings.clientPorts.maxConcurrentStreams)),
    LogField("pre-vote", settings.preVote), LogField("initial-corrupt-check", settings.initialCorruptCheck),
    LogField("corrupt-check-time-interval", settings.corruptCheckTime),
    LogField("compact-check-time-enabled", settings.compactHashCheck),
    LogField("compact-check-time-interval", settings.compactHashCheckTime),
    LogField("auto-compaction-mode", settings.autoCompactionMode),
    LogField("auto-compaction-retention", retention), LogField("auto-compaction-interval", retention),
    LogField("discovery-url", SecretFlags.redacted(url: settings.discovery.url)),
    LogField("discovery-proxy", SecretFlags.redacted(url: settings.discovery.proxy)),
    LogField("discovery-token", settings.discovery.registry.token),
    LogField("discovery-endpoints", settings.discovery.registry.endpoints.joined(separator: ",")),
    LogField("downgrade-check-interval", settings.downgradeCheckTime))
}

private func texts(_ name: String, _ urls: [EndpointURL]) -> LogField {
  LogField(name, .texts(urls.map(\.text)))
}

extension Settings {
  fileprivate var shownMemberDirectory: String { dataDirectory + (isWitness ? "/witness" : "/member") }

  /// `--election-timeout` in whole ticks.
  fileprivate var tickedElectionTimeout: TimeSpan { heartbeatInterval * Int64(electionTicks) }

  /// Shows a number of revisions as nanoseconds, as etcd 3.4 does.
  fileprivate var shownRetention: TimeSpan {
    switch autoCompaction {
    case .off: .zero
    case .periodic(let span): span
    case .revision(let count): TimeSpan(nanoseconds: count)
    }
  }
}
