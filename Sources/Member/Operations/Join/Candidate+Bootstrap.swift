import EtcdBase
import EtcdDiagnosis

// The bootstrap is a two-phase commit. The candidate with the first name coordinates: it proposes a membership, and each of the others stores it
// as its pledge. When all have pledged, the coordinator creates its WAL, which is the commit point. The others follow when they see a
// member of that cluster. A pledge is withdrawn only on evidence that its cluster cannot exist, never after a timeout.
//
// With more candidates than the size, two coordinators may propose at once. Each commits only on replies to requests that it sent after its
// proposal, and a request makes its sender known, so at least one of them sees the other.

extension Candidate {
  mutating func bootstrap(_ survey: Survey, now: Instant) -> Step {
    let others = Self.fellows(survey, now: now)
    // It keeps its pledge, because this may be the coordinator.
    if let member = others.first(where: { $0.presence.stage != .empty }) {
      return .wait(survey.lookupFailure ?? Self.dispute(with: member))
    }
    let all = (others.map(\.presence) + [presence(now: now)]).sorted { precedes($0.name, $1.name) }
    let isForced = all.contains { $0.consent == .forced }
    if let pledge = record.membership, let coordinator = pledge.seats.first, coordinator.id != record.id {
      let isGone = hasLostCoordinator(coordinator, survey, others, now: now)
      guard isVoid(pledge, others, isForced: isForced && isGone, now: now) else {
        return .wait(
          Finding(
            join: .pledged(coordinator: coordinator.name),
            remedies: [.when(.gone(coordinator.name), .run(.forceInitialization))], etcdctl: base.etcdctl
          ).line)
      }
      record.membership = nil
    }
    coordinatorMissingSince = nil
    if let reason = doubt(survey, all, isForced: isForced, now: now) ?? disagreement(all, others) {
      record.membership = nil
      return .wait(reason)
    }
    let seats = all.prefix(size).map(Seat.init)
    guard seats[0].id == record.id else {
      let isAsked = all[0].pledge?.seats == seats && seats.contains { $0.id == record.id }
      (record.membership, pledgedAt) = (isAsked ? all[0].pledge : nil, now)
      return .wait("\(seats[0].name) is about to bootstrap the cluster")
    }
    let step = coordinate(seats, others, now: now)
    if step == .start { assertMayBootstrap(survey, isForced: isForced, now: now) }
    return step
  }

  /// The processes that a bootstrap must take into account.
  private static func fellows(_ survey: Survey, now: Instant) -> [Survey.Sighting] {
    let all = survey.sightings(now: now)
    // Two coordinators that do not list each other must not both count on a candidate that lists them.
    let answers = all.filter { $0.relation == .confirmed }.compactMap(\.presence.answer)
    return all.filter { other in
      other.relation != .outside && (other.relation != .unknown || survey.lookupFailure != nil)
        || answers.contains { $0.lists(other.presence) }
    }
  }

  private static func dispute(with other: Survey.Sighting) -> String {
    Finding(join: .answersDiffer(other.presence.title, isListed: other.isListed), remedies: [.checkJoinName])
      .line
  }

  /// Asserts invariant 1 at the commit point.
  private func assertMayBootstrap(_ survey: Survey, isForced: Bool, now: Instant) {
    let all = Self.fellows(survey, now: now).map(\.presence) + [presence(now: now)]
    invariant(
      record.membership?.seats.count == size && all.count { $0.pledge == record.membership } == size,
      "a cluster is bootstrapped by exactly --cluster-size candidates with the same membership")
    invariant(all.allSatisfy { $0.stage == .empty }, "no cluster is bootstrapped beside a member with data")
    let haveAllReplied = survey.replies(now: now).allSatisfy { if case .present = $0.1 { true } else { false } }
    invariant(
      isForced || haveAllReplied && all.allSatisfy { $0.knownCluster == nil },
      "only an operator may bootstrap a cluster while another one may exist")
  }

  private mutating func coordinate(_ seats: [Seat], _ others: [Survey.Sighting], now: Instant) -> Step {
    if record.membership?.seats != seats {
      (record.membership, pledgedAt) = (
        InitialMembership(cluster: max(1, random.next()), seats: seats, isNewCluster: true), now
      )
    }
    let missing = others.filter { other in
      let expected = seats.contains { $0.id == other.presence.id } ? record.membership : nil
      return other.askedAt <= pledgedAt || other.presence.pledge != expected
    }
    guard missing.isEmpty else {
      return .wait("the bootstrap needs the agreement of \(ClusterFacts.list(missing.map(\.presence.name)))")
    }
    record.events = ["bootstrapped the cluster of \(ClusterFacts.list(seats.map(\.name)))"]
    return .start
  }

