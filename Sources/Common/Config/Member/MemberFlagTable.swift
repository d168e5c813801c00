import EtcdBase

/// Every flag of `etcd`. **Add a flag here**, and a property in `Settings`. The help text, the environment variable,
/// the key in the configuration file, `docs/flags.md` and `configs/etcd.conf.yml` follow from the row.
extension MemberFlag {
  package static let all: [MemberFlag] =
    memberFlags + backupFlags + socketFlags + clusteringFlags + joinFlags + registryFlags + securityFlags
    + servingFlags
    + Settings.clientPortFlags.map { MemberFlag($0, .clientPorts, "Not in Go etcd.") } + tracingFlags
    + proxyFlags
    + experimentalFlags
    + unbuiltFlags + startupFlags
    + ignoredFlags

  static let common: [Flag<Settings>] =
    Settings.logFlags + Settings.discoveryFlags + Settings.connectionFlags + Settings.securityFlags

  private static let registryFlags: [MemberFlag] = Settings.registryFlags.map {
    MemberFlag($0, .clustering, "Since 3.6.")
  }

  private static let tracingFlags: [MemberFlag] = Settings.tracingFlags.map {
    MemberFlag("experimental-" + $0.name, $0.kind, $0.defaultText, .clientPorts, nameSince36: $0.name, $0.help)
  }

  private static let memberFlags: [MemberFlag] = [
    MemberFlag(
      "name", .text(\.name), "default", .member,
      "Human-readable name of this member. It must appear in --initial-cluster."),
    MemberFlag(
      "data-dir", .text(\.dataDirectory), "", .member,
      "Path to the data directory. Defaults to ${name}.etcd in the working directory."),
    MemberFlag(
      "wal-dir", .text(\.walDirectory), "", .member,
      "Separate directory for the write-ahead log (WAL), ideally on a dedicated disk. If empty, the WAL is in the data directory."
    ),
    MemberFlag(
      "snapshot-count", .uint(\.snapshotCount, goType: "uint64"), "100000", .member,
      "Number of applied entries that triggers a Raft snapshot and log truncation."),
    MemberFlag(
      "experimental-snapshot-catchup-entries", .uint(\.snapshotCatchUpEntries, goType: "uint64"),
      String(Limits.Replica.catchUpEntries), .member, nameSince36: "snapshot-catchup-entries",
      "Number of log entries retained after a snapshot, so that a slow follower can catch up from the log. Since 3.5."
    ),
    MemberFlag(
      "heartbeat-interval", .time(\.heartbeatInterval, unit: .milliseconds(1)), "100", .member,
      "Interval between leader heartbeats, in milliseconds. Set it to about the round-trip time between members."
    ),
    MemberFlag(
      "election-timeout", .time(\.electionTimeout, unit: .milliseconds(1)), "1000", .member,
      "Time in milliseconds that a follower waits for the leader before starting an election. Must be at least five heartbeat intervals and at most 50000."
    ),
    MemberFlag(
      "initial-election-tick-advance", .bool(\.advancesInitialElectionTicks), "true", .member,
      "Shorten the first election timeout after startup. Disable this on high-latency links between sites."
    ),
    MemberFlag(
      "listen-peer-urls", .urls(\.listenPeerURLs), "http://localhost:2380", .member,
      "Comma-separated URLs to listen on for peer traffic. Hosts must be IP addresses or localhost."),
    MemberFlag(
      "listen-client-urls", .urls(\.listenClientURLs), "http://localhost:2379", .member,
      "Comma-separated URLs to listen on for client traffic. Hosts must be IP addresses or localhost."),
    MemberFlag(
      "listen-client-http-urls", .urls(\.listenClientHTTPURLs), "", .member,
      "Comma-separated URLs to listen on for the JSON API, the v2 API and other HTTP endpoints. If set, --listen-client-urls serves only gRPC. Since 3.4.25."
    ),
    MemberFlag(
      "max-snapshots", .uint(\.maxSnapshots), "5", .member,
      "Maximum number of snapshot files to retain. 0 means no limit."),
    MemberFlag(
      "max-wals", .uint(\.maxWALs), "5", .member,
      "Maximum number of WAL files to retain. 0 means no limit."),
    MemberFlag(
      "quota-backend-bytes", .int64(\.quotaBackendBytes), "0", .member,
      "Store size at which the NOSPACE alarm is raised and writes are rejected. 0 means 2 GiB; a negative value disables the quota. Accepts units, such as 8GB or 8GiB."
    ),
    MemberFlag(
      "backend-batch-interval", .duration(\.backendBatchInterval), "0s", .member,
      "Maximum time before pending changes are committed to the store. 0 means 100ms."),
    MemberFlag(
      "backend-batch-limit", .int(\.backendBatchLimit), "0", .member,
      "Maximum number of pending changes before they are committed to the store. 0 means 10000."),
    MemberFlag(
      "max-txn-ops", .uint(\.maxTxnOps), "128", .member,
      "Maximum number of operations in a transaction."),
    MemberFlag(
      "max-request-bytes", .uint(\.maxRequestBytes), "1572864", .member,
      "Maximum size of a client request, in bytes.", .reloads),
    MemberFlag(common[flag: "max-concurrent-streams"], .member),
    MemberFlag(common[flag: "grpc-keepalive-min-time"], .member),
    MemberFlag(common[flag: "grpc-keepalive-interval"], .member),
    MemberFlag(common[flag: "grpc-keepalive-timeout"], .member),
    MemberFlag(
      "experimental-memory-mlock", .bool(\.locksMemory), "false", .member, nameSince36: "memory-mlock",
      "Lock the process memory, including store pages that have been read, in RAM. Requires permission to lock memory. Since 3.5."
    ),
    MemberFlag(
      "experimental-bootstrap-defrag-threshold-megabytes",
      .uint(\.defragmentThresholdMegabytes), "0", .member,
      nameSince36: "bootstrap-defrag-threshold-megabytes",
      "Defragment the store at startup if that frees at least this many megabytes. 0 disables this. Since 3.5."),
    MemberFlag(
      "auto-defrag-threshold-megabytes", .uint(\.autoDefragmentMegabytes), "0", .member,
      "Defragment the store while the member runs, one member at a time, when that frees at least this many megabytes. 0 disables this. Not in Go etcd."
    ),
  ]

