import Base
import CShim
import Config
import Event
import Glibc
import Peers
import Raft
import Replica
import StateMachine
import Storage
import Wire

// A member whose data is damaged fetches the state of a healthy one. Where it cannot, it ends with the command that replaces it.

extension Bootstrap {
  package var repairFiles: RepairFiles { RepairFiles(disk, directory) }

  /// Opens the data directory, after a repair if it needs one. If there is no way, the error says how to go on.
  ///
  /// - Parameter suspicion: the damage that ended this process's earlier program.
  package func openOrRepair(suspicion: String? = nil) throws -> MemberStart {
    let damage: Damage
    if !isForced, let known: Damage = repairFiles.damage ?? suspicion.map({ Damage($0) }) {
      damage = known
    } else {
      do {
        try verifyStore()
        return try open()
      } catch  where Self.meansLostData(error) { damage = Damage("\(error)") }
    }
    // A log that is missing altogether may be on a disk that is not mounted. A repair notes the loss before it moves a log.
    guard let cluster: RepairFiles.Cluster = repairFiles.cluster, !isForced,
      damage.isLogLost || WAL.exists(disk, in: directory.wal)
    else {
      throw BootstrapError.refused("\(damage.reason). \(repairAdvice())")
    }
    log(.error, "\(damage.reason). This member serves nobody until it has fetched the state of a healthy one")
    if let obstacle: String = try repair(damage, cluster) {
      if settings.forceNewCluster { warnOfIgnoredFlag(cluster.members.filter { $0.id != cluster.own }) }
      throw BootstrapError.refused(
        "\(damage.reason). It was not repaired: \(obstacle). The next start tries again. \(repairAdvice())")
    }
    return try open()
  }

  /// Only where a repair can follow: any other member serves what it can still read.
  private func verifyStore() throws(BackendError) {
    guard !isForced, repairFiles.cluster != nil else { return }
    do throws(BackendError) { try engine.verify(path: storePath) } catch {
      // `open` reports the rest, such as a second process.
      if case .damaged = error { throw error }
    }
  }

  /// Returns the reason why no member could help.
  private func repair(_ damage: Damage, _ cluster: RepairFiles.Cluster) throws -> String? {
    let lock: any DiskLock = try directory.lock(disk)
    defer { lock.close() }
    let state: HardState? = damage.isLogLost ? nil : try logRepair.intactState()
    var deadline: Instant = clock + Limits.Repair.patience
    while true {
      var obstacles: [String] = []
      let members: [MemberRecord] = presentMembers(of: cluster)
      let sources: [MemberRecord] = members.filter { $0.id != cluster.own && !$0.isWitness }
      // The majority may have been replaced since.
      let majority: [MemberRecord] = sources.filter { damage.sources.contains($0.id) }
      for source in majority.isEmpty ? sources : majority {
        switch try fetch(from: source, cluster, members, log: state) {
        case .success(let snapshot):
          if majority.isEmpty, let doubt: String = doubt(about: source, among: sources) {
            obstacles.append("\(source.shownName): \(doubt)")
            try disk.remove(downloadPath)
            continue
          }
          try adopt(snapshot, from: source, damage, cluster, keepsLog: state != nil)
          return nil
        case .failure(let obstacle):
          obstacles.append("\(source.shownName): \(obstacle)")
          if "\(obstacle)" == StateRequest.busy { deadline = clock + Limits.Repair.patience }
        }
      }
      if clock > deadline {
        return obstacles.isEmpty ? "no other member has the data" : obstacles.joined(separator: "; ")
      }
      usleep(UInt32(Limits.Repair.retryInterval.milliseconds) * 1_000)
    }
  }

  private var clock: Instant { Instant(nanoseconds: cshim_monotonic_now()) }
  private var snapshots: SnapStore { SnapStore(disk, directory: directory.snap, log: log.named("snap")) }
  private var logRepair: LogRepair { LogRepair(disk, wal: directory.wal, snapshots, options: walOptions) }
  private var downloadPath: String { snapshots.databasePartPath(index: 0) }

  /// As the others know them, or else as this member knew them.
  private func presentMembers(of cluster: RepairFiles.Cluster) -> [MemberRecord] {
    let urls: [EndpointURL] = cluster.members.filter { $0.id != cluster.own }.flatMap(\.peerEndpoints)
    let found: RemoteClusterClient.Found? = remoteCluster.quiet.members(
      from: urls, timeout: settings.peerDialTimeout)
    return found.flatMap { $0.clusterID == cluster.id ? $0.members : nil } ?? cluster.members
  }

