import Base

/// Every flag of `etcd`. **Add a flag here**, and a property in `Settings`. The help text, the environment variable,
/// the key in the configuration file, `docs/flags.md` and `configs/etcd.conf.yml` follow from the row.
extension MemberFlag {
  package static let all: [MemberFlag] =
    memberFlags + backupFlags + socketFlags + clusteringFlags + registryFlags + securityFlags + servingFlags
    + Settings.clientPortFlags.map { MemberFlag($0, .clientPorts) } + proxyFlags + experimentalFlags
    + unbuiltFlags + startupFlags
    + ignoredFlags

  private static let memberFlags: [MemberFlag] = [
    MemberFlag(
      "name", .text(\.name), "default", .member,
      "Name of this member for people; it must stand in --initial-cluster."),
    MemberFlag(
      "data-dir", .text(\.dataDirectory), "", .member,
      "Directory of everything the member keeps; empty means ${name}.etcd in the working directory."),
    MemberFlag(
      "wal-dir", .text(\.walDirectory), "", .member,
      "Directory of the write-ahead log alone, best on a disk of its own; empty keeps it in the data directory."
    ),
    MemberFlag(
      "snapshot-count", .uint(\.snapshotCount, goType: "uint64"), "100000", .member,
      "Applied entries after which the log is cut by a snapshot."),
    MemberFlag(
      "experimental-snapshot-catchup-entries", .uint(\.snapshotCatchUpEntries, goType: "uint64"),
      String(Limits.Replica.catchUpEntries), .member, nameSince36: "snapshot-catchup-entries",
      "Entries kept behind a snapshot, so that a slow follower can catch up without one. Since 3.5."),
    MemberFlag(
      "heartbeat-interval", .time(\.heartbeatInterval, unit: .milliseconds(1)), "100", .member,
      "Milliseconds between two heartbeats of the leader to its followers; about one round trip between members."
    ),
    MemberFlag(
      "election-timeout", .time(\.electionTimeout, unit: .milliseconds(1)), "1000", .member,
      "Milliseconds without a leader until a follower stands for election; at least five heartbeats, at most 50000."
    ),
    MemberFlag(
      "initial-election-tick-advance", .bool(\.advancesInitialElectionTicks), "true", .member,
      "Shorten the first wait for an election when a member starts; switch off where links between sites are slow."
    ),
    MemberFlag(
      "listen-peer-urls", .urls(\.listenPeerURLs), "http://localhost:2380", .member,
      "URLs, separated by commas, on which other members are heard; numeric addresses or localhost."),
    MemberFlag(
      "listen-client-urls", .urls(\.listenClientURLs), "http://localhost:2379", .member,
      "URLs, separated by commas, on which clients are heard; numeric addresses or localhost."),
    MemberFlag(
      "listen-client-http-urls", .urls(\.listenClientHTTPURLs), "", .member,
      "URLs, separated by commas, for HTTP: JSON, pages and the v2 API. --listen-client-urls then serves gRPC only. Since 3.4.25."
    ),
    MemberFlag(
      "max-snapshots", .uint(\.maxSnapshots), "5", .member,
      "Snapshot files that are kept; 0 keeps all."),
    MemberFlag(
      "max-wals", .uint(\.maxWALs), "5", .member,
      "Files of the write-ahead log that are kept; 0 keeps all."),
    MemberFlag(
      "quota-backend-bytes", .int64(\.quotaBackendBytes), "0", .member,
      "Size of the store at which writing stops and an alarm is raised; 0 means 2 GiB, a negative number no bound. Sizes may have a unit: 8GB, 8GiB."
    ),
    MemberFlag(
      "backend-batch-interval", .duration(\.backendBatchInterval), "0s", .member,
      "Longest time until changes are committed to the store's file; 0 means 100ms."),
    MemberFlag(
      "backend-batch-limit", .int(\.backendBatchLimit), "0", .member,
      "Changes after which they are committed to the store's file; 0 means 10000."),
    MemberFlag(
      "max-txn-ops", .uint(\.maxTxnOps), "128", .member,
      "Operations that one transaction may hold."),
    MemberFlag(
      "max-request-bytes", .uint(\.maxRequestBytes), "1572864", .member,
      "Largest request of a client, in bytes."),
    MemberFlag(
      "max-concurrent-streams", .uint32(\.maxConcurrentStreams), "4294967295", .member,
      "Streams that one client connection may hold open at a time."),
    MemberFlag(
      "grpc-keepalive-min-time", .duration(\.keepAliveMinTime), "5s", .member,
      "Shortest pause between two pings of a client; one that pings faster is sent away."),
    MemberFlag(
      "grpc-keepalive-interval", .duration(\.keepAliveInterval), "2h0m0s", .member,
      "Pause after which the server pings a silent client; 0 never pings."),
    MemberFlag(
      "grpc-keepalive-timeout", .duration(\.keepAliveTimeout), "20s", .member,
      "Time a pinged client has to answer before its connection is closed; 0 waits without end."),
    MemberFlag(
      "experimental-memory-mlock", .bool(\.locksMemory), "false", .member, nameSince36: "memory-mlock",
      "Keep the program's memory, and what it has read of the store, in RAM. Needs the right to lock memory. Since 3.5."
    ),
    MemberFlag(
      "experimental-bootstrap-defrag-threshold-megabytes",
      .uint(\.defragmentThresholdMegabytes), "0", .member,
      nameSince36: "bootstrap-defrag-threshold-megabytes",
      "Defragment the store at the start if that frees this many megabytes; 0 never does. Since 3.5."),
  ]