  private static let joinFlags: [MemberFlag] = [
    MemberFlag(
      "join", .text(\.join.text), "", .clustering,
      "Bootstrap, join and heal the cluster automatically. The value is a DNS name with SRV or address records, comma-separated peer URLs, or a discovery URL. Not in Go etcd."
    ),
    MemberFlag(
      "cluster-size", .int(\.join.clusterSize), "3", .clustering,
      "Initial number of voters with --join. To change it later, use `etcdctl cluster resize`. Not in Go etcd."),
    MemberFlag(
      "join-secret-file", .text(\.join.secretFile), "", .clustering,
      "File with a secret that all members share. It secures each port that has no certificates of its own, and whoever holds it is root. A new cluster gets no authentication and accepts plain text if client URLs are set, as in the sample configuration file, and none of them is https. Required with --join unless peers authenticate by certificate. Not in Go etcd."
    ),
    MemberFlag(
      "trusted-secret-file", .text(\.join.trustedSecretFile), "", .clustering,
      "File with a second secret whose certificates and signatures are accepted too, while the secret is being replaced. Requires --join-secret-file. Not in Go etcd."
    ),
    MemberFlag(
      "extra-hosts", .list(\.join.extraHosts), "", .clustering,
      "Comma-separated host names and IP addresses, such as a load balancer's, to add to the certificates that the member makes from --join-secret-file. Not in Go etcd."
    ),
    MemberFlag(
      "join-bootstrap", .choice(\.join.bootstrap, ["auto", "manual"]), "auto", .clustering,
      "Whether empty members with --join bootstrap a cluster by themselves ('auto'), or only after `etcdctl cluster init` ('manual'). Not in Go etcd."
    ),
    MemberFlag(
      "join-replace-after", .duration(\.join.replaceAfter), "5m0s", .clustering,
      "Time for which a voter must be unreachable before a member with another name replaces it. Not in Go etcd."
    ),
  ]

