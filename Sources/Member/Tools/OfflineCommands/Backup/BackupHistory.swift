import EtcdBackend
import EtcdBackup
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdStoreFiles
import EtcdTimes
import EtcdWire

/// Past states of the keys, from what `--from` names: the backups of members, or a snapshot file. One state is open at a time.
///
/// A state counts as a past of the cluster if the identities show that, or, where one is unknown, if the keys do.
package final class BackupHistory {
  /// The running cluster, whose backups are wanted.
  package struct Cluster {
    let id: ClusterID
    let members: [MemberID]
    let revision: Int64
    /// Nil if the cluster does not report one.
    let history: History?

    package init(id: ClusterID, members: [MemberID], revision: Int64, history: History?) {
      self.history = history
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
  private var listed: BackupLineage?
  /// `--history`.
  private let wanted: String
  /// What the identities say about the open state.
  private var kinship: Kinship = .unknown

  private enum Kinship {
    case unknown
    /// It is the cluster's own past up to this revision.
    case past(through: Int64)
    case foreign(History)
  }

  /// Reads nothing yet.
  package init(_ invocation: Invocation, of cluster: Cluster?, report: @escaping (String) throws -> Void) throws
  {
    place = invocation.flags.text("from")
    wanted = invocation.flags.text("history")
    let status: DiskStatus? = try? SystemDisk().status(of: place)
    if status == nil, !place.contains("://") {
      throw Failure.badArguments("--from \(goQuoted(place)): there is no such directory or snapshot file")
    }
    target = status?.isDirectory == false ? nil : try invocation.backupTarget(place)
    if target == nil { try invocation.refuseEncryption(ofFile: place) }
    if target == nil, !wanted.isEmpty {
      throw Failure.badArguments("--history needs backups, not a snapshot file")
    }
    if cluster?.history != nil, !wanted.isEmpty {
      throw Failure.badArguments("--history needs --other-cluster: this cluster reports its own history")
    }
    self.cluster = cluster
    self.report = report
    loop = invocation.loop
  }

  deinit { close() }

  /// A snapshot file has revisions only.
  package var hasTimes: Bool { target != nil }

  /// The newest revision that there is. Waits a while for `wanted`, if the members may still have to write it.
  package func newestRevision(waitingFor wanted: Int64) throws -> Int64 {
    guard target != nil else { return min(try snapshotStore().currentRevision, lastOwnRevision) }
    return try lineage { $0.revision >= wanted }.newestRevision
  }

  /// Whether the open state has this revision in its history.
  package func holds(_ revision: Int64) -> Bool {
    store.map { $0.compactRevision <= revision && revision <= min($0.currentRevision, lastOwnRevision) }
      ?? false
  }

  private var lastOwnRevision: Int64 { if case .past(let revision) = kinship { revision } else { .max } }

  /// Opens the state at a revision.
  package func open(revision: Int64) throws {
    if holds(revision) { return }
    let opened: Store =
      try target == nil ? snapshotStore() : replay(to: revision, in: lineage { $0.revision >= revision })
    if holds(revision) { return }
    try refuseForeign()
    if revision > lastOwnRevision {
      throw otherCluster("this cluster left its timeline at revision \(lastOwnRevision)")
    }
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
    let part: BackupLineage.Part = try lineage { $0.through.nanoseconds >= time }.part(for: .time(time))
    let (opened, plan): (Store, RestorePlan) = try replay(part, until: .time(time))
    let revision: Int64 = opened.currentRevision
    if revision > part.lastRevision {
      throw otherCluster(
        "at that time it has revision \(revision), and this cluster left its timeline at \(part.lastRevision)")
    }
    if let doubt: CommitTimes.Estimate = plan.doubt,
      case let highest = doubt.highest?.revision ?? cluster?.revision,
      revision < min(highest ?? .max, part.lastRevision)
    {
      let known: String = BackupTime(roundingDown: doubt.knownUntil).text
      Output.errorLine("Warning: the backups lack that moment. They are known to be complete until \(known)")
      Output.errorLine(
        "Warning: \(RevisionDoubt(used: revision, highest: highest.map { min($0, part.lastRevision) }))")
    }
    return revision
  }

  /// Visits the changes in a range from `revision` backwards, into the ancestor timelines: one snapshot with its entries at a time. Changes
  /// come in no particular order, and may come twice. A gap in the backups ends the scan, since any change may lie in it.
  ///
  /// - Parameter continues: called after each snapshot, with the revision after which all changes have been visited.
  package func scanChanges(
    in range: KeyRange, through revision: Int64,
    visit: @escaping (_ key: Bytes, _ revision: Int64, _ isDeletion: Bool) -> Void,
    while continues: (Int64) throws -> Bool
  ) throws {
    var query: ChangeScan.Query = ChangeScan.Query(range: range, through: revision, visit: visit)
    guard target != nil else {
      var scan: ChangeScan = try ChangeScan(query, in: snapshotStore())
      try scan.advance(in: snapshotStore())
      _ = try continues(scan.start)
      return
    }
    var left: BackupLineage = try lineage { _ in true }
    while query.through > 1 {
      query.through = left.skippingBumps(query.through)
      let wanted: Int64? =
        left.holder(of: query.through) == nil ? left.snapshotRevision(after: query.through) : query.through
      guard let wanted, let part: BackupLineage.Part = left.holder(of: wanted) else { return }
      let (replayed, plan): (Store, RestorePlan) = try replay(part, until: .revision(wanted), searched: query)
      replay?.run.search?.advance(in: replayed)
      guard let start: Int64 = replay?.run.search?.start, try continues(start) else { return }
      query.through = start
      left = left.keepingSnapshots(before: plan.snapshot.revision)
    }
  }

  /// Whether the backups have every change up to a revision, given that they end at `end`.
  package func reaches(_ revision: Int64, endingAt end: Int64) -> Bool {
    if let listed { return listed.skippingBumps(revision) <= end }
    // A snapshot file that ends at the branch point lacks nothing of the revisions that a bump has skipped.
    guard let own: History = cluster?.history, case .past(let branchPoint) = kinship,
      own.ancestors.first?.revision == branchPoint, revision <= own.firstRevision
    else { return revision <= end }
    return min(revision, branchPoint) <= end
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
  /// Cluster and member IDs do not show that. A cluster that is made anew with the same flags has the same ones, and a proxy may add a name space.
  ///
  /// - Returns: whether at least one of the pairs is in it. One that changed after `revision` counts too, but need not be there.
  package func checkPast(of present: [KeyValue], at revision: Int64) throws -> Bool {
    var isConfirmed: Bool = false
    for pair in present where cluster != nil && holds(max(pair.modRevision, revision)) {
      let request: RangeRequest = RangeRequest(key: pair.key, revision: max(pair.modRevision, revision))
      if try range(request, byteLimit: .max)?.kvs == [pair] {
        isConfirmed = true
      } else if pair.modRevision <= revision {
        throw otherCluster("the unchanged key \(goQuoted(pair.key)) differs in it")
      }
    }
    return isConfirmed
  }

  /// Throws unless the open state is known to be a past of the cluster. Call it after `checkPast`.
  ///
  /// - Parameter isConfirmed: `checkPast` has found a pair of the cluster in it.
  package func checkIdentity(isConfirmed: Bool) throws {
    try refuseForeign()
    guard cluster != nil, case .unknown = kinship, !isConfirmed else { return }
    throw BackupError(
      "\(place) may be of another cluster: \(cluster?.history == nil ? "this cluster" : "it") has no identity, and there is no "
        + "unchanged key to compare. To write the missing keys from it anyway, add --other-cluster")
  }

  private func refuseForeign() throws {
    guard case .foreign(let theirs) = kinship else { return }
    throw otherCluster(
      "it has the history \(theirs.name), and this cluster has \(cluster?.history?.name ?? "none")")
  }

  private func kinship(of theirs: History?) -> Kinship {
    guard let own: History = cluster?.history, let theirs else { return .unknown }
    if own.isSameTimeline(as: theirs) { return .past(through: .max) }
    return own.branchPoint(from: theirs.timeline).map { .past(through: $0) } ?? .foreign(theirs)
  }

  // MARK: Backups of members

  /// The backups of the cluster. They lag behind it, so this waits a while for a file that is recent enough.
  private func lineage(until isRecent: (BackupFile) -> Bool) throws -> BackupLineage {
    if let listed { return listed }
    var found: BackupLineage = try list()
    let end: Instant = loop.clock + Limits.Undelete.backupTime
    func isBehind(_ cluster: Cluster) -> Bool {
      // Only the file that was written last counts. One from before a restore may have higher revisions.
      let newest: BackupFile? = found.files.max { ($0.through, $0.revision) < ($1.through, $1.revision) }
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
    for text in found.warnings { Output.errorLine("Warning: \(text)") }
    listed = found
    return found
  }

  private func list() throws -> BackupLineage {
    guard let target else { broken("a listing of a snapshot file") }
    let all: [BackupChain] = BackupChain.chains(of: try target.list("").map(\.path)).filter { !$0.isEmpty }
    if all.isEmpty { throw BackupError("there are no backups in \(place)") }
    guard let cluster else { return try BackupCatalog(all, in: target).lineage(named: wanted) }
    // The folders are CLUSTER/MEMBER/START. Below another name, the members in the snapshot tell the cluster.
    func hasOwnID(_ chain: BackupChain) -> Bool {
      UInt64(chain.cluster, radix: 16).map { $0 == cluster.id.rawValue } ?? true
    }
    guard let history: History = cluster.history else {
      if !all.contains(where: hasOwnID) { throw otherCluster("it has other members") }
      return try BackupCatalog(all.filter(hasOwnID), in: target).lineage(named: wanted)
    }
    let catalog: BackupCatalog = BackupCatalog(all.filter { $0.label != nil || hasOwnID($0) }, in: target)
    let own: BackupLineage = catalog.lineage(of: history)
    if !own.files.isEmpty { return own }
    // The backups may be from a release that recorded no history. The keys then decide.
    if catalog.timelines.contains(where: { $0.label == nil }) {
      return try catalog.lineage(named: BackupTimeline.unknownName)
    }
    throw otherCluster("it has no backups of this cluster's history \(history.name)")
  }

  /// The oldest snapshot also serves for earlier revisions, as far as its history is not compacted.
  private func replay(to revision: Int64, in lineage: BackupLineage) throws -> Store {
    let later: Int64? = lineage.snapshotRevision(after: revision)
    let wanted: Int64 = lineage.holder(of: revision) == nil ? later ?? revision : revision
    if let parent: BackupLineage.Part = lineage.parts.dropFirst().first, revision > parent.lastRevision,
      revision < lineage.parts[0].timeline.history?.firstRevision ?? 0
    {
      throw otherCluster("this cluster left its timeline at revision \(parent.lastRevision)")
    }
    return try replay(lineage.part(for: .revision(wanted)), until: .revision(wanted)).store
  }

  private func replay(
    _ part: BackupLineage.Part, until moment: RestoreMoment, searched: ChangeScan.Query? = nil
  ) throws
    -> (store: Store, plan: RestorePlan)
  {
    guard let target else { broken("a replay of a snapshot file") }
    close()
    let directory: ScratchDirectory = try ScratchDirectory()
    let (run, plan): (BackupReplay, RestorePlan)
    do {
      (run, plan) = try BackupReplay.run(
        moment, of: part.timeline, from: target, in: directory.path, searched: searched, report: report)
    } catch let error as BackupError {
      // The planner's advice names the flag of `snapshot restore`.
      throw BackupError(error.description.replacing("--revision ", with: "--rev "), kind: error.kind)
    }
    replay = (run, directory)
    // Both forks have the cluster's identity, and keys from before the fork match in both.
    if let rival: String = plan.rivals.first {
      throw BackupError(
        "\(rival). Add the folder of the wanted one to --from; `etcdctl backup list` shows their times")
    }
    let isIdentified: Bool = cluster?.history != nil && part.timeline.label != nil
    kinship = isIdentified ? .past(through: part.lastRevision) : kinship(of: run.history)
    if case .unknown = kinship, !plan.path.contains(cluster?.id.hex ?? "") { try checkMembers(in: run.store) }
    store = run.store
    return (run.store, plan)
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
    kinship = kinship(of: file.history)
    if case .past = kinship {} else { try checkMembers(in: opened) }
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
