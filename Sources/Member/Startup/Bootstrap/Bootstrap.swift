import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDiscovery
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStartPlan
import EtcdStateMachine
import EtcdStoreFiles
import EtcdTLS
import EtcdTransport
import EtcdV2Tree
import EtcdWAL
import EtcdWatchers
import EtcdWire

// Bootstrap: carries out the plans that start a member. It opens the data directory, and returns the parts that a member starts with.
//
// It runs before the loop, so it may block: on other members, on a discovery service, on DNS. It refuses a start that could lose a write or
// vote twice, and its errors say how to go on. Files are used through a `Disk`, the store through a `StoreEngine`.

/// The opened and checked parts that a member starts with.
package struct MemberStart {
  package let node: Node
  package let raftLog: MemoryLog
  package let stateMachine: StateMachine
  package let store: any DurableStore
  /// The members as of the newest raft snapshot.
  package let confState: ConfState
  package let snapshotIndex: UInt64
  package let wal: WAL
  package let files: DataFiles
  package let copy: CopyRecord
  /// This start has replaced the data by that of another member.
  package var isRepaired: Bool = false
  /// The store was salvaged or bumped, or has entries that the log has lost.
  package var storeDiffersFromLog: Bool = false
}

/// A data directory that this process has locked.
package struct DataFiles {
  package let disk: any Disk
  package let engine: any StoreEngine
  package let snapshots: SnapStore
  /// Keeps other processes away.
  package let lock: any DiskLock
}