  private static let backupFlags: [MemberFlag] = [
    MemberFlag(
      "backup-dir", .text(\.backup.target), "", .backup,
      "Directory or s3://BUCKET/PREFIX for continuous backups, which allow point-in-time recovery. Not in Go etcd."
    ),
    MemberFlag(
      "backup-interval", .duration(\.backup.interval), "6h0m0s", .backup,
      "Interval between full snapshots. Changes between snapshots are backed up continuously. Not in Go etcd."),
    MemberFlag(
      "backup-retention", .duration(\.backup.retention), "168h0m0s", .backup,
      "Length of the point-in-time recovery window, such as 168h. Older backups of this member are deleted. 0 retains all backups. Not in Go etcd."
    ),
    MemberFlag(
      "backup-encryption-key-file", .text(\.backup.keyFile), "", .backup,
      "File of encryption keys, one per line, as generated by `openssl rand -hex 32`. New backups use the first key. If not set, backups are not encrypted. Not in Go etcd."
    ),
    MemberFlag(
      "backup-s3-endpoint", .text(\.backup.endpoint), "", .backup,
      "URL of an S3-compatible object store. Defaults to $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL or the endpoint_url of the AWS profile, then to Amazon S3. Not in Go etcd."
    ),
    MemberFlag(
      "backup-s3-region", .text(\.backup.region), "", .backup,
      "Region of the bucket. Defaults to $AWS_REGION or $AWS_DEFAULT_REGION, then to the AWS profile's region, then to us-east-1. Not in Go etcd."
    ),
    MemberFlag(
      "backup-s3-credentials-file", .text(\.backup.credentialsFile), "", .backup,
      "AWS credentials file containing access keys or a credential_process. Defaults to $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, then to ~/.aws/credentials and ~/.aws/config. Not in Go etcd."
    ),
    MemberFlag(
      "backup-s3-addressing", .text(\.backup.addressing), "auto", .backup,
      "Bucket addressing style: 'path', 'virtual' (bucket in the host name), or 'auto' (path style unless the object store rejects it). Not in Go etcd."
    ),
  ]

  private static let socketFlags: [MemberFlag] = [
    MemberFlag(
      "socket-reuse-address", .bool(\.reusesAddress), "false", .member, support: .noEffect("it is always on"),
      "Set SO_REUSEADDR on listeners, to bind to an address that has connections in TIME_WAIT. Since 3.5."),
    MemberFlag(
      "socket-reuse-port", .bool(\.reusesPort), "false", .member,
      "Set SO_REUSEPORT on listeners, so that several processes can share a port and its incoming connections. Since 3.5."
    ),
    MemberFlag(
      "raft-read-timeout", .duration(\.peerReadTimeout), GoDuration.text(Limits.Peer.silenceTime), .member,
      "Read timeout for peer connections, at least 5s. Since 3.5."),
    MemberFlag(
      "raft-write-timeout", .duration(\.peerWriteTimeout), GoDuration.text(Limits.Peer.silenceTime), .member,
      "Write timeout for peer connections, at least 5s. Since 3.5."),
  ]

