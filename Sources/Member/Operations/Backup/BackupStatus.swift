import EtcdBase
import EtcdDiagnosis

/// How the backups of a member stand: the one source of its metrics, its facts for the doctor, its log lines and its events.
package struct BackupStatus {
  /// A change that people should hear of.
  package struct Notice: Equatable {
    package var isFailure: Bool
    package var logLine: String
    /// Continues the member's name. Nil if there have been too many events.
    package var event: String?
  }

  package private(set) var progress: BackupProgress = BackupProgress()
  /// The last failure, until the backups work again.
  package private(set) var failure: BackupError?
  package private(set) var failures: UInt64 = 0
  /// The last step went through, even if it found a problem. So the target would take the last entries of a member that stops.
  package private(set) var isTargetWorking: Bool = true
  /// A check of the target at this time found every entry that the member had applied, which were those up to this index.
  private var confirmed: (index: UInt64, time: BackupTime)?
  private var nextLogLine: Instant?
  /// When the recent failures became events.
  private var eventTimes: [Instant] = []
  private var isFailureAnEvent: Bool = false

  package init() {}

  /// The newest point in time that the target can restore. Nil if there is none, or none is known yet.
  package var restorable: BackupTime? {
    if progress.last == 0 { return nil }
    guard let confirmed, confirmed.index <= progress.last else { return progress.through }
    return max(progress.through, confirmed.time)
  }

  package var facts: BackupFacts {
    var facts: BackupFacts = BackupFacts()
    facts.restorable = restorable.map { TimeSpan(nanoseconds: $0.nanoseconds) }
    (facts.failure, facts.key) = (failure?.description, progress.key)
    facts.unencryptedFolders = progress.unencryptedFolders.isEmpty ? nil : progress.unencryptedFolders
    return facts
  }

  /// Takes the result of a pass or of a snapshot.
  ///
  /// - Parameters:
  ///   - applied: the member's last applied entry.
  ///   - wall: the time in nanoseconds. Nil without a leader, when the cluster may have gone on without this member.
  package mutating func update(_ new: BackupProgress, applied: UInt64, wall: Int64?, now: Instant) -> Notice? {
    defer { isTargetWorking = true }
    let old: BackupProgress = exchange(&progress, with: new)
    if new.isChecked, new.last >= applied, let wall { confirmed = (applied, BackupTime(roundingDown: wall)) }
    if let problem: BackupError = new.problem { return failed(problem, now: now) }
    // A pass with nothing to write proves nothing about a failed snapshot, or about entries that the spool has lost.
    guard failure != nil, !new.needsSnapshot, new.last >= applied || new.last > old.last, let restorable else {
      return nil
    }
    failure = nil
    return Notice(
      isFailure: false, logLine: "the backups go on, and have everything up to \(restorable.text)",
      event: isFailureAnEvent ? "makes backups again; they can be restored up to \(restorable.text)" : nil)
  }

  package mutating func failed(_ error: BackupError, now: Instant) -> Notice? {
    failures += 1
    isTargetWorking = false
    let previous: BackupError? = exchange(&failure, with: error)
    // While a target is unreachable, its error comes every few seconds.
    guard previous == nil || previous != error && now >= nextLogLine ?? now else { return nil }
    nextLogLine = now + Limits.Backup.noticeTime
    var notice: Notice = Notice(isFailure: true, logLine: "\(error.description); the member tries again")
    if previous != nil { return notice }
    eventTimes.removeAll { now - $0 >= Limits.Backup.eventPeriod }
    isFailureAnEvent = eventTimes.count < Limits.Backup.failureEvents
    guard isFailureAnEvent else { return notice }
    eventTimes.append(now)
    let reach: String = restorable.map { "restorable up to \($0.text)" } ?? "nothing is known to be restorable"
    notice.event = "has failing backups (\(reach)): \(error)"
    return notice
  }
}
