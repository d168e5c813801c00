import EtcdBase
import EtcdDiagnosis

/// Decides the leader's next membership change. Create one for each term, so that a member counts as unreachable only for as long as this
/// leader, with a quorum, has seen that.
package struct Autopilot {
  package enum Change: Equatable {
    case addLearner(Seat)
    case promote(MemberID)
    case remove(MemberID)
    case setPeerURLs(MemberID, [String])
    case transferLeadership(to: MemberID)
  }

  package struct Decision: Equatable {
    package var change: Change
    /// The change and its reason, in the past tense, for the event.
    package var text: String
    /// The changes of the voters that this decision begins. Empty if it leaves the voters alone.
    package var steps: [ClusterView.Change] = []
  }

  /// What the autopilot needs to know about a member besides its standing.
  package struct Vitals {
    /// It has the entries that were committed a moment ago.
    package var isCaughtUp: Bool
    /// It has responded within an election timeout.
    package var isHeard: Bool
    package var runsGoEtcd: Bool = false
    package var leaderPriority: Int = 1

    package init(isCaughtUp: Bool, isHeard: Bool) { (self.isCaughtUp, self.isHeard) = (isCaughtUp, isHeard) }
  }

  /// A member, and for how long it has been in its present condition.
  struct Watched {
    var seat: Seat
    var vitals: Vitals
    var isFit: Bool = false
    var fitTime: TimeSpan = .zero
    var unfitTime: TimeSpan = .zero
    var silentTime: TimeSpan = .zero

    var isStable: Bool { fitTime >= Limits.Join.stableTime }
    var isGone: Bool { silentTime >= Limits.Join.goneTime }
  }

  let replaceAfter: TimeSpan
  /// Go etcd applies its own limit when it replays the log, so it holds for automatic changes too.
  let maxLearners: Int
  /// Ordered by name.
  private(set) var members: [Watched] = []
  private var observedAt: Instant?
  /// The learner for which a voter was removed.
  private var successor: MemberID?
  /// Why the last call of `decide` has held back a change of the voters.
  private(set) var hazard: Safety.Hazard?

  package init(replaceAfter: TimeSpan, maxLearners: Int) {
    (self.replaceAfter, self.maxLearners) = (replaceAfter, maxLearners)
  }

  var voters: [Watched] { members.filter(\.seat.isDataVoter) }
  var learners: [Watched] { members.filter { $0.seat.isLearner && !$0.seat.isUnmanaged } }
  private var restartTime: TimeSpan { min(Limits.Join.restartTime, replaceAfter) }

  /// Call it several times a second, and before `decide`.
  package mutating func observe(
    _ view: MemberView, _ cluster: ClusterView, now: Instant, vitals: (MemberID) -> Vitals
  ) {
    // The time for which this process was paused says nothing about the others.
    let elapsed = min(now - (observedAt ?? now), Limits.Join.idleInterval)
    observedAt = now
    members = view.own.seats.sorted { precedes($0.name, $1.name) }.map { seat in
      var member = Watched(seat: seat, vitals: vitals(seat.id))
      member.isFit = member.vitals.isCaughtUp && cluster[seat.id]?.standing == .fit
      guard view.own.leads, let former = members.first(where: { $0.seat.id == seat.id }) else { return member }
      if member.isFit {
        member.fitTime = former.fitTime + elapsed
      } else {
        member.unfitTime = former.unfitTime + elapsed
      }
      if !member.vitals.isHeard, view.holders[seat.id] == nil {
        member.silentTime = former.silentTime + elapsed
      }
      return member
    }
  }

  /// Call it only when no other membership change is under way.
  package mutating func decide(_ view: MemberView, _ cluster: ClusterView) -> Decision? {
    hazard = nil
    guard view.own.leads, reasonToPause(view) == nil, let size = view.agreedSize else { return nil }
    if let decision = addressChange(view) { return decision }
    if let decision = voters.count > size ? shrink(to: size, view) : promotion(size, view) {
      checkInvariants(of: decision, size: size)
      // The leader may fail after any step, so each must be safe.
      hazard =
        decision.steps.indices.lazy.compactMap { cluster.safety(after: Array(decision.steps[...$0])).hazard }
        .first
      if hazard == nil { return decision }
    }
    return voters.count > size ? nil : admission(size, view) ?? cleanup()
  }

  /// Invariant 4 of this module.
  private func checkInvariants(of decision: Decision, size: Int) {
    switch decision.change {
    case .promote: invariant(voters.count < size, "the autopilot would exceed the cluster size")
    case .remove(let id):
      invariant(
        voters.count > size || voters.contains { $0.seat.id == id && $0.isGone },
        "the autopilot would remove a running voter that the cluster size requires")
    default: break
    }
  }

  func reasonToPause(_ view: MemberView) -> String? {
    for member in members {
      if member.vitals.runsGoEtcd { return "\(member.seat.title) runs Go etcd" }
      // The address of an unreachable member may belong to any other program by now.
      if member.vitals.isHeard, !member.seat.isWitness, !member.seat.isUnmanaged,
        let reason = view.foreigners[member.seat.id]
      {
        return "\(member.seat.title) does not take part (\(reason))"
      }
    }
    return nil
  }

  // MARK: Addresses

  private func addressChange(_ view: MemberView) -> Decision? {
    for seat in members.map(\.seat) {
      guard let urls = view.holders[seat.id]?.peerURLs, urls != seat.peerURLs,
        !isContested(urls, by: seat.id, view)
      else { continue }
      return release(urls, for: seat.id)
        ?? Decision(
          change: .setPeerURLs(seat.id, urls),
          text: "recorded that \(seat.title) has moved to \(urls.joined(separator: ","))")
    }
    return nil
  }

  /// Whether another running member advertises one of these URLs too.
  private func isContested(_ urls: [String], by id: MemberID, _ view: MemberView) -> Bool {
    view.holders.values.contains { $0.id != id && $0.peerURLs.contains(where: urls.contains) }
  }

  /// Takes the URLs from the member that had them before. A reused address does not prove that its data is lost, so it stays a member.
  private func release(_ urls: [String], for id: MemberID) -> Decision? {
    members.map(\.seat).first { $0.id != id && $0.peerURLs.contains(where: urls.contains) }.map {
      Decision(
        change: .setPeerURLs($0.id, [$0.placeholderURL]),
        text:
          "released the peer URL of \($0.title) (\($0.id.hex)), because another process has that address now")
    }
  }

  // MARK: Voters

  func predecessor(named name: String) -> Watched? { voters.first { $0.seat.name == name && $0.isGone } }

  /// An unreachable voter is removed before its replacement is promoted. In the other order, the quorum would grow first.
  private mutating func promotion(_ size: Int, _ view: MemberView) -> Decision? {
    let ready = learners.filter { $0.isStable && $0.seat.hasServed && view.holders[$0.seat.id] != nil }
    for learner in ready {
      guard let old = predecessor(named: learner.seat.name) else { continue }
      return replace(old, by: learner, "it has returned with a new data directory")
    }
    guard let learner = ready.first(where: { $0.seat.id == successor }) ?? ready.first else { return nil }
    if voters.count < size {
      return Decision(
        change: .promote(learner.seat.id), text: "promoted \(learner.seat.title), which has caught up",
        steps: [.promote(learner.seat.id)])
    }
    guard let old = voters.max(by: { $0.silentTime < $1.silentTime }), old.silentTime >= replaceAfter else {
      return nil
    }
    return replace(
      old, by: learner,
      "it was unreachable for \(GoDuration.text(replaceAfter)) and \(learner.seat.title) can replace it")
  }

  private mutating func replace(_ old: Watched, by learner: Watched, _ reason: String) -> Decision {
    successor = learner.seat.id
    var decision = removal(of: old, reason)
    decision.steps.append(.promote(learner.seat.id))
    return decision
  }

  private func removal(of member: Watched, _ reason: String) -> Decision {
    Decision(
      change: .remove(member.seat.id),
      text: "removed \(member.seat.title) (\(member.seat.id.hex)), because \(reason)",
      steps: member.seat.isLearner ? [] : [.remove(member.seat.id)])
  }

  /// Unfit voters go first. A fit one goes only while all are stable, so that a restart does not change the choice.
  private func shrink(to size: Int, _ view: MemberView) -> Decision? {
    let reason = "the cluster size is \(size)"
    // A member that an operator has just added gets the time to start.
    let unfit = voters.last {
      $0.seat.id != view.own.id && $0.unfitTime >= ($0.seat.hasServed ? restartTime : replaceAfter)
    }
    if let unfit, voters.contains(where: \.isStable) { return removal(of: unfit, reason) }
    let ranked = voters.sorted { $0.vitals.leaderPriority > $1.vitals.leaderPriority }
    guard members.allSatisfy({ $0.seat.isLearner || $0.isStable }), let last = ranked.last else { return nil }
    guard last.seat.id == view.own.id else { return removal(of: last, reason) }
    return Decision(
      change: .transferLeadership(to: ranked[0].seat.id),
      text: "transferred leadership to \(ranked[0].seat.title) in order to leave, because \(reason)",
      steps: [.remove(view.own.id)])
  }

  // MARK: Learners

  /// The number of further learners that the cluster can use.
  func vacancies(_ size: Int) -> Int {
    size - members.count { !$0.seat.isWitness && !$0.seat.isUnmanaged && $0.silentTime < restartTime }
  }

  /// A member that is running under this name.
  func namesake(of candidate: Presence) -> Watched? {
    members.first { $0.seat.name == candidate.name && (!$0.isGone || $0.seat.isWitness || $0.seat.isUnmanaged) }
  }

  private func admission(_ size: Int, _ view: MemberView) -> Decision? {
    let eligible = view.candidates.filter {
      namesake(of: $0) == nil && !isContested($0.peerURLs, by: $0.id, view)
    }
    if let old = learners.first(where: { learner in eligible.contains { $0.name == learner.seat.name } }) {
      return removal(of: old, "it has returned with a new data directory")
    }
    let returning = eligible.first { predecessor(named: $0.name) != nil }
    guard let candidate = returning ?? (vacancies(size) > 0 ? eligible.first : nil) else { return nil }
    if members.count(where: \.seat.isLearner) >= maxLearners {
      let spare = learners.last { learner in
        learner.silentTime >= restartTime
          || returning != nil && voters.count == size && predecessor(named: learner.seat.name) == nil
      }
      return spare.map { removal(of: $0, "\(candidate.name) needs its place as a learner") }
    }
    return release(candidate.peerURLs, for: candidate.id)
      ?? Decision(change: .addLearner(Seat(candidate)), text: "added \(candidate.title) as a learner")
  }

  private func cleanup() -> Decision? {
    learners.first { $0.silentTime >= replaceAfter }.map {
      removal(of: $0, "this learner was unreachable for \(GoDuration.text(replaceAfter))")
    }
  }
}
