import Base
import Interfaces
import Monitoring
import StateMachine
import Storage
import Testing
import Wire

@testable import MemoryMember
@testable import Server

/// A disk with as many free bytes as the test says.
private final class FakeDisk: StorageSpace {
  let directory = "data"
  var freeBytes: Int64? = .max
  var storeShortage: String?
  var unwrittenBytes = 0
  var isInstallWaiting = false
  var isStalled = false
  func setStalled(_ isStalled: Bool) { self.isStalled = isStalled }
  private(set) var tasks: [DiskTask] = []
  func post(_ task: DiskTask) { tasks.append(task) }
}

@Suite struct SpaceMonitorTests {
  private let replica = MemoryReplica()
  private let disk = FakeDisk()
  private let admission: WriteAdmission

  init() { admission = WriteAdmission(replica.context()) }

  private func monitor(passLeadership: @escaping (Int, @escaping () -> Void) -> Bool = { _, _ in false })
    -> SpaceMonitor
  {
    SpaceMonitor(replica.context(), admission, storage: disk, passLeadership: passLeadership)
  }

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

  @Test func `a leader without space first passes its leadership on, and raises the alarm if it leads again`() {
    replica.isAlone = false
    var transfers: [() -> Void] = []
    let monitor = monitor { successor, done in
      if successor < 2 { transfers.append(done) }
      return successor < 2
    }
    for count in 1...2 {
      fillDisk(monitor)
      monitor.logSpaceChanged(.short)
      #expect(transfers.count == count && !hasAlarm)
      transfers.last?()
    }
    monitor.check(isBusy: false)
    #expect(transfers.count == 2 && hasAlarm)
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
