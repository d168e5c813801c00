import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdStoreFiles
import EtcdWAL
import EtcdWire

/// `backup` of `etcdutl` and of the v2 mode: copies a data directory without its cluster. Start the copy with `--force-new-cluster`.
///
/// The log may be copied while the member runs, the store may not.
/// As etcd 3.4: etcdctl/ctlv2/command/backup_command.go.
package enum LegacyBackup {
  /// - Parameter withKeys: the default of `--with-v3`.
  package static func flags(withKeys: Bool) -> [CommandFlag] {
    [
      .text("data-dir", "Path to the etcd data dir"), .text("wal-dir", "Path to the etcd wal dir"),
      .text("backup-dir", "Path to the backup dir"), .text("backup-wal-dir", "Path to the backup wal dir"),
      .bool("with-v3", "Backup v3 backend data", default: withKeys),
    ]
  }

  package static func run(_ flags: FlagValues) throws(Failure) {
    for name in ["data-dir", "backup-dir"] where flags.text(name).isEmpty {
      throw Failure(.error, "--\(name) is missing")
    }
    let source = DataDirectory(flags.text("data-dir"), wal: flags.text("wal-dir"))
    let target = DataDirectory(flags.text("backup-dir"), wal: flags.text("backup-wal-dir"))
    let disk = SystemDisk()
    if disk.hasWAL(in: target.wal) {
      throw Failure(.error, "\(target.wal) holds a log already: name another directory")
    }
    try Failure.describing {
      let directory = try NewDataDirectory(disk, target)
      try directory.install { try copy(disk, source, directory, withKeys: flags.bool("with-v3")) }
    }
    for written in [target.snap, target.wal] { try makeDurable(written) }
  }

  private static func copy(
    _ disk: SystemDisk, _ source: DataDirectory, _ target: NewDataDirectory, withKeys: Bool
  ) throws {
    var start = WALSnapshot()
    if let snapshot = try source.startingSnapshot(disk) {
      start = WALSnapshot(index: snapshot.metadata.index, term: snapshot.metadata.term)
      _ = try SnapStore(disk, directory: target.snap).save(snapshot)
    }
    let log = try WAL.read(disk, in: source.wal, at: start)
    let kept = KeptEntries(of: log.entries, withKeys: withKeys)
    var state = log.state
    state.commit = kept.number(of: max(state.commit, start.index))
    let store = target.snap + "/db"
    if withKeys {
      try OfflineStore.backUp(source.snap + "/db", to: store, renumbered: kept.number)
    } else {
      try OfflineStore.writeEmpty(to: store, consistentIndex: state.commit)
    }
    // The forced start sets the revisions, once it has replayed the log.
    let parent: History? = HistoryFile(disk, member: source.member).history
    try HistoryFile(disk, member: parentPath(of: target.snap)).write(
      branch: Branch(origin: .forced, parent: parent, revision: 0, firstRevision: 0))
    var randomNumbers = SystemRandomNumberGenerator()
    let metadata = WALMetadata(nodeID: randomNumbers.next(), clusterID: randomNumbers.next())
    let copy = try WAL.create(disk, in: target.wal, metadata: metadata.encoded())
    _ = try copy.append(kept.entries, state: state)
    _ = try copy.saveSnapshot(start)
    try copy.close()
  }
}

/// The entries of a log that a new cluster can use, renumbered without gaps. Leaves out membership changes and member
/// attributes, and without `withKeys` all v3 requests.
private struct KeptEntries {
  private(set) var entries: [Entry] = []
  /// Old indexes of the entries left out, ascending.
  private var dropped: [UInt64] = []

  init(of log: [Entry], withKeys: Bool) {
    for var entry in log {
      if let reason = Self.reasonToDrop(entry, withKeys: withKeys) {
        Output.errorLine(reason)
        dropped.append(entry.index)
      } else {
        entry.index -= UInt64(dropped.count)
        entries.append(entry)
      }
    }
  }

  /// The new index of an entry. For an entry left out: that of the last one kept before it.
  func number(of index: UInt64) -> UInt64 { index - UInt64(dropped.count(where: { $0 <= index })) }

  private static func reasonToDrop(_ entry: Entry, withKeys: Bool) -> String? {
    guard entry.type == .normal else { return "ignoring EntryConfChange raft entry" }
    let data = entry.data ?? []
    let request = try? InternalRaftRequest(decoding: data)
    var old: V2Request? = request == nil ? try? V2Request(decoding: data) : nil
    if case .v2(let inner)? = request?.body { old = inner }
    if let old, old.method == "PUT", isMemberAttribute(old.path) {
      return "ignoring member attribute update on \(old.path)"
    }
    // A request without a header is not a v3 request, but the empty entry of a new leader.
    return old == nil && !withKeys && request?.header != nil ? "ignoring v3 raft entry" : nil
  }

  /// `/0/members/HEX/attributes`.
  private static func isMemberAttribute(_ path: String) -> Bool {
    let parts = path.split(separator: "/")
    return parts.count >= 4 && parts[0] == "0" && parts[1] == "members" && parts[3].hasPrefix("attributes")
      && (1...16).contains(parts[2].utf8.count) && parts[2].allSatisfy(\.isHexDigit)
  }
}
