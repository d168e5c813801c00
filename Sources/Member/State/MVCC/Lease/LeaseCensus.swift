import EtcdBase

/// Counts leases by their tag, the upper 32 bits of the ID.
package struct LeaseCensus {
  /// No larger than the number of leases.
  private var counts: LeaseTable<Int> = LeaseTable()
  /// The parts of the lessor's table that are included so far.
  fileprivate var countedParts: Int = 0

  package subscript(tag: Int64) -> Int { counts[LeaseID(tag)] ?? 0 }

  mutating func add(_ change: Int, for id: LeaseID) {
    guard LeaseTable<Int>.part(of: id) < countedParts else { return }
    let count = self[id.rawValue >> 32] + change
    counts[LeaseID(id.rawValue >> 32)] = count == 0 ? nil : count
  }
}

extension Lessor {
  /// Adds about `count` leases to the census. Returns true once it is complete.
  package func continueCensus(count: Int) -> Bool {
    var (census, left) = (self.census.take() ?? LeaseCensus(), count)
    while left > 0, census.countedParts < leases.parts.count {
      let ids = leases.parts[census.countedParts].keys
      census.countedParts += 1
      for id in ids { census.add(1, for: id) }
      left -= ids.count
    }
    self.census = census
    return census.countedParts == leases.parts.count
  }
}
