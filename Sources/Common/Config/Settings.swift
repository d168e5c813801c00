import EtcdBase

/// Rule of the automatic compaction.
package enum AutoCompaction: Hashable, Sendable {
  case off
  /// Remove revisions older than this.
  case periodic(TimeSpan)
  /// Keep this many revisions.
  case revision(Int64)
}

/// The source of a setting's value.
package enum SettingOrigin: Hashable, Sendable {
  case byDefault
  case flag
  case environment(String)
  case file(key: String)
  /// Computed from other settings, or from the system.
  case derived(String)

  package var text: String {
    switch self {
    case .byDefault: "default"
    case .flag: "flag"
    case .environment(let name): "environment \(name)"
    case .file(let key): "file, key \(key)"
    case .derived(let from): "derived from \(from)"
    }
  }
}

/// All settings of a member, checked and typed. Their defaults are in the table of flags.
package struct Settings: CommonFlagOwner {
  // Member
  package var name = ""
  package var dataDirectory = ""
  /// Empty: the write-ahead log is in the data directory.
  package var walDirectory = ""
  package var snapshotCount = 0
  /// Entries that stay in the log behind a snapshot.
  package var snapshotCatchUpEntries = 0
  package var heartbeatInterval = TimeSpan.zero
  package var electionTimeout = TimeSpan.zero
  package var advancesInitialElectionTicks = false
  package var listenPeerURLs: [EndpointURL] = []
  package var listenClientURLs: [EndpointURL] = []
  package var listenMetricsURLs: [EndpointURL] = []
  /// Snapshot and WAL files kept; 0 keeps all.
  package var maxSnapshots = 0
  package var maxWALs = 0
  /// As given: 0 means the default, a negative number no quota. Use `quotaBytes` instead.
  package var quotaBackendBytes: Int64 = 0
  /// As given: 0 means the default. Use `backendBatch` instead.
  package var backendBatchInterval = TimeSpan.zero
  package var backendBatchLimit = 0
  package var maxTxnOps = 0
  package var maxRequestBytes = 0
  package var skipsSync = false
  package var reusesPort = false
  /// How long a link to another member may be silent, and how long it may accept nothing.
  package var peerReadTimeout = TimeSpan.zero
  package var peerWriteTimeout = TimeSpan.zero
  /// Keeps the process's memory, and what is read of the store, in RAM.
  package var locksMemory = false
  /// At the start, defragment a store if that frees this much. 0: never.
  package var defragmentThresholdMegabytes = 0
  /// While the member runs, defragment its store when that frees this much. 0: never.
  package var autoDefragmentMegabytes: Int = 0

  package var backup = BackupSettings()

  // Cluster
  package var advertisePeerURLs: [EndpointURL] = []
  package var advertiseClientURLs: [EndpointURL] = []
  /// As given. Parse it with `InitialCluster`.
  package var initialCluster = ""
  package var initialClusterState = ""
  package var initialClusterToken = ""
  /// Empty: the cluster's version follows its members.
  package var initialClusterVersion = ""
  package var preferredClusterVersion: String = "3.5"
  package var discoveryFallback = ""
  package var join: JoinSettings = JoinSettings()
  package var discovery: DiscoverySettings = DiscoverySettings()
  package var servesDiscovery = false
  package var strictReconfigCheck = false
  package var preVote = false
  package var maxLearners = 0
  package var isWitness: Bool = false
  package var leaderPriority: Int = 0
  package var enableV2 = false
  /// As given. `V2Deprecation` tells what it demands.
  package var v2Deprecation = ""
  package var v2v3Prefix = ""
  package var forceNewCluster = false
  /// As given: `auto` or a number. Use `forceNewClusterBump` instead.
  package var forceNewClusterBumpText: String = "auto"
  package var joinsNextVersion = false
  package var autoCompactionMode = ""
  package var autoCompactionRetention = ""
  /// Parsed from `autoCompactionMode` and `autoCompactionRetention`.
  package internal(set) var autoCompaction = AutoCompaction.off

  // Security
  package var clientTLS = TLSFiles()
  package var peerTLS = TLSFiles()
  /// Common names of the client certificates that may name another user as the caller.
  package var identityProxies: [String] = []
  package var identityProxiesMayBeRoot: Bool = false
  package var tls: TLSOptions = TLSOptions()
  package var listenClientHTTPURLs: [EndpointURL] = []

  // Auth
  package var authToken = ""
  /// Parsed from `authToken`.
  package internal(set) var authTokenType = AuthTokenType.simple
  package var bcryptCost = 0
  package var authTokenTTL = TimeSpan.zero

  // Serving
  package var enableProfiling = false
  package var metrics = ""
  package var enableGateway = false

  package var clientPorts = ClientPortSettings()

  // Logging
  package var logging: LogSettings = LogSettings()
  package var oldLogOutputs: [String] = []

  // Proxy
  package var proxy = ""
  var proxyTimings: ProxyTimings = ProxyTimings()

  // Experimental
  /// As given. `FeatureGates.apply` has copied them to the settings that they stand for.
  package var featureGates = FeatureGates()
  var choosesPeerSource = false
  /// A member that is alone renews leases without waiting for the entries that are committed.
  package var renewsAtOnce: Bool = true
  /// Revocations of leases are still proposed when other writes are refused as too many.
  package var prefersRevocations: Bool = false
  package var initialCorruptCheck = false
  package var corruptCheckTime = TimeSpan.zero
  package var freelistType = ""
  package var leaseCheckpoint = false
  package var leaseCheckpointPersist = false
  package var compactionBatchLimit = 0
  package var compactionPause = TimeSpan.zero
  package var compactHashCheck = false
  package var compactHashCheckTime = TimeSpan.zero
  package var downgradeCheckTime = TimeSpan.zero
  /// The gRPC health service reports NOT_SERVING during a defragmentation.
  package var stopsServingToDefragment = false
  package var watchProgressInterval = TimeSpan.zero
  package var warningApplyDuration = TimeSpan.zero
  /// Zero: no warnings.
  package var warningUnaryRequestDuration = TimeSpan.zero

  // Used by `configure` only
  var reusesAddress = false
  /// The values of flags whose features are not built. They are kept to be compared with the defaults.
  var unbuilt: FlagValues = FlagValues([])
  package var configFile = ""
  var printsVersion = false
  var checksOnly = false
  var printsConfig: Bool = false

  /// Source of each value, by flag name. A flag that is missing here has its default.
  package var origins: [String: SettingOrigin] = [:]

  /// Every property is empty. Use `Settings.defaults` for the defaults of the flags.
  init() {}
}

