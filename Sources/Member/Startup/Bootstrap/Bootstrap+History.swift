import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdPeers
import EtcdPlatform
import EtcdRecovery
import EtcdStartPlan
import EtcdStateMachine
import EtcdStoreFiles
import EtcdWAL
import EtcdWire

// The identity of the data directory, and the checks that keep an empty one from starting a second history.

extension Bootstrap {
  var recordFiles: RecordFiles { RecordFiles(disk, directory) }

  private static func drawID() -> RandomID { RandomID(System.random(in: 1...UInt64.max)) }

  /// The record of an empty directory. It replaces whatever an earlier member has left there.
  func createRecord(_ membership: Membership) throws(DiskError) -> CopyRecord {
    let founderCount = membership.isNewCluster ? membership.members.count : 0
    var record = CopyRecord(founderCount: founderCount, unixSeconds: System.wallSeconds) {
      Self.drawID().rawValue
    }
    record.peerPort = facts.peerPort
    try disk.makeDirectories(directory.wal)
    try recordFiles.write(record)
    return record
  }

  /// The record of a used directory. The running member saves it.
  func openRecord(lastTerm: UInt64, snapshot: RaftSnapshot?, _ state: StateMachine) throws(DiskError)
    -> CopyRecord
  {
    let stored = try recordFiles.read()
    if recordFiles.original.read() == nil, try disk.exists(recordFiles.original.path) {
      let effect =
        stored == nil
        ? "this member's history is unknown until a peer confirms it" : "its copy beside the WAL is used"
      log(.warning, "\(recordFiles.original.path) is damaged, so \(effect)")
    }
    var record = CopyRecord(
      stored: stored, hasRun: lastTerm > 1, restoredRevision: snapshot.map { _ in state.store.currentRevision },
      newDirectory: Self.drawID())
    // The file may be a leftover from before a restore.
    record.peerPort = record.branch == nil ? facts.peerPort : facts.peerPort.inNewTimeline
    if lastTerm <= 1, record.branch?.origin == .restored, record.restoredContent == nil {
      record.restoredContent = state.contentHash()
    }
    if lastTerm <= 1, record.branch?.origin == .restored, record.restoredStart == nil, let snapshot {
      record.restoredStart = RestoredStart(
        revision: state.store.currentRevision, compactRevision: state.store.compactRevision, snapshot.metadata)
    }
    return record
  }

  /// Unlike the `StartFacts`, this must open the files. Call it before anything is replayed or repaired.
  func refuseOldLogBesideRestoredStore() throws {
    guard try hasOldLogBesideRestoredStore() else { return }
    throw BootstrapError.refused(
      "the store in \(directory.snap) was restored from a snapshot, but the WAL in \(directory.wal) is from before that restore, and would "
        + "undo it. Nothing was changed. \(renderer.advice(.restoreWithWAL(directory.wal)))")
  }

  /// The facts may be older than a wait for discovery.
  func refuseStoreWithoutLog() throws {
    if let remains = settings.remainsOfMember(disk, engine) { throw BootstrapError.refused(remains) }
  }

  /// Every restore tool writes a bbolt file, and a log that ends in term 1. A member converts or changes that file when it first runs.
  private func hasOldLogBesideRestoredStore() throws -> Bool {
    guard disk.hasWAL(in: directory.wal), (try? StoreFile.kind(of: storePath, engine)) == .bolt,
      let index = try? OfflineStore.consistentIndex(of: storePath, engine: engine)
    else { return false }
    let snapshots = SnapStore(disk, directory: directory.snap, log: .silent)
    let isFresh = (try? snapshots.load(SnapName(term: 1, index: index))) != nil
    let hasLostRecord = recordFiles.copy.read() != nil && recordFiles.original.read()?["directory"] == nil
    guard isFresh || hasLostRecord else { return false }
    // Go etcd 3.4 changes the file only when a v3 key changes, so the log may also have begun with this restore.
    if !hasLostRecord, let log = try? StoppedLog(disk, directory),
      log.start.index > index || log.start.index == index && log.countWrites(after: index) == 0
    {
      return false
    }
    do { return try LogRepair(disk, wal: directory.wal, snapshots, options: walOptions).end().term > 1 } catch {
      if case .disk = error { throw error }
      return true
    }
  }