  private static let clusteringFlags: [MemberFlag] = [
    MemberFlag(
      "initial-advertise-peer-urls", .urls(\.advertisePeerURLs), "http://localhost:2380", .clustering,
      "Peer URLs to advertise to the other members. Host names are allowed."),
    MemberFlag(
      "initial-cluster", .text(\.initialCluster), "default=http://localhost:2380", .clustering,
      "Initial members, as comma-separated name=URL pairs. Repeat the name of a member that has several URLs.",
      .reloads),
    MemberFlag(
      "initial-cluster-state", .choice(\.initialClusterState, ["new", "existing"]), "new", .clustering,
      "Use 'new' to bootstrap a cluster, or 'existing' to join a running cluster."),
    MemberFlag(
      "initial-cluster-token", .text(\.initialClusterToken), "etcd-cluster", .clustering,
      "Token used to derive the cluster and member IDs. Use a unique token per cluster, so that members cannot join the wrong one."
    ),
    MemberFlag(
      "initial-cluster-version", .choice(\.initialClusterVersion, ["", "3.4"]), "", .clustering,
      "Set to '3.4' to pin a new cluster at that version, so that Go etcd 3.4 members can join. 'etcdctl downgrade cancel' removes the pin. Not in Go etcd."
    ),
    MemberFlag(
      "preferred-cluster-version", .choice(\.preferredClusterVersion, ["3.5", "3.6", "3.7"]), "3.5",
      .clustering,
      "Cluster version to upgrade to once no member runs Go etcd. Go etcd members of an earlier version can then no longer join. Not in Go etcd."
    ),
    MemberFlag(
      "advertise-client-urls", .urls(\.advertiseClientURLs), "http://localhost:2379", .clustering,
      "Client URLs to advertise. They must be reachable from the clients."),
    MemberFlag(common[flag: "discovery"], .clustering),
    MemberFlag(
      "discovery-fallback", .choice(\.discoveryFallback, ["proxy", "exit"]), "proxy", .clustering,
      file: .proxy,
      "Behavior if the discovered cluster is already full: 'proxy' or 'exit'. With --join, a standby serves as a proxy only if 'proxy' is set explicitly."
    ),
    MemberFlag(common[flag: "discovery-proxy"], .clustering),
    MemberFlag(common[flag: "discovery-srv"], .clustering),
    MemberFlag(common[flag: "discovery-srv-name"], .clustering),
    MemberFlag(common[flag: "discovery-timeout"], .clustering, "Not in Go etcd."),
    MemberFlag(
      "serve-discovery", .bool(\.servesDiscovery), "false", .clustering,
      "Act as a discovery service for other clusters. Anyone can then create a token at /new?size=N on the client port. Not in Go etcd."
    ),
    MemberFlag(
      "strict-reconfig-check", .bool(\.strictReconfigCheck), "true", .clustering,
      "Reject membership changes that would cause a loss of quorum."),
    MemberFlag(
      "experimental-max-learners", .int(\.maxLearners), String(Limits.Raft.learners), .clustering,
      nameSince36: "max-learners",
      "Maximum number of learners in the cluster. Must be the same on all members. Since 3.5."),
    MemberFlag(
      "witness", .bool(\.isWitness), "false", .clustering,
      "Run as a witness, which votes but stores no keys and never becomes leader. A cluster of two data members and a witness tolerates one failure. Not in Go etcd."
    ),
    MemberFlag(
      "leader-priority", .int(\.leaderPriority), "1", .clustering,
      "Priority of this member for leadership. The leader transfers leadership to a healthy member with a higher priority. With 0, the member leads only if no other can. Not in Go etcd."
    ),
    MemberFlag(
      "pre-vote", .bool(\.preVote), "true", .clustering,
      "Enable the Raft pre-vote phase, which keeps a rejoining member from disrupting the cluster. Disabled by default in Go etcd 3.4."
    ),
    MemberFlag(
      "auto-compaction-retention", .text(\.autoCompactionRetention), "0", .clustering,
      "Amount of history that automatic compaction retains; see --auto-compaction-mode. 0 disables automatic compaction."
    ),
    MemberFlag(
      "auto-compaction-mode", .text(\.autoCompactionMode), "periodic", .clustering,
      "How to interpret --auto-compaction-retention: 'periodic' for a duration (such as '5m'; a plain number means hours), or 'revision' for a number of revisions."
    ),
    MemberFlag(
      "enable-v2", .bool(\.enableV2), "true", .clustering,
      "Serve the v2 API to clients. Disabled by default in Go etcd 3.4."),
    MemberFlag(
      "v2-deprecation", .choice(\.v2Deprecation, V2Deprecation.allCases.map(\.rawValue)), "not-yet",
      .clustering,
      "Deprecation stage of the v2 API. 'write-only' and later stages disable --enable-v2 and prevent startup if v2 keys exist. Since 3.5."
    ),
    MemberFlag(
      "next-cluster-version-compatible", .bool(\.joinsNextVersion), "false", .clustering,
      support: .unsupported("the member does not serve it yet"),
      "Allow joining a cluster of the next minor version, to downgrade from 3.5. Since 3.4.31."),
  ]

