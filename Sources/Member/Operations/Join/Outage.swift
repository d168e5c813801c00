import EtcdBase
import EtcdDiagnosis

/// Recognizes a lost quorum. Only an operator may repair it, because the missing members may have writes that the others lack.
package struct Outage {
  private var since: Instant?

  package init() {}

  /// - Parameter withData: the processes with data that reply, including this one if it has any.
  package mutating func step(_ withData: [Presence], for own: Presence, now: Instant) -> Finding? {
    let running = withData.filter { $0.stage == .member }
    since = running.contains(where: \.provesQuorum) ? nil : since ?? now
    guard let since, now - since >= Limits.Join.restartTime,
      let newest = running.max(by: { $0.isBehind($1) })
    else { return nil }
    let voters = newest.seats.filter { !$0.isLearner }
    let missing = voters.filter { seat in !running.contains { $0.id == seat.id } }
    let view = ClusterView(reachingVoters: voters.map { !missing.contains($0) })
    guard view.unmetQuorum != nil else { return nil }
    let names = missing.map(\.title).sorted()
    // A member that cannot start may still have the best data, and a new learner has none.
    let best = withData.filter { $0.belongs(with: newest) && $0.endOfLog.index > 0 }.max { $0.isBehind($1) }
    return own.finding(
      .lostQuorum(missing: names), .bringBack(names),
      .when(.othersAreLost, best.map { .run(.recover($0.name)) } ?? .restoreBackup))
  }
}
