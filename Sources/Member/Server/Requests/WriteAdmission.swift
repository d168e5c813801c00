import EtcdBase
import EtcdInterfaces
import EtcdMemberServices
import EtcdStateMachine
import EtcdWire

/// Refuses writes that the quota or the disk has no space for, and raises and ends this member's NOSPACE alarm.
final class WriteAdmission {
  /// `SpaceMonitor` measures it.
  var isDiskShort: Bool = false
  private let stateMachine: StateMachine
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let log: Log
  /// The alarm, or its end, is proposed and not applied yet.
  private var isProposing = false
  /// This member raised its alarm itself, so it may disarm it too.
  private var ownsAlarm = false
  /// A proposal of the alarm has failed. Its entry may still be committed, until a later disarming is.
  private var isAlarmInDoubt: Bool = false
  /// Writes that wait for the `HistoryTrimmer`, oldest first, and the sum of their costs.
  private var waiting: ArraySlice<(cost: Int, deadline: Instant, resume: (RPCStatus?) -> Void)> = []
  private var waitingBytes: Int = 0

  init(_ member: MemberContext) {
    stateMachine = member.stateMachine
    proposer = member.proposer
    status = member.status
    log = member.log
  }

  // MARK: Writes

  /// Writes are refused before they are proposed: even an entry that is refused when it is applied takes space in the log.
  var refusesWrites: Bool { isDiskShort && ownsAlarm && (status.isLeader || isProposing || hasAlarm) }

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

  // MARK: Waiting for space

  /// True if the write does not fit now, but may after a compaction that this member sees to.
  func mustWait(cost: Int) -> Bool {
    !stateMachine.admits(cost: cost) && !refusesWrites && stateMachine.requestSpace(cost)
  }

  /// `resume` gets nil when `admit` can decide, or the error for the client.
  func wait(cost: Int, until deadline: Instant, _ resume: @escaping (RPCStatus?) -> Void) throws(RPCStatus) {
    guard waitingBytes < Limits.Trimming.waitingBytes else { throw .tooManyRequests }
    waiting.append((cost, deadline, resume))
    waitingBytes += cost
  }

  /// Call it in every turn of the loop.
  func resumeWrites(now: Instant) {
    while let first = waiting.first {
      let isBlocked = mustWait(cost: first.cost)
      if isBlocked, now < first.deadline { return }
      waiting.removeFirst()
      // A slice keeps its removed elements alive.
      if waiting.isEmpty { waiting = [] }
      waitingBytes -= first.cost
      first.resume(isBlocked ? .tooManyRequests : nil)
    }
  }

  func stop() { for write in exchange(&waiting, with: []) { write.resume(.stopped) } }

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
      isDiskShort
      ? "the disk is full" : "the store exceeds its quota of \(stateMachine.quota.limitBytes ?? 0) bytes"
    log(.warning, "\(reason): raising NOSPACE")
    propose(.activate)
  }

  private func propose(_ action: AlarmRequest.AlarmAction) {
    isProposing = true
    let request = AlarmRequest(action: action, memberID: status.id.rawValue, alarm: .nospace)
    proposer.proposeOwn(.alarm(request)) { [unowned self] result in
      isProposing = false
      if case .failed = result {
        if action == .activate { isAlarmInDoubt = true }
      } else if action == .deactivate {
        (ownsAlarm, isAlarmInDoubt) = (hasAlarm, false)
      }
    }
  }

  /// Call once the log of earlier runs is applied. An active alarm of this member was raised by one of those runs.
  func recallAlarm() { ownsAlarm = hasAlarm || isAlarmInDoubt }

  /// Ends all writes, because no member has space. A log that is full has no space for the alarm either.
  func endWrites(isLogFull: Bool) { if isLogFull { ownsAlarm = true } else { raiseAlarm() } }

  /// Disarms this member's own alarm when there is space again. Alarms that other members or people raised are left alone.
  ///
  /// - Parameter isBusy: entries are not applied yet. The alarm may be among them.
  func disarmIfThereIsSpace(isBusy: Bool) {
    let size: Int64 = stateMachine.sizeBytes
    // A full disk stops the writes of the cluster only while this member leads.
    let isBlocking = isDiskShort && (status.isLeader || status.leaderID == 0)
    guard ownsAlarm, !isProposing, !isBlocking, stateMachine.quota.hasSpaceAgain(sizeBytes: size) else {
      return
    }
    guard hasAlarm else {
      if isAlarmInDoubt { return propose(.deactivate) }
      // Somebody disarmed it, or it is not applied yet.
      ownsAlarm = isBusy
      return
    }
    log(.notice, "the store holds \(size) bytes, below its quota again: disarming NOSPACE")
    propose(.deactivate)
  }
}
