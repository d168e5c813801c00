import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// Opens what a host has on disk, as `Server/Bootstrap` does: founds, joins, or takes up where the last process ended.
struct Starter {
  let world: World
  let host: Host
  private let directory = DataDirectory("/data")

  init(world: World, host: Host) {
    self.world = world
    self.host = host
  }

  func start() throws -> SimulatedMember {
    host.processes += 1
    let disk = MemoryDisk(host.disk)
    if let failure = host.diskFailure { disk.fail(after: failure.after, code: failure.code) }
    host.diskFailure = nil
    do {
      let isUsed = disk.hasWAL(in: directory.wal)
      try directory.prepare(disk)
      let snapshots = SnapStore(disk, directory: directory.snap)
      try snapshots.removeLeftovers()
      return try isUsed ? restart(disk, snapshots) : found(disk, snapshots)
    } catch {
      let isOwnFault = disk.hasFailed
      disk.kill()
      host.disk.releaseLocks()
      if isOwnFault { throw StartFailure(reason: "\(error)") }
      finding("\(host.name) cannot start from what a crash left: \(error)")
    }
  }

  private func found(_ disk: MemoryDisk, _ snapshots: SnapStore) throws -> SimulatedMember {
    if let founders = host.founders { host.clusterID = MemberRecord.clusterID(of: founders.map(\.id)) }
    let copy = CopyRecord(founderCount: host.founders?.count ?? 0, unixSeconds: 0) { world.random.next() }
    try HistoryFile(disk, member: directory.member).write(copy.json)
    expect(
      host.promise.acknowledged == 0 || !world.hasOneHistory,
      "\(host.name) finds no log and has acknowledged entries")
    let metadata = WALMetadata(nodeID: host.record.id.rawValue, clusterID: host.clusterID.rawValue)
    let wal = try WAL.create(disk, in: directory.wal, metadata: metadata.encoded(), options: options)
    let raftLog = MemoryLog()
    var node = Node(config(applied: 0), store: raftLog)
    bootstrap(&node)
    return try assemble(disk, snapshots, wal, raftLog, node, snapshot: nil)
  }

  private func bootstrap(_ node: inout Node) {
    guard let founders = host.founders else { return }
    node.bootstrap(founders.sorted { $0.id < $1.id }.map { (id: $0.id.rawValue, context: $0.json) })
  }

  private func restart(_ disk: MemoryDisk, _ snapshots: SnapStore) throws -> SimulatedMember {
    let snapshot = try snapshots.newest(knownToLogIn: directory.wal)
    let position = snapshot?.metadata ?? SnapshotMetadata()
    let (wal, contents) = try WAL.open(
      disk, in: directory.wal, at: WALSnapshot(index: position.index, term: position.term), options: options)
    if contents.brokenCopy != nil { world.count(.tornEnd) }
    let raftLog = MemoryLog()
    if let snapshot { try raftLog.apply(snapshot) }
    raftLog.append(contents.entries[...])
    if world.hasOneHistory { checkPromise(contents.state, raftLog) }
    var state = contents.state
    state.commit = max(state.commit, position.index)
    // Everything in the store was committed. Scenes do without this help: it would hide what the log has forgotten.
    if world.director == nil, host.backend.consistentIndex <= raftLog.lastIndex {
      state.commit = max(state.commit, host.backend.consistentIndex)
    }
    if host.isForced {
      let forced = ForcedCluster(of: host.record.id, position.confState, contents.entries, state)
      try wal.add(forced.appended, state: forced.state)
      _ = try wal.flush(mustSync: true)
      raftLog.append(forced.appended[...])
      state = forced.state
    }
    var node = Node(
      config(applied: position.index), store: raftLog, hardState: state, confState: position.confState)
    if node.canBootstrap { bootstrap(&node) }
    return try assemble(disk, snapshots, wal, raftLog, node, snapshot: snapshot)
  }

