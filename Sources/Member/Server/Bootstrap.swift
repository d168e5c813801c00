import Base
import Config
import Discovery
import Event
import Platform
import Raft
import StateMachine
import Storage
import TLS
import V2Tree
import Wire

/// The opened and checked parts that a member starts with.
struct MemberStart {
  let id: MemberID
  let clusterID: ClusterID
  let node: Node
  let raftLog: MemoryLog
  let stateMachine: StateMachine
  let backend: LMDBBackend
  let confState: ConfState
  let snapshotIndex: UInt64
  let wal: WAL
  let snapshots: SnapStore
  let disk: any Disk
  let lock: any DiskLock
  let wake: Wake
  let reports: Mailbox<DiskReport>
  let loopTasks: Mailbox<LoopTask>
  /// A random number, for state that is not replicated.
  let seed: UInt64
}

/// Opens the data directory. Creates a new one, or restarts from a used one, also from one of Go's etcd.
///
/// As etcd 3.4: etcdserver/server.go, NewServer, and etcdserver/raft.go, startNode and restartNode.
struct Bootstrap {
  let settings: Settings
  /// For calls to other members' peer ports; nil without TLS.
  let peerTLS: TLSContext?
  let tokens: TokenKind
  let log: Log
  let seed: UInt64
  let now: () -> Instant

  func open() throws -> MemberStart {
    let disk = SystemDisk()
    let directory = DataDirectory(settings.dataDirectory, wal: settings.walDirectory)
    let use = try directory.use(disk, log: log.named("etcdmain"))
    if use == .proxy {
      throw BootstrapError.refused(
        "the directory \(directory.path) belongs to a proxy; this member needs one of its own")
    }
    let isUsed = WAL.exists(disk, in: directory.wal)
    let membership = isUsed ? nil : try membership()
    try directory.prepare(disk, log: log.named("pkg/fileutil"))
    let lock = try directory.lock(disk)
    let snapshots = SnapStore(disk, directory: directory.snap, log: log.named("snap"))
    try snapshots.removeLeftovers()
    if let membership { return try createMember(disk, directory, snapshots, lock, membership) }
    return try restart(disk, directory, snapshots, lock)
  }

  /// Checks the settings as `open` does, but writes nothing. It may query other members, but not a discovery service: that
  /// would use up a place of the token.
  func check() throws {
    let disk = SystemDisk()
    let directory = DataDirectory(settings.dataDirectory, wal: settings.walDirectory)
    guard !WAL.exists(disk, in: directory.wal) else { return }
    if settings.usesToken {
      _ = try checkInitialCluster()
      try checkTokenSettings(settings)
    } else {
      _ = try membership()
    }
  }

  // MARK: A new cluster

  /// Checks the settings for the initial cluster, before anything is written.
  private func checkInitialCluster() throws -> InitialCluster {
    // With a token the member knows only itself at first.
    let text =
      settings.usesToken
      ? InitialCluster.text(name: settings.name, urls: settings.advertisePeerURLs) : settings.initialCluster
    let cluster = try InitialCluster(parsing: text)
    _ = try cluster.own(settings.name)
    try cluster.checkDuplicates()
    try cluster.checkAdvertised(settings.advertisePeerURLs, name: settings.name, resolve: \.resolved)
    if !settings.isNewCluster, settings.usesToken {
      throw BootstrapError.refused("discovery URL should not be set when joining existing initial cluster")
    }
    return cluster
  }

  /// This member, its cluster and all members.
  private struct Membership {
    var own: MemberRecord
    var members: [MemberRecord]
    var clusterID: ClusterID
    /// A new cluster: the log begins with the additions of all members. A member that joins gets them from the others.
    var isNewCluster: Bool
  }

  /// - Parameter isRepeated: an earlier start was interrupted, and others may know this member already.
  private func membership(isRepeated: Bool = false) throws -> Membership {
    let cluster = try checkInitialCluster()
    if !settings.isNewCluster { return try membershipOfRunningCluster(cluster) }
    if !settings.usesToken { return try membershipOfNewCluster(cluster) }
    if isRepeated { return try membershipOfNewCluster(try discoveredAgain()) }
    return try membershipOfNewCluster(try discovered(try own(of: records(cluster))))
  }

