import Backup
import Base
import CLI
import Config
import Event
import StateMachine
import Storage
import Wire

/// Past states of the keys, from what `--from` names: the backups of members, or a snapshot file. One state is open at a time.
package final class BackupHistory {
  /// The running cluster, whose backups are wanted.
  package struct Cluster {
    let id: ClusterID
    let members: [MemberID]
    let revision: Int64

    package init(id: ClusterID, members: [MemberID], revision: Int64) {
      self.id = id
      self.members = members
      self.revision = revision
    }
  }

  package let place: String
  /// Nil for a snapshot file.
  private let target: (any BackupTarget)?
  /// Nil: the backups may be of any cluster.
  private let cluster: Cluster?
  private let loop: EventLoop
  /// Shows the progress. It throws if the user has interrupted the command.
  private let report: (String) throws -> Void
  private var store: Store?
  private var replay: (run: BackupReplay, directory: ScratchDirectory)?
  private var listed: [BackupChain]?

  /// Reads nothing yet.
  package init(_ invocation: Invocation, of cluster: Cluster?, report: @escaping (String) throws -> Void) throws
  {
    place = invocation.flags.text("from")
    let status: DiskStatus? = try? SystemDisk().status(of: place)
    if status == nil, !place.contains("://") {
      throw Failure.badArguments("--from \(goQuoted(place)): there is no such directory or snapshot file")
    }
    target = status?.isDirectory == false ? nil : try invocation.backupTarget(place)
    self.cluster = cluster
    self.report = report
    loop = invocation.loop
  }

  deinit { close() }

  /// A snapshot file has revisions only.
  package var hasTimes: Bool { target != nil }

  /// The newest revision that there is. Waits a while for `wanted`, if the members may still have to write it.
  package func newestRevision(waitingFor wanted: Int64) throws -> Int64 {
    guard target != nil else { return try snapshotStore().currentRevision }
    return try chains { $0.revision >= wanted }.flatMap(\.files).map(\.revision).max() ?? 0
  }

  /// Whether the open state has this revision in its history.
  package func holds(_ revision: Int64) -> Bool {
    store.map { ($0.compactRevision...$0.currentRevision).contains(revision) } ?? false
  }

  /// Opens the state at a revision.
  package func open(revision: Int64) throws {
    if holds(revision) { return }
    let opened: Store =
      try target == nil ? snapshotStore() : replay(to: revision, in: chains { $0.revision >= revision })
    if revision > opened.currentRevision {
      throw BackupError(
        "\(place) ends at revision \(opened.currentRevision), before \(revision): give that with --rev")
    }
    if revision < opened.compactRevision {
      throw BackupError("\(place) begins at revision \(opened.compactRevision), after \(revision)")
    }
  }

  /// Opens the state at a time, in nanoseconds since 1970. Returns its revision.
  package func open(time: Int64) throws -> Int64 {
    let known: [BackupChain] = try chains { $0.through.nanoseconds >= time }
    guard let target else { broken("a time in a snapshot file") }
    let directory: ScratchDirectory = try ScratchDirectory()
    let plan: RestorePlan = try withExtendedLifetime(directory) {
      try BackupReader(target).plan(.time(time), in: known, scratch: directory.path)
    }
    for text in plan.disagreements { Output.errorLine("Warning: the backups disagree: \(text)") }
    let revision: Int64 = try replay(plan, until: .time(time)).currentRevision
    if !plan.isCovered, revision < cluster?.revision ?? 0 {
      Output.errorLine("Warning: the backups lack that moment. The last one before it is \(plan.known.text)")
    }
    return revision
  }

  /// The revision of the newest deletion in a range, searched from `revision` backwards: one snapshot with its entries at a time.
  package func newestDeletion(in range: KeyRange, through revision: Int64) throws -> Int64? {
    guard target != nil else {
      var scan: DeletionScan = try DeletionScan(range, in: snapshotStore())
      try scan.advance(in: snapshotStore())
      return scan.newestRevision
    }
    var (left, bound): ([BackupChain], Int64) = (try chains { _ in true }, revision)
    // A gap in the backups ends the search, since a newer deletion may lie in it.
    while let plan: RestorePlan = try? RestorePlan(.revision(bound), in: left) {
      let replayed: Store = try replay(plan, until: .revision(bound), searched: range)
      replay?.run.search?.advance(in: replayed)
      if let found: Int64 = replay?.run.search?.newestRevision { return found }
      bound = plan.snapshot.revision
      left = left.map { BackupChain(path: $0.path, $0.entries + $0.snapshots.filter { $0.revision < bound }) }
    }
    return nil
  }

  /// Reads from the open state. Nil if the reply would have more than `byteLimit`.
  package func range(_ request: RangeRequest, byteLimit: Int) throws -> RangeResponse? {
    guard let store else { broken("a range of a backup that is not open") }
    var reply: ByteWriter = ByteWriter()
    guard try store.appendRangeResponse(request, header: ResponseHeader(), byteLimit: byteLimit, to: &reply)
    else {
      return nil
    }
    return try RangeResponse(decoding: reply.bytes)
  }

  /// Throws unless the open state is a past of the cluster that has these pairs now: those that have not changed since must be in it.
  /// IDs do not show that. A cluster that is made anew with the same flags has the same ones, and a proxy may add a name space.
  package func checkPast(of present: [KeyValue], at revision: Int64) throws {
    for pair in present where cluster != nil && pair.modRevision <= revision {
      let old: RangeResponse? = try range(RangeRequest(key: pair.key, revision: revision), byteLimit: .max)
      if old?.kvs != [pair] { throw otherCluster("the unchanged key \(goQuoted(pair.key)) differs in it") }
    }
  }

  // MARK: Backups of members

  /// The backups of the cluster. They lag behind it, so this waits a while for a file that is recent enough.
  private func chains(until isRecent: (BackupFile) -> Bool) throws -> [BackupChain] {
    if let listed { return listed }
    var found: [BackupChain] = try list()
    let end: Instant = loop.clock + Limits.Undelete.backupTime
    func isBehind(_ cluster: Cluster) -> Bool {
      // Only the file that was written last counts. One from before a restore may have higher revisions.
      let newest: BackupFile? = found.flatMap(\.files).max {
        ($0.through, $0.revision) < ($1.through, $1.revision)
      }
      return newest.map { !isRecent($0) && $0.revision < cluster.revision } ?? true
    }
    if let cluster, isBehind(cluster) {
      Output.errorLine("waiting for the members to write their newest changes to \(place)")
      repeat {
        loop.pause(Limits.Undelete.backupInterval)
        try report("")
        found = try list()
      } while isBehind(cluster) && loop.clock < end
    }
    listed = found
    return found
  }

  private func list() throws -> [BackupChain] {
    let all: [BackupChain] = BackupChain.chains(of: try target?.list("").map(\.path) ?? [])
    if all.isEmpty { throw BackupError("there are no backups in \(place)") }
    guard let cluster else { return all }
    // The folders are CLUSTER/MEMBER/START. Below another name, the members in the snapshot tell the cluster.
    let own: [BackupChain] = all.filter { chain in
      let folder: Substring = chain.path.split(separator: "/").dropLast(2).last ?? ""
      return UInt64(folder, radix: 16).map { $0 == cluster.id.rawValue } ?? true
    }
    if own.isEmpty { throw otherCluster("it has other members") }
    return own
  }

  /// The oldest snapshot also serves for earlier revisions, as far as its history is not compacted.
  private func replay(to revision: Int64, in chains: [BackupChain]) throws -> Store {
    let oldest: Int64 = chains.flatMap(\.snapshots).map(\.revision).min() ?? 0
    let moment: RestoreMoment = .revision(max(revision, oldest))
    return try replay(RestorePlan(moment, in: chains), until: moment)
  }

  private func replay(_ plan: RestorePlan, until moment: RestoreMoment, searched: KeyRange? = nil) throws
    -> Store
  {
    guard let target else { broken("a replay of a snapshot file") }
    close()
    let directory: ScratchDirectory = try ScratchDirectory()
    let run: BackupReplay = try BackupReplay.run(
      plan, until: moment, from: target, in: directory.path, searched: searched, report: report)
    replay = (run, directory)
    if !plan.path.contains(cluster?.id.hex ?? "") { try checkMembers(in: run.store) }
    store = run.store
    return run.store
  }

  private func close() {
    store = nil
    replay?.run.close()
    replay = nil
  }

  // MARK: A snapshot file

  private func snapshotStore() throws -> Store {
    if let store { return store }
    let file: SnapshotFile = try SnapshotFile(path: place)
    if file.hasDigest { try file.checkDigest() }
    let backend: ImageBackend = try ImageBackend(file)
    let opened: Store = Store(backend: backend, leases: Lessor(backend: backend, options: LessorOptions()))
    try checkMembers(in: opened)
    store = opened
    return opened
  }

  /// A store does not name its cluster, but its members.
  private func checkMembers(in store: Store) throws {
    guard let cluster else { return }
    if !cluster.members.contains(where: { store.backend.get(.members, $0.hex.bytes) != nil }) {
      throw otherCluster("it has other members")
    }
  }

  private func otherCluster(_ evidence: String) -> BackupError {
    BackupError(
      "\(place) is of another cluster, or from before a restore: \(evidence). To write its keys into this cluster anyway, add --other-cluster"
    )
  }
}