  private static let backupFlags: [MemberFlag] = [
    MemberFlag(
      "backup-dir", .text(\.backup.target), "", .backup,
      "Directory, or s3://BUCKET/PREFIX, to which the member writes backups by itself: any moment can be restored. Not in etcd."
    ),
    MemberFlag(
      "backup-interval", .duration(\.backup.interval), "6h0m0s", .backup,
      "Time between two full snapshots; the changes between them are written all the time."),
    MemberFlag(
      "backup-retention", .duration(\.backup.retention), "168h0m0s", .backup,
      "How long every moment can be restored, such as 168h; older backups of this member are removed, 0 keeps all."
    ),
    MemberFlag(
      "backup-encryption-key-file", .text(\.backup.keyFile), "", .backup,
      "File with keys from `openssl rand -hex 32`, one per line; the first one encrypts the backups. Empty: they are not encrypted."
    ),
    MemberFlag(
      "backup-s3-endpoint", .text(\.backup.endpoint), "", .backup,
      "URL of an S3-compatible store; empty takes $AWS_ENDPOINT_URL, or Amazon's."),
    MemberFlag(
      "backup-s3-region", .text(\.backup.region), "", .backup,
      "Region of the bucket; empty takes $AWS_REGION, or us-east-1."),
    MemberFlag(
      "backup-s3-credentials-file", .text(\.backup.credentialsFile), "", .backup,
      "File with the keys or a credential_process, as AWS's tools write it; empty takes $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or ~/.aws/credentials and ~/.aws/config."
    ),
    MemberFlag(
      "backup-s3-addressing", .text(\.backup.addressing), "auto", .backup,
      "Where requests name the bucket: path, virtual (in the host name), or auto: path unless the store refuses it."
    ),
  ]

  private static let socketFlags: [MemberFlag] = [
    MemberFlag(
      "socket-reuse-address", .bool(\.reusesAddress), "false", .member, support: .noEffect("it is always on"),
      "Listen on an address although old connections of it are not forgotten yet. Since 3.5."),
    MemberFlag(
      "socket-reuse-port", .bool(\.reusesPort), "false", .member,
      "Listen on ports that another process uses with this option too: each gets a part of the connections. Since 3.5."
    ),
    MemberFlag(
      "raft-read-timeout", .duration(\.peerReadTimeout), GoDuration.text(Limits.Peer.silenceTime), .member,
      "Time that a link to another member may be silent, at least 5s. Since 3.5."),
    MemberFlag(
      "raft-write-timeout", .duration(\.peerWriteTimeout), GoDuration.text(Limits.Peer.silenceTime), .member,
      "Time that another member may accept nothing, at least 5s. Since 3.5."),
  ]

