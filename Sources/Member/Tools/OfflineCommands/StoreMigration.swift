import EtcdBackend
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdStateMachine
import EtcdStoreFiles
import EtcdV2Tree
import EtcdWAL
import EtcdWire

extension Command {
  /// As etcd 3.6: etcdutl/etcdutl/migrate_command.go. There it changes one row. Here it is also the way from our store to Go's.
  static let migrateStore = Command(
    use: "migrate",
    short: "Migrates schema of etcd data dir files to make them compatible with different etcd version",
    long:
      "Stop the member first. Afterward, both Go etcd of the target version and etcd-swift can use the directory.",
    flags: [
      .text("data-dir", "Path to the etcd data dir"),
      .text("wal-dir", "Path to the WAL directory (use --data-dir if none given)"),
      .text("target-version", "Target etcd version to migrate contents of data dir: 3.4, 3.5, 3.6 or 3.7"),
      .bool("force", "Migrate even if the target version may reject the WAL. Not recommended."),
    ], requiredFlags: ["data-dir", "target-version"]
  ) { invocation throws(Failure) in
    let flags = invocation.flags
    let migration = StoreMigration(
      directory: DataDirectory(flags.text("data-dir"), wal: flags.text("wal-dir")),
      target: try StoreMigration.version(flags.text("target-version")), isForced: flags.bool("force"))
    invocation.waitUntilUnlocked(migration.directory.snap + "/db")
    try migration.run()
    LogLines.info(
      "schema/migration", "updated storage version", [("new-storage-version", migration.target.text)])
  }
}

/// Rewrites the store of a stopped member as a bbolt file of another etcd version. The log and the raft snapshots have one format for
/// all.
struct StoreMigration {
  let directory: DataDirectory
  let target: SemanticVersion
  let isForced: Bool

  static func version(_ text: String) throws(Failure) -> SemanticVersion {
    guard text.utf8.count(where: { $0 == UInt8(ascii: ".") }) == 1, let version = SemanticVersion(text + ".0")
    else {
      throw .badArguments("wrong target version format, expected \"X.Y\", got \(goQuoted(text))")
    }
    if version < ClusterVersionPolicy.earliestHeld {
      throw .badArguments("target version \(goQuoted(text)) not supported. Minimal \"3.4\"")
    }
    if version > ClusterVersionPolicy.latest {
      throw .badArguments("target version \(goQuoted(text)) not supported. Maximal \"3.7\"")
    }
    return version
  }

  func run() throws(Failure) {
    try Failure.describing {
      let lock = try directory.lock(SystemDisk())
      defer { lock.close() }
      let store = try SnapshotFile(path: directory.snap + "/db")
      let index = try store.consistentIndex()
      let log = try ReplayedLog(directory, through: index, isStored: store.knowsMember)
      if index < log.snapshot.index {
        throw Failure(
          .error,
          "the store ends before the log begins: start this etcd once from the directory, which repairs that")
      }
      lowerVersion(log)
      if !isForced { try check(log, at: index) }
      // Go etcd would not update the file, and a forced new cluster would then keep the identity of its parent.
      for file in [
        HistoryFile(SystemDisk(), wal: directory.wal), HistoryFile(SystemDisk(), member: directory.member),
      ]
      where try SystemDisk().exists(file.path) {
        try SystemDisk().remove(file.path)
        try SystemDisk().syncDirectory(parentPath(of: file.path))
      }
      try directory.keepingOwner {
        try saveRaftSnapshot(log, at: index)
        try OfflineStore.export(store, setting: rows(log, at: index), emptying: [.members, .membersRemoved])
      }
      // Go etcd would warn of these files at each start.
      for name in try SystemDisk().names(in: directory.snap) where name.hasPrefix(DataDirectory.journalPrefix) {
        try SystemDisk().remove(directory.snap + "/" + name)
      }
    }
    for written in [directory.snap, directory.wal] { try makeDurable(written) }
  }

  /// A cluster of one member has nobody else to agree with.
  private func lowerVersion(_ log: ReplayedLog) {
    if let version = log.membership.version, target < version, log.membership.members.count == 1 {
      log.membership.setVersion(target)
    }
  }

  /// Refuses what members of the target version would stop at.
  private func check(_ log: ReplayedLog, at index: UInt64) throws(Failure) {
    if let version = log.membership.version, target < version {
      throw Failure(
        .error,
        "the cluster has agreed on version \(version.text), and etcd \(target.text) does not start in it. Take the cluster down "
          + "first: `etcdctl downgrade enable \(target.major).\(target.minor)`")
    }
    if log.entries.contains(where: { $0.index > index && stops(at: $0) }) {
      throw Failure(
        .error,
        "the log has entries that the store lacks, and that etcd \(target.text) does not know: start this etcd once from the "
          + "directory, stop it, and repeat this")
    }
    if target >= .v36, log.tree.hasClientKeys {
      throw Failure(
        .error,
        "detected custom content in v2store: etcd 3.6 does not start with keys of the v2 API, and 3.7 drops them"
      )
    }
  }

  /// Whether members of the target version stop when they find this entry in their log.
  private func stops(at entry: Entry) -> Bool {
    guard entry.type == .normal, let data = entry.data else { return false }
    guard EntryKind(entry).isRead(by: MemberRelease(target)) else { return true }
    guard let request = try? InternalRaftRequest(decoding: data) else {
      return (try? V2Request(decoding: data)).map(raisesVersion) ?? false
    }
    return switch request.body {
    case .clusterVersionSet(let change): SemanticVersion(change.ver).map { target < $0 } ?? false
    case .v2(let change): raisesVersion(change)
    default: false
    }
  }

  private func raisesVersion(_ request: V2Request) -> Bool {
    request.newClusterVersion.map { target < $0 } ?? false
  }

  /// Members of the target version then read only the entries that the store lacks, not those that they would stop at.
  private func saveRaftSnapshot(_ log: ReplayedLog, at index: UInt64) throws {
    let place: SnapshotMetadata = SnapshotMetadata(
      confState: log.confState, index: index, term: log.term(at: index))
    try SnapStore(SystemDisk(), directory: directory.snap).save(
      RaftSnapshot(data: log.tree.save(), metadata: place), recordingIn: directory.wal, openedAt: log.snapshot)
  }

  /// The rows that differ between versions. Etcd 3.6 reads the members from the store, where earlier versions may have left old ones.
  private func rows(_ log: ReplayedLog, at index: UInt64) -> [Bucket: [Key: Bytes?]] {
    let membership = log.membership
    var rows: [Bucket: [Key: Bytes?]] = [
      .meta: [
        MetaKey.term: MetaKey.encode(log.term(at: index)), MetaKey.confState: MetaKey.encode(log.confState),
        MetaKey.storageVersion: target < .v36 ? nil : target.text.bytes,
      ],
      .members: Dictionary(uniqueKeysWithValues: membership.members.map { (Key($0.id.hex), $0.json) }),
      .membersRemoved: Dictionary(
        uniqueKeysWithValues: membership.removed.map { (Key($0.hex), "removed".bytes) }),
    ]
    if let version = membership.version { rows[.cluster] = [Key("clusterVersion"): version.text.bytes] }
    return rows
  }
}
