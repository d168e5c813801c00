import EtcdBase

/// Chooses among endpoints of equal rank. It does no I/O.
///
/// Only the nearest endpoints count if `prefersNearest` is set. Of these, the ones with the fewest open requests for their weight.
/// Among the rest weights decide by chance; without weights endpoints take turns.
package struct EndpointPreference: Sendable {
  /// What is known of an endpoint. Its owner keeps it.
  package struct Facts: Sendable {
    /// 0 stands for none.
    package var weight: Int
    /// Always 0 where the owner does not count them.
    package var openRequests = 0
    /// The average of the last measurements; nil before the first.
    package private(set) var roundTrip: TimeSpan?

    package init(weight: Int = 0) { self.weight = weight }

    package mutating func measured(_ time: TimeSpan) {
      let before = roundTrip ?? time
      // One slow packet must not move requests to another place.
      roundTrip = TimeSpan(nanoseconds: (3 * before.nanoseconds + time.nanoseconds) / 4)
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
  package mutating func choose(among count: Int, _ facts: (Int) -> Facts?) -> Int? {
    candidates.removeAll(keepingCapacity: true)
    for index in 0..<count {
      if let facts = facts(index) { candidates.append((index, facts)) }
    }
    if candidates.isEmpty { return nil }
    if prefersNearest { keepNearest() }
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