  private func records(_ cluster: InitialCluster) -> [MemberRecord] {
    // The discovery token is the cluster token, so that two clusters of the same hosts get different ids.
    let token = settings.usesToken ? settings.tokenText : settings.initialClusterToken
    return cluster.members.map { name, urls in
      MemberRecord(name: name, peerURLs: urls.map(\.text), clusterToken: token)
    }.sorted { $0.id < $1.id }
  }

  private func own(of records: [MemberRecord]) throws -> MemberRecord {
    guard let own = records.first(where: { $0.name == settings.name }) else {
      throw BootstrapError.refused("member \(settings.name) is missing in --initial-cluster")
    }
    return own
  }

  private func membershipOfNewCluster(_ cluster: InitialCluster) throws -> Membership {
    let records = records(cluster)
    let own = try own(of: records)
    // A discovery service refuses a second registration.
    if records.count > 1, settings.discoveryURL.isEmpty { try refuseSecondBootstrap(own, cluster) }
    return Membership(
      own: own, members: records, clusterID: MemberRecord.clusterID(of: records.map(\.id)), isNewCluster: true)
  }

  /// Refuses a member that was bootstrapped before and has lost its data: it could vote twice in one term.
  /// As etcd 3.4: etcdserver/cluster_util.go, isMemberBootstrapped.
  private func refuseSecondBootstrap(_ own: MemberRecord, _ cluster: InitialCluster) throws {
    guard let found = remoteCluster.members(from: otherURLs(cluster), timeout: settings.peerDialTimeout),
      let known = found.members.first(where: { $0.id == own.id }), !known.clientURLs.isEmpty
    else { return }
    throw lostData("member \(own.id.hex) has already been bootstrapped")
  }

  /// Joins a running cluster that this member was added to. The list of members comes from the others.
  /// As etcd 3.4: etcdserver/server.go, NewServer, and membership/cluster.go, ValidateClusterAndAssignIDs.
  private func membershipOfRunningCluster(_ cluster: InitialCluster) throws -> Membership {
    let others = otherURLs(cluster)
    guard let found = remoteCluster.members(from: others, timeout: settings.peerDialTimeout) else {
      throw BootstrapError.refused(
        "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs "
          + "(\(others.map(\.text).joined(separator: ",")))")
    }
    guard found.members.count == cluster.members.count else {
      throw BootstrapError.refused(
        "error validating peerURLs \(settings.initialCluster): member count is unequal "
          + "(\(cluster.members.count) in --initial-cluster, \(found.members.count) in the cluster)")
    }
    var members = found.members
    var own: MemberRecord?
    for (name, urls) in cluster.members {
      let texts = urls.map(\.text).sorted()
      guard let place = members.firstIndex(where: { $0.peerURLs.sorted() == texts }) else {
        throw BootstrapError.refused(
          "error validating peerURLs \(settings.initialCluster): unmatched member while checking PeerURLs "
            + "(\(name)=\(texts.joined(separator: ",")) is not a member of the running cluster)")
      }
      if name == settings.name { own = members[place] }
    }
    guard var own else {
      throw BootstrapError.refused("member \(settings.name) is missing in --initial-cluster")
    }
    // It would acknowledge entries that it no longer has. Go etcd starts such a member, and mostly stops at the first message.
    if own.isStarted {
      throw lostData("member \(own.id.hex) has taken part in this cluster before")
    }
    try checkVersions(members.filter { $0.id != own.id })
    own.name = settings.name
    members.sort { $0.id < $1.id }
    return Membership(own: own, members: members, clusterID: found.clusterID, isNewCluster: false)
  }

  /// As etcd 3.4: etcdserver/cluster_util.go, isCompatibleWithCluster.
  private func checkVersions(_ others: [MemberRecord]) throws {
    let versions = remoteCluster.clusterVersions(of: others, timeout: settings.peerDialTimeout)
    let known = versions.compactMap { $0 }
    if known.isEmpty {
      throw BootstrapError.refused(
        "incompatible with current running cluster: none of its members tells the cluster's version yet; "
          + "start again once they have agreed on one")
    }
    let range = ClusterVersionPolicy.oldest...ClusterVersionPolicy.latest
    guard known.allSatisfy({ range.contains($0.clusterVersion) }) else {
      throw BootstrapError.refused(
        "incompatible with current running cluster (its version: "
          + "\(known.map(\.text).joined(separator: ", ")); this member takes part in \(range.lowerBound.short) to \(range.upperBound.short))"
      )
    }
  }

