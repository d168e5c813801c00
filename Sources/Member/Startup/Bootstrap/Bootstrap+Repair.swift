import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRaft
import EtcdRecovery
import EtcdStartPlan
import EtcdStateMachine
import EtcdTransfer
import EtcdWAL
import EtcdWire
import Glibc

// A member whose data is damaged fetches the state of a healthy one. Where it cannot, it ends with the command that replaces it.

extension Bootstrap {
  var repairFiles: RepairFiles { RepairFiles(disk, directory) }
  var quarantine: Quarantine { Quarantine(disk, directory) }

  func repairAndOpen(_ damage: Damage, isLogUnreadable: Bool) throws -> MemberStart {
    guard let cluster: RepairFiles.Cluster = repairFiles.cluster else {
      throw BootstrapError.refused("\(damage.reason). \(repairAdvice())")
    }
    log(.error, "\(damage.reason). This member serves nobody until it has fetched the state of a healthy one")
    phases.enter(.repairing, "this member is examining its damaged data")
    if let obstacle: String = try repair(damage, cluster) {
      if settings.forceNewCluster { warnOfIgnoredFlag(cluster.members.filter { $0.id != cluster.own }) }
      throw BootstrapError.refused(
        "\(damage.reason). It was not repaired: \(obstacle). The next start tries again. \(intactStoreHint(damage))\(repairAdvice()). "
          + lastResort(isLogUnreadable: isLogUnreadable)
      )
    }
    phases.enter(.starting, "this member is opening its repaired data")
    var start: MemberStart = try open(isNew: false)
    start.isRepaired = true
    return start
  }

  /// A pending repair outlives its cause, such as a read error that has passed, and this may be the only good copy. Checksums do not show
  /// every kind of damage, so the decision is the operator's.
  private func intactStoreHint(_ damage: Damage) -> String {
    guard !damage.isLogLost, damage.sources.isEmpty, repairFiles.damage != nil,
      (try? engine.hasStore(at: storePath)) == true,
      (try? engine.verify(path: storePath)) != nil
    else { return "" }
    return
      "This member's store matches its checksums now. If the reason above no longer applies, remove \(directory.member)/damage "
      + "to start with this store. "
  }

  /// `--force-new-cluster` accepts a log that has lost its end, but not one with a wrong record in it.
  func lastResort(isLogUnreadable: Bool) -> String {
    let start = "If no member has an intact copy, restore a backup, or "
    if settings.join.isOn {
      let advice = renderer.advice(isLogUnreadable ? .forceFromCopy : .run(.recover(settings.name)))
      return start + advice.prefix(1).lowercased() + String(advice.dropFirst())
    }
    return start
      + (isLogUnreadable
        ? "restore the keys in this member's store as a new cluster: `\(Quarantine.salvageCommand(storePath))`"
        : "stop the others and start one member once with --force-new-cluster")
  }

  /// Only where a repair can follow: any other member serves what it can still read.
  func verifyStore() throws(BackendError) {
    guard facts.mayRepair else { return }
    do throws(BackendError) { try engine.verifyForStart(path: storePath, log: log.named("mvcc/backend")) } catch
    {
      // `open` reports the rest, such as a second process.
      if case .damaged = error { throw error }
    }
  }