  private static let servingFlags: [MemberFlag] = [
    MemberFlag(
      "auth-token", .text(\.authToken), "simple", .auth,
      "Type of authentication token: 'simple', 'jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m', or empty to issue no tokens."
    ),
    MemberFlag(
      "bcrypt-cost", .uint(\.bcryptCost), "10", .auth,
      "Cost factor for bcrypt password hashes, from 4 to 31. Each increment doubles the hashing time."),
    MemberFlag(
      "auth-token-ttl", .time(\.authTokenTTL, unit: .seconds(1)), "300", .auth,
      "Time in seconds after which an unused simple token expires."),
    MemberFlag(
      "enable-pprof", .bool(\.enableProfiling), "false", .monitoring,
      "Serve run-time profiles to clients under /debug/pprof/."),
    MemberFlag(
      "metrics", .text(\.metrics), "basic", .monitoring,
      "Level of detail for metrics: 'basic', or 'extensive' to add latency histograms for each gRPC method."),
    MemberFlag(
      "listen-metrics-urls", .urls(\.listenMetricsURLs), "", .monitoring,
      "Additional comma-separated URLs that serve only metrics and health checks."),
    MemberFlag(
      "enable-grpc-gateway", .bool(\.enableGateway), "true", .monitoring,
      "Serve the v3 JSON API at /v3/."),
    MemberFlag(common[flag: "logger"], .logging),
    MemberFlag(common[flag: "log-format"], .logging, "Since 3.6."),
    MemberFlag(common[flag: "log-outputs"], .logging),
    MemberFlag(common[flag: "log-level"], .logging),
    MemberFlag(common[flag: "enable-log-rotation"], .logging, "Since 3.5."),
    MemberFlag(common[flag: "log-rotation-config-json"], .logging, "Since 3.5."),
    MemberFlag(
      "log-output", .uniqueList(\.oldLogOutputs, goType: "[]string"), "default", .deprecated,
      "Old name of --log-outputs.", .reopensLog),
    MemberFlag(
      "debug", .bool(\.logging.debug), "false", .deprecated,
      "Enable debug logging. Equivalent to --log-level=debug.", .reloadsInMember),
    MemberFlag(
      "log-package-levels", .text(\.logging.packageLevelsText), "", .deprecated,
      "Per-package log levels for capnslog, such as 'etcdmain=CRITICAL,etcdserver=DEBUG'.", .reopensLog),
  ]

