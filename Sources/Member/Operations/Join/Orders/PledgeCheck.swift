import EtcdBase
import EtcdDiagnosis

/// Keeps a process out of Raft while it has a pledge to a `Takeover`. For a process with data, only the coordinator's reply ends a pledge.
package struct PledgeCheck {
  package enum Step: Equatable {
    case wait(String)
    /// Remove the pledge with this ticket.
    case release(UInt64)
    /// This member serves the new timeline. Set the data aside for this reason, and join.
    case follow(Presence, reason: String)
  }

  package let presence: Presence
  /// A reply to an earlier request may be from before the announcement.
  private let began: Instant

  package init(_ own: Presence, now: Instant) {
    presence = own
    began = now
  }

  package func step(_ survey: Survey, now: Instant) -> Step {
    let others = survey.sightings(now: now).filter { $0.askedAt > began }
    for pledge in presence.pledges {
      if let successor = others.first(where: { hasCarriedOut(pledge, $0) })?.presence {
        return .follow(
          successor,
          reason: pledge.isRestore ? StartCheck.restoreReason : StartCheck.reason(recoveredBy: successor))
      }
      if others.contains(where: { hasWithdrawn(pledge, $0) || mayIgnore(pledge, for: $0, now: now) }) {
        return .release(pledge.ticket)
      }
    }
    let names = presence.pledges.map(\.coordinator.name).withoutDuplicates
    return .wait(
      presence.finding(
        .stoppedForTakeover(coordinators: names), .bringBack(names),
        .when(.othersAreLost, .run(presence.stage == .empty ? .restoreCluster : .recover(presence.name)))
      ).line)
  }

  private func hasCarriedOut(_ pledge: Takeover, _ other: Survey.Sighting) -> Bool {
    let found = other.presence
    guard found.provesQuorum, found.cluster?.history != nil, found.cluster != pledge.cluster else {
      return false
    }
    return found.ticket == pledge.ticket || other.relation == .confirmed && found.supersedes(presence)
  }

  private func hasWithdrawn(_ pledge: Takeover, _ other: Survey.Sighting) -> Bool {
    let found = other.presence
    guard pledge.isCoordinator(found),
      other.relation.allowsPeer || found.peerURLs == pledge.coordinator.peerURLs,
      found.takeover?.ticket != pledge.ticket, found.ticket != pledge.ticket
    else { return false }
    if presence.stage == .empty { return true }
    // A coordinator that has lost its volume cannot tell whether it had switched.
    guard found.stage != .empty else { return pledge.cluster == nil && found.ticket == nil }
    return found.cluster == pledge.cluster || pledge.cluster == nil && found.cluster == presence.cluster
  }

  /// An empty process is part of no old quorum, so it need not wait for a coordinator that is long gone.
  private func mayIgnore(_ pledge: Takeover, for other: Survey.Sighting, now: Instant) -> Bool {
    presence.stage == .empty && other.relation == .confirmed && other.presence.leads
      && now - began >= Limits.Join.retryTime
  }
}
