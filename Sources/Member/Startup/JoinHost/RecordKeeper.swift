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
  private let journal: Journal
  private let directory: DataDirectory
  private let saved: Mailbox<JoinRecord> = Mailbox()
  private let failures: AtomicCount = AtomicCount()
  private var isSaving: Bool = false

  init(_ member: MemberContext, _ journal: Journal) {
    self.journal = journal
    directory = member.settings.directory
    // A forced cluster keeps its IDs, and with them its size.
    let found = try? JoinFiles(localDisk.value, directory).read()
    stored = found.flatMap { $0.id == member.status.id ? $0 : nil } ?? JoinRecord()
    record = stored
    record.id = member.status.id
  }

  /// Starts a write if the record has changed. Call it regularly.
  func save(isLast: Bool = false) {
    for written in saved.takeAll() { (stored, isSaving) = (written, false) }
    if failures.value > 0 {
      failures.add(-1)
      isSaving = false
    }
    guard record != stored, !isSaving || isLast else { return }
    isSaving = true
    journal.post(failures: failures) { [record, directory, saved] disk in
      try JoinFiles(disk, directory).write(record)
      saved.post(record)
    }
  }
}