  private static let proxyFlags: [MemberFlag] = [
    MemberFlag(
      "proxy", .choice(\.proxy, ["off", "readonly", "on"]), "off", .proxy, file: .proxy,
      "Run as an HTTP proxy in front of a cluster instead of a member: 'off', 'readonly' or 'on'.",
      [.reloads, .restricts]),
    MemberFlag(
      "proxy-failure-wait", .time(\.proxyTimings.failureWait, unit: .milliseconds(1)), "5000", .proxy,
      file: .proxy,
      "Maximum backoff before a failed endpoint is retried, in milliseconds.", .reloads),
    MemberFlag(
      "proxy-refresh-interval", .time(\.proxyTimings.refreshInterval, unit: .milliseconds(1)), "30000", .proxy,
      file: .proxy, "Interval between refreshes of the member list, in milliseconds.", .reloads),
    MemberFlag(
      "proxy-dial-timeout", .time(\.proxyTimings.dialTimeout, unit: .milliseconds(1)), "1000", .proxy,
      file: .proxy,
      "Timeout for connecting to a member, in milliseconds. 0 disables the timeout.", .reloads),
    MemberFlag(
      "proxy-write-timeout", .time(\.proxyTimings.writeTimeout, unit: .milliseconds(1)), "5000", .proxy,
      file: .proxy,
      "Timeout for writing to a member, in milliseconds. 0 disables the timeout.", .reloads),
    MemberFlag(
      "proxy-read-timeout", .time(\.proxyTimings.readTimeout, unit: .milliseconds(1)), "0", .proxy,
      file: .proxy,
      "Timeout for reading an HTTP/1.1 response from a member, in milliseconds. 0 disables the timeout, which watches require.",
      .reloads),
  ]

  private static let experimentalFlags: [MemberFlag] = [
    MemberFlag(
      "feature-gates", .featureGates(\.featureGates), "", .experimental,
      "Comma-separated feature gates of etcd 3.6 and 3.7, such as InitialCorruptCheck=true,LeaseCheckpoint=true."
    ),
    MemberFlag(
      "experimental-initial-corrupt-check", .bool(\.initialCorruptCheck), "false", .experimental,
      nameSince36: "initial-corrupt-check",
      "Hash all stored data, and compare it with the other members, before serving."),
    MemberFlag(
      "experimental-corrupt-check-time", .duration(\.corruptCheckTime), "0s", .experimental,
      nameSince36: "corrupt-check-time",
      "Interval between corruption checks, which compare data across members. 0 disables them."),
    MemberFlag(
      "experimental-enable-v2v3", .text(\.v2v3Prefix), "", .experimental,
      support: .unsupported("v2 emulation on the v3 store is not implemented"),
      "Serve the v2 API from v3 keys under this prefix."),
    MemberFlag(
      "experimental-backend-bbolt-freelist-type", .text(\.freelistType), "array", .experimental,
      support: .noEffect("the store keeps no such list"),
      nameSince36: "backend-bbolt-freelist-type",
      "Freelist type of bbolt, the storage engine of Go etcd: 'array' or 'map'."),
    MemberFlag(
      "experimental-enable-lease-checkpoint", .bool(\.leaseCheckpoint), "false", .experimental,
      "Replicate the remaining TTL of leases, so that a leader change does not reset it."
    ),
    MemberFlag(
      "experimental-enable-lease-checkpoint-persist", .bool(\.leaseCheckpointPersist), "false",
      .experimental,
      "Persist lease checkpoints to disk. Requires --experimental-enable-lease-checkpoint."),
    MemberFlag(
      "experimental-compaction-batch-limit", .int(\.compactionBatchLimit), String(Limits.Compaction.sliceRows),
      .experimental,
      nameSince36: "compaction-batch-limit", "Maximum number of revisions removed per compaction batch."),
    MemberFlag(
      "experimental-compaction-sleep-interval", .duration(\.compactionPause),
      GoDuration.text(Limits.Compaction.sliceInterval), .experimental,
      nameSince36: "compaction-sleep-interval",
      "Delay between compaction batches while client requests are waiting. Since 3.5."),
    MemberFlag(
      "experimental-compact-hash-check-enabled", .bool(\.compactHashCheck), "false", .experimental,
      "Have the leader periodically compare its compaction hashes with those of its followers. Since 3.5."),
    MemberFlag(
      "experimental-compact-hash-check-time", .duration(\.compactHashCheckTime), "1m0s", .experimental,
      nameSince36: "compact-hash-check-time",
      "Interval between compaction hash checks. Since 3.5."),
    MemberFlag(
      "experimental-downgrade-check-time", .duration(\.downgradeCheckTime), "5s", .experimental,
      nameSince36: "downgrade-check-time",
      "Interval between checks for the completion of a cluster downgrade. Since 3.5."),
    MemberFlag(
      "experimental-stop-grpc-service-on-defrag", .bool(\.stopsServingToDefragment), "false", .experimental,
      "Report NOT_SERVING to gRPC health checks during defragmentation, so that clients fail over to other members. Since 3.5."
    ),
    MemberFlag(
      "experimental-peer-skip-client-san-verification", .bool(\.peerTLS.skipsNameCheck), "false",
      .experimental, file: .peer("skip-client-san-verification"),
      nameSince36: "peer-skip-client-san-verification",
      "Do not verify a connecting peer's address against the subject alternative names in its certificate."),
    MemberFlag(
      "experimental-watch-progress-notify-interval", .duration(\.watchProgressInterval), "10m0s",
      .experimental, nameSince36: "watch-progress-notify-interval",
      "Interval between progress notifications on an idle watch, at least 100ms."),
    MemberFlag(
      "experimental-warning-apply-duration", .duration(\.warningApplyDuration), "100ms",
      .experimental,
      nameSince36: "warning-apply-duration", "Log a warning if applying a request takes longer than this."
    ),
    MemberFlag(
      "experimental-warning-unary-request-duration", .duration(\.warningUnaryRequestDuration), "300ms",
      .experimental, nameSince36: "warning-unary-request-duration",
      "Log a warning if a unary request takes longer than this. 0 disables the warning. Since 3.5."),

    MemberFlag(
      "force-new-cluster", .bool(\.forceNewCluster), "false", .unsafe,
      "Disaster recovery only: restart as a one-member cluster. Writes held only by other members are lost."),
    MemberFlag(
      "force-new-cluster-bump-amount", .text(\.forceNewClusterBumpText), "auto", .unsafe,
      "With --force-new-cluster: add this amount to the revision and compact all earlier revisions, so that resuming watchers are canceled. 'auto' adds 100000000 if other voters are dropped, and 0 adds nothing. As in OpenShift's etcd."
    ),
    MemberFlag(
      "unsafe-no-fsync", .bool(\.skipsSync), "false", .unsafe,
      "Disable fsync. Acknowledged writes can be lost if the machine crashes."),
  ]

