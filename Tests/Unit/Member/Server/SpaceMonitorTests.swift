import EtcdBase
import EtcdInterfaces
import EtcdMonitoring
import EtcdStateMachine
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdMemoryMember
@testable import EtcdServer

/// A disk with as many free bytes as the test says.
private final class FakeDisk: StorageSpace {
  let directory = "data"
  var freeBytes: Int64? = .max
  var storeShortage: String?
  var unwrittenBytes = 0
  var isInstallWaiting = false
  var isStalled = false
  var isStoreHanging = false
  var expectsSuccessor = false
  func setSpace(isLow: Bool, isExhausted: Bool) { isStalled = isExhausted }
  private(set) var tasks: [DiskTask] = []
  func post(_ task: DiskTask) { tasks.append(task) }
}

@Suite struct SpaceMonitorTests {
  private let replica = MemoryReplica()
  private let disk = FakeDisk()
  private let admission: WriteAdmission

  init() { admission = WriteAdmission(replica.context()) }

  private func monitor() -> SpaceMonitor { SpaceMonitor(replica.context(), admission, storage: disk) }

  private var hasAlarm: Bool { replica.stateMachine.alarms.isActive(.nospace) }

  /// The first check takes the log's next file, the second one finds the disk full.
  private func fillDisk(_ monitor: SpaceMonitor) {
    disk.freeBytes = 0
    for _ in 0..<2 { monitor.check(isBusy: false) }
  }

  @Test func `a member alone refuses writes on a full disk, and disarms its alarm when there is space`() throws
  {
    let monitor = monitor()
    try admission.admit(cost: 100)
    fillDisk(monitor)
    #expect(hasAlarm && admission.refusesWrites && disk.tasks.count == 1)
    #expect(throws: RPCStatus.noSpace) { try admission.admit(cost: 100) }
    // What frees space has no cost.
    try admission.admit(cost: 0)
    disk.freeBytes = .max
    monitor.check(isBusy: false)
    #expect(!hasAlarm && !admission.refusesWrites)
  }

  @Test func `a leader without space raises the alarm only when no member can take over`() {
    replica.isAlone = false
    let monitor = monitor()
    disk.expectsSuccessor = true
    fillDisk(monitor)
    monitor.logSpaceChanged(.short)
    #expect(!hasAlarm)
    disk.expectsSuccessor = false
    monitor.check(isBusy: false)
    #expect(hasAlarm)
  }

  @Test func `a follower without space serves until its memory or its log is full, and stops nobody else`() {
    replica.isLeader = false
    let monitor = monitor()
    fillDisk(monitor)
    #expect(!hasAlarm && !disk.isStalled)
    disk.storeShortage = "full"
    disk.unwrittenBytes = Limits.Store.fullDiskHeldBytes + 1
    monitor.check(isBusy: false)
    #expect(!hasAlarm && disk.isStalled)
    disk.storeShortage = nil
    monitor.check(isBusy: false)
    #expect(!disk.isStalled)
    monitor.logSpaceChanged(.full)
    #expect(!hasAlarm && disk.isStalled)
  }

  @Test(arguments: [false, true])
  func `an alarm whose proposal timed out is disarmed if it is committed later`(isCommitted: Bool) {
    let monitor = monitor()
    func commitAlarm() {
      replica.proposeOwn(
        .alarm(AlarmRequest(action: .activate, memberID: replica.id.rawValue, alarm: .nospace))
      ) { _ in }
    }
    replica.proposalFailure = .timeout
    fillDisk(monitor)
    disk.freeBytes = .max
    for _ in 0..<2 { monitor.check(isBusy: false) }
    replica.proposalFailure = nil
    if isCommitted { commitAlarm() }
    monitor.check(isBusy: false)
    #expect(!hasAlarm)
    // The doubt is settled, so the next alarm is somebody else's.
    commitAlarm()
    monitor.check(isBusy: false)
    #expect(hasAlarm)
  }

  @Test func `an alarm that somebody else raised for this member stays`() {
    replica.proposeOwn(.alarm(AlarmRequest(action: .activate, memberID: replica.id.rawValue, alarm: .nospace)))
    { _ in }
    let monitor = monitor()
    monitor.check(isBusy: false)
    #expect(hasAlarm)
    // After a restart it counts as the member's own.
    admission.recallAlarm()
    monitor.check(isBusy: false)
    #expect(!hasAlarm)
  }
}