  /// Asks the other members of `--initial-cluster` before a new cluster is bootstrapped. Refuses if this member has taken part before,
  /// because it could vote twice in one term, or if the new cluster would come into being beside a running one.
  /// As etcd 3.4: etcdserver/cluster_util.go, isMemberBootstrapped, which asks only one member.
  func checkPeersOfNewCluster(_ membership: Membership) throws {
    var strangers: [(member: MemberRecord, found: RemoteClusterClient.Found)] = []
    for peer in membership.members where peer.id != membership.own.id {
      guard
        let found = remoteCluster.withoutProof.members(
          from: peer.peerEndpoints, timeout: settings.peerDialTimeout)
      else {
        continue
      }
      if isExpectedToHaveData(membership, by: peer, found) {
        throw lostData("member \(membership.own.id.hex) has already been bootstrapped")
      }
      try refuseRemovedID(membership, found)
      if found.clusterID != membership.clusterID, found.members.contains(where: { !$0.clientURLs.isEmpty }) {
        strangers.append((peer, found))
      }
    }
    // Without a quorum the new cluster can never serve, and its members only log the mismatch, as those of Go etcd do.
    let count = membership.members.count
    guard let (peer, found) = strangers.first, count - strangers.count > count / 2 else { return }
    let add = RemedyCommand.add(
      settings.name, peerURLs: membership.own.peerURLs,
      endpoints: found.members.filter { !$0.isWitness }.flatMap(\.clientURLs))
    throw BootstrapError.refused(
      "cluster ID mismatch: \(peer.name) of --initial-cluster already serves the cluster \(found.clusterID.hex), and this "
        + "start would bootstrap a second cluster, \(membership.clusterID.hex), beside it. "
        + renderer.advice(.run(add), .when(.startingEmpty, .stop([peer.name]))))
  }

  /// A supervisor may restart a member with its old flags during `member replace`. A data directory under the removed ID would keep the
  /// replacement from ever starting.
  private func refuseRemovedID(_ membership: Membership, _ found: RemoteClusterClient.Found)
    throws(BootstrapError)
  {
    guard found.clusterID == membership.clusterID, found.members.contains(where: { !$0.clientURLs.isEmpty }),
      !found.members.contains(where: { $0.id == membership.own.id })
    else { return }
    throw .refused(
      "the member has been permanently removed from the cluster: these settings are those of member \(membership.own.id.hex). Nothing "
        + "was written. " + renderer.advice(.useAddedSettings))
  }

  private func isExpectedToHaveData(
    _ membership: Membership, by peer: MemberRecord, _ found: RemoteClusterClient.Found
  )
    -> Bool
  {
    let own = membership.own
    guard let known = found.members.first(where: { $0.id == own.id }) else { return false }
    if !known.clientURLs.isEmpty { return true }
    guard
      case .answered(let theirs) = remoteCluster.withoutProof.statement(
        of: peer, timeout: settings.peerDialTimeout)
    else {
      return known.isWitness || settings.isWitness && hasHeardFromAll(found.members, but: own)
    }
    var blank = CopyStatement(
      member: own.id, cluster: membership.clusterID,
      record: CopyRecord(directory: Self.drawID(), isNew: true, claim: .bootstrapping))
    (blank.isBlank, blank.isWitness) = (true, settings.isWitness)
    return blank.conflict(with: theirs) == .missingData(own.id)
  }

  /// Go members keep no sign of a witness. But a cluster agrees on a version only when every member has told its own.
  private func hasHeardFromAll(_ members: [MemberRecord], but own: MemberRecord) -> Bool {
    settings.initialClusterVersion.isEmpty
      && remoteCluster.withoutProof.clusterVersions(
        of: members.filter { $0.id != own.id }, timeout: settings.peerDialTimeout
      )
      .contains { $0 > ClusterVersionPolicy.oldest }
  }
}

extension Settings {
  /// See `StartFacts.mismatch`.
  package func mismatchOfVolumes(_ disk: any Disk) -> String? {
    func text(_ record: CopyRecord) -> String {
      "data directory \(record.directory.hex) (history \(record.history?.name ?? "unknown"))"
    }
    let files = RecordFiles(disk, directory)
    let problem: String
    do {
      switch try files.mismatch() {
      case nil: return nil
      case .missingStore(let wal): problem = "\(text(wal)), but \(directory.snap) has no store"
      case .otherDirectory(let store, let wal):
        problem = "\(text(wal)), but the store in \(directory.snap) belongs to \(text(store))"
      }
    } catch { return "\(error)" }
    return "the WAL in \(directory.wal) belongs to \(problem). Nothing was changed. "
      + Renderer(self).advice(.checkDirectories(record: files.copy.path))
  }

  /// See `StartFacts.remains`. The WAL's disk may not be mounted, and a new member would skip its first entries as applied.
  package func remainsOfMember(_ disk: any Disk, _ engine: any StoreEngine) -> String? {
    let path = directory.snap + "/db"
    do {
      if let part = try NewDataDirectory.leftover(disk, directory) {
        return "\(part) was left by a restore that was interrupted. " + Renderer(self).advice(.finishRestore)
      }
      switch try StoreFile.kind(of: path, engine) {
      case .missing, .foreign: return nil
      case .ours: break
      // Go etcd creates its store before its WAL, so a failed first start leaves an empty one.
      case .bolt: guard try BoltReader(BoltFile(path: path)).consistentIndex() > 0 else { return nil }
      }
    } catch { return "\(error)" }
    let problem = "\(path) holds a member's store, but there is no log in \(directory.wal). "
    let usualWAL = directory.member + "/wal"
    if disk.hasWAL(in: usualWAL) {
      return problem + "The log is in \(usualWAL): move it, or start without --wal-dir"
    }
    return problem + Renderer(self).advice(.mountWAL(memberDirectory: directory.member))
  }
}