  private static let clusteringFlags: [MemberFlag] = [
    MemberFlag(
      "initial-advertise-peer-urls", .urls(\.advertisePeerURLs), "http://localhost:2380", .clustering,
      "URLs under which other members reach this one; host names are allowed."),
    MemberFlag(
      "initial-cluster", .text(\.initialCluster), "default=http://localhost:2380", .clustering,
      "All first members, as name=URL separated by commas; a name with several URLs is repeated."),
    MemberFlag(
      "initial-cluster-state", .choice(\.initialClusterState, ["new", "existing"]), "new", .clustering,
      "'new' founds a cluster, 'existing' joins one that runs."),
    MemberFlag(
      "initial-cluster-token", .text(\.initialClusterToken), "etcd-cluster", .clustering,
      "Word that goes into the ids of cluster and members; give every cluster its own, so that members cannot stray."
    ),
    MemberFlag(
      "initial-cluster-version", .choice(\.initialClusterVersion, ["", "3.4"]), "", .clustering,
      "'3.4' starts a new cluster at this version and holds it there, so that Go members of 3.4 can join. "
        + "'etcdctl downgrade cancel' lets it go up. Not in 3.4."),
    MemberFlag(
      "preferred-cluster-version", .choice(\.preferredClusterVersion, ["3.5", "3.6", "3.7"]), "3.5",
      .clustering,
      "Version that a cluster without Go members goes up to. Go members of an earlier version cannot join it. Not in 3.4."
    ),
    MemberFlag(
      "advertise-client-urls", .urls(\.advertiseClientURLs), "http://localhost:2379", .clustering,
      "URLs that are told to clients; they must reach the member from where the clients are."),
    MemberFlag(
      "discovery", .text(\.discoveryURL), "", .clustering,
      "URL of a token at a discovery service through which the first members find each other."),
    MemberFlag(
      "discovery-fallback", .choice(\.discoveryFallback, ["proxy", "exit"]), "proxy", .clustering,
      file: .proxy,
      "What a new member does if the discovered cluster is full: 'proxy' (v2 API only) or 'exit'."),
    MemberFlag(
      "discovery-proxy", .text(\.discoveryProxy), "", .clustering,
      "HTTP proxy through which the discovery service is called."),
    MemberFlag(
      "discovery-srv", .text(\.discoveryDomain), "", .clustering,
      "DNS domain whose SRV records name the first members."),
    MemberFlag(
      "discovery-srv-name", .text(\.discoveryServiceName), "", .clustering,
      "Suffix to the name of the SRV records, where one domain holds several clusters."),
    MemberFlag(
      "discovery-timeout", .duration(\.discoveryTimeout), "30s", .clustering,
      "Time to wait for names in SRV records that cannot be resolved. Then the start fails. Not in 3.4."),
    MemberFlag(
      "serve-discovery", .bool(\.servesDiscovery), "false", .clustering,
      "Be a discovery service for other clusters: /new?size=N makes a token on the client port, for everyone. Not in 3.4."
    ),
    MemberFlag(
      "strict-reconfig-check", .bool(\.strictReconfigCheck), "true", .clustering,
      "Refuse changes of membership that would cost the quorum."),
    MemberFlag(
      "experimental-max-learners", .int(\.maxLearners), String(Limits.Raft.learners), .clustering,
      nameSince36: "max-learners",
      "Learners that the cluster may have. Must be the same on all members. Since 3.5."),
    MemberFlag(
      "witness", .bool(\.isWitness), "false", .clustering,
      "Vote, but store no keys and never lead. Two members and a witness survive the loss of any one. Not in 3.4."
    ),
    MemberFlag(
      "leader-priority", .int(\.leaderPriority), "1", .clustering,
      "The leader hands over to a healthy member with a higher priority. 0: lead only while no other member can. Not in 3.4."
    ),
    MemberFlag(
      "pre-vote", .bool(\.preVote), "true", .clustering,
      "Ask whether an election could be won before calling it, so that a returning member disturbs nobody. Off in 3.4."
    ),
    MemberFlag(
      "auto-compaction-retention", .text(\.autoCompactionRetention), "0", .clustering,
      "What automatic compaction keeps; 0 switches it off."),
    MemberFlag(
      "auto-compaction-mode", .text(\.autoCompactionMode), "periodic", .clustering,
      "How the retention is meant: 'periodic' as a time (hours where no unit stands: '5m', '1'), "
        + "'revision' as a count of revisions."),
    MemberFlag(
      "enable-v2", .bool(\.enableV2), "true", .clustering,
      "Serve the v2 API to clients. Off in 3.4."),
    MemberFlag(
      "v2-deprecation", .choice(\.v2Deprecation, V2Deprecation.allCases.map(\.rawValue)), "not-yet",
      .clustering,
      "'write-only' and later stages switch --enable-v2 off, and refuse to start on keys of the v2 API. Since 3.5."
    ),
    MemberFlag(
      "next-cluster-version-compatible", .bool(\.joinsNextVersion), "false", .clustering,
      support: .unsupported("the member does not serve it yet"),
      "Join a cluster of the following minor version, for a way back from 3.5. Since 3.4.31."),
  ]