  /// Carries out the steps of a `RepairMachine`. Returns the reason why no member could help.
  private func repair(_ damage: Damage, _ cluster: RepairFiles.Cluster) throws -> String? {
    let lock: any DiskLock = try directory.lock(disk)
    defer { lock.close() }
    let record = try recordFiles.read().flatMap { CopyRecord(json: $0) }
    var own = CopyStatement(
      member: cluster.own, cluster: cluster.id,
      record: record ?? CopyRecord(directory: RandomID(0), isNew: false, claim: .unknown))
    own.isWitness = settings.isWitness
    let applied: WALSnapshot = engine.lastApplied(path: storePath)
    let intactLog: IntactLog? = damage.isLogLost ? nil : try logRepair.intactLog(applied: applied.index)
    let isStoreIntact: Bool = intactLog == nil && (try? engine.verify(path: storePath)) != nil
    var machine = RepairMachine(
      damage, own: own, log: intactLog, store: isStoreIntact ? applied : nil, now: clock)
    var members = cluster.members
    var download: RaftSnapshot?
    var step = machine.first
    func member(_ id: MemberID) -> MemberRecord {
      members.first { $0.id == id } ?? MemberRecord(id: id, peerURLs: [])
    }
    while true {
      switch step {
      case .survey(let pause):
        phases.enter(.repairing, "this member is looking for a member with an intact copy of the data")
        System.sleep(for: pause)
        members = presentMembers(of: cluster)
        let replies = members.filter { $0.id != cluster.own }.map {
          ($0.id, remoteCluster.statement(of: $0, timeout: settings.peerDialTimeout))
        }
        step = machine.surveyed(members, Dictionary(replies) { first, _ in first }, now: clock)
      case .fetch(let source, let demand):
        switch fetch(StateRequest(of: cluster.own, demand), for: machine.own, from: member(source)) {
        case .success(let snapshot):
          download = snapshot
          let reply = remoteCluster.statement(of: member(source), timeout: settings.peerDialTimeout)
          let statement: CopyStatement? = if case .answered(let told) = reply { told } else { nil }
          step = machine.fetched(.complete(snapshot.metadata, statement: statement), now: clock)
        case .failure(let obstacle): step = machine.fetched(.failed(obstacle), now: clock)
        }
      case .adopt(let source, let keepsLog, let record):
        guard let download else { broken("a repair adopts a state that it has not fetched") }
        try adopt(download, from: member(source), damage, cluster, record, keepsLog: keepsLog)
        return nil
      case .giveUp(let obstacles):
        _ = try? snapshots.removeLeftovers()
        let texts = obstacles.map { source, obstacle in
          guard case .needsTerm(let voter) = obstacle else { return "\(member(source).shownName): \(obstacle)" }
          return "\(member(source).shownName): a lost log needs the term of every voter, "
            + "and \(member(voter).shownName) tells none"
        }.sorted()
        return texts.isEmpty ? "no other member has the data" : texts.joined(separator: "; ")
      }
    }
  }

  private var clock: Instant { System.now }
  private var snapshots: SnapStore { SnapStore(disk, directory: directory.snap, log: log.named("snap")) }
  private var logRepair: LogRepair { LogRepair(disk, wal: directory.wal, snapshots, options: walOptions) }

  /// As the others know them, or else as this member knew them.
  private func presentMembers(of cluster: RepairFiles.Cluster) -> [MemberRecord] {
    let urls: [EndpointURL] = locate(cluster.members).filter { $0.id != cluster.own }.flatMap(\.peerEndpoints)
    for url in urls {
      // Another cluster may have taken over an address.
      if let found = remoteCluster.quiet.members(from: [url], timeout: settings.peerDialTimeout),
        found.clusterID == cluster.id
      {
        return locate(found.members)
      }
    }
    return locate(cluster.members)
  }

  /// Fetches a member's raft snapshot, and its store to a temporary file. Changes nothing else.
  private func fetch(_ request: StateRequest, for own: CopyStatement, from source: MemberRecord)
    -> Result<RaftSnapshot, RepairObstacle>
  {
    var obstacle: RepairObstacle = .failed("its peer URL cannot be read")
    phases.enter(.repairing, "this member is fetching the store of \(source.shownName)")
    var destination = Destination(disk, snapshots, engine: engine, phases: phases, log: log)
    destination.keepsStore = !settings.isWitness
    // An earlier download would take the space that this one needs.
    _ = try? snapshots.removeLeftovers()
    for url in source.peerEndpoints {
      do throws(TransferFailure) {
        let snapshot = try remoteCluster.state(
          request, for: own, from: url, to: destination, dialTimeout: settings.peerDialTimeout)
        if snapshot.metadata.isValid { return .success(snapshot) }
        obstacle = .failed("its snapshot names no members that can decide anything")
      } catch {
        obstacle =
          switch error.kind {
          case .notUnderstood: .goEtcd
          case .noSpace: .failed("this member has no disk space for its store: \(error)")
          default: error.description == StateRequest.busy ? .busy : .failed(error.description)
          }
      }
    }
    return .failure(obstacle)
  }

