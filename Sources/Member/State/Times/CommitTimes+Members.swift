import EtcdBase

// Combines the evidence of members that have the same log, but each their own clock.

extension CommitTimes {
  /// One member had applied an entry at a time at which, according to another, it did not exist yet.
  package struct Conflict: Equatable, Sendable {
    package var earlier: String
    package var later: String
  }

  /// Trusts every clock.
  package init(merging all: [CommitTimes]) {
    self.init(committed: all.flatMap(\.committed), current: all.flatMap(\.current))
    for times in all { bookkeeping.formUnion(times.bookkeeping) }
  }

  /// The state at a time, by the evidence of the named members. Where their clocks conflict, the majority decides. In a tie, the disputed
  /// entries are in doubt.
  package static func estimate(at time: Int64, by members: [String: CommitTimes]) -> (Estimate?, [Conflict]) {
    var trusted: [String: CommitTimes] = members
    var conflicts: [Conflict] = []
    for (name, times) in members.sorted(by: { $0.key < $1.key }) {
      guard let claim: UInt64 = times.lowest(at: time)?.index else { continue }
      let against = members.filter { $0.key != name && $0.value.denies(claim, at: time) }
      guard let other: String = against.keys.min() else { continue }
      conflicts.append(Conflict(earlier: name, later: other))
      let votes: Int = members.values.count { $0.lowest(at: time.after($0.tolerance))?.index ?? 0 >= claim }
      if votes < against.count {
        trusted[name] = nil
        continue
      }
      for other in against.keys { trusted[other]?.current = [] }
      // A member that only assumed to be current has probably lagged.
      if votes == against.count, !against.values.allSatisfy(\.isAssumed) { trusted[name]?.committed = [] }
    }
    return (CommitTimes(merging: Array(trusted.values)).estimate(at: time), conflicts)
  }

  private var tolerance: TimeSpan { isAssumed ? Limits.Backup.clockSlack : Limits.Times.precision }

  private func denies(_ index: UInt64, at time: Int64) -> Bool {
    highest(at: time.after(tolerance))?.index ?? .max < index
  }
}