  private static let startupFlags: [MemberFlag] = [
    MemberFlag(
      "config-file", .text(\.configFile), "", .startup, file: .none,
      "Path to a YAML or JSON configuration file. If set, other flags and environment variables are ignored.",
      .startup),
    MemberFlag(
      "version", .bool(\.printsVersion), "false", .startup, file: .none, "Print the version and exit."),
    MemberFlag(
      "check-config", .bool(\.checksOnly), "false", .startup, file: .none,
      "Print each setting and its source, validate the configuration, and exit. The exit code is 1 if a problem would prevent startup. Also prints what a start would do with the data directory, but does not verify the stored data. Leaves no files behind and opens no ports. Not in Go etcd.",
      .startup),
    MemberFlag(
      "print-config", .bool(\.printsConfig), "false", .startup, file: .none,
      ProxyCommand.helpOfPrinting + " Not in Go etcd.", .startup),
  ]

  /// As etcd 3.4: etcdmain/config.go, ignored.
  static let ignoredFlags: [MemberFlag] = [
    "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force",
    "max-result-buffer", "max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout",
    "retry-interval", "snapshot", "v", "vv", "test.coverprofile", "test.outputdir",
  ].map { MemberFlag($0, .ignored, "", .ignored, file: .none, support: .removed, "") }
}
