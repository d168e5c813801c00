import CEtcdShim
import EtcdBackup
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdJoin
import EtcdJoinSecret
import EtcdLifecycle
import EtcdPeers
import EtcdPlatform
import Glibc

/// Builds the `PreparedData` for `etcdctl cluster restore`, without touching the data of this process.
///
/// It runs the code of `etcdutl snapshot restore` in a child process. This process keeps serving meanwhile, and survives a snapshot that
/// crashes the restore.
package final class Restorer {
  private static let variable: String = "MEMBER_RESTORE"

  /// Starts the program with these arguments and further variables, and returns a function that kills it. The last closure gets the
  /// reason for a failure and the standard error.
  package typealias Launcher = ([String], [String: String], EventLoop, @escaping (String?, [String]) -> Void)
    throws -> () -> Void

  package static let launcher: PerProcess<Launcher> = PerProcess {
    { arguments, variables, loop, done in
      let child = try InstalledProgram.run(
        arguments.map(\.bytes), path: RunningProgram.path(), variables: variables, loop
      ) {
        done($0, $2.map(String.init))
      }
      return { child.send(SIGKILL) }
    }
  }

  private struct Job {
    let ticket: UInt64?
    var heardAt: Instant
    let watchdog: Timer
    var uploadedBytes: Int64 = 0
    var child: UInt64?
    /// What the prepared data has at least. Nil unless the client port uses the join secret, without which root could be locked out.
    var security: ClientSecurity?
  }

  private let settings: Settings
  private let loop: EventLoop
  private let log: Log
  private let disk: any Disk = localDisk.value
  private let prepared: PreparedData
  private let isServing: Bool
  /// The command that owns the scratch space. Another command takes it over, so that an interrupted one can be repeated at once.
  private var job: Job?
  /// The functions that kill them. It includes those that were killed, until they are reaped.
  private var children: [UInt64: () -> Void] = [:]
  private var report: RestoreReport?

  /// True in the child, which must then run its arguments as a command of `etcdutl`.
  package static func enterChild() -> Bool {
    guard let scratch = ProcessEnvironment[variable] else { return false }
    cshim_die_with_parent()
    // A container may have no other writable directory.
    ProcessEnvironment["TMPDIR"] = scratch
    return true
  }

  /// - Parameter isServing: a member is running, and needs disk space of its own.
  init(_ settings: Settings, _ loop: EventLoop, isServing: Bool = false, log: Log) {
    (self.settings, self.loop, self.log) = (settings, loop, log)
    self.isServing = isServing
    prepared = PreparedData(settings.directory)
  }

  var isBusy: Bool { job != nil }
  private var preparedHistory: HistoryFile { HistoryFile(disk, member: prepared.directory.member) }
  private var snapshotPath: String { prepared.scratch + "/snapshot.db" }

  /// Nil while the child is running.
  func deliverReport(for order: RecoveryOrder) throws -> RestoreReport? {
    if order.ticket != nil, report?.hasFailed != true { try resume(order) }
    return report
  }

  /// Ends the job, and removes its files or those of an interrupted one.
  func cleanUp() {
    stop()
    do { try prepared.remove() } catch {
      log(.warning, "cannot remove the temporary files of a restore: \(error)")
    }
  }

  /// For the end of this program. After an upgrade, the next one would not know the child.
  func stop() {
    job = nil
    for (_, kill) in children.sorted(by: { $0.key < $1.key }) { kill() }
  }

  func discard(_ order: RecoveryOrder) throws {
    try resume(order)
    cleanUp()
  }

  func receive(_ part: Bytes, _ order: RecoveryOrder) throws {
    guard order.isConfirmed else { return }
    if order.offset == 0 { try begin(order) }
    try checkUpload(order)
    do {
      try checkSpace(for: Int64(part.count))
      let file = try disk.open(snapshotPath, .create)
      defer { file.close() }
      try file.write(part, at: Int(order.offset))
    } catch {
      cleanUp()
      throw error
    }
    job?.uploadedBytes += Int64(part.count)
  }

  /// - Parameter firstRevision: applies unless the order has a bump.
  func start(_ order: RecoveryOrder, firstRevision: Int64, keeping security: ClientSecurity) throws {
    let options = RecoveryOrder.restoreOptions.compactMap { name in
      order.options[name].map { "--\(name)=\($0)" }
    }
    let places = ["--data-dir=" + prepared.directory.path, "--wal-dir=" + prepared.directory.wal]
    let arguments = try ["snapshot", "restore"] + source(of: order) + options + places + membershipFlags
    try checkSpace(for: 0)
    guard order.isConfirmed else { return }
    if order.upload == nil { try begin(order) } else { try checkUpload(order) }
    log(.notice, "an operator has given the command to prepare a restore on this member")
    var variables = [
      Self.variable: prepared.scratch, "MEMBER_RESTORE_REVISION": "\(order.bump == nil ? firstRevision : 0)",
    ]
    variables["MEMBER_RESTORE_WAL"] = order.copy.flatMap(KeptData(settings.directory).walDirectory)
    if settings.securesClientsWithSecret {
      job?.security = security
      variables["MEMBER_RESTORE_SECURITY"] = String(utf8: security.json.serialized())
    }
    let key = System.random(in: 1...UInt64.max)
    children[key] = try Self.launcher.value(arguments, variables, loop) { [unowned self] failure, errors in
      children[key] = nil
      if job?.child == key { finish(failure: failure, errors) }
    }
    job?.child = key
  }

  /// The last checks before the switch. It adds the record of what the prepared member replaces.
  func seal(_ order: RecoveryOrder, _ roll: RollCall, ticket: UInt64) throws {
    try resume(order)
    guard let report, !report.hasFailed, var branch = preparedHistory.branch else {
      throw JoinFailure("the restore has not been prepared")
    }
    guard order.bump != nil || report.firstRevision > roll.highestRevision else {
      throw JoinFailure("the cluster has passed the revision of the prepared data. Run the command again")
    }
    if let kept = job?.security, kept != ClientSecurity(strictestOf: [kept, roll.security]) {
      throw JoinFailure("the cluster was secured after the data was prepared. Run the command again")
    }
    if roll.own.stage != .empty { try JoinFiles(disk, settings.directory).checkRoomForCopy() }
    branch.replaced = roll.replacedTimelines(shown: order.shownRevisions)
    try preparedHistory.write(branch: branch)
    var record = roll.recordOfRestore(member: report.member, receipt: order.receipt)
    record.ticket = ticket
    record.security = job?.security
    record.isUncontested = !order.isForced
    try JoinFiles(disk, prepared.directory).write(record)
  }

  private func begin(_ order: RecoveryOrder) throws {
    cleanUp()
    report = nil
    try disk.makeDirectories(prepared.scratch)
    let watchdog = Timer(loop, every: Limits.Join.restoreSpaceInterval) { [unowned self] in supervise() }
    job = Job(ticket: order.ticket, heardAt: loop.now, watchdog: watchdog)
  }

  private func resume(_ order: RecoveryOrder) throws {
    guard let job, job.ticket == order.ticket else {
      throw JoinFailure("the restore was interrupted, or another one has replaced it. Run the command again")
    }
    self.job?.heardAt = loop.now
  }

  private func checkUpload(_ order: RecoveryOrder) throws {
    try resume(order)
    guard job?.uploadedBytes == order.offset, job?.child == nil else {
      throw JoinFailure("the upload was interrupted. Run the command again")
    }
  }

  private func supervise() {
    guard let job else { return }
    defer { withExtendedLifetime(job) {} }
    guard loop.now - job.heardAt < Limits.Join.uploadSilence else { return cleanUp() }
    guard job.child != nil, report == nil else { return }
    do { try checkSpace(for: 0) } catch { finish(failure: "\(error)", []) }
  }

  private func checkSpace(for bytes: Int64) throws {
    let forWAL = isServing ? Limits.Join.restoreReserveBytes : 0
    // With less, the member would leave a gap in its backups.
    let forData = isServing && !settings.backup.target.isEmpty ? Limits.Backup.spoolFreeBytes : forWAL
    for (path, needed) in [(settings.directory.path, bytes + forData), (settings.directory.wal, forWAL)] {
      guard let free = try? disk.freeBytes(at: path), free < needed else { continue }
      throw JoinFailure(
        "too little disk space in \(path): the restore leaves \(sizeText(free)) free, and the member needs \(sizeText(needed))"
      )
    }
  }

  private func source(of order: RecoveryOrder) throws -> [String] {
    func bumpFlags(_ bump: Int64) -> [String] { ["--bump-revision=\(bump)", "--mark-compacted=\(bump > 0)"] }
    let bump = bumpFlags(order.bump ?? Limits.Backup.skippedRevisions)
    if order.upload != nil { return [snapshotPath] + bump }
    if let name = order.copy {
      guard let store = try KeptData(settings.directory).find(name).store else {
        throw JoinFailure("\(name) has no store")
      }
      return [store, "--salvage"] + bump
    }
    guard !settings.backup.target.isEmpty else {
      throw JoinFailure("\(settings.name) runs without --backup-dir. Name a snapshot file instead")
    }
    // The backups show how far the revision must be raised.
    return settings.backupFlags + (order.bump.map(bumpFlags) ?? [])
  }

  /// The random token gives the cluster IDs of its own, as a bootstrap with `--join` does.
  private var membershipFlags: [String] {
    let name = settings.name.filter { $0 != "," && $0 != "=" }
    return [
      "--name=" + name,
      "--initial-cluster=" + InitialCluster.text(name: name, urls: settings.advertisePeerURLs),
      "--initial-advertise-peer-urls=" + settings.advertisePeerURLs.map(\.text).joined(separator: ","),
      "--initial-cluster-token=" + hex16(System.random(in: 1...UInt64.max)),
    ]
  }

  private func finish(failure: String?, _ lines: [String]) {
    for line in lines { log(failure == nil ? .notice : .error, "restore: \(line)") }
    var result = RestoreReport()
    result.messages = lines.compactMap(Self.message)
    do {
      if let failure { throw JoinFailure(failure) }
      try verify(&result, lines.compactMap { try? JSONValue(parsing: $0.bytes) })
    } catch {
      result.hasFailed = true
      if failure == nil || result.messages.isEmpty { result.messages = ["\(error)"] }
      cleanUp()
    }
    report = result
  }

  private func verify(_ result: inout RestoreReport, _ records: [JSONValue]) throws {
    func field(_ name: String) -> String? { records.compactMap { $0[name]?.string }.last }
    guard let branch = preparedHistory.branch, let keys = field("keys").flatMap({ Int64($0) }),
      let member = field("added-peer-id").flatMap({ MemberID(json: .string($0)) }),
      let store = try disk.status(of: prepared.directory.snap + "/db")
    else { throw JoinFailure("the restored data is incomplete") }
    result.history = branch.parent?.name
    result.revision = branch.revision
    result.firstRevision = branch.firstRevision
    result.lastChange = field("last-change")
    result.keys = keys
    result.v2Keys = field("v2-keys").flatMap { Int64($0) } ?? 0
    result.alarms = field("alarms")?.split(separator: ",").map(String.init) ?? []
    result.quotaBytes = backendQuota(given: settings.quotaBackendBytes)
    result.member = member
    result.storeBytes = Int64(store.size)
    try disk.removeTree(snapshotPath)
    // The first start converts the store into a second file.
    try checkSpace(for: result.storeBytes)
  }

  /// Of the log records, an operator needs only the one that tells how far the backups reach.
  private static func message(in line: String) -> String? {
    guard let record = try? JSONValue(parsing: line.bytes) else { return line }
    return record["revision"]?.string.map {
      "The restored state is that of revision \($0)"
        + (record["last-change"]?.string.map { ", last changed at \($0)." } ?? ".")
    }
  }
}

extension Settings {
  /// The flags with which `snapshot restore` reads this member's backups.
  var backupFlags: [String] {
    Self.flags([
      "from": backup.target, "s3-endpoint": backup.endpoint, "s3-region": backup.region,
      "s3-credentials-file": backup.credentialsFile,
      "s3-addressing": backup.addressing == "auto" ? "" : backup.addressing,
      "encryption-key-file": backup.keyFile,
    ])
  }

  var directoryFlags: [String] { Self.flags(["data-dir": dataDirectory, "wal-dir": walDirectory]) }

  private static func flags(_ values: KeyValuePairs<String, String>) -> [String] {
    values.filter { !$1.isEmpty }.map { "--\($0)=\($1)" }
  }
}