  /// What was promised is kept, whatever the disk forgot.
  private func checkPromise(_ state: HardState, _ log: MemoryLog) {
    let promise = host.promise
    expect(
      state.term >= promise.term, "\(host.name) spoke of term \(promise.term) and comes back in \(state.term)")
    guard state.term == promise.term else { return }
    if promise.vote != 0 {
      expect(
        state.vote == promise.vote,
        "\(host.name) voted for \(promise.vote) in term \(promise.term) and comes back with \(state.vote)")
    }
    expect(
      log.lastIndex >= promise.acknowledged,
      "\(host.name) acknowledged entry \(promise.acknowledged) and comes back with \(log.lastIndex)")
  }

  private func assemble(
    _ disk: MemoryDisk, _ snapshots: SnapStore, _ wal: WAL, _ raftLog: MemoryLog, _ node: Node,
    snapshot: RaftSnapshot?
  ) throws -> SimulatedMember {
    let index = snapshot?.metadata.index ?? 0
    let backend: any DurableStore = host.isWitness ? EmptyStore(consistentIndex: index) : host.backend
    if backend.consistentIndex < index {
      // The process ended between the snapshot's note in the log and the store's replacement.
      guard let store = host.receivedStores[index] else {
        finding("\(host.name): the store ends at \(backend.consistentIndex), the snapshot at \(index)")
      }
      host.backend.load(store)
      world.count(.storeFromSnapshotFile)
    }
    expect(
      raftLog.lastIndex >= backend.consistentIndex,
      "\(host.name): the store is at \(backend.consistentIndex), the log ends at \(raftLog.lastIndex)")
    let v2 = V2Store()
    let membership = ClusterMembership(clusterID: host.clusterID, tree: v2, backend: backend)
    if let data = snapshot?.data, !data.isEmpty {
      try v2.recover(data)
      try membership.recover()
    }
    var options = StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: world.random.next())
    options.lessor = LessorOptions(minimumTTL: World.minimumTTL)
    options.watchProgressInterval = .seconds(10)
    let stateMachine = StateMachine(backend: backend, v2: v2, membership: membership, options: options)
    if world.hasOneHistory { checkRevision(of: stateMachine.store, at: backend.consistentIndex) }
    let milliseconds = world.wall(host) / 1_000_000
    var start = ReplicaStart(
      node: node, entries: raftLog, stateMachine: stateMachine,
      confState: snapshot?.metadata.confState ?? ConfState(), snapshotIndex: index,
      requestIDs: RequestIDs(member: host.record.id, unixMilliseconds: milliseconds))
    start.told = host.told
    let file = HistoryFile(disk, member: directory.member)
    start.copy = CopyRecord(
      stored: file.read(), hasRun: node.log.term(at: node.log.lastIndex) > 1,
      restoredRevision: snapshot.map { _ in stateMachine.store.currentRevision },
      newDirectory: RandomID(world.random.next()))
    // A start whose disk has failed meanwhile may not have read the file.
    if disk.hasFailed { throw StartFailure(reason: "the disk has failed") }
    if host.isForced {
      start.copy.force()
      try file.write(start.copy.json)
      (host.isForced, host.peers) = (false, [])
    }
    return SimulatedMember(start, disk, wal, snapshots, host.backend, world: world, host: host)
  }

  private func checkRevision(of store: Store, at index: UInt64) {
    let expected: Int64 = host.isWitness ? 1 : world.truth.revision(afterIndex: index)
    expect(
      store.currentRevision == expected,
      "\(host.name) starts at revision \(store.currentRevision) with the store of entry \(index), which made \(expected)"
    )
  }

  var options: WALOptions {
    var options = WALOptions()
    options.segmentBytes = world.plan.segmentBytes
    return options
  }

  private func config(applied: UInt64) -> Node.Config {
    var config = Node.Config(id: host.record.id.rawValue, random: SeededRandom(seed: world.random.next()))
    config.electionTicks = World.electionTicks
    config.preVotes = world.plan.preVotes
    config.candidacy = host.role.candidacy
    config.applied = applied
    config.maxInflightMessages = world.plan.inflights
    config.maxMessageBytes = world.plan.messageBytes
    config.maxApplyBytes = world.plan.messageBytes * 4
    return config
  }
}

/// A start that met a fault of the disk; another may succeed.
struct StartFailure: Error {
  var reason: String
}