  /// Fetches a member's raft snapshot, and its store to `downloadPath`. Changes nothing else.
  private func fetch(
    from source: MemberRecord, _ cluster: RepairFiles.Cluster, _ members: [MemberRecord], log state: HardState?
  ) throws -> Result<RaftSnapshot, BootstrapError> {
    var terms: [MemberID: UInt64] = [:]
    let asked: [MemberID] = LostLog.votersToAsk(members.filter { !$0.isLearner }.map(\.id), own: cluster.own)
    for voter in members where state == nil && asked.contains(voter.id) {
      terms[voter.id] = remoteCluster.term(of: voter, timeout: settings.peerDialTimeout)
      if terms[voter.id] == nil {
        return .failure(.refused("a lost log needs the term of every voter, and \(voter.shownName) tells none"))
      }
    }
    var obstacle: String = "its peer URL cannot be read"
    for url in source.peerEndpoints {
      let file: any DiskFile = try disk.open(downloadPath, .create)
      defer { file.close() }
      try file.truncate(to: 0)
      switch remoteCluster.state(
        StateRequest(of: cluster.own, log: state), of: cluster.id, from: url, into: file,
        dialTimeout: settings.peerDialTimeout)
      {
      case .refused(404, _), .notUnderstood:
        obstacle = "it runs Go etcd or an earlier release, which sends no state"
      case .refused(_, let reason), .noAnswer(let reason): obstacle = reason
      case .answered(let snapshot):
        try file.sync()
        let lack: String? =
          state == nil ? LostLog.obstacle(to: snapshot.metadata, own: cluster.own, terms: terms) : nil
        guard let fault: String = lack ?? fault(of: snapshot) else { return .success(snapshot) }
        obstacle = fault
      }
      try disk.remove(downloadPath)
    }
    return .failure(.refused(obstacle))
  }

  /// A source may have damage that no compaction has found yet. Its copy here would give it a majority, so the others must not contradict it.
  private func doubt(about source: MemberRecord, among members: [MemberRecord]) -> String? {
    func hash(of member: MemberRecord, at revision: Int64) -> PeerHash? {
      for url in member.peerEndpoints {
        let outcome: CallOutcome<PeerHash> = remoteCluster.hash(
          from: url, revision: revision, timeout: Limits.Repair.hashTimeout,
          dialTimeout: settings.peerDialTimeout)
        if case .answered(let found) = outcome { return found }
      }
      return nil
    }
    guard members.count > 1, let own: PeerHash = hash(of: source, at: 0) else { return nil }
    var hashes: [MemberID: UInt64] = [source.id: UInt64(own.hash)]
    for other in members where other.id != source.id {
      guard let found: PeerHash = hash(of: other, at: own.revision),
        found.compactRevision == own.compactRevision
      else { continue }
      hashes[other.id] = UInt64(found.hash)
    }
    switch Agreement(of: source.id, hashes, voters: Array(hashes.keys)) {
    case .unanimous, .othersDiffer: return nil
    default: return "its keys differ from those of another member, and no majority agrees with it"
    }
  }

  private func fault(of snapshot: RaftSnapshot) -> String? {
    guard snapshot.metadata.isValid else { return "its snapshot names no members that can decide anything" }
    do { try SnapshotValidator.check(snapshot, BoltReader(BoltFile(path: downloadPath))) } catch {
      return "its state cannot be used: \(error)"
    }
    return nil
  }

  /// Leaves the directory as a member does that has just received a leader's snapshot. After a crash the repair begins anew.
  private func adopt(
    _ snapshot: RaftSnapshot, from source: MemberRecord, _ damage: Damage, _ cluster: RepairFiles.Cluster,
    keepsLog: Bool
  ) throws {
    try repairFiles.write(damage: Damage(damage.reason, isLogLost: !keepsLog, sources: damage.sources))
    var snapshot: RaftSnapshot = snapshot
    if settings.isWitness {
      snapshot.data = try ClusterMembership.treeForWitness(snapshot.data ?? [])
      try disk.remove(downloadPath)
    } else {
      try disk.rename(downloadPath, to: snapshots.databasePath(index: snapshot.metadata.index))
      if try disk.exists(storePath) { try disk.rename(storePath, to: storePath + ".broken") }
      engine.removeRemains(of: storePath)
      try disk.syncDirectory(directory.snap)
    }
    if keepsLog {
      try logRepair.add(snapshot)
    } else {
      try logRepair.replace(
        by: snapshot, WALMetadata(nodeID: cluster.own.rawValue, clusterID: cluster.id.rawValue))
    }
    let place: String = keepsLog ? directory.snap : directory.wal
    try repairFiles.noteRepair(
      damage.reason, in: place, from: source.shownName, wallNanoseconds: EventLoop().wallNanoseconds)
    try repairFiles.write(damage: nil)
    log(
      .warning,
      "repaired with the state of \(source.shownName) at index \(snapshot.metadata.index). Distrust the disk of \(place). "
        + "The damaged files are kept as *.broken, and may be removed")
  }

  private static func meansLostData(_ error: any Error) -> Bool {
    switch error {
    case BootstrapError.lostData, WALError.damaged, WALError.fileNotFound, SnapError.empty, SnapError.checksum,
      SnapError.undecodable, BackendError.damaged, BackendError.foreign, SnapshotError.damaged, is BoltError,
      is StoredMembersError:
      true
    default: false
    }
  }

  /// The other members know the addresses for clients.
  private func repairAdvice() -> String {
    let cluster = try? InitialCluster(parsing: settings.initialCluster)
    let others = cluster.map(otherURLs) ?? []
    let found = others.isEmpty ? nil : remoteCluster.members(from: others, timeout: settings.peerDialTimeout)
    let own = Set(settings.advertisePeerURLs.map(\.text))
    let clients = found?.members.filter { own.isDisjoint(with: $0.peerURLs) }.flatMap(\.clientURLs) ?? []
    return Peers.repairAdvice(name: settings.name, isAlone: cluster?.members.count == 1, clientURLs: clients)
  }
}
