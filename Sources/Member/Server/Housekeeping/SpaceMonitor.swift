import EtcdBase
import EtcdInterfaces
import EtcdStateMachine
import EtcdWAL

/// The disks of the member's log and store.
protocol StorageSpace: AnyObject {
  var directory: String { get }
  /// Bytes that are free in `directory`; nil if that is not known.
  var freeBytes: Int64? { get }
  /// The reason why writes cannot reach the disk at present; nil if they can.
  var storeShortage: String? { get }
  /// Bytes of changes that the store has not written yet.
  var unwrittenBytes: Int { get }
  func post(_ task: DiskTask)
  /// A received snapshot cannot be installed for lack of space.
  var isInstallWaiting: Bool { get }
  var isStoreHanging: Bool { get }
  /// This leader will hand over to a fit member.
  var expectsSuccessor: Bool { get }
  /// See `Replica.setSpace`.
  func setSpace(isLow: Bool, isExhausted: Bool)
}

/// Watches the quota and the disks: warns before the quota is reached, and tells the replica when a disk is full.
final class SpaceMonitor {
  let alarms: AlarmSweeper
  private let stateMachine: StateMachine
  private let admission: WriteAdmission
  private unowned let status: any ReplicaStatus
  private unowned let storage: any StorageSpace
  private let log: Log

  private var disk = DiskSpace()
  private var didWarnOfQuota = false

  init(_ member: MemberContext, _ admission: WriteAdmission, storage: any StorageSpace) {
    stateMachine = member.stateMachine
    alarms = AlarmSweeper(member)
    self.admission = admission
    status = member.status
    self.storage = storage
    log = member.log
  }

  /// Measures the disk and the store. Call once a second.
  ///
  /// - Parameter isBusy: entries are not applied yet.
  func check(isBusy: Bool) {
    checkDisk()
    if status.isWitness { return }
    let size = stateMachine.sizeBytes
    let isNearlyFull = stateMachine.quota.isNearlyFull(sizeBytes: size)
    if isNearlyFull, !didWarnOfQuota {
      log(
        .warning,
        "the store holds \(size) of its quota of \(stateMachine.quota.limitBytes ?? 0) bytes: compact, delete keys or raise --quota-backend-bytes"
      )
    }
    didWarnOfQuota = isNearlyFull
    admission.disarmIfThereIsSpace(isBusy: isBusy)
    alarms.step(isBusy: isBusy)
  }

  func logSpaceChanged(_ space: LogSpace) {
    disk.log = space
    checkDisk()
  }

  private func checkDisk() {
    guard let free = storage.freeBytes else { return }
    disk.isStoreFull = storage.storeShortage != nil
    let wasShort = disk.isShort
    if status.isWitness {
      disk.measureForWitness(freeBytes: free)
    } else if disk.measure(freeBytes: free) {
      storage.post(.giveUpNextFile)
    }
    admission.isDiskShort = disk.isShort
    if disk.log == .short { storage.post(.checkSpace) }
    if disk.isShort != wasShort { logChange(freeBytes: free) }
    // A store that cannot be written is in memory, and the member serves from there for a while.
    let holdsTooMuch: Bool =
      (disk.isStoreFull || storage.isStoreHanging) && !status.isLeader
      && storage.unwrittenBytes > Limits.Store.fullDiskHeldBytes
    storage.setSpace(
      isLow: disk.isShort, isExhausted: disk.log == .full || holdsTooMuch || storage.isInstallWaiting)
    // The cluster continues with the members that have space. If none can take over, the alarm ends all writes.
    if disk.isShort, status.isLeader, !storage.expectsSuccessor {
      admission.endWrites(isLogFull: disk.log == .full)
    }
  }

  private func logChange(freeBytes: Int64) {
    guard disk.isShort else { return log(.notice, "there is room on the disk again") }
    let reason =
      storage.storeShortage.map { " (\($0))" } ?? (disk.log == .enough ? "" : " (the disk of the WAL is full)")
    log(
      .critical,
      "no space left on device: \(freeBytes) bytes are free for \(storage.directory)\(reason). Reads are answered, writes are "
        + "refused until there is room; nothing acknowledged was lost")
  }
}