  private static let servingFlags: [MemberFlag] = [
    MemberFlag(
      "auth-token", .text(\.authToken), "simple", .auth,
      "Kind of token that a signed-in user gets: 'simple', 'jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m', or nothing for none."
    ),
    MemberFlag(
      "bcrypt-cost", .uint(\.bcryptCost), "10", .auth,
      "Work that goes into the hash of a password, 4 to 31; each step doubles it."),
    MemberFlag(
      "auth-token-ttl", .time(\.authTokenTTL, unit: .seconds(1)), "300", .auth,
      "Seconds that a simple token stays good without being used."),
    MemberFlag(
      "enable-pprof", .bool(\.enableProfiling), "false", .monitoring,
      "Serve run-time profiles to clients under /debug/pprof/."),
    MemberFlag(
      "metrics", .text(\.metrics), "basic", .monitoring,
      "Detail of the metrics: 'basic', or 'extensive' for histograms of every call."),
    MemberFlag(
      "listen-metrics-urls", .urls(\.listenMetricsURLs), "", .monitoring,
      "Further URLs, separated by commas, that serve /metrics and /health alone."),
    MemberFlag(
      "enable-grpc-gateway", .bool(\.enableGateway), "true", .monitoring,
      "Serve the JSON form of the v3 API under /v3/."),
    MemberFlag(
      "logger", .text(\.logger), "capnslog", .logging,
      "Form of the log: 'capnslog' for plain lines, 'zap' for one JSON object a line."),
    MemberFlag(
      "log-format", .choice(\.logLineFormat, ["json", "console"]), "json", .logging,
      "Lines of --logger=zap: 'json', or 'console' for people. Selects --logger=zap if no logger is named. Since 3.6."
    ),
    MemberFlag(
      "log-outputs", .uniqueList(\.logOutputs, goType: "[]string"), "default", .logging,
      "Where the log goes: 'default' (the journal under systemd, else stderr), 'stderr', 'stdout'; "
        + "also 'systemd/journal', a file, or several outputs separated by commas, which select --logger=zap if no logger is named."
    ),
    MemberFlag(
      "log-level", .text(\.logLevelName), "info", .logging,
      "Least level that is logged: debug, info, warn, error, dpanic, panic or fatal."),
    MemberFlag(
      "enable-log-rotation", .bool(\.rotatesLog), "false", .logging,
      "Begin a new log file when the present one is full; --log-outputs must name one file. Selects --logger=zap if no logger is named. Since 3.5."
    ),
    MemberFlag(
      "log-rotation-config-json", .text(\.logRotationText), LogRotation.standardText, .logging,
      "When a log file is full (maxsize in MB), and which old ones are kept: maxage in days, maxbackups as a count, 0 for all. Since 3.5."
    ),
    MemberFlag(
      "log-output", .uniqueList(\.oldLogOutputs, goType: "[]string"), "default", .deprecated,
      "Old name of --log-outputs."),
    MemberFlag(
      "debug", .bool(\.debug), "false", .deprecated,
      "Log everything; --log-level=debug says the same."),
    MemberFlag(
      "log-package-levels", .text(\.logPackageLevels), "", .deprecated,
      "Levels of single packages of the plain log, such as 'etcdmain=CRITICAL,etcdserver=DEBUG'."),
  ]