  /// Leaves the directory as a member does that has just received a leader's snapshot. After a crash the repair begins anew.
  private func adopt(
    _ snapshot: RaftSnapshot, from source: MemberRecord, _ damage: Damage, _ cluster: RepairFiles.Cluster,
    _ record: CopyRecord, keepsLog: Bool
  ) throws {
    try repairFiles.write(damage: Damage(damage.reason, isLogLost: !keepsLog, sources: damage.sources))
    try disk.makeDirectories(directory.wal)
    try recordFiles.write(record)
    let now = System.wallNanoseconds
    let stamp = try quarantine.admitStore(
      damage.sources.isEmpty ? .damaged : .intact, reason: damage.reason, history: record.history,
      unixSeconds: now / 1_000_000_000)
    var snapshot: RaftSnapshot = snapshot
    if settings.isWitness {
      snapshot.data = try ClusterMembership.treeForWitness(snapshot.data ?? [])
    } else {
      let index = snapshot.metadata.index
      try disk.rename(snapshots.databasePartPath(index: index), to: snapshots.databasePath(index: index))
      engine.removeRemains(of: storePath)
      try disk.syncDirectory(directory.snap)
    }
    if keepsLog {
      try logRepair.add(snapshot)
    } else {
      let metadata = WALMetadata(nodeID: cluster.own.rawValue, clusterID: cluster.id.rawValue)
      try logRepair.replace(by: snapshot, metadata, keepingAs: Quarantine.suffix(stamp))
    }
    let place: String = !damage.sources.isEmpty ? "" : keepsLog ? directory.snap : directory.wal
    try repairFiles.noteRepair(damage.reason, in: place, from: source.shownName, wallNanoseconds: now)
    try repairFiles.write(damage: nil)
    let blame =
      damage.sources.isEmpty
      ? "Distrust the disk of \(place)" : "The old copy was intact, which points to a bug"
    log(
      .warning,
      "repaired with the state of \(source.shownName) at index \(snapshot.metadata.index). \(blame). "
        + "The replaced files are kept as *\(Quarantine.suffix(stamp))"
        + (settings.isWitness ? "" : ". To get their keys back, run `\(quarantine.restoreCommand(stamp))`"))
    for old in try record.history.map({ try quarantine.prune(keeping: stamp, of: $0) }) ?? [] {
      log(
        .notice, "removed the damaged copy *\(Quarantine.suffix(old)) to keep the quarantine within its bounds")
    }
  }

  static func damage(in error: any Error) -> Damage? {
    switch error {
    case BootstrapError.lostLog(let reason): Damage(reason, isLogLost: true)
    case BootstrapError.lostData, WALError.damaged, WALError.fileNotFound, SnapError.empty, SnapError.checksum,
      SnapError.undecodable, BackendError.damaged, BackendError.foreign, SnapshotError.damaged, is BoltError,
      is StoredMembersError:
      Damage("\(error)")
    default: nil
    }
  }

  /// The other members know the addresses for clients.
  func repairAdvice() -> String {
    if settings.join.isOn { return EtcdPeers.repairAdvice(settings, isAlone: false, clientURLs: []) }
    let cluster = try? InitialCluster(parsing: settings.initialCluster)
    let others = cluster.map(otherURLs) ?? []
    let found = others.isEmpty ? nil : remoteCluster.members(from: others, timeout: settings.peerDialTimeout)
    let own = Set(settings.advertisePeerURLs.map(\.text))
    let clients = found?.members.filter { own.isDisjoint(with: $0.peerURLs) }.flatMap(\.clientURLs) ?? []
    return EtcdPeers.repairAdvice(settings, isAlone: cluster?.members.count == 1, clientURLs: clients)
  }
}
