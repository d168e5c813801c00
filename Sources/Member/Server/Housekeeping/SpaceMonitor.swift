import Base
import StateMachine
import Storage
import Wire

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
  /// Refuses requests and further entries, or accepts them again.
  func setStalled(_ isStalled: Bool)
}

/// Watches the quota and the disks: warns before the quota is reached, refuses writes without space, and raises and ends this
/// member's NOSPACE alarm.
final class SpaceMonitor {
  private let stateMachine: StateMachine
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private unowned let storage: any StorageSpace
  /// Transfers the leadership to the connected voter with this number, and calls back at the end. False if there are not that many.
  private let passLeadership: (_ successor: Int, _ done: @escaping () -> Void) -> Bool
  private let log: Log

  private var disk = DiskSpace()
  /// The alarm, or its end, is proposed and not applied yet.
  private var isProposing = false
  /// This member raised its alarm itself, so it may disarm it too.
  private var ownsAlarm = false
  private var didWarnOfQuota = false
  /// Leadership transfers for lack of space: how many began, whether one is under way, and the checks since this member led.
  private var transfers: (count: Int, isUnderWay: Bool, checksAsFollower: Int) = (0, false, 0)

  init(
    _ stateMachine: StateMachine, proposer: any Proposer, status: any ReplicaStatus, storage: any StorageSpace,
    log: Log, passLeadership: @escaping (Int, @escaping () -> Void) -> Bool
  ) {
    self.stateMachine = stateMachine
    self.proposer = proposer
    self.status = status
    self.storage = storage
    self.log = log
    self.passLeadership = passLeadership
  }

  // MARK: Writes

  /// Writes are refused before they are proposed: even an entry that is refused when it is applied takes space in the log.
  var refusesWrites: Bool { disk.isShort && ownsAlarm && (status.isLeader || isProposing || hasAlarm) }

  /// Refuses a write that the store has no space for, and raises the alarm.
  /// As etcd 3.4: api/v3rpc/quota.go.
  func admit(cost: Int) throws(RPCStatus) {
    if stateMachine.admits(cost: cost), !refusesWrites || cost == 0 { return }
    raiseAlarm()
    throw .noSpace
  }

  /// A write that another member accepted exceeds the quota of this one.
  /// As etcd 3.4: etcdserver/server.go, applyEntryNormal.
  func exceededByOthers() {
    if !stateMachine.alarms.isActive(.nospace) { raiseAlarm() }
  }

  // MARK: The alarm

  private var hasAlarm: Bool {
    stateMachine.alarms.active(.nospace).contains { $0.memberID == status.id.rawValue }
  }

  /// Tells the cluster that this member has no space.
  /// As etcd 3.4: api/v3rpc/quota.go.
  private func raiseAlarm() {
    guard !isProposing, !hasAlarm else { return }
    ownsAlarm = true
    let reason =
      disk.isShort
      ? "the disk is full" : "the store exceeds its quota of \(stateMachine.quota.limitBytes ?? 0) bytes"
    log(.warning, "\(reason): raising NOSPACE")
    propose(.activate)
  }

  private func propose(_ action: AlarmRequest.AlarmAction) {
    isProposing = true
    let request = AlarmRequest(action: action, memberID: status.id.rawValue, alarm: .nospace)
    proposer.proposeOwn(.alarm(request)) { [unowned self] _ in
      isProposing = false
      if action == .deactivate { ownsAlarm = hasAlarm }
    }
  }

  /// Call once the log of earlier runs is applied. An active alarm of this member was raised by one of those runs.
  func recallAlarm() { ownsAlarm = hasAlarm }

  // MARK: Checks

  /// Measures the disk, warns when the store is nearly full, and disarms this member's own alarm when there is space again. Alarms
  /// that other members or people raised are left alone. Call once a second.
  ///
  /// - Parameter isBusy: entries are not applied yet. The alarm may be among them.
  func check(isBusy: Bool) {
    checkDisk()
    let size = stateMachine.sizeBytes
    let isNearlyFull = stateMachine.quota.isNearlyFull(sizeBytes: size)
    if isNearlyFull, !didWarnOfQuota {
      log(
        .warning,
        "the store holds \(size) of its quota of \(stateMachine.quota.limitBytes ?? 0) bytes: compact, delete keys or raise --quota-backend-bytes"
      )
    }
    didWarnOfQuota = isNearlyFull
    guard ownsAlarm, !isProposing, !disk.isShort, stateMachine.quota.hasSpaceAgain(sizeBytes: size) else {
      return
    }
    guard hasAlarm else {
      // Somebody disarmed it, or it is not applied yet.
      ownsAlarm = isBusy
      return
    }
    log(.notice, "the store holds \(size) bytes, below its quota again: disarming NOSPACE")
    propose(.deactivate)
  }

  func logSpaceChanged(_ space: LogSpace) {
    disk.log = space
    checkDisk()
  }

  private func checkDisk() {
    guard let free = storage.freeBytes else { return }
    disk.isStoreFull = storage.storeShortage != nil
    let wasShort = disk.isShort
    if disk.measure(freeBytes: free) { storage.post(.giveUpNextFile) }
    if disk.log == .short { storage.post(.checkSpace) }
    if disk.isShort != wasShort { logChange(freeBytes: free) }
    // A store that cannot be written is in memory, and the member serves from there for a while.
    let holdsTooMuch: Bool =
      disk.isStoreFull && !status.isLeader && storage.unwrittenBytes > Limits.Store.fullDiskHeldBytes
    storage.setStalled(disk.log == .full || holdsTooMuch || storage.isInstallWaiting)
    transfers.checksAsFollower = status.isLeader ? 0 : transfers.checksAsFollower + 1
    if !disk.isShort || transfers.checksAsFollower > Limits.Store.handOverChecks { transfers.count = 0 }
    if disk.isShort, status.isLeader, !transfers.isUnderWay { endWrites() }
  }

  private func logChange(freeBytes: Int64) {
    guard disk.isShort else { return log(.notice, "there is room on the disk again") }
    let reason = storage.storeShortage.map { " (\($0))" } ?? ""
    log(
      .critical,
      "no space left on device: \(freeBytes) bytes are free for \(storage.directory)\(reason). Reads are answered, writes are "
        + "refused until there is room; nothing acknowledged was lost")
  }

  /// The cluster continues with the members that have space, so a leader without space transfers its leadership. If it has tried each other
  /// voter and still leads, they have no space either. Then it raises the alarm, which ends all writes.
  private func endWrites() {
    transfers.isUnderWay = passLeadership(transfers.count) { [unowned self] in transfers.isUnderWay = false }
    if transfers.isUnderWay { return transfers.count += 1 }
    if disk.log != .full { raiseAlarm() } else { ownsAlarm = true }
  }
}