extension Settings {
  /// The defaults of all flags.
  package static let defaults: Settings = {
    var settings = Settings()
    for flag in MemberFlag.all { flag.flag.applyDefault(to: &settings) }
    return settings
  }()

  /// Election timeout in heartbeat ticks.
  package var electionTicks: Int { Int(electionTimeout.nanoseconds / heartbeatInterval.nanoseconds) }
  /// Timeout for connecting to another member. As etcd 3.4: etcdserver/config.go, peerDialTimeout.
  package var peerDialTimeout: TimeSpan { .seconds(1) + electionTimeout }
  /// The local address of connections to other members; nil for the system's choice. As etcd 3.6: embed/config.go,
  /// InferLocalAddr.
  package var peerSource: String? {
    guard choosesPeerSource else { return nil }
    return advertisePeerURLs.first { url in
      url.hasAddress && !url.host.hasPrefix("127.") && !["::1", "::", "0.0.0.0"].contains(url.host)
    }?.host
  }
  package var isNewCluster: Bool { initialClusterState == "new" }
  /// Store size at which writes are refused. Nil: no quota.
  package var quotaBytes: Int64? { backendQuota(given: quotaBackendBytes) }
  /// Nil for `auto`.
  package var forceNewClusterBump: Int64? { Int64(forceNewClusterBumpText) }
  /// The backend commits a batch after this time or this many changes. As etcd 3.4: mvcc/backend.
  package var backendBatch: (interval: TimeSpan, limit: Int) {
    (
      backendBatchInterval == .zero ? .milliseconds(100) : backendBatchInterval,
      backendBatchLimit == 0 ? 10_000 : backendBatchLimit
    )
  }
  /// Rows that one step of a compaction removes.
  package var compactionBatchRows: Int {
    compactionBatchLimit > 0 ? compactionBatchLimit : Limits.Compaction.sliceRows
  }
}
