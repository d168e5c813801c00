import EtcdBackup
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdJoinSecret
import EtcdPeers
import EtcdPlatform

/// Checks whether `--backup-dir` holds a history. If it does, empty members are more likely a cluster that has lost its volumes than a new one.
final class BackupVeto {
  private let backup: BackupSettings
  private let advice: String
  private let results: Mailbox<String?> = Mailbox()
  private var thread: Thread?
  private var nextCheck: Instant = Instant(nanoseconds: 0)
  private var veto: String? = "it is checking --backup-dir"

  /// Nil without `--backup-dir`.
  init?(_ settings: Settings) {
    if settings.backup.target.isEmpty { return nil }
    backup = settings.backup
    let restore = RemedyCommand.restoreFromBackups(
      member: settings.name, flags: settings.backupFlags + settings.directoryFlags)
    advice =
      Finding(
        join: .backupsExist(target: backup.target),
        remedies: [.run(.restoreCluster), .run(restore), .when(.startingEmpty, .changeBackupDirectory)],
        etcdctl: EtcdctlCall(settings)
      ).line
  }

  /// The reason not to bootstrap, as of the last check; nil if the location was empty.
  func current(now: Instant) -> String? {
    for result in results.takeAll() {
      thread.take()?.join()
      (veto, nextCheck) = (result, now + Limits.Join.backupCheckInterval)
    }
    guard thread == nil, now >= nextCheck else { return veto }
    thread = Thread(name: "etcd-join") { [backup, advice, results] in
      do { results.post(try backup.listChains().isEmpty ? nil : advice) } catch {
        results.post("--backup-dir may hold an earlier cluster, and cannot be read: \(error)")
      }
    }
    return veto
  }
}