  var remoteCluster: RemoteClusterClient { RemoteClusterClient(tls: peerTLS, log: log) }

  private func lostData(_ fact: String) -> BootstrapError {
    .lostData("\(fact), and its data is not in \(settings.dataDirectory)")
  }

  func otherURLs(_ cluster: InitialCluster) -> [EndpointURL] {
    cluster.members.filter { $0.key != settings.name }.sorted { $0.key < $1.key }.flatMap(\.value)
  }

  private func createMember(
    _ disk: SystemDisk, _ directory: DataDirectory, _ snapshots: SnapStore, _ lock: any DiskLock,
    _ membership: Membership
  ) throws -> MemberStart {
    let id = membership.own.id
    try refuseStoreWithoutLog(directory)
    if settings.forceNewCluster { try noteForced(disk, directory) }
    let metadata = WALMetadata(nodeID: id.rawValue, clusterID: membership.clusterID.rawValue)
    let wal = try WAL.create(disk, in: directory.wal, metadata: metadata.encoded(), options: walOptions)
    announce(id, membership.clusterID)
    let raftLog = MemoryLog()
    var node = Node(raftConfig(id), store: raftLog)
    if membership.isNewCluster {
      node.bootstrap(membership.members.map { (id: $0.id.rawValue, context: $0.json) })
    }
    let parts = try openStateMachine(directory, id: id, clusterID: membership.clusterID, snapshot: nil)
    parts.stateMachine.membership.adopt(membership.members, clusterID: membership.clusterID)
    return MemberStart(
      id: id, clusterID: membership.clusterID, node: node, raftLog: raftLog, stateMachine: parts.stateMachine,
      backend: parts.backend, confState: node.confState, snapshotIndex: 0, wal: wal, snapshots: snapshots,
      disk: disk,
      lock: lock, wake: parts.wake, reports: parts.reports, loopTasks: parts.loopTasks,
      seed: seed)
  }

  // MARK: A used directory

  private func restart(
    _ disk: SystemDisk, _ directory: DataDirectory, _ snapshots: SnapStore, _ lock: any DiskLock
  ) throws -> MemberStart {
    if settings.usesToken { warnOfIgnoredToken(directory.wal) }
    let snapshot = try snapshots.newest(knownToLogIn: directory.wal)
    let position = snapshot?.metadata ?? SnapshotMetadata()
    let (wal, contents) = try WAL.open(
      disk, in: directory.wal, at: WALSnapshot(index: position.index, term: position.term), options: walOptions)
    if let copy = contents.brokenCopy {
      log(.warning, "the end of the log was torn and has been cut off; a copy of the file is \(copy)")
    }
    let metadata = try WALMetadata(decoding: contents.metadata)
    let id = MemberID(metadata.nodeID)
    let clusterID = ClusterID(metadata.clusterID)
    log(
      .info, "restarting member \(id.hex) in cluster \(clusterID.hex) at commit index \(contents.state.commit)",
      zap: ZapLine(
        .info, "restarting local member", LogField("cluster-id", clusterID.hex),
        LogField("local-member-id", id.hex), LogField("commit-index", contents.state.commit)))
    try check(contents, behind: snapshot?.metadata, directory)
    try refuseLaterCluster(directory)
    try installReceivedStore(snapshots, directory, position)
    let parts = try openStateMachine(directory, id: id, clusterID: clusterID, snapshot: snapshot)
    let stored = parts.backend.consistentIndex
    if stored < position.index {
      throw BootstrapError.lostData(
        "the store in \(directory.snap)/db ends at log index \(stored), before the snapshot at "
          + "\(position.index) that the log begins with: it is not the store of this log")
    }
    var entries = contents.entries
    var state = contents.state
    state.commit = max(state.commit, position.index)
    // Everything in the store was committed, even if the log does not say so yet. So the member serves the same data as before
    // the restart, with or without the others.
    if stored <= entries.last?.index ?? 0 { state.commit = max(state.commit, stored) }
    if settings.forceNewCluster {
      let log = OpenedLog(wal: wal, id: id, clusterID: clusterID, snapshot: snapshot)
      try force(log, &entries, &state, parts.backend, directory)
    }
    let raftLog = MemoryLog()
    if let snapshot { try raftLog.apply(snapshot) }
    raftLog.append(entries[...])
    var config = raftConfig(id)
    config.applied = position.index
    var node = Node(config, store: raftLog, hardState: state, confState: position.confState)
    if snapshot == nil, entries.isEmpty {
      let membership = try bootstrapAgain(&node, id)
      parts.stateMachine.membership.adopt(membership.members, clusterID: clusterID)
    }
    return MemberStart(
      id: id, clusterID: clusterID, node: node, raftLog: raftLog, stateMachine: parts.stateMachine,
      backend: parts.backend,
      confState: position.confState, snapshotIndex: position.index, wal: wal, snapshots: snapshots, disk: disk,
      lock: lock, wake: parts.wake, reports: parts.reports, loopTasks: parts.loopTasks,
      seed: seed)
  }

