import EtcdBackend
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdPlatform
import EtcdStateMachine
import EtcdStoreFiles
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// Creates the data directory of a new member from a snapshot: the store without the old cluster's members, a log that
/// begins with the members of the new cluster, and a Raft snapshot that names them. Both this etcd and Go's can start
/// from it.
///
/// Checks everything before it writes anything. As etcd 3.4: clientv3/snapshot/v3_snapshot.go, Restore.
struct Restore {
  private let path: String
  let name: String
  private let dataDirectory: String
  private let walDirectory: String
  private let skipsHash: Bool
  /// Added to the newest revision. If it is not 0, all revisions up to the sum are marked as compacted.
  var bump: Int64
  /// Set in the child process of a member's `Restorer`. If it is above the snapshot's revision, it applies instead of `bump`.
  var firstRevision: Int64? = ProcessEnvironment["MEMBER_RESTORE_REVISION"].flatMap { Int64($0) }
  /// Set in that child process if the member's client port uses the join secret.
  private let replacedSecurity: ClientSecurity? = ProcessEnvironment["MEMBER_RESTORE_SECURITY"]
    .flatMap { try? JSONValue(parsing: $0.bytes) }.flatMap { ClientSecurity(json: $0) }
  /// For a member's store, which unlike a snapshot does not contain its history.
  var sourceHistory: History?
  let clusterID: ClusterID
  /// Sorted by ID.
  let members: [MemberRecord]
  private let disk: any Disk = localDisk.value

  init(path: String, _ flags: FlagValues) throws(Failure) {
    self.path = path
    name = flags.text("name")
    dataDirectory = Self.dataDirectory(flags)
    let wal = flags.text("wal-dir")
    walDirectory = wal.isEmpty ? DataDirectory(dataDirectory).wal : wal
    skipsHash = flags.bool("skip-hash-check") || flags.bool("salvage")
    // A constant, so that members that are restored separately agree.
    bump = flags.isChanged("bump-revision") ? flags.integer("bump-revision") : Limits.Backup.skippedRevisions
    if bump < 0 { throw .badArguments("--bump-revision must not be negative") }
    if flags.isChanged("mark-compacted"), flags.bool("mark-compacted") != (bump > 0) {
      throw .badArguments(
        "--mark-compacted belongs to the revision bump: for neither, give only --bump-revision 0")
    }
    let cluster = try Restore.cluster(flags, name)
    let token = flags.text("initial-cluster-token")
    members = cluster.members.map { name, urls in
      MemberRecord(name: name, peerURLs: urls.map(\.text), clusterToken: token)
    }.sorted { $0.id < $1.id }
    clusterID = MemberRecord.clusterID(of: members.map(\.id))
  }

  static func dataDirectory(_ flags: FlagValues) -> String {
    let given = flags.text("data-dir")
    return given.isEmpty ? flags.text("name") + ".etcd" : given
  }

  private static func cluster(_ flags: FlagValues, _ name: String) throws(Failure) -> InitialCluster {
    let advertised: [EndpointURL]
    do throws(EndpointURL.Failure) {
      advertised = try EndpointURL.list(parsing: flags.text("initial-advertise-peer-urls"))
    } catch { throw Failure(.error, error.text) }
    do throws(ConfigFailure) {
      let cluster = try InitialCluster(parsing: flags.text("initial-cluster"))
      _ = try cluster.own(name)
      // Compare host names as text: a restore must not depend on the current DNS records.
      try cluster.checkAdvertised(advertised, name: name, resolve: { $0 })
      try cluster.checkDuplicates()
      return cluster
    } catch {
      let prefix = "error setting up initial cluster: "
      throw Failure(
        .error, error.text.hasPrefix(prefix) ? String(error.text.dropFirst(prefix.count)) : error.text)
    }
  }

  /// Logs a step, for the operator.
  static func log(_ text: String, _ details: [(String, String)]) {
    LogLines.info("snapshot/restore", text, details)
  }

