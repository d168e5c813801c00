import CEtcdShim
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdJoin
import EtcdJoinSecret
import EtcdLifecycle
import EtcdPeers
import EtcdPlatform
import EtcdStorage
import Glibc

/// Carries out `etcdctl cluster restore` in a waiting process.
///
/// It runs the code of `etcdutl snapshot restore` in a child process. The lobby keeps answering probes meanwhile, and survives a snapshot
/// that crashes the restore or exhausts its memory.
package final class Restorer {
  private static let variable: String = "MEMBER_RESTORE"

  private let settings: Settings
  private let loop: EventLoop
  private let log: Log
  private let disk: SystemDisk = SystemDisk()
  /// Exists from the first part of an upload until the restore has ended. It marks the leftovers of a restore as those of this class.
  private let scratch: String
  private var upload: (id: UInt64?, bytes: Int64, timeout: Timer)?
  private var child: ChildProcess?
  private var report: RestoreReport?
  /// The warnings of a successful restore would be lost with this stage, so it lasts until `etcdctl` has had time to fetch them.
  private var lingersUntil: Instant = Instant(nanoseconds: 0)

  /// True in the child, which must then run its arguments as a command of `etcdutl`.
  package static func enterChild() -> Bool {
    guard let scratch = ProcessEnvironment[variable] else { return false }
    cshim_die_with_parent()
    // A container may have no other writable directory.
    setenv("TMPDIR", scratch, 1)
    return true
  }

  init(_ settings: Settings, _ loop: EventLoop, log: Log) {
    (self.settings, self.loop, self.log) = (settings, loop, log)
    scratch = settings.directory.path + "/" + NewDataDirectory.uploadName
  }

  var isRunning: Bool { child != nil || loop.now < lingersUntil }
  var isReceiving: Bool { upload != nil }
  private var snapshotPath: String { scratch + "/snapshot.db" }

  func deliverReport() -> RestoreReport? {
    lingersUntil = min(lingersUntil, loop.now + Limits.Join.busyInterval)
    return report
  }

  /// Removes the files of an upload or restore that has ended or was interrupted. They would keep an empty member from starting.
  func cleanUp() {
    upload = nil
    do {
      guard try disk.exists(scratch) else { return }
      while let part = try NewDataDirectory.leftover(disk, settings.directory) { try disk.removeTree(part) }
      try disk.removeTree(scratch)
    } catch { log(.warning, "cannot remove the temporary files of a restore: \(error)") }
  }

  /// For the end of this program. After an upgrade, the next one would not know the child.
  func stop() { child?.send(SIGKILL) }

  func receive(_ part: Bytes, _ order: RecoveryOrder) throws {
    guard order.isConfirmed else { return }
    if order.offset == 0 { cleanUp() } else { try checkUpload(order) }
    do {
      try disk.makeDirectories(scratch)
      let file = try disk.open(snapshotPath, .create)
      defer { file.close() }
      try file.write(part, at: Int(order.offset))
    } catch {
      cleanUp()
      throw error
    }
    upload = (
      order.upload, order.offset + Int64(part.count),
      Timer(loop, after: Limits.Join.uploadSilence) { [unowned self] in cleanUp() }
    )
  }

  private func checkUpload(_ order: RecoveryOrder) throws {
    guard let upload, upload.id == order.upload, upload.bytes == order.offset else {
      throw JoinFailure("the upload was interrupted, or another one has replaced it. Run the command again")
    }
  }

  func start(_ order: RecoveryOrder) throws {
    let options = RecoveryOrder.restoreOptions.compactMap { name in
      order.options[name].map { "--\(name)=\($0)" }
    }
    let arguments =
      try ["snapshot", "restore"] + source(of: order) + options + settings.directoryFlags + membershipFlags
    guard order.isConfirmed else { return }
    if order.upload != nil { try checkUpload(order) }
    (upload, report) = (nil, nil)
    try disk.makeDirectories(scratch)
    log(.warning, "an operator has given the command to restore the cluster on this member")
    child = try InstalledProgram.run(arguments.map(\.bytes), variables: [Self.variable: scratch], loop) {
      [unowned self] failure, _, errors in
      finish(failure: failure, errors.map(String.init))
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
      "--initial-cluster-token=" + hex16(UInt64.random(in: 1 ... .max)),
    ]
  }

  private func finish(failure: String?, _ lines: [String]) {
    for line in lines { log(failure == nil ? .notice : .error, "restore: \(line)") }
    var result = RestoreReport()
    (result.hasFailed, result.messages) = (failure != nil, lines.compactMap(Self.message))
    if let failure, result.messages.isEmpty { result.messages = [failure] }
    (report, child) = (result, nil)
    if failure == nil { lingersUntil = loop.now + Limits.Join.consentTime }
    cleanUp()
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
