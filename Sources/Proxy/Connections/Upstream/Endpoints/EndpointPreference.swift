import EtcdBase

/// Chooses among endpoints of equal rank. It does no I/O.
///
/// Without weights, a request goes where it completes first: to the nearest endpoints, and a write to the leader if that is among them. With
/// weights, distance counts only if `prefersNearest` is set. Of the remaining endpoints, those with the fewest open requests for their weight
/// are chosen, by chance if there are weights and otherwise in turn.
package struct EndpointPreference: Sendable {
  /// What is known of an endpoint. Its owner keeps it.
  package struct Facts: Sendable {
    /// 0 stands for none.
    package var weight: Int
    /// Always 0 where the owner does not count them.
    package var openRequests = 0
    package var isLeader: Bool = false
    /// Its requests take much longer than those of another endpoint, so it is not preferred for its distance or its role.
    package var isOverloaded: Bool = false
    /// The values of `RoundTrips`; nil before the first measurement.
    private var times: (shortest: TimeSpan, recent: TimeSpan, isSettled: Bool)?

    package init(weight: Int = 0) { self.weight = weight }

    var roundTrip: TimeSpan? { times?.shortest }
    var takesWrites: Bool { isLeader && !isOverloaded }

    package mutating func measured(_ trips: RoundTrips) {
      times = trips.shortest.map { ($0, trips.recent ?? $0, trips.isSettled) }
    }

    /// Whether the other endpoint, under its present load, responds sooner than this one ever does.
    ///
    /// - Parameter percent: differences up to this share of the other's time do not count.
    func isFarther(than other: Facts, percent: Int64 = Limits.Distance.equalPercent) -> Bool {
      guard let times, let near = other.times?.recent, !other.isOverloaded else { return false }
      let margin: TimeSpan = times.isSettled ? Limits.RoundTrips.noise : Limits.Lateness.margin
      return (times.shortest - margin) * 100 > near * (100 + percent)
    }

    fileprivate func isLessBusy(than other: Facts) -> Bool {
      openRequests * max(1, other.weight) < other.openRequests * max(1, weight)
    }
  }

  package var prefersNearest: Bool
  private var random: SeededRandom
  private var last = -1
  /// Memory for `choose`.
  private var candidates: [(index: Int, facts: Facts)] = []

  package init(prefersNearest: Bool = false, seed: UInt64 = 1) {
    self.prefersNearest = prefersNearest
    random = SeededRandom(seed: seed)
  }

  /// The index of the next endpoint; nil if none can serve. `facts` returns nil for those that cannot.
  package mutating func choose(among count: Int, isWrite: Bool = false, _ facts: (Int) -> Facts?) -> Int? {
    candidates.removeAll(keepingCapacity: true)
    for index in 0..<count {
      if let facts = facts(index) { candidates.append((index, facts)) }
    }
    if candidates.isEmpty { return nil }
    if prefersNearest { keepNearest() }
    if candidates.allSatisfy({ $0.facts.weight == 0 }) { keepFastest(isWrite: isWrite) }
    keepLeastBusy()
    let chosen = chooseByWeight() ?? chooseInTurn()
    last = chosen
    return chosen
  }

  /// Keeps those with at most twice the shortest round trip, and a millisecond, which is noise. One that is not measured yet is among
  /// them, and so gets measured.
  private mutating func keepNearest() {
    guard let shortest = candidates.compactMap(\.facts.roundTrip).min() else { return }
    candidates.removeAll { $0.facts.roundTrip ?? shortest > shortest * 2 + .milliseconds(1) }
  }

  private mutating func keepFastest(isWrite: Bool) {
    while let far = candidates.firstIndex(where: { one in
      candidates.contains { one.facts.isFarther(than: $0.facts) }
    }) {
      candidates.remove(at: far)
    }
    if isWrite, candidates.contains(where: \.facts.takesWrites) {
      candidates.removeAll { !$0.facts.takesWrites }
    }
  }

  private mutating func keepLeastBusy() {
    var least = candidates[0].facts
    for candidate in candidates where candidate.facts.isLessBusy(than: least) { least = candidate.facts }
    candidates.removeAll { least.isLessBusy(than: $0.facts) }
  }

  private mutating func chooseByWeight() -> Int? {
    let total = candidates.reduce(0) { $0 + $1.facts.weight }
    if total == 0 { return nil }
    // RFC 2782: beside weighted endpoints, one without a weight has a small chance.
    if candidates.contains(where: { $0.facts.weight == 0 }), random.below(100) == 0 {
      candidates.removeAll { $0.facts.weight > 0 }
      return nil
    }
    var place = random.below(total)
    for candidate in candidates {
      place -= candidate.facts.weight
      if place < 0 { return candidate.index }
    }
    return nil
  }

  private func chooseInTurn() -> Int {
    (candidates.first { $0.index > last } ?? candidates[0]).index
  }
}