  /// - Parameter isFromBackups: the caller has chosen the bump from the backups, which Go etcd's tools cannot read.
  func run(isFromBackups: Bool = false) throws(Failure) {
    try refuseUsedDirectories()
    let target = DataDirectory(dataDirectory, wal: walDirectory)
    let details = [
      ("path", path), ("wal-dir", walDirectory), ("data-dir", dataDirectory), ("snap-dir", target.snap),
    ]
    Self.log("restoring snapshot", details)
    let (file, status) = try checkedFile()
    let revision: Int64 = status.revision
    for member in members { Self.log("added member", lineFields(of: member)) }
    let taken: Int64 = try Failure.describing { try file.currentRevision(status) }
    let bump: Int64 = firstRevision.flatMap { $0 > taken ? $0 - max(0, revision) : nil } ?? self.bump
    let (bumped, isTooLarge) = revision.addingReportingOverflow(bump)
    if isTooLarge || bumped > Int64(Limits.Raft.index) {
      throw .badArguments("--bump-revision \(bump) is too large for revision \(revision)")
    }
    // The amount is added to the newest row, as in Go etcd. A compaction may have removed later deletions.
    if bump > 0, bumped < taken {
      throw .badArguments(
        "--bump-revision \(bump) is too small: it must be at least \(taken - revision) for this snapshot")
    }
    let v2: V2TreeCopy? = try Failure.describing { try file.v2Tree() }
    let security = try Failure.describing { try RestoredSecurity(file.image, replacing: replacedSecurity) }
    let branch: Branch = Branch(
      origin: .restored, parent: file.history ?? sourceHistory, revision: taken,
      firstRevision: max(taken, bumped))
    try Failure.describing {
      let directory: NewDataDirectory = try NewDataDirectory(disk, target)
      try directory.install {
        try file.restore(
          to: directory.snap + "/db", consistentIndex: UInt64(members.count),
          members: Dictionary(uniqueKeysWithValues: members.map { ($0.id, $0.json) }),
          compactedAt: bump > 0 ? bumped : nil, authRows: security.rows)
        try writeLog(directory, v2)
        try HistoryFile(disk, member: parentPath(of: directory.snap)).write(branch: branch)
        try writeEvent(directory, revision: revision, next: bumped + 1)
      }
    }
    for written in [target.snap, target.wal] { try makeDurable(written) }
    if firstRevision != nil {
      try verify(target)
      let users: String? = try Failure.describing { try Self.usersNotice(file.image) }
      for notice in security.notices + [users].compactMap(\.self) { Output.errorLine(notice) }
    }
    let continues = bump > 0 ? [("next-revision", "\(bumped + 1)")] : []
    let parent: [(String, String)] = branch.parent.map { [("parent-history", $0.name)] } ?? []
    Self.log("restored snapshot", details + [("v2-keys", "\(v2?.keyCount ?? 0)")] + continues + parent)
    // `etcdctl cluster restore` shows its own plan.
    guard firstRevision == nil else { return }
    Output.errorLine(Self.outcome(from: taken, to: bump > 0 ? bumped : nil))
    if bump > 0, !isFromBackups { Output.errorLine(Self.advice(bump: bump)) }
  }

  private static func outcome(from taken: Int64, to bumped: Int64?) -> String {
    guard let bumped else {
      return
        "The revision was not bumped. Revisions after \(taken) will be reused, so clients that resume a watch may miss changes."
    }
    return
      "Bumped the revision from \(taken) to \(bumped) and marked it as compacted, so clients that resume a watch must read the keys again."
  }

  private static func advice(bump: Int64) -> String {
    """
    Restore all members with the same amount. With Go etcd's tools, pass: --bump-revision \(bump) --mark-compacted
    If the restored cluster has served clients and you restore this file a second time, give all members a larger amount, such as \
    --bump-revision \(bump + Limits.Backup.skippedRevisions).
    """
  }

  /// Reads the result back, because a member is about to give up its data for it.
  private func verify(_ target: DataDirectory) throws(Failure) {
    let (keys, alarms): (Int, [String]) = try Failure.describing {
      let file = try SnapshotFile(path: target.snap + "/db")
      _ = try file.status()
      // The row of a bump has no key.
      let keys = try liveKeys(file.image).count { !$0.isEmpty }
      return (keys, try Self.alarms(in: file.image))
    }
    Self.log("verified the restored store", [("keys", "\(keys)"), ("alarms", alarms.joined(separator: ","))])
  }

  /// A restore also revives the passwords and certificates of users that were deleted since. Nil without users.
  private static func usersNotice(_ image: any StoreImage) throws -> String? {
    guard let bucket = image.bucketNames.firstIndex(of: Bucket.authUsers.name.bytes) else { return nil }
    var names: [String] = []
    try image.forEachPair(in: bucket, after: nil) { key, _ in
      names.append(goQuoted(Bytes(key)))
      return true
    }
    if names.isEmpty { return nil }
    var bytes: Int = 0
    let listed: ArraySlice<String> = names.prefix {
      bytes += $0.utf8.count + 2
      return bytes <= Limits.Backup.userListBytes
    }
    let rest: [String] =
      listed.count < names.count
      ? ["\(names.count - listed.count) more that `etcdctl user list` will show"] : []
    return "The restored data has these users, with the passwords and certificates that they had then: "
      + (listed + rest).joined(separator: ", ") + ". Delete again any that must not have access."
  }

