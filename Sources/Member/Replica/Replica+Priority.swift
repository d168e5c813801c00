import Base
import Raft
import StateMachine

// `--leader-priority`: a leader hands over to a member with a higher one.

/// Which members keep up with this leader, and when it may hand over next.
struct Succession {
  var nextLook: Instant = Instant(nanoseconds: 0)
  /// The commit index at the last look.
  var committed: UInt64 = 0
  /// By member: the looks in a row at which it had everything of the look before.
  var levelLooks: [UInt64: Int] = [:]
  /// Every member notes each transfer, so that the pause holds for the next leader too.
  var transferTerm: UInt64 = 0
  var pausedUntil: Instant = Instant(nanoseconds: 0)
}

extension Replica {
  func followPriorities(now: Instant) {
    if node.transferTerm != leadership.succession.transferTerm {
      leadership.succession.transferTerm = node.transferTerm
      leadership.succession.pausedUntil = now + Limits.Witness.handOverPause
    }
    guard now >= leadership.succession.nextLook else { return }
    leadership.succession.nextLook = now + options.electionTimeout
    let own: Int = options.role.leaderPriority
    // A member that should never lead does not wait.
    guard let successor: MemberID = levelMember(above: own), node.transferee == 0,
      own == 0 || now >= leadership.succession.pausedUntil
    else { return }
    leadership.succession.pausedUntil = now + Limits.Witness.handOverPause
    leadership.succession.levelLooks = [:]
    log(.info, "\(id.hex) hands over to \(successor.hex), which has a higher --leader-priority")
    transferLeadership(to: successor, now: now) { _ in }
  }

  /// Looks at the followers. Returns the one with the highest priority among those that have kept up for a while.
  private func levelMember(above priority: Int) -> MemberID? {
    let before: Succession = leadership.succession
    var looks: [UInt64: Int] = [:]
    for progress in node.progress
    where !progress.isLearner && progress.state == .replicate && progress.match >= before.committed
      && progress.silentTicks < options.electionTicks / 2 + 1
      && releases.role(of: MemberID(progress.id)).leaderPriority > priority
    {
      looks[progress.id] = before.levelLooks[progress.id, default: 0] + 1
    }
    (leadership.succession.levelLooks, leadership.succession.committed) = (looks, node.log.committed)
    // A better member that is nearly ready is worth the wait: the next transfer is a minute away.
    guard let best: MemberID = preferred(among: looks.keys.sorted().map { MemberID($0) }).first else {
      return nil
    }
    return looks[best.rawValue, default: 0] >= Limits.Witness.levelElections ? best : nil
  }

  /// Those of the members that can lead, the highest priority first. Equal ones keep their order.
  package func preferred(among members: [MemberID]) -> [MemberID] {
    members.filter { releases.role(of: $0) != .witness }
      .sorted { releases.role(of: $0).leaderPriority > releases.role(of: $1).leaderPriority }
  }
}

extension MemberRole {
  package var candidacy: Node.Config.Candidacy {
    self == .witness ? .never : leaderPriority == 0 ? .last : .usual
  }
}