  /// Refuses a log that Raft cannot start from, although its files are intact.
  private func check(
    _ contents: WALContents, behind snapshot: SnapshotMetadata?, _ directory: DataDirectory
  ) throws(BootstrapError) {
    if let snapshot, !snapshot.isValid {
      throw .refused(
        "the snapshot at index \(snapshot.index) in \(directory.snap) names no members that can decide anything"
      )
    }
    let last = contents.entries.last?.index ?? snapshot?.index ?? 0
    if contents.state.commit > last || last > Limits.Raft.index || contents.state.term > Limits.Raft.term {
      throw .lostData(
        "the log in \(directory.wal) ends at index \(last) in term \(contents.state.term), and names index "
          + "\(contents.state.commit) as committed: its end is missing")
    }
  }

  private func warnOfIgnoredToken(_ wal: String) {
    switch settings.logFormat {
    case .capnslog:
      log(
        .warning,
        "discovery token ignored since a cluster has already been initialized. Valid log found at \(goQuoted(wal))"
      )
    case .zap:
      log(
        .warning, "discovery token is ignored since cluster already initialized; valid logs are found",
        LogField("wal-dir", wal))
    }
  }

  /// The process ended after the log was created and before its first entries were written: repeats the bootstrap. A member
  /// that joins only gets the list of members again.
  private func bootstrapAgain(_ node: inout Node, _ id: MemberID) throws -> Membership {
    let membership = try membership(isRepeated: true)
    guard membership.own.id == id else {
      throw BootstrapError.refused(
        "the log in \(settings.dataDirectory) is empty and was made for member \(id.hex), but the settings name member "
          + "\(membership.own.id.hex); remove the directory, or start with the settings it was made with")
    }
    if membership.isNewCluster {
      node.bootstrap(membership.members.map { (id: $0.id.rawValue, context: $0.json) })
    }
    return membership
  }

  /// Installs a leader's store if the process ended after the log had its snapshot and before the store replaced ours.
  /// As etcd 3.4: etcdserver/backend.go, recoverSnapshotBackend.
  private func installReceivedStore(
    _ snapshots: SnapStore, _ directory: DataDirectory, _ position: SnapshotMetadata
  ) throws {
    let received = snapshots.databasePath(index: position.index)
    guard position.index > 0, try SystemDisk().exists(received) else { return }
    let path = directory.snap + "/db"
    let own = try LMDBBackend(path: path, unsafeNoSync: settings.skipsSync, log: log) {}
    let index = own.consistentIndex
    own.close()
    if index < position.index {
      log(
        .info,
        "the store of the snapshot at index \(position.index) takes the place of ours, which ends at \(index)")
      let imported = try ImportedStore(image: received, path: path, unsafeNoSync: settings.skipsSync)
      try imported.install()
      let backend = try LMDBBackend(of: imported, onCommitted: {})
      backend.consistentIndex = max(backend.consistentIndex, position.index)
      backend.close()
    }
    try snapshots.releaseDatabases(before: position.index + 1)
  }

  // MARK: Parts

  private struct Parts {
    var backend: LMDBBackend
    var stateMachine: StateMachine
    var wake: Wake
    var reports: Mailbox<DiskReport>
    var loopTasks: Mailbox<LoopTask>
  }

