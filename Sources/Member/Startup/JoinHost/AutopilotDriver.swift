import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdInterfaces
import EtcdJoin
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Feeds the `Autopilot` with the view of the cluster, and proposes its changes one at a time.
///
/// A change is proposed only when Raft can append it at once, and it is never retried. A change that waited might reach the log after another
/// one, or under another leader, when the reasons for it no longer hold.
package final class AutopilotDriver {
  package typealias Proposal = (ConfChange, @escaping (ApplyResult) -> Void) -> Void

  private let replica: Replica
  private let observer: any ClusterObserver
  private let propose: Proposal
  private let report: (String) -> Void
  private let initial: Autopilot
  private let log: Log
  private var autopilot: Autopilot
  private var term: UInt64 = 0
  private var isChanging: Bool = false
  /// The result of the examination that precedes a change of the voters. Only the next step may use it.
  private var examined: (view: ClusterView, term: UInt64)?
  private var pausedUntil: Instant = Instant(nanoseconds: 0)
  /// A learner has caught up if it has `goal`, the commit index of one to two intervals ago.
  private var commits: (goal: UInt64, next: UInt64, at: Instant) = (0, 0, Instant(nanoseconds: 0))

  /// - Parameter report: gets the description of each change that has taken effect.
  init(
    _ member: MemberContext, _ replica: Replica, _ observer: any ClusterObserver, propose: @escaping Proposal,
    report: @escaping (String) -> Void
  ) {
    self.replica = replica
    self.observer = observer
    self.propose = propose
    self.report = report
    log = member.log.named("join")
    initial = Autopilot(
      replaceAfter: member.settings.join.replaceAfter, maxLearners: member.settings.maxLearners)
    autopilot = initial
  }

  /// This member leads, has applied all changes of earlier leaders, and a quorum is making progress.
  var hasQuorum: Bool {
    guard replica.isLeader, replica.node.log.term(at: replica.node.log.applied) == replica.node.term else {
      return false
    }
    let voters = replica.confState.voters
    let active = replica.node.progress.count {
      voters.contains($0.id)
        && ($0.id == replica.id.rawValue || $0.silentTicks <= replica.options.electionTicks)
    }
    return active > voters.count / 2
  }

  func vitals(of id: MemberID) -> Autopilot.Vitals {
    var vitals = Autopilot.Vitals(
      isCaughtUp: id == replica.id && replica.impairment == nil, isHeard: id == replica.id)
    if let follower = replica.followers.first(where: { $0.id == id }) {
      vitals.isHeard = follower.age ?? .zero <= replica.options.electionTimeout
      vitals.isCaughtUp = Standing(follower) == .fit && follower.matchIndex ?? 0 >= max(1, commits.goal)
    }
    vitals.runsGoEtcd = replica.releases.runsGo(id)
    vitals.leaderPriority = replica.releases.role(of: id).leaderPriority
    return vitals
  }

  func plan(_ view: MemberView) -> [Finding] { term == replica.node.term ? autopilot.plan(view) : [] }

  func step(_ view: MemberView, now: Instant) {
    if now - commits.at >= Limits.Join.idleInterval {
      commits = (commits.next, replica.node.log.committed, now)
    }
    guard replica.isLeader else { return }
    if exchange(&term, with: replica.node.term) != term { autopilot = initial }
    let (recent, fresh) = (observer.recentView, examined.take().flatMap { $0.term == term ? $0.view : nil })
    autopilot.observe(view, recent, now: now, vitals: vitals)
    guard !isChanging, now >= pausedUntil, !replica.node.refusesChanges, replica.node.transferee == 0,
      let decision = autopilot.decide(view, recent)
    else { return }
    if !decision.steps.isEmpty {
      guard let fresh, fresh.voters.map(\.id).sorted() == recent.voters.map(\.id).sorted() else {
        return examine()
      }
      guard autopilot.decide(view, fresh) == decision else {
        return pausedUntil = now + Limits.Join.idleInterval
      }
    }
    isChanging = true
    carryOut(decision.change, now: now) { [unowned self] failure in
      isChanging = false
      guard let failure else { return report(decision.text) }
      log(.warning, "this change was not confirmed (\(failure)): \(decision.text)")
      pausedUntil = now + Limits.Join.stableTime
    }
  }

  /// The recent view would miss a link that has just broken, and the hanging disk of an idle member.
  private func examine() {
    isChanging = true
    observer.examine { [weak self, term] in
      self?.examined = ($0.view, term)
      self?.isChanging = false
    }
  }

  private func carryOut(_ change: Autopilot.Change, now: Instant, _ done: @escaping (String?) -> Void) {
    func configure(_ type: ConfChangeType, _ id: MemberID, _ context: Bytes?) {
      propose(ConfChange(id: 0, type: type, nodeID: id.rawValue, context: context)) {
        if case .failed(let status) = $0 { done(status.message) } else { done(nil) }
      }
    }
    switch change {
    case .addLearner(let seat):
      let record = MemberRecord(id: seat.id, peerURLs: seat.peerURLs, isLearner: true, name: seat.name)
      configure(
        .addLearnerNode, seat.id,
        record.additionContext(maxLearners: replica.stateMachine.membership.maxLearners))
    case .promote(let id):
      configure(.addNode, id, MemberRecord(id: id, peerURLs: []).changeContext(isPromotion: true))
    case .remove(let id): configure(.removeNode, id, nil)
    case .setPeerURLs(let id, let urls): configure(.updateNode, id, MemberRecord(id: id, peerURLs: urls).json)
    case .transferLeadership(let id):
      replica.transferLeadership(to: id, now: now) { done($0 ? nil : "timeout") }
    }
  }
}
