import EtcdBase
import EtcdDiagnosis

/// Recognizes a lost quorum. Only an operator may repair it, because the missing members may have writes that the others lack.
package struct Outage {
  private var since: Instant?

  package init() {}

  /// - Parameter withData: the processes with data that reply, including this one if it has any.
  package mutating func step(_ withData: [Presence], now: Instant) -> Finding? {
    let running = withData.filter { $0.stage == .member }
    since = running.contains(where: \.hasLeader) ? nil : since ?? now
    guard let since, now - since >= Limits.Join.restartTime,
      let newest = running.max(by: {
        ($0.lastTerm, $0.lastIndex, $0.name) < ($1.lastTerm, $1.lastIndex, $1.name)
      })
    else { return nil }
    let voters = newest.seats.filter { !$0.isLearner }
    let missing = voters.filter { seat in !running.contains { $0.id == seat.id } }
    let view = ClusterView(reachingVoters: voters.map { !missing.contains($0) })
    guard view.unmetQuorum != nil else { return nil }
    let names = missing.map(\.title).sorted()
    return Finding(
      join: .lostQuorum(missing: names),
      remedies: [.bringBack(names), .when(.othersAreLost, .forceSurvivor(newest.name))])
  }
}
