import EtcdBackend
import EtcdBackup
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdJoinHost
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

// What the pages show of this member.

extension Member {
  /// Collects the values of a `/metrics` page.
  var metricsSnapshot: MetricsSnapshot {
    var snapshot = MetricsSnapshot(counters: context.metrics)
    let status = status
    (snapshot.status, snapshot.areCommitsStalled) = (status, driver.replica.areCommitsStalled)
    snapshot.isExtensive = settings.metrics == "extensive"
    snapshot.features = settings.featureGates.states(in: settings)
    snapshot.id = driver.id
    snapshot.hasLeader = driver.leaderID != 0
    snapshot.isLeader = driver.isLeader
    snapshot.isLearner = driver.isLearner
    snapshot.isWitness = driver.isWitness
    snapshot.reliesOnWitness = status.reliesOnWitness
    snapshot.repairs = UInt64(clamping: checks.repair.last?.count ?? 0)
    snapshot.historyConflicts = checks.history.conflicts.count
    snapshot.copiesWithLostWrites = join?.copiesWithLostWrites ?? 0
    snapshot.fitness = FitnessMetrics(driver.replica, peers.transport.view(own: status))
    snapshot.committedIndex = driver.committedIndex
    snapshot.appliedIndex = driver.appliedIndex
    snapshot.pendingProposals = driver.replica.proposals.count
    snapshot.replicaCounters = driver.replica.counters
    snapshot.storeBytes = driver.store.sizeBytes
    snapshot.storeBytesInUse = driver.store.sizeInUseBytes
    snapshot.storeReaders = driver.store.openReaders
    snapshot.isStoreCold = stateMachine.store.isCold
    snapshot.storeDiskReads = driver.store.reads?.diskReads ?? 0
    snapshot.quotaBytes = settings.quotaBytes ?? 0
    if let disk = diskFacts { (snapshot.diskFreeBytes, snapshot.diskBytes) = (disk.freeBytes, disk.totalBytes) }
    snapshot.collect(stateMachine)
    snapshot.watchTimes = services.watchTimes
    if let status = backups?.status {
      snapshot.backupBytes = status.progress.bytes
      snapshot.backupFailures = status.failures
      snapshot.lastGoodBackup = Double(status.restorable?.milliseconds ?? 0) / 1_000
    }
    snapshot.makesBackups = !settings.backup.target.isEmpty
    snapshot.v2 = v2API?.metrics ?? V2Metrics()
    snapshot.clientPort = MetricsSnapshot.ClientPort(ports.clients)
    snapshot.peers = peers.transport.sortedMetrics
    snapshot.unknownSenderFailures = peers.transport.unknownSenderFailures
    snapshot.unknownSenderSnapshotFailures = peers.transport.unknownSenderSnapshotFailures
    snapshot.certificates = certificates.own
    snapshot.peerCertificates = certificates.others
    snapshot.startedWall = peers.input.appendStats.startedWall
    snapshot.wall = loop.wallNanoseconds
    return snapshot
  }

  /// What `/diagnosis` adds to the status.
  var facts: MemberFacts {
    var facts = MemberFacts()
    facts.clusterVersion = stateMachine.membership.version?.text ?? ""
    facts.revision = driver.isWitness ? 0 : stateMachine.store.currentRevision
    facts.compactRevision = driver.isWitness ? nil : stateMachine.store.compactRevision
    facts.backupTarget = settings.backup.target.isEmpty ? nil : settings.backup.target
    facts.backup = backups?.status.facts
    facts.refusedTransfers = peers.refusedTransfers
    (facts.repair, facts.difference) = (checks.repair.last, checks.digest.difference)
    facts.conflicts = checks.history.conflicts
    facts.unprovenMembers = driver.isLeader ? checks.history.peerPort?.unproven : nil
    facts.joinPlan = join?.findings
    facts.quarantine = checks.repair.quarantine.copies.map { checks.repair.quarantine.notePath($0.stamp) }
    facts.leaderChanges = Int64(costs.activity.leaderChanges)
    facts.store = driver.isWitness ? nil : storeFacts
    facts.disk = diskFacts
    facts.alarms = stateMachine.alarms.active().map { AlarmFacts($0.kindName, of: MemberID($0.memberID)) }
    facts.isAuthEnabled = stateMachine.auth.isEnabled
    facts.residentBytes = Int64(ProcessFacts.memory.resident)
    facts.certificates = certificates.own
    facts.uptime = TimeSpan(nanoseconds: loop.wallNanoseconds - peers.input.appendStats.startedWall)
    facts.deployment = .current
    facts.settings = commonSettings
    return facts
  }

  private var storeFacts: StoreFacts {
    var facts = StoreFacts()
    facts.sizeBytes = driver.store.sizeBytes
    facts.inUseBytes = driver.store.sizeInUseBytes
    facts.quotaBytes = settings.quotaBytes ?? 0
    facts.keyCount = Int64(stateMachine.store.keyCount)
    facts.isCompactionOverdue = requests.compactions.isOverdue
    if requests.compactions.isOverdue { facts.oldestTenant = services.ledger.oldestTenant.map { goQuoted($0) } }
    return facts
  }

  /// Of the disk with the store, or of that with the log if it has less space.
  private var diskFacts: DiskFacts? {
    guard var space = try? localDisk.value.space(at: driver.directory) else { return nil }
    var facts = DiskFacts()
    facts.directory = settings.dataDirectory
    if let other = try? localDisk.value.space(at: settings.walDirectory), other.free < space.free {
      (space, facts.directory) = (other, settings.walDirectory)
    }
    facts.freeBytes = space.free
    facts.totalBytes = space.total
    facts.syncMedian = costs.syncs.percentile(0.5, of: costs.metrics.syncTimes)
    facts.sync99thPercentile = costs.syncs.percentile(0.99, of: costs.metrics.syncTimes)
    facts.newestSyncMedian = costs.newestSyncs.percentile(0.5, of: costs.metrics.syncTimes)
    return facts
  }

  /// The settings that should be equal in all members. Where they differ, the cluster behaves differently with each leader.
  private var commonSettings: [String: String] {
    var values: [String: String] = [:]
    for flag in ["heartbeat-interval", "election-timeout"] { values[flag] = settings.text(ofFlag: flag) }
    // A witness never campaigns, and serves no requests.
    if settings.isWitness { return values }
    let flags: [String] = [
      "pre-vote", "strict-reconfig-check", "max-request-bytes", "max-txn-ops", "auto-compaction-mode",
      "auto-compaction-retention", "enable-v2", "experimental-enable-lease-checkpoint",
      "identity-proxies-allow-root",
    ]
    for flag in flags { values[flag] = settings.text(ofFlag: flag) }
    // 0 means the default, which another member may have written out.
    values["quota-backend-bytes"] = "\(settings.quotaBytes ?? -1)"
    // A proxy can forward identities only to the members that list it, so its clients tolerate fewer failures than the cluster.
    values["identity-proxies"] = Set(settings.identityProxies).sorted().joined(separator: ",")
    // The other words name files, which may differ.
    values["auth-token"] = settings.authToken.split(separator: ",").first.map(String.init) ?? ""
    return values
  }
}
