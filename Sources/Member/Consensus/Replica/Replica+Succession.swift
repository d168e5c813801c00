import EtcdBase
import EtcdDiagnosis
import EtcdRaft
import EtcdRecovery
import EtcdStateMachine
import EtcdWire

// A leader hands over by itself for two reasons: it is unfit, or another member has a higher `--leader-priority`.

/// Which members keep up with this leader, and when it may hand over next.
struct Succession {
  /// Transfers to one member that have not led to a stable leader.
  struct Attempts {
    var count: Int
    var last: Instant
  }

  var nextLook: Instant = Instant(nanoseconds: 0)
  /// The commit index at the last look.
  var committed: UInt64 = 0
  /// By member: the looks in a row at which it had everything of the look before.
  var levelLooks: [UInt64: Int] = [:]
  /// Every member notes each transfer, so that the pause holds for the next leader too.
  var transferTerm: UInt64 = 0
  var pausedUntil: Instant = Instant(nanoseconds: 0)
  var attempts: [MemberID: Attempts] = [:]
  /// Ticks since the leader last changed.
  var reignTicks: Int = 0
  var spells: ImpairedSpells = ImpairedSpells()

  /// The pause after the first attempt is `base`, and doubles with each further one.
  func mayTry(_ member: MemberID, base: TimeSpan, now: Instant) -> Bool {
    guard let failed: Attempts = attempts[member] else { return true }
    return now >= failed.last
      + Backoff(from: base, doublings: Limits.Fitness.backoffDoublings).delay(after: failed.count - 1)
  }
}

extension Replica {
  func tickSuccession(now: Instant) {
    leadership.succession.reignTicks += 1
    if leadership.succession.reignTicks == Limits.Fitness.settledElections * options.electionTicks {
      leadership.succession.attempts = leadership.succession.attempts.filter {
        $0.key.rawValue != node.lead && stateMachine.membership[$0.key] != nil
      }
    }
    if !isLeader { leadership.succession.spells = ImpairedSpells() }
    for progress in node.progress {
      leadership.succession.spells.note(
        progress.id, isImpaired: progress.id == id.rawValue ? impairment != nil : !progress.isFit,
        memory: Limits.Fitness.settledElections * hangTicks)
    }
    if isLeader, let impairment { handOver(because: impairment, now: now) }
    followPriorities(now: now)
  }

  private func handOver(to successor: MemberID, now: Instant) {
    let count: Int = leadership.succession.attempts[successor]?.count ?? 0
    leadership.succession.attempts[successor] = Succession.Attempts(count: count + 1, last: now)
    transferLeadership(to: successor, now: now) { _ in }
  }

  // MARK: An unfit leader

  private func handOver(because impairment: Impairment, now: Instant) {
    // In an idle cluster only a test write hangs, and nothing shows whether the other disks work. An entry without effect does.
    if impairment == .walHangs, node.stableIndex == node.log.lastIndex, node.transferee == 0, !isOnlyVoter {
      try? proposeOwn(LostLog.barrier, id: requestIDs.next(), by: nil, now: now)
    }
    guard node.transferee == 0,
      let successor: MemberID = fitSuccessors.first(where: {
        leadership.succession.mayTry($0, base: options.electionTimeout * 2, now: now)
      })
    else { return }
    log(.warning, "\(id.hex) hands over to \(successor.hex), because \(impairment.text)")
    handOver(to: successor, now: now)
  }

  /// The best first. A member whose disk has stopped together with this one has no newer entries, and would gain nothing.
  private var fitSuccessors: [MemberID] {
    let least: UInt64 = impairment == .walHangs ? node.stableIndex + 1 : 0
    let able: [Progress] = node.progress.filter { $0.id != id.rawValue && isReady($0) && $0.match >= least }
      .filter {
        impairment?.isHang != true || leadership.succession.spells.isBetterOff($0.id, than: id.rawValue)
      }
    return preferred(among: able.sorted { $0.match > $1.match }.map { MemberID($0.id) })
  }

  private func isReady(_ progress: Progress) -> Bool {
    !progress.isLearner && Standing(follower(progress)) == .fit && progress.state == .replicate
      && progress.silentTicks <= options.electionTicks / 2
  }

  /// Whether this leader can expect a fit member to take over. A new leader first has to hear from the others.
  package var expectsSuccessor: Bool {
    guard confState.voters.count > 1 else { return false }
    return node.transferee != 0 || leadership.succession.reignTicks < options.electionTicks
      || fitSuccessors.contains {
        leadership.succession.attempts[$0]?.count ?? 0 < Limits.Fitness.transfersBeforeAlarm
      }
  }

  // MARK: Priorities

  private func followPriorities(now: Instant) {
    if node.transferTerm != leadership.succession.transferTerm {
      leadership.succession.transferTerm = node.transferTerm
      leadership.succession.pausedUntil = now + Limits.Witness.handOverPause
    }
    guard now >= leadership.succession.nextLook else { return }
    leadership.succession.nextLook = now + options.electionTimeout
    let own: Int = options.role.leaderPriority
    // A member that should never lead does not wait.
    let pause: TimeSpan =
      own == 0 ? options.electionTimeout * Int64(Limits.Witness.levelElections) : Limits.Witness.handOverPause
    guard let successor: MemberID = levelMember(above: own, pause: pause, now: now), node.transferee == 0,
      own == 0 || now >= leadership.succession.pausedUntil
    else { return }
    leadership.succession.pausedUntil = now + Limits.Witness.handOverPause
    leadership.succession.levelLooks = [:]
    log(.info, "\(id.hex) hands over to \(successor.hex), which has a higher --leader-priority")
    handOver(to: successor, now: now)
  }

  /// Looks at the followers. Returns the one with the highest priority among those that have been fit and have kept up for a while.
  private func levelMember(above priority: Int, pause: TimeSpan, now: Instant) -> MemberID? {
    let before: Succession = leadership.succession
    var looks: [UInt64: Int] = [:]
    for progress in node.progress
    where isReady(progress) && progress.match >= before.committed
      && releases.role(of: MemberID(progress.id)).leaderPriority > priority
    {
      looks[progress.id] = before.levelLooks[progress.id, default: 0] + 1
    }
    (leadership.succession.levelLooks, leadership.succession.committed) = (looks, node.log.committed)
    let candidates: [MemberID] = looks.keys.sorted().map { MemberID($0) }
    // A better member that is nearly ready is worth the wait: the next transfer is a minute away.
    guard
      let best: MemberID = preferred(among: candidates).first(where: {
        before.mayTry($0, base: pause, now: now)
      })
    else { return nil }
    return looks[best.rawValue, default: 0] >= Limits.Witness.levelElections ? best : nil
  }

  /// Those of the members that can lead: the fit ones first, and among those the highest priority. Equal ones keep their order.
  package func preferred(among members: [MemberID]) -> [MemberID] {
    let fit: [MemberID] = followers.filter { Standing($0) == .fit }.map(\.id)
    func rank(_ member: MemberID) -> (Int, Int) {
      (fit.contains(member) ? 1 : 0, releases.role(of: member).leaderPriority)
    }
    return members.filter { releases.role(of: $0) != .witness }.sorted { rank($0) > rank($1) }
  }
}

extension MemberRole {
  package var candidacy: Node.Config.Candidacy {
    self == .witness ? .never : leaderPriority == 0 ? .last : .usual
  }
}