  private static let proxyFlags: [MemberFlag] = [
    MemberFlag(
      "proxy", .choice(\.proxy, ["off", "readonly", "on"]), "off", .proxy, file: .proxy,
      "Run as an HTTP proxy in front of a cluster instead of a member: 'off', 'readonly' or 'on'."),
    MemberFlag(
      "proxy-failure-wait", .time(\.proxyFailureWait, unit: .milliseconds(1)), "5000", .proxy, file: .proxy,
      "Longest pause, in milliseconds, before an endpoint that failed is tried again."),
    MemberFlag(
      "proxy-refresh-interval", .time(\.proxyRefreshInterval, unit: .milliseconds(1)), "30000", .proxy,
      file: .proxy, "Milliseconds between two fetches of the list of members."),
    MemberFlag(
      "proxy-dial-timeout", .time(\.proxyDialTimeout, unit: .milliseconds(1)), "1000", .proxy, file: .proxy,
      "Milliseconds to connect to a member; 0 for no bound."),
    MemberFlag(
      "proxy-write-timeout", .time(\.proxyWriteTimeout, unit: .milliseconds(1)), "5000", .proxy, file: .proxy,
      "Milliseconds to write to a member; 0 for no bound."),
    MemberFlag(
      "proxy-read-timeout", .time(\.proxyReadTimeout, unit: .milliseconds(1)), "0", .proxy, file: .proxy,
      "Milliseconds that a member may be silent while a request over HTTP/1.1 waits; 0 for no bound, as watches need."
    ),
    MemberFlag(
      "proxy-endpoint-weights", .list(\.proxyFeatures.preference.weightTexts), "", .proxy,
      EndpointSettings.helpOfNamedWeights),
    MemberFlag(
      "proxy-nearest-first", .bool(\.proxyFeatures.preference.prefersNearest), "false", .proxy,
      EndpointSettings.helpOfNearest),
    MemberFlag(
      "proxy-share", .bool(\.proxyFeatures.sharesCalls), "false", .proxy,
      "Let clients of a proxy share watches, lease renewals and replies to serializable reads, as behind 'etcd grpc-proxy'."
    ),
    MemberFlag(
      "proxy-namespace", .text(\.proxyFeatures.namespace), "", .proxy, ProxyFeatures.helpOfNamespace),
    MemberFlag(
      "proxy-namespace-isolation", .bool(\.proxyFeatures.isolatesNamespace), "false", .proxy,
      ProxyFeatures.helpOfIsolation),
    MemberFlag(
      "proxy-serializable-ordering", .bool(\.proxyFeatures.ordersReads), "false", .proxy,
      ProxyFeatures.helpOfOrdering),
    MemberFlag(
      "proxy-leasing-prefix", .text(\.proxyFeatures.leasingPrefix), "", .proxy, ProxyFeatures.helpOfLeasing),
    MemberFlag(
      "proxy-mirror", .list(\.proxyFeatures.mirror.prefixes), "", .proxy, MirrorSettings.helpOfPrefixes),
    MemberFlag(
      "proxy-mirror-max-bytes", .int(\.proxyFeatures.mirror.maxBytes), "8589934592", .proxy,
      MirrorSettings.helpOfMaxBytes),
    MemberFlag(
      "proxy-mirror-user", .text(\.proxyFeatures.mirror.user), "", .proxy, MirrorSettings.helpOfUser),
    MemberFlag("proxy-stale", .text(\.proxyFeatures.mirror.stale), "never", .proxy, MirrorSettings.helpOfStale),
    MemberFlag(
      "proxy-max-staleness", .duration(\.proxyFeatures.mirror.maxStaleness), "10s", .proxy,
      MirrorSettings.helpOfMaxStaleness),
  ]