  private func openStateMachine(
    _ directory: DataDirectory, id: MemberID, clusterID: ClusterID, snapshot: RaftSnapshot?
  ) throws -> Parts {
    let wake = Wake()
    let backend = try openBackend(directory.snap + "/db") { wake.signal() }
    let v2 = V2Store()
    let membership = ClusterMembership(clusterID: clusterID, tree: v2, backend: backend)
    membership.maxLearners = settings.maxLearners
    if let data = snapshot?.data, !data.isEmpty {
      try v2.recover(data)
      try checkV2(v2)
      try membership.recover()
      try checkVersion(membership.version, directory)
    }
    var options = StateMachine.Options(quota: Quota(quotaBackendBytes: settings.quotaBackendBytes), seed: seed)
    options.tokens = tokens
    let cost = settings.bcryptCost
    options.hashPassword = { try? Passwords.hash($0, cost: cost) }
    options.lessor = LessorOptions(
      minimumTTL: minimumLeaseTTL, checkpoints: settings.leaseCheckpoint,
      persistsCheckpoints: settings.leaseCheckpointPersist)
    if settings.watchProgressInterval > .zero {
      options.watchProgressInterval = max(settings.watchProgressInterval, .milliseconds(100))
    }
    let stateMachine = StateMachine(backend: backend, v2: v2, membership: membership, options: options)
    return Parts(
      backend: backend, stateMachine: stateMachine, wake: wake, reports: Mailbox(onFirst: { wake.signal() }),
      loopTasks: Mailbox(onFirst: { wake.signal() }))
  }

  /// Opens the store, after a defragmentation if that frees what `--bootstrap-defrag-threshold-megabytes` says.
  /// As etcd 3.5: etcdserver/server.go, maybeDefragBackend.
  private func openBackend(_ path: String, onCommitted: @escaping @Sendable () -> Void) throws -> LMDBBackend {
    func open() throws -> LMDBBackend {
      try LMDBBackend(
        path: path, unsafeNoSync: settings.skipsSync, log: log.named("mvcc/backend"), onCommitted: onCommitted)
    }
    let backend = try open()
    let threshold = Int64(clamping: settings.defragmentThresholdMegabytes).multipliedReportingOverflow(
      by: 1 << 20)
    guard settings.defragmentThresholdMegabytes > 0 else { return backend }
    let isWorthIt =
      !threshold.overflow && backend.sizeBytes - backend.sizeInUseBytes >= threshold.partialValue
    log(
      .info, isWorthIt ? "defragmenting the store before the start" : "Skipping defragmentation",
      LogField("current-db-size-bytes", .integer(backend.sizeBytes)),
      LogField("current-db-size-in-use-bytes", .integer(backend.sizeInUseBytes)))
    guard isWorthIt else { return backend }
    backend.close()
    try OfflineStore.defragment(path)
    return try open()
  }

  /// As etcd 3.5: etcdserver/server.go, assertNoV2StoreContent.
  private func checkV2(_ tree: V2Store) throws(BootstrapError) {
    guard settings.v2Stage.refusesKeys, tree.hasClientData else { return }
    throw .refused(
      "detected disallowed custom content in v2store for stage --v2-deprecation=\(settings.v2Deprecation); start without that "
        + "flag, and delete the keys, users and roles of the v2 API first")
  }

  /// One and a half election timeouts, in whole seconds: a lease must outlive a change of leader.
  /// As etcd 3.4: etcdserver/server.go, minTTL.
  private var minimumLeaseTTL: Int64 {
    let nanoseconds = settings.electionTicks * Int(settings.heartbeatInterval.nanoseconds) * 3 / 2
    return Int64((nanoseconds + 999_999_999) / 1_000_000_000)
  }

  private var walOptions: WALOptions {
    var options = WALOptions()
    options.syncs = !settings.skipsSync
    options.log = log.named("wal")
    options.now = now
    return options
  }

  private func raftConfig(_ id: MemberID) -> Node.Config {
    var config = Node.Config(id: id.rawValue, random: SeededRandom(seed: seed ^ id.rawValue))
    config.electionTicks = settings.electionTicks
    config.preVotes = settings.preVote
    config.log = log.named("raft")
    return config
  }

  private func announce(_ id: MemberID, _ clusterID: ClusterID) {
    log(
      .info, "starting member \(id.hex) in cluster \(clusterID.hex)",
      zap: ZapLine(
        .info, "starting local member", LogField("local-member-id", id.hex),
        LogField("cluster-id", clusterID.hex)))
  }
}

/// The reason why a member cannot start.
enum BootstrapError: Error, CustomStringConvertible {
  case refused(String)
  /// The data of a member that its cluster knows is lost or damaged.
  case lostData(String)
  case discovery(DiscoveryFailure)

  var description: String {
    switch self {
    case .refused(let text), .lostData(let text): text
    case .discovery(let failure): "failed to join discovery cluster (\(failure))"
    }
  }
}
