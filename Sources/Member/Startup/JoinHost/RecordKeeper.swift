import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdJoin
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform

/// Saves a running member's `JoinRecord` on the journal thread, so that a stalled disk does not block the event loop.
final class RecordKeeper {
  var record: JoinRecord
  /// What is durable.
  private(set) var stored: JoinRecord
  /// The files still describe freshly restored data, so a restart would begin with a `RestoreCheck`.
  private(set) var needsRestoreCheck: Bool
  private let journal: Journal
  private let directory: DataDirectory
  private let saved: Mailbox<(record: JoinRecord, needsRestoreCheck: Bool)> = Mailbox()
  private let failures: AtomicCount = AtomicCount()
  private var isSaving: Bool = false

  init(_ member: MemberContext, _ journal: Journal) {
    self.journal = journal
    directory = member.settings.directory
    let files = JoinFiles(localDisk.value, directory)
    needsRestoreCheck = files.needsRestoreCheck
    // A forced cluster keeps its IDs, and with them its size.
    let found = try? files.read()
    stored = found.flatMap { $0.id == member.status.id ? $0 : nil } ?? JoinRecord()
    record = stored
    record.id = member.status.id
  }

  /// Starts a write if the record has changed. Call it regularly.
  func save(isLast: Bool = false) {
    for written in saved.takeAll() {
      (stored, needsRestoreCheck) = written
      isSaving = false
    }
    if failures.value > 0 {
      failures.add(-1)
      isSaving = false
    }
    let hasChanged = record != stored
    guard hasChanged || needsRestoreCheck, !isSaving || isLast else { return }
    isSaving = true
    journal.post(failures: failures) { [record, directory, saved, needsRestoreCheck] disk in
      let files = JoinFiles(disk, directory)
      if hasChanged { try files.write(record) }
      // The check also reads the history file, whose last rename may not be durable.
      if needsRestoreCheck { try disk.syncDirectory(directory.snap) }
      saved.post((record, needsRestoreCheck && files.needsRestoreCheck))
    }
  }
}