  private static let experimentalFlags: [MemberFlag] = [
    MemberFlag(
      "feature-gates", .featureGates(\.featureGates), "", .experimental,
      "Features by their names in etcd 3.6 and 3.7, such as InitialCorruptCheck=true,LeaseCheckpoint=true."),
    MemberFlag(
      "experimental-initial-corrupt-check", .bool(\.initialCorruptCheck), "false", .experimental,
      nameSince36: "initial-corrupt-check",
      "Hash all stored data, and compare it with the other members, before serving."),
    MemberFlag(
      "experimental-corrupt-check-time", .duration(\.corruptCheckTime), "0s", .experimental,
      nameSince36: "corrupt-check-time",
      "Pause between two comparisons of the data with the other members; 0 for none."),
    MemberFlag(
      "experimental-enable-v2v3", .text(\.v2v3Prefix), "", .experimental,
      support: .unsupported("the v2 API over v3 keys is not built yet"),
      "Serve the v2 API from v3 keys under this prefix."),
    MemberFlag(
      "experimental-backend-bbolt-freelist-type", .text(\.freelistType), "array", .experimental,
      support: .noEffect("the store keeps no such list"),
      nameSince36: "backend-bbolt-freelist-type",
      "How bbolt keeps its free pages, 'array' or 'map'; without effect, this store is another."),
    MemberFlag(
      "experimental-enable-lease-checkpoint", .bool(\.leaseCheckpoint), "false", .experimental,
      "Let the leader tell its followers the remaining time of leases, so that a change of leader does not renew them."
    ),
    MemberFlag(
      "experimental-enable-lease-checkpoint-persist", .bool(\.leaseCheckpointPersist), "false",
      .experimental,
      "Keep these times on disk as well; needs --experimental-enable-lease-checkpoint."),
    MemberFlag(
      "experimental-compaction-batch-limit", .int(\.compactionBatchLimit), String(Limits.Compaction.sliceRows),
      .experimental,
      nameSince36: "compaction-batch-limit", "Revisions that one step of a compaction removes."),
    MemberFlag(
      "experimental-compaction-sleep-interval", .duration(\.compactionPause),
      GoDuration.text(Limits.Compaction.sliceInterval), .experimental,
      nameSince36: "compaction-sleep-interval",
      "Pause between two steps of a compaction while clients wait. Since 3.5."),
    MemberFlag(
      "experimental-compact-hash-check-enabled", .bool(\.compactHashCheck), "false", .experimental,
      "Let the leader compare the hashes of compactions with its followers'. Since 3.5."),
    MemberFlag(
      "experimental-compact-hash-check-time", .duration(\.compactHashCheckTime), "1m0s", .experimental,
      nameSince36: "compact-hash-check-time",
      "Pause between two comparisons of the hashes of compactions. Since 3.5."),
    MemberFlag(
      "experimental-downgrade-check-time", .duration(\.downgradeCheckTime), "5s", .experimental,
      nameSince36: "downgrade-check-time",
      "Interval between checks whether a downgrade of the cluster is complete. Since 3.5."),
    MemberFlag(
      "experimental-stop-grpc-service-on-defrag", .bool(\.stopsServingToDefragment), "false", .experimental,
      "Report NOT_SERVING to gRPC health checks during a defragmentation, so that clients go to other members. Since 3.5."
    ),
    MemberFlag(
      "experimental-peer-skip-client-san-verification", .bool(\.peerTLS.skipsNameCheck), "false",
      .experimental, file: .peer("skip-client-san-verification"),
      nameSince36: "peer-skip-client-san-verification",
      "Do not compare a member's address with the names in its certificate."),
    MemberFlag(
      "experimental-watch-progress-notify-interval", .duration(\.watchProgressInterval), "10m0s",
      .experimental, nameSince36: "watch-progress-notify-interval",
      "Pause between progress notices of a silent watch, at least 100ms."),
    MemberFlag(
      "experimental-warning-apply-duration", .duration(\.warningApplyDuration), "100ms",
      .experimental,
      nameSince36: "warning-apply-duration", "Time that a request may take to apply before a warning is logged."
    ),
    MemberFlag(
      "experimental-warning-unary-request-duration", .duration(\.warningUnaryRequestDuration), "300ms",
      .experimental, nameSince36: "warning-unary-request-duration",
      "Time that a call may take before a warning is logged; 0 for no warnings. Since 3.5."),

    MemberFlag(
      "force-new-cluster", .bool(\.forceNewCluster), "false", .unsafe,
      "Disaster recovery only: restart as a one-member cluster. Writes held only by other members are lost."),
    MemberFlag(
      "unsafe-no-fsync", .bool(\.skipsSync), "false", .unsafe,
      "Never wait for the disk. A crash of the machine loses writes that were answered."),
  ]

  private static let startupFlags: [MemberFlag] = [
    MemberFlag(
      "config-file", .text(\.configFile), "", .startup, file: .none,
      "YAML or JSON file with all settings; other flags and variables are then ignored."),
    MemberFlag(
      "version", .bool(\.printsVersion), "false", .startup, file: .none, "Print the version and end."),
    MemberFlag(
      "check-config", .bool(\.checksOnly), "false", .startup, file: .none,
      "Print every setting and where it came from, look for what a start would be refused for, and end; with exit code 1 when there is something. Nothing is written and no port opened."
    ),
  ]

  /// As etcd 3.4: etcdmain/config.go, ignored.
  static let ignoredFlags: [MemberFlag] = [
    "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force",
    "max-result-buffer", "max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout",
    "retry-interval", "snapshot", "v", "vv", "test.coverprofile", "test.outputdir",
  ].map { MemberFlag($0, .ignored, "", .ignored, file: .none, support: .removed, "") }
}
