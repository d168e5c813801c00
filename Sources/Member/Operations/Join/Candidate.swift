import EtcdBase
import EtcdDiagnosis

/// Decides what a process without data does: join the cluster that it finds, or bootstrap one if it is certain that there is none.
package struct Candidate {
  package enum Step: Equatable {
    /// With the reason.
    case wait(String)
    /// The cluster has all its voters.
    case standBy(String)
    /// Create the WAL from `record.membership`. The candidate must not reply to anybody afterwards.
    case start
  }

  package internal(set) var record: JoinRecord
  /// See `Presence.veto`.
  package var veto: String?
  /// A cluster that an operator is emptying. The candidate joins it only if it still has a leader at that time.
  package var shunned: (cluster: ClusterKey, until: Instant)?
  let size: Int
  let base: Presence
  private let needsConsent: Bool
  private var consent: (kind: Presence.Consent, until: Instant)?
  private var wanted: ClusterKey?
  private var outage: Outage = Outage()
  var random: SeededRandom
  var pledgedAt: Instant
  /// Since when the coordinator of the pledge has been known to have lost its volume.
  var orphanedSince: Instant?
  var coordinatorMissingSince: Instant?

  package init(_ base: Presence, stored: JoinRecord, size: Int, needsConsent: Bool, seed: UInt64, now: Instant)
  {
    (self.base, self.size, self.needsConsent, pledgedAt) = (base, size, needsConsent, now)
    random = SeededRandom(seed: seed)
    record = stored
    // Only a pledge survives a restart. Any other ID may belong to a WAL that has been lost since.
    guard stored.cluster != nil || stored.membership?.isNewCluster != true else { return }
    record = stored.withoutData
    record.events = stored.events
    if stored.cluster == nil { record.ticket = stored.ticket }
    drawID()
  }

  package func presence(now: Instant) -> Presence {
    var own = base
    (own.stage, own.id, own.cluster, own.size) = (.empty, record.id, wanted, ClusterSize(size))
    (own.pledge, own.knownCluster, own.veto) = (record.membership, record.knownCluster, veto)
    (own.needsConsent, own.consent) = (needsConsent, consent.flatMap { now < $0.until ? $0.kind : nil })
    return own
  }

  /// An operator has run `etcdctl cluster init`.
  package mutating func allow(_ kind: Presence.Consent, now: Instant) {
    consent = (kind, now + Limits.Join.consentTime)
  }

  package mutating func step(_ survey: Survey, now: Instant) -> Step {
    let others = survey.others(now: now).map(\.presence)
    let withData = Self.membersUnderName(survey, now: now)
    // The replies name finitely many IDs, so this ends.
    while others.contains(where: isTaken) { drawID() }
    wanted = nil
    let step = withData.isEmpty ? bootstrap(survey, now: now) : join(withData, now: now)
    // Invariant 2.
    invariant(
      step != .start || record.cluster == nil && !others.contains(where: isTaken),
      "an empty data directory starts under an unused member ID")
    return step
  }

  /// The processes with data that the name leads to, and their peers. Only their cluster may be joined or remembered.
  package static func membersUnderName(_ survey: Survey, now: Instant) -> [Presence] {
    let withData = survey.sightings(now: now).filter { $0.presence.stage != .empty }
    let named = withData.filter { $0.relation == .confirmed }.map(\.presence)
    return withData.filter { other in
      other.relation == .confirmed
        || named.contains { $0.records(other.presence) && other.presence.records($0) }
    }.map(\.presence)
  }

  /// Whether a reply shows that this candidate's ID is, or was, in use by another data directory.
  private func isTaken(by other: Presence) -> Bool {
    other.removed == record.id || other.seat(record.id)?.hasServed == true
      || other.id == record.id && (other.stage != .empty || other.process < base.process)
  }

  private mutating func drawID() { (record.id, record.membership) = (MemberID(max(1, random.next())), nil) }

  private mutating func join(_ withData: [Presence], now: Instant) -> Step {
    if let pledge = record.membership, withData.contains(where: { $0.cluster?.id == pledge.cluster }) {
      return .start
    }
    let leaders = withData.filter { $0.leads && $0.cluster?.history != nil }
    record.knownCluster =
      leaders.first?.cluster?.name ?? record.knownCluster ?? withData[0].cluster?.name ?? "unknown"
    let lostQuorum = outage.step(withData, for: base, now: now)
    guard let leader = leaders.first, let cluster = leader.cluster else {
      return .wait(
        lostQuorum?.line ?? "\(withData[0].title) has data, but no leader that runs with --join has replied")
    }
    if let shunned, shunned.cluster == cluster, now < shunned.until {
      return .wait("an operator is setting the data of several members aside, so this one does not rejoin yet")
    }
    if let rival = leaders.first(where: { $0.cluster != cluster }) {
      return .wait(
        Finding(
          join: .twoLeaders([leader.title, rival.title]), remedies: [.chooseHistory, .discardOtherCluster]
        ).line)
    }
    record.note(membershipOf: leader)
    record.dropped = leader.dropped
    (wanted, record.addresses) = (cluster, leader.seats.flatMap(\.peerURLs).sorted())
    if leader.seat(record.id) != nil {
      record.membership = InitialMembership(cluster: cluster.id, seats: leader.seats, isNewCluster: false)
      if leader.peerPort == .closed { record.membership?.isClosed = true }
      return .start
    }
    guard
      let entry = leader.plan.first(where: { $0.member == base.name })
        ?? leader.plan.first(where: \.member.isEmpty)
    else {
      return .wait(
        "the leader \(leader.name) has yet to add this member, and must be able to reach \(base.title) and find it under --join"
      )
    }
    return entry.subject == .standby ? .standBy(entry.sentence) : .wait(entry.sentence)
  }
}