/// Opens the data directory. Creates a new one, or restarts from a used one, also from one of Go's etcd.
///
/// As etcd 3.4: etcdserver/server.go, NewServer, and etcdserver/raft.go, startNode and restartNode.
package struct Bootstrap {
  let facts: StartFacts
  /// Those of `facts`, with the members that SRV records list.
  let settings: Settings
  let directory: DataDirectory
  let disk: any Disk
  let engine: any StoreEngine
  let log: Log
  /// Asks other members over their peer ports.
  package let remoteCluster: RemoteClusterClient
  let seed: UInt64
  let phases: PhaseTracker
  private let tokens: TokenKind
  private let hashPassword: PasswordHasher
  private let onCommitted: @Sendable () -> Void
  /// Gives members the peer URLs at which the lobby has found them. Tests replace it, like `walOptions`.
  package internal(set) var locate: ([MemberRecord]) -> [MemberRecord]
  var walOptions: WALOptions = WALOptions()

  /// - Parameters:
  ///   - seed: a random number, for election timeouts and hashes.
  ///   - hashPassword: for a password that a member of 3.4 wrote into the log as clear text.
  ///   - onCommitted: called on any thread when the store has committed.
  package init(
    _ facts: StartFacts, _ settings: Settings, peerTLS: TLSContext?, gate: PeerGate? = nil,
    phases: PhaseTracker = PhaseTracker(),
    seed: UInt64 = 1, tokens: TokenKind = .none, hashPassword: @escaping PasswordHasher = { _ in nil },
    onCommitted: @escaping @Sendable () -> Void = {}, disk: any Disk = localDisk.value,
    engine: any StoreEngine = defaultStoreEngine, log: Log
  ) {
    self.facts = facts
    self.settings = settings
    self.phases = phases
    self.seed = seed
    self.tokens = tokens
    self.hashPassword = hashPassword
    self.onCommitted = onCommitted
    locate = facts.locate
    directory = settings.directory
    self.disk = disk
    self.engine = engine
    self.log = log
    remoteCluster = RemoteClusterClient(tls: peerTLS, gate: gate, log: log)
    walOptions.syncs = !settings.skipsSync
    walOptions.marksSyncs = true
    walOptions.log = settings.isWitness ? log.named("wal").quiet : log.named("wal")
    if settings.isWitness { walOptions.segmentBytes = Limits.Witness.segmentBytes }
    if let bytes = Knob.walSegmentBytes.value { walOptions.segmentBytes = bytes }
    walOptions.now = { System.now }
  }

  var storePath: String { directory.snap + "/db" }

  /// Opens the data directory, after a repair if it needs one. If there is no way, the error says how to go on.
  package func carryOutPlan() throws -> MemberStart {
    try refuseOldLogBesideRestoredStore()
    // After damage or a crash, only a verification of every row shows whether the store is the cause. A forced start must find the damage
    // too, because it is the last resort against it.
    if facts.handover?.isFault == true || facts.force != nil { engine.requireFullScan(path: storePath) }
    return try carryOut(facts.plan)
  }

  private func carryOut(_ plan: StartPlan, isLogUnreadable: Bool = false) throws -> MemberStart {
    switch plan {
    case .repair(let damage): return try repairAndOpen(damage, isLogUnreadable: isLogUnreadable)
    case .refuseData(let reason):
      let lastResort = isLogUnreadable ? ". " + lastResort(isLogUnreadable: true) : ""
      throw BootstrapError.refused("\(reason). \(repairAdvice())\(lastResort)")
    case .serve, .bootstrap, .force:
      do {
        try phases.during(.starting, "this member is verifying its data", verifyStore)
        return try open(isNew: plan == .bootstrap)
      } catch {
        guard let damage = Self.damage(in: error) else { throw error }
        let isLogUnreadable = if case WALError.damaged = error { true } else { false }
        return try carryOut(facts.plan(for: damage), isLogUnreadable: isLogUnreadable)
      }
    default: broken("the plan to \(plan) starts no member")
    }
  }

  func open(isNew: Bool) throws -> MemberStart {
    // For its warnings about unknown files.
    _ = try directory.use(disk, log: log.named("etcdmain"))
    let membership = isNew ? try membership() : nil
    try directory.prepare(disk, log: log.named("pkg/fileutil"))
    let files: DataFiles = DataFiles(
      disk: disk, engine: engine, snapshots: SnapStore(disk, directory: directory.snap, log: log.named("snap")),
      lock: try directory.lock(disk))
    try files.snapshots.removeLeftovers()
    try clearForceMarker()
    let start = try membership.map { try createMember(files, $0) } ?? restart(files)
    try pendingRegistration.remove()
    return start
  }

  /// Checks the settings as `open` does, but writes nothing. It may query other members, but not a discovery service: that
  /// would use up a place of the token.
  package func check() throws {
    guard !facts.hasWAL, !settings.join.isOn else { return }
    if settings.discovery.usesToken {
      _ = try checkInitialCluster()
      try checkTokenSettings(settings.discovery)
    } else {
      _ = try membership()
    }
  }

  // MARK: A new directory

  private func createMember(_ files: DataFiles, _ membership: Membership) throws -> MemberStart {
    let id = membership.own.id
    try refuseStoreWithoutLog()
    // The flag has no effect on a new directory, and must have none at later starts.
    if settings.forceNewCluster { try forceMarker.set() }
    try bumpFile.remove()
    let copy = try createRecord(membership)
    let metadata = WALMetadata(nodeID: id.rawValue, clusterID: membership.clusterID.rawValue)
    let wal = try WAL.create(disk, in: directory.wal, metadata: metadata.encoded(), options: walOptions)
    announce(id, membership.clusterID)
    let raftLog = MemoryLog()
    var node = Node(raftConfig(id), store: raftLog)
    if membership.isNewCluster {
      node.bootstrap(membership.members.map { (id: $0.id.rawValue, context: $0.json) })
    }
    let (store, stateMachine) = try openStateMachine(clusterID: membership.clusterID, snapshot: nil)
    stateMachine.membership.adopt(membership.members, clusterID: membership.clusterID)
    return MemberStart(
      node: node, raftLog: raftLog, stateMachine: stateMachine, store: store, confState: node.confState,
      snapshotIndex: 0,
      wal: wal, files: files, copy: copy)
  }

  // MARK: A used directory

  private func restart(_ files: DataFiles) throws -> MemberStart {
    if settings.discovery.usesToken { warnOfIgnoredToken(directory.wal) }
    try refuseLaterCluster()
    guard let start = try load(files, force: facts.force) ?? load(files, force: nil) else {
      broken("a start that is not forced has bumped the revision")
    }
    return start
  }

  /// Nil after a revision bump, which leaves the files closed.
  private func load(_ files: DataFiles, force: StartPlan.Force?) throws -> MemberStart? {
    let snapshot: RaftSnapshot? = try startingSnapshot(files.snapshots)
    let position = snapshot?.metadata ?? SnapshotMetadata()
    let (wal, contents) = try openLog(at: position, isForced: force != nil)
    if let copy = contents.brokenCopy {
      log(.warning, "the end of the log was torn and has been cut off; a copy of the file is \(copy)")
    }
    let metadata = try WALMetadata(decoding: contents.metadata)
    let id = MemberID(metadata.nodeID)
    let clusterID = ClusterID(metadata.clusterID)
    log(
      .info, "restarting member \(id.hex) in cluster \(clusterID.hex) at commit index \(contents.state.commit)",
      matched: ZapLine(
        .info, "restarting local member", LogField("cluster-id", clusterID.hex),
        LogField("local-member-id", id.hex), LogField("commit-index", contents.state.commit)))
    try check(contents, behind: snapshot?.metadata)
    let isSalvaged: Bool = try force != nil && salvageStore(of: id, in: clusterID, snapshot, contents)
    try installReceivedStore(files.snapshots, position)
    let (store, stateMachine) = try openStateMachine(clusterID: clusterID, snapshot: snapshot)
    let stored = store.consistentIndex
    if stored < position.index {
      throw BootstrapError.lostData(
        "failed to find database snapshot file (snap: snapshot file doesn't exist): "
          + "the store in \(directory.snap)/db ends at log index \(stored), before the snapshot at "
          + "\(position.index) that the log begins with: it is not the store of this log")
    }
    var entries = contents.entries
    var state = contents.state
    state.commit = max(state.commit, position.index)
    // Everything in the store was committed, even if the log does not say so yet. So the member serves the same data as before
    // the restart, with or without the others.
    if stored <= entries.last?.index ?? 0 { state.commit = max(state.commit, stored) }
    var copy = try openRecord(lastTerm: entries.last?.term ?? position.term, snapshot: snapshot, stateMachine)
    let opened = OpenedLog(wal: wal, id: id, clusterID: clusterID, snapshot: snapshot)
    if force != nil, let bump = try self.force(opened, &entries, &state, store, stateMachine, &copy) {
      try finish(bump, opened, entries, stateMachine, store, &copy, files.snapshots)
      return nil
    }
    if settings.forceNewCluster, facts.force == nil {
      warnOfIgnoredFlag(try possibleMembership(opened, entries, state).members.filter { $0.id != id })
    }
    try renumberIfAlone(store, opened, entries, &state)
    let raftLog = MemoryLog()
    if let snapshot { try raftLog.apply(snapshot) }
    raftLog.append(entries[...])
    var config = raftConfig(id)
    config.applied = position.index
    var node = Node(config, store: raftLog, hardState: state, confState: position.confState)
    if snapshot == nil, entries.isEmpty {
      let membership = try bootstrapAgain(&node, id)
      stateMachine.membership.adopt(membership.members, clusterID: clusterID)
    }
    return MemberStart(
      node: node, raftLog: raftLog, stateMachine: stateMachine, store: store, confState: position.confState,
      snapshotIndex: position.index, wal: wal, files: files, copy: copy,
      storeDiffersFromLog: isSalvaged || store.consistentIndex < stored || snapshot == nil && copy.isBumped)
  }

  /// The snapshot that this start begins with. One that had to be rebuilt from Go etcd's store is saved first, because it can
  /// no longer be rebuilt once the store has been converted.
  private func startingSnapshot(_ snapshots: SnapStore) throws -> RaftSnapshot? {
    let saved: RaftSnapshot? = try snapshots.newest(knownToLogIn: directory.wal)
    guard let unsaved: UnsavedSnapshot = try UnsavedSnapshot(disk, directory, newerThan: saved, engine: engine),
      let snapshot: RaftSnapshot = try unsaved.rebuild()
    else { return saved }
    let recorded: SnapshotMetadata = unsaved.recorded
    log(
      .notice,
      "no snapshot file holds the members at index \(recorded.index), as is normal for Go etcd 3.8: "
        + "they were read from the store, and are saved in a snapshot at index \(snapshot.metadata.index)")
    try snapshots.save(snapshot, recordingIn: directory.wal, openedAt: recorded, options: walOptions)
    return snapshot
  }

  /// Refuses a log that Raft cannot start from, although its files are intact.
  private func check(_ contents: WALContents, behind snapshot: SnapshotMetadata?) throws(BootstrapError) {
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

  /// Refuses the directory of a cluster whose log may have requests that this member cannot read. Call it before the store is converted, so
  /// that Go's etcd still starts there. As etcd 3.5: membership/cluster.go, mustDetectDowngrade.
  private func refuseLaterCluster() throws(BootstrapError) {
    try checkVersion(OfflineStore.versionOfGoCluster(at: storePath).flatMap { SemanticVersion($0) })
  }

  /// Refuses a version that is later than the latest one whose log this member reads.
  private func checkVersion(_ version: SemanticVersion?) throws(BootstrapError) {
    guard let version = version?.clusterVersion, version > ClusterVersionPolicy.latest else { return }
    throw .refused(
      "the cluster of \(directory.path) has agreed on version \(version.text), and this member reads logs up to "
        + "\(ClusterVersionPolicy.latest.text). Take the cluster down to that version first: `etcdctl downgrade enable`"
    )
  }

  private func warnOfIgnoredToken(_ wal: String) {
    log(
      .warning,
      "discovery token ignored since a cluster has already been initialized. Valid log found at \(goQuoted(wal))",
      zap: ZapLine(
        .warning, "discovery token is ignored since cluster already initialized; valid logs are found",
        LogField("wal-dir", wal)))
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
    if membership.isNewCluster, node.canBootstrap {
      node.bootstrap(membership.members.map { (id: $0.id.rawValue, context: $0.json) })
    }
    return membership
  }

  /// Installs a leader's store if the process ended after the log had its snapshot and before the store replaced ours.
  /// As etcd 3.4: etcdserver/backend.go, recoverSnapshotBackend.
  private func installReceivedStore(_ snapshots: SnapStore, _ position: SnapshotMetadata) throws {
    let received = snapshots.databasePath(index: position.index)
    guard position.index > 0, !settings.isWitness, try disk.exists(received) else {
      return try snapshots.supersessionNote(index: position.index).remove()
    }
    let own: any DurableStore = try engine.open(path: storePath, unsafeNoSync: settings.skipsSync, log: log) {}
    let index = own.consistentIndex
    own.close()
    if index < position.index {
      log(
        .info,
        "the store of the snapshot at index \(position.index) takes the place of ours, which ends at \(index)")
      let imported = try engine.stage(image: received, path: storePath, unsafeNoSync: settings.skipsSync)
      // A copied store must not count as an independent one when members compare their data.
      if var record = try recordFiles.read().flatMap({ CopyRecord(json: $0) }), record.isIndependent {
        record.isIndependent = false
        try recordFiles.write(record)
      }
      let isSuperseded = snapshots.supersessionNote(index: position.index).read() != nil
      if index > 0, !isSuperseded, quarantine.hasRoom(for: .unverified) {
        try quarantine.keepUnverifiedStore(
          history: recordFiles.original.history, unixSeconds: System.wallSeconds, log: log)
      }
      try imported.install()
      let backend = try imported.open {}
      backend.consistentIndex = max(backend.consistentIndex, position.index)
      backend.close()
    }
    try snapshots.releaseDatabases(before: position.index + 1)
  }

  // MARK: Parts

  private func openStateMachine(clusterID: ClusterID, snapshot: RaftSnapshot?) throws -> (
    any DurableStore, StateMachine
  ) {
    let backend: any DurableStore =
      settings.isWitness ? EmptyStore(consistentIndex: snapshot?.metadata.index ?? 0) : try openStore()
    let v2 = V2Store()
    let membership = ClusterMembership(clusterID: clusterID, tree: v2, backend: backend)
    membership.maxLearners = settings.maxLearners
    if let data = snapshot?.data, !data.isEmpty {
      try v2.recover(data)
      try checkV2(v2)
      try membership.recover()
      try checkVersion(membership.version)
    }
    var options = StateMachine.Options(quota: Quota(quotaBackendBytes: settings.quotaBackendBytes), seed: seed)
    options.tokens = tokens
    options.hashPassword = hashPassword
    options.lessor = LessorOptions(
      minimumTTL: minimumLeaseTTL, checkpoints: settings.leaseCheckpoint,
      persistsCheckpoints: settings.leaseCheckpointPersist)
    if let seconds = Knob.leaseCheckpointSeconds.value {
      options.lessor.checkpointInterval = .seconds(Int64(seconds))
    }
    if settings.watchProgressInterval > .zero {
      options.watchProgressInterval = max(settings.watchProgressInterval, .milliseconds(100))
    }
    let stateMachine = StateMachine(backend: backend, v2: v2, membership: membership, options: options)
    if let rows = Knob.readSliceRows.value {
      stateMachine.store.sliceRows = rows
      v2.listedNodes = rows
    }
    if let rows = Knob.watchSliceRows.value { stateMachine.hub.slice.rows = rows }
    if let bytes = Knob.watchResponseBytes.value { stateMachine.hub.slice.responseBytes = bytes }
    return (backend, stateMachine)
  }

  /// Opens the store, after a defragmentation if that frees what `--bootstrap-defrag-threshold-megabytes` says.
  /// As etcd 3.5: etcdserver/server.go, maybeDefragBackend.
  private func openStore() throws -> any DurableStore {
    func open() throws -> any DurableStore {
      do throws(BackendError) {
        return try engine.open(
          path: storePath, unsafeNoSync: settings.skipsSync, log: log.named("mvcc/backend"),
          onCommitted: onCommitted)
      } catch { throw explained(error) }
    }
    let backend = try open()
    let threshold = Int64(clamping: settings.defragmentThresholdMegabytes).multipliedReportingOverflow(
      by: 1 << 20)
    guard settings.defragmentThresholdMegabytes > 0, !backend.isolatesDamage else { return backend }
    let isWorthIt =
      !threshold.overflow && backend.sizeBytes - backend.sizeInUseBytes >= threshold.partialValue
    log(
      .info, isWorthIt ? "defragmenting the store before the start" : "Skipping defragmentation",
      LogField("current-db-size-bytes", .integer(backend.sizeBytes)),
      LogField("current-db-size-in-use-bytes", .integer(backend.sizeInUseBytes)))
    guard isWorthIt else { return backend }
    backend.close()
    try engine.defragment(path: storePath)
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

  private func raftConfig(_ id: MemberID) -> Node.Config {
    var config = Node.Config(id: id.rawValue, random: SeededRandom(seed: seed ^ id.rawValue))
    config.electionTicks = settings.electionTicks
    config.preVotes = settings.preVote
    config.candidacy = settings.role.candidacy
    config.log = log.named("raft")
    if let bytes = Knob.raftMessageBytes.value { config.maxMessageBytes = bytes }
    if let count = Knob.inflightMessages.value { config.maxInflightMessages = count }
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
package enum BootstrapError: Error, CustomStringConvertible {
  case refused(String)
  /// The data of a member that its cluster knows is lost or damaged.
  case lostData(String)
  /// The same, and the log lacks entries that were durable, even where its files can be read.
  case lostLog(String)
  case discovery(DiscoveryFailure)

  package var description: String {
    switch self {
    case .refused(let text), .lostData(let text), .lostLog(let text): text
    case .discovery(let failure): "failed to join discovery cluster (\(failure))"
    }
  }
}
