import EtcdBase
import EtcdInterfaces
import EtcdMVCC
import EtcdRecovery
import EtcdStateMachine
import EtcdWire

/// Makes the leader disarm the alarms whose cause is gone, and which their own member cannot disarm.
///
/// It uses ordinary entries, so Go members arrive at the same state. It leaves alone what an operator has raised under
/// an ID that no member has had.
final class AlarmSweeper {
  private let member: MemberContext
  /// The alarms in restored data, which members of the former cluster had raised.
  private var inherited: [AlarmMember] = []
  private var lastLeader: MemberID = .none
  /// The leader before this one, while it has an alarm. It may have raised it for its full disk, which no longer stops the others.
  private var predecessor: MemberID = .none
  private var isProposing: Bool = false

  init(_ member: MemberContext) { self.member = member }

  private var state: StateMachine { member.stateMachine }

  /// Call it once the log of earlier runs is applied.
  func recall() {
    // A CORRUPT alarm stays, because the snapshot may be from the member that it names.
    guard let history = member.history.current, history.origin == .restored else { return }
    // After a write, the alarm may be one that an operator has raised.
    guard state.store.currentRevision <= history.firstRevision else { return }
    inherited = state.alarms.active(.nospace).filter {
      $0.memberID != 0 && state.membership[MemberID($0.memberID)] == nil
    }
  }

  func leaderChanged(to leader: MemberID) {
    guard leader != .none, leader != lastLeader else { return }
    predecessor = exchange(&lastLeader, with: leader)
  }

  /// Call it about once a second.
  ///
  /// - Parameter isBusy: entries are not applied yet. The predecessor's alarm may be among them.
  func step(isBusy: Bool) {
    guard member.status.isLeader, !isProposing else { return }
    let active = state.alarms.active()
    inherited.removeAll { !active.contains($0) }
    if !isBusy, !active.contains(where: { $0.memberID == predecessor.rawValue }) { predecessor = .none }
    guard let alarm = active.first(where: hasEnded) else { return }
    isProposing = true
    let name = alarm.alarm == .nospace ? "NOSPACE" : "CORRUPT"
    member.log(
      .notice, "disarming the alarm \(name) of member \(MemberID(alarm.memberID).hex), whose cause is gone")
    member.proposer.proposeOwn(
      .alarm(AlarmRequest(action: .deactivate, memberID: alarm.memberID, alarm: alarm.alarm))
    ) {
      [unowned self] result in
      isProposing = false
      if case .failed = result { return }
      // If it raises the alarm again, the cause is its own quota.
      if alarm.memberID == predecessor.rawValue { predecessor = .none }
    }
  }

  private func hasEnded(_ alarm: AlarmMember) -> Bool {
    let id = MemberID(alarm.memberID)
    guard alarm.alarm == .nospace else { return alarm.alarm == .corrupt && state.membership.isRemoved(id) }
    return state.quota.hasSpaceAgain(sizeBytes: state.sizeBytes)
      && (state.membership.isRemoved(id) || inherited.contains(alarm) || id == predecessor && id != .none)
  }
}