  private static func alarms(in image: any StoreImage) throws -> [String] {
    guard let bucket = image.bucketNames.firstIndex(of: Bucket.alarm.name.bytes) else { return [] }
    var types: Set<AlarmType> = []
    try image.forEachPair(in: bucket, after: nil) { key, _ in
      if let alarm = try? AlarmMember(decoding: Bytes(key)) { types.insert(alarm.alarm) }
      return true
    }
    return [(AlarmType.nospace, "NOSPACE"), (.corrupt, "CORRUPT")].filter { types.contains($0.0) }.map(\.1)
  }

  /// Refuses directories in use. An empty directory is accepted, because it may be a mount point.
  func refuseUsedDirectories() throws(Failure) {
    for (kind, directory) in [("data", dataDirectory), ("wal", walDirectory)] {
      let isFree: Bool = try Failure.describing { try NewDataDirectory.isFree(disk, directory) }
      if !isFree { throw Failure(.error, "\(kind)-dir \(goQuoted(directory)) exists") }
    }
  }

  /// Some programs wait for this line. As etcd 3.4: membership/cluster.go, AddMember.
  private func lineFields(of member: MemberRecord) -> [(String, String)] {
    [
      ("cluster-id", clusterID.hex), ("local-member-id", "0"), ("added-peer-id", member.id.hex),
      ("added-peer-peer-urls", member.peerURLs.joined(separator: ",")),
    ]
  }

  private func checkedFile() throws(Failure) -> (SnapshotFile, SnapshotStatus) {
    do throws(DiskError) { try disk.open(path, .read).close() } catch {
      throw Failure(.error, "open \(path): \(systemText(error.code))")
    }
    do throws(SnapshotError) {
      let file = try SnapshotFile(path: path)
      if !skipsHash { try file.checkDigest() }
      return (file, try file.status())
    } catch {
      switch error {
      case .noDigest: throw Failure(.error, "snapshot missing hash but --skip-hash-check=false")
      case .wrongDigest(_, let expected, let found):
        throw Failure(.error, "expected sha256 \(Restore.list(expected)), got \(Restore.list(found))")
      default: throw Failure(.error, error.description)
      }
    }
  }

  /// As Go's %v prints bytes.
  private static func list(_ bytes: Bytes) -> String {
    "[\(bytes.map { String($0) }.joined(separator: " "))]"
  }

  /// The first line of the member's journal. All restored members tell the same event.
  private func writeEvent(_ directory: NewDataDirectory, revision: Int64, next: Int64) throws {
    let event: ClusterEvent = ClusterEvent(
      .restore, clusterID.hex, index: 0, time: .seconds(System.wallSeconds),
      "the cluster was restored from a backup of revision \(revision); the next revision is \(next)")
    try disk.write(event.json.serialized(), to: directory.snap + "/" + DataDirectory.journalPrefix + "events")
  }

  // MARK: Log and raft snapshot

  private func writeLog(_ directory: NewDataDirectory, _ v2: V2TreeCopy?) throws {
    guard let own = members.first(where: { $0.name == name }) else {
      broken("a restored member is not in its cluster")
    }
    let metadata = WALMetadata(nodeID: own.id.rawValue, clusterID: clusterID.rawValue)
    let wal = try WAL.create(disk, in: directory.wal, metadata: metadata.encoded())
    let commit = UInt64(members.count)
    let state = HardState(term: 1, vote: members[0].id.rawValue, commit: commit)
    _ = try wal.append(entries, state: state)
    try SnapStore(disk, directory: directory.snap).save(raftSnapshot(commit, v2))
    _ = try wal.saveSnapshot(WALSnapshot(index: commit, term: 1))
    try wal.close()
  }

  /// One configuration change for each member, as in a new cluster.
  private var entries: [Entry] {
    members.enumerated().map { place, member in
      let change = ConfChange(type: .addNode, nodeID: member.id.rawValue, context: member.json)
      return Entry(type: .confChange, term: 1, index: UInt64(place + 1), data: change.encoded())
    }
  }

  /// The v2 keys are in the Raft snapshot, not in the store, so that Go's etcd finds them too.
  private func raftSnapshot(_ commit: UInt64, _ v2: V2TreeCopy?) throws -> RaftSnapshot {
    let tree = V2Store()
    if let v2 { try tree.adoptClientData(of: v2.tree) }
    let membership = ClusterMembership(clusterID: clusterID, tree: tree, backend: nil)
    for member in members { membership.add(member) }
    let voters = ConfState(voters: members.map(\.id.rawValue))
    return RaftSnapshot(
      data: tree.save(), metadata: SnapshotMetadata(confState: voters, index: commit, term: 1))
  }
}
