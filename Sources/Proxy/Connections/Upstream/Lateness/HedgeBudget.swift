/// A token bucket that reads fill and hedges drain, so that hedging cannot add much to the load of a cluster that is slow already.
struct HedgeBudget {
  /// All three count reads.
  private let cost: Int
  private let capacity: Int
  private var credit: Int

  init(_ terms: (readsEach: Int, initial: Int, saved: Int)) {
    (cost, capacity, credit) = (terms.readsEach, terms.saved * terms.readsEach, terms.initial * terms.readsEach)
  }

  var allowsHedge: Bool { credit >= cost }
  var hasSurplus: Bool { 2 * (credit - cost) >= capacity }
  mutating func earn() { if credit < capacity { credit += 1 } }
  mutating func spend() { credit -= cost }
}
