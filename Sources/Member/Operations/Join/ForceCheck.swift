import EtcdBase
import EtcdDiagnosis

/// Decides whether a process obeys `--force-new-cluster`. With one command line for all members, the flag reaches each of them, and at most
/// one may obey: the one with the most recent log among those that start together, or else the first.
///
/// Every process listens before it asks, and replies as busy while it opens its data. So of two that can reach each other, at least one
/// sees the other.
package struct ForceCheck {
  package enum Step: Equatable {
    case wait(String)
    case force
    /// Its own cluster has a leader, so it starts as usual.
    case ignore(leader: String)
    /// The member with this name has formed the new cluster, or will.
    case yield(to: String)
  }

  package private(set) var presence: Presence
  package private(set) var routes: PeerRoutes = PeerRoutes()
  private let began: Instant
  private let record: JoinRecord
  /// A process with data of this cluster has replied, but seemed to run under another name. It is a copy, or one of the answers is outdated.
  private var hasSeenOutsider: Bool = false

  /// - Parameter base: with the end of its log.
  package init(_ base: Presence, _ record: JoinRecord, now: Instant) {
    (presence, self.record, began) = (base, record, now)
    (presence.stage, presence.id, presence.cluster, presence.isForcing) = (
      .starting, record.id, record.cluster, true
    )
    presence.hasMoved = record.peerURLs != base.peerURLs
  }

  package mutating func step(_ survey: Survey, now: Instant) -> Step {
    routes = PeerRoutes(presence, peers: [], survey, former: routes, now: now)
    if survey.sightings(now: now).contains(where: isOutsiderWithSameOrigin) { hasSeenOutsider = true }
    let withData = survey.others(now: now).filter { [.starting, .member].contains($0.presence.stage) }
    let isCertain = { [presence] (other: Survey.Sighting) in
      other.relation == .confirmed || other.relation.allowsPeer && other.presence.sharesOrigin(with: presence)
    }
    let others = withData.filter(isCertain).map(\.presence)
    if let member = others.first(where: { $0.leads && $0.cluster?.history != nil }) {
      return member.cluster == presence.cluster ? .ignore(leader: member.name) : .yield(to: member.name)
    }
    // A process that is starting with the same data either becomes a member at once, or waits because it has yielded.
    if let other = others.first(where: { $0.stage == .member || !$0.isForcing && !$0.belongs(with: presence) })
    {
      return .wait(
        presence.finding(
          .forceRefused(running: other.title), .dropForceFlag,
          .when(.othersAreLost, .run(.recover(presence.name)))
        ).line)
    }
    if let better = others.filter(\.isForcing).max(by: { $0.isBehind($1) }), presence.isBehind(better) {
      return .yield(to: better.name)
    }
    let reason = "--force-new-cluster is set, and this member checks that no other one forms a cluster"
    // One with an older log may not have seen this process yet, so it must yield first.
    let unclear =
      survey.busyAddresses(now: now) + others.filter(\.isForcing).map(\.title)
      + withData.filter { !isCertain($0) && $0.relation != .unknown }.map(\.presence.title)
    if let other = unclear.first { return .wait("\(reason). It is waiting for \(other)") }
    // An outdated answer may lack others that have just started. The wait is limited, because the flag must also work while DNS is down.
    let patience =
      trustsAnswer(of: survey, now: now) ? Limits.Join.forceCheckTime : Limits.Join.forceCheckTimeWithoutName
    return survey.isComplete && now - began >= patience ? .force : .wait(reason)
  }

  private func isOutsiderWithSameOrigin(_ other: Survey.Sighting) -> Bool {
    other.relation == .outside && other.presence.sharesOrigin(with: presence)
  }

  private func trustsAnswer(of survey: Survey, now: Instant) -> Bool {
    let answer = survey.answer(now: now)
    guard answer.lists(presence), !hasSeenOutsider else { return false }
    guard presence.hasMoved else { return true }
    // An answer from before the move also lists this member if it has taken over the address of another machine.
    let hasReusedAddress = presence.peerURLs.contains(where: record.addresses.contains)
    let listsFormerAddress = record.peerURLs.contains(where: answer.addresses.contains)
    let isListedIndirectly = survey.isURLList && !presence.peerURLs.contains(where: answer.addresses.contains)
    return !(hasReusedAddress || listsFormerAddress || isListedIndirectly)
  }
}
