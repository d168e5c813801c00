import EtcdBase
import Testing

@testable import EtcdUpstream

@Suite struct EndpointPreferenceTests {
  private func choices(
    _ preference: inout EndpointPreference, _ count: Int, _ facts: [EndpointPreference.Facts?]
  ) -> [Int] {
    var counts = facts.map { _ in 0 }
    for _ in 0..<count {
      if let index = preference.choose(among: facts.count, { facts[$0] }) { counts[index] += 1 }
    }
    return counts
  }

  @Test func `endpoints take turns, and those that cannot serve are left out`() {
    var preference = EndpointPreference()
    let facts = EndpointPreference.Facts()
    #expect(choices(&preference, 30, [facts, facts, facts]) == [10, 10, 10])
    #expect(choices(&preference, 30, [facts, nil, facts]) == [15, 0, 15])
    #expect(preference.choose(among: 2) { _ in nil } == nil)
  }

  @Test func `weights are shares of requests, and of open requests`() {
    var preference = EndpointPreference()
    var facts = [5, 1].map(EndpointPreference.Facts.init)
    let counts = choices(&preference, 6_000, facts)
    #expect((4_800...5_200).contains(counts[0]))
    // The first has a sixth of its share open, the second has all of it.
    (facts[0].openRequests, facts[1].openRequests) = (4, 1)
    #expect(choices(&preference, 50, facts) == [50, 0])
    facts[0].openRequests = 6
    #expect(choices(&preference, 50, facts) == [0, 50])
  }

  @Test func `the nearest come first, whatever their weights and load`() {
    var preference = EndpointPreference(prefersNearest: true)
    var facts = [100, 1].map(EndpointPreference.Facts.init)
    for (index, time): (Int, Int64) in [(0, 40), (1, 2)] {
      var trips = RoundTrips()
      trips.add(.milliseconds(time))
      facts[index].measured(trips)
    }
    facts[1].openRequests = 1_000
    #expect(choices(&preference, 50, facts) == [0, 50])
    #expect(choices(&preference, 50, [facts[0], nil]) == [50, 0])
  }
}