  /// A coordinator stops replying as a candidate when it commits. The consent to a forced bootstrap still stands then, and must not end
  /// the pledges to that same bootstrap, or its cluster would never have a quorum.
  private mutating func hasLostCoordinator(
    _ coordinator: Seat, _ survey: Survey, _ others: [Survey.Sighting], now: Instant
  ) -> Bool {
    let isMissing =
      !others.contains { $0.presence.id == coordinator.id } && survey.busyAddresses(now: now).isEmpty
    coordinatorMissingSince = isMissing ? coordinatorMissingSince ?? now : nil
    return coordinatorMissingSince.map { now - $0 > Limits.Join.replyLifetime * 2 } == true
  }

  /// Whether the coordinator has given up this membership, or has lost its volume before anybody followed it.
  private mutating func isVoid(
    _ pledge: InitialMembership, _ others: [Survey.Sighting], isForced: Bool, now: Instant
  )
    -> Bool
  {
    if let coordinator = others.first(where: { $0.presence.id == pledge.seats[0].id }) {
      orphanedSince = nil
      return coordinator.askedAt > pledgedAt && coordinator.presence.pledge != pledge
    }
    let areAllEmpty = pledge.seats.allSatisfy { seat in
      seat.id == record.id
        || others.contains {
          $0.presence.id == seat.id || $0.relation == .confirmed && $0.presence.name == seat.name
        }
    }
    // Another candidate may still act on a reply that the coordinator sent as a member.
    orphanedSince = areAllEmpty ? orphanedSince ?? now : nil
    return isForced || orphanedSince.map { now - $0 > Limits.Join.replyLifetime * 2 } == true
  }

  /// Why a cluster may exist already.
  private func doubt(_ survey: Survey, _ all: [Presence], isForced: Bool, now: Instant) -> String? {
    for candidate in all {
      if let veto = candidate.veto { return "\(candidate.name) will not bootstrap a cluster: \(veto)" }
    }
    if survey.isFull {
      return "there are more than \(Limits.Join.addresses - 1) addresses, and not all can be asked"
    }
    let replies = survey.replies(now: now)
    for (address, reply) in replies {
      if let reason = reply.foreignReason { return "\(address) may have data: \(reason)" }
      if reply == .busy { return "\(address) is starting, and may have data" }
    }
    if isForced, survey.isComplete { return nil }
    if let witness = all.first(where: { $0.knownCluster != nil }) {
      guard survey.isComplete else { return "asking the other members" }
      return Finding(
        join: .knownCluster(witness.knownCluster ?? "", seenBy: witness.name),
        remedies: [.startFormerMembers, .when(.startingEmpty, .run(.forceInitialization))],
        etcdctl: base.etcdctl
      ).line
    }
    if let failure = survey.lookupFailure { return failure }
    for case (let address, .silent(let reason)) in replies {
      return
        "\(address) does not reply (\(reason)). It may have data, so no cluster is bootstrapped while it is listed"
    }
    return nil
  }

  /// Why these candidates cannot form a cluster.
  private func disagreement(_ all: [Presence], _ others: [Survey.Sighting]) -> String? {
    let isForced = all.contains { $0.consent == .forced }
    if let other = others.first(where: { isForced ? $0.relation == .disputed : $0.relation != .confirmed }) {
      return Self.dispute(with: other)
    }
    if let hidden = others.first(where: { !$0.isReachable }) {
      return Finding(join: .wrongPeerURL(candidate: hidden.presence.title), remedies: [.correctPeerURL]).line
    }
    if let (one, other) = zip(all, all.dropFirst()).first(where: { $0.name == $1.name }) {
      return Finding(join: .sameName([one.title, other.title]), remedies: [.rename]).line
    }
    if Set(all.map(\.id)).count < all.count {
      return "two candidates have started from a copy of the same volume"
    }
    if let other = all.first(where: { $0.size != ClusterSize(size) }) {
      return "\(other.name) has --cluster-size \(other.size?.voters ?? 0), and this member has \(size)"
    }
    if all.count < size {
      return "\(all.count) of \(size) members have started: \(ClusterFacts.list(all.map(\.name)))"
    }
    if all.contains(where: \.needsConsent), all.allSatisfy({ $0.consent == nil }) {
      return base.finding(.needsConsent, .run(.initialize), .when(.dataIsLost, .restoreBackup)).line
    }
    return nil
  }
}
