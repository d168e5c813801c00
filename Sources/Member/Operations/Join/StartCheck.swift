import EtcdBase
import EtcdDiagnosis

/// Decides whether a process with data may take part in Raft. It may not if its member was removed, or if another process runs on a clone of
/// its volume. Once it has seen the leader of another history, it also waits until its own history has a leader. Otherwise it starts,
/// because a whole cluster must be able to restart.
package struct StartCheck {
  package enum Step: Equatable {
    case wait(String)
    case start
    /// Move the data aside for this reason, and go on as a candidate.
    case setAside(String)
    /// The same, because this member's timeline has replaced the history of the data.
    case follow(Presence, reason: String)
  }

  package static let restoreReason: String = "an operator has replaced it with restored data"

  static func reason(recoveredBy successor: Presence) -> String {
    "an operator has restored or recovered the cluster without this member, and \(successor.name) leads it now. "
      + "This data may have acknowledged writes that the cluster lacks"
  }

  package private(set) var presence: Presence
  /// For the member that starts.
  package private(set) var routes: PeerRoutes = PeerRoutes()
  /// Why the last start with this data has failed. The process then only waits for an operator, or for a reason to set the data aside.
  package var failure: String?
  private let yieldedTo: String?
  /// The member has never caught up, so it may not have learned its history.
  private let isNew: Bool
  private let deadline: Instant
  private var wasRemoved: Bool
  private var twinTitle: String?
  private var forkReason: String?
  /// The leader of another history. Remembered, so that its restart or an election does not let the former members begin.
  private var rival: Presence?

  /// - Parameters:
  ///   - wasRemoved: the member has just stopped because a peer said so.
  ///   - twin: the title of the clone for which the member has just stopped. The clone may not reply again in time.
  package init(_ base: Presence, _ record: JoinRecord, wasRemoved: Bool, twin: String? = nil, now: Instant) {
    (presence, twinTitle) = (base, twin)
    (presence.stage, presence.id) = (.starting, record.id)
    presence.cluster = record.cluster ?? record.membership.map { ClusterKey(id: $0.cluster, history: nil) }
    presence.known = record.known
    presence.hasMoved = record.peerURLs != base.peerURLs
    isNew = record.membership != nil && record.cluster?.history == nil
    deadline = now + Limits.Join.startCheckTime
    (self.wasRemoved, yieldedTo, presence.superseded) = (wasRemoved, record.yieldedTo, record.superseded)
  }

  /// - Parameter isForked: whether this directory has committed entries that the log of a leader contradicts. The answer requires reading
  ///   the WAL, so it is requested only before the data would be set aside.
  package mutating func step(_ survey: Survey, now: Instant, isForked: (Presence) -> Bool = { _ in false })
    -> Step
  {
    let sightings = survey.others(now: now)
    let others = sightings.filter { $0.relation == .confirmed }.map(\.presence)
    let peers = sightings.filter(\.relation.allowsPeer).map(\.presence).filter(presence.belongs)
    routes = PeerRoutes(
      presence, peers: peers.filter { $0.stage == .member } + peers.filter { $0.stage == .starting }, survey,
      former: routes, now: now)
    if let successor = others.first(where: { $0.leads && $0.supersedes(presence) }) {
      return .follow(successor, reason: Self.reason(recoveredBy: successor))
    }
    let leader = peers.first {
      $0.leads && $0.cluster?.history != nil && (isNew || $0.cluster == presence.cluster)
    }
    if let leader, leader.removed == presence.id {
      if isForked(leader) { return stayOut(forkedFrom: leader) }
      return setAside(
        confirmedBy: leader, twin: nil,
        "the leader \(leader.name) confirmed that member \(presence.id.hex) was removed")
    }
    let seat = leader?.seat(presence.id)
    let twins = peers.filter { $0.id == presence.id }
    if let leader, let twin = twins.first(where: { $0.process == seat?.holder }) {
      if isForked(leader) { return stayOut(forkedFrom: leader) }
      return setAside(
        confirmedBy: leader, twin: twin,
        "it is a clone of the volume of \(twin.title), which is running and up to date")
    }
    // The twin may acknowledge writes that this copy lacks, so this copy must not take over when the twin stops.
    twinTitle =
      twins.first { $0.stage == .member || $0.stage == .starting && $0.outranks(presence) }?.title ?? twinTitle
    wasRemoved = wasRemoved || peers.contains { $0.removed == presence.id }
    if let reason = reasonToStayOut(others) {
      presence.stage = .sidelined
      return .wait(reason)
    }
    // After a restore, the former members could still form a quorum of their own.
    if let reason = rivalry(sightings), !peers.contains(where: \.hasLeader) { return .wait(reason) }
    if let seat, seat.holder != nil, seat.peerURLs != presence.peerURLs {
      return .wait(
        "the leader still reaches this member at \(seat.peerURLs.joined(separator: ",")), so this volume may be a clone"
      )
    }
    // Only the lookup can confirm a successor, and a member that started without it would stop again.
    let awaitsName =
      survey.answer(now: now).isPending && sightings.contains { $0.presence.supersedes(presence) }
    return survey.isComplete || now >= deadline && !awaitsName ? .start : .wait("asking the other members")
  }

  /// A recovered member waits for a running leader of the former history too. The operator may have abandoned the recovery long ago.
  private mutating func rivalry(_ sightings: [Survey.Sighting]) -> String? {
    let present = sightings.first {
      $0.mayShareName && !presence.belongs(with: $0.presence)
        && ($0.presence.leads || $0.presence.supersedes(presence))
    }
    if let present {
      guard present.relation == .confirmed else {
        return presence.finding(
          .answersDiffer(present.presence.title, isListed: present.isListed), .checkJoinName
        ).line
      }
      rival = present.presence
      return presence.finding(
        .rival(leader: present.presence.title), .chooseHistory, joining(present.presence.name),
        .when(.keeping([presence.name]), .replaceRunningCluster)
      ).line
    }
    if let yieldedTo {
      return presence.finding(
        .yielded(to: yieldedTo), joining(yieldedTo), .when(.gone(yieldedTo), .run(.recover(presence.name)))
      ).line
    }
    return rival.map {
      presence.finding(.formerRival(leader: $0.title), .when(.clusterIsGone, .restartThisMember)).line
    }
  }

  private func joining(_ other: String) -> Remedy { .when(.keeping([other]), .run(.rejoin(presence.name))) }

  /// Asserts invariant 3.
  private func setAside(confirmedBy leader: Presence, twin: Presence?, _ reason: String) -> Step {
    invariant(
      leader.leads && presence.belongs(with: leader) && (isNew || leader.cluster == presence.cluster),
      "data is set aside only on the word of a leader of the same history")
    let isHeldByTwin =
      twin.map { $0.id == presence.id && $0.process == leader.seat(presence.id)?.holder } ?? false
    invariant(
      leader.removed == presence.id || isHeldByTwin, "data is set aside only if the cluster no longer uses it")
    return .setAside(reason)
  }

  private mutating func stayOut(forkedFrom leader: Presence) -> Step {
    let reason = presence.finding(
      .forkedFrom(leader: leader.title), .chooseHistory,
      .when(.keeping([presence.name]), .forceNewCluster(presence.name)),
      joining(leader.name)
    ).line
    (forkReason, presence.stage) = (reason, .sidelined)
    return .wait(reason)
  }

  private func reasonToStayOut(_ others: [Presence]) -> String? {
    if let reason = forkReason ?? failure { return reason }
    if let twinTitle {
      return Finding(join: .clone(of: twinTitle), remedies: [.when(.gone(twinTitle), .restartThisMember)]).line
    }
    guard wasRemoved else { return nil }
    guard let other = others.first(where: { $0.leads && $0.cluster != presence.cluster }) else {
      return
        "this member was removed. Its data is kept until a leader of its cluster that runs with --join confirms the removal. "
        + "If a member of a forced or recovered cluster has removed it, and you have stopped that cluster, restart this member"
    }
    return presence.finding(.removedByRival(leader: other.title), joining(other.name)).line
  }
}

extension Presence {
  /// Which of two holders of a cloned volume stays when no leader has chosen: the one at the recorded address.
  func outranks(_ twin: Presence) -> Bool { hasMoved == twin.hasMoved ? process < twin.process : !hasMoved }
}
