import EtcdBase
import EtcdMemoryStore
import Testing

@testable import EtcdMVCC

@Suite struct SpaceEstimateTests {
  private func estimate(_ store: Store, samples: Int) -> SpaceEstimate {
    let estimate = SpaceEstimate(store, samples: samples)
    var steps = 0
    while !estimate.read(rows: 7) { steps += 1 }
    #expect(steps <= samples * 2 / 7 + 1)
    return estimate
  }

  private func share(_ estimate: SpaceEstimate, _ prefix: String) -> SpaceEstimate.Share {
    estimate.largest(10).first { $0.prefix == prefix.bytes }?.share ?? SpaceEstimate.Share()
  }

  @Test func `a small store is read whole`() {
    let test = TestStore()
    for number in 0..<10 { test.put("/registry/pods/\(number)", String(repeating: "v", count: 100)) }
    test.put("plain", "v")
    let estimate = estimate(test.store, samples: 100)
    #expect(share(estimate, "/registry/pods/").keys == 10)
    #expect((1_000...1_500).contains(share(estimate, "/registry/pods/").bytes))
    #expect(share(estimate, "").keys == 1)
    #expect(estimate.total.keys == 11 && estimate.total.oldBytes == 0)
  }

  @Test func `the history of one busy key is found among many quiet ones`() {
    let test = TestStore()
    for number in 0..<2_000 { test.put("/quiet/keys/\(number)", "v") }
    for _ in 0..<500 { test.put("/busy/key/a", String(repeating: "v", count: 1_000)) }
    let estimate = estimate(test.store, samples: 100)
    #expect(estimate.largest(1).first?.prefix == "/busy/key/".bytes)
    // 499 rows of 1,000 bytes and a few more.
    #expect((400_000...600_000).contains(share(estimate, "/busy/key/").oldBytes))
    #expect((1_900...2_100).contains(estimate.total.keys))
  }

  @Test func `many small folders count for their parent`() {
    let test: TestStore = TestStore()
    for number in 0..<2_000 { test.put("/hosts/\(number)/state", "v") }
    for number in 0..<500 { test.put("/hosts/large/\(number)", "v") }
    let estimate: SpaceEstimate = estimate(test.store, samples: 500)
    #expect(estimate.largest(10).map(\.prefix) == ["/hosts/".bytes, "/hosts/large/".bytes])
    #expect(share(estimate, "/hosts/").keys == 2_000)
  }

  @Test func `what a compaction removed is not counted`() throws {
    let test = TestStore()
    for _ in 0..<50 { test.put("a/b/c", String(repeating: "v", count: 100)) }
    #expect(estimate(test.store, samples: 100).total.oldBytes > 4_000)
    try test.store.compact(at: test.store.currentRevision)
    while test.store.compactSlice() == .working { test.backend.commitAndWait() }
    #expect(estimate(test.store, samples: 100).total.oldBytes == 0)
  }

  @Test func `an empty store, and one that shrinks meanwhile, are no problem`() {
    let test = TestStore()
    #expect(estimate(test.store, samples: 100).total == SpaceEstimate.Share())
    for number in 0..<50 { test.put("k\(number)", "v") }
    let estimate = SpaceEstimate(test.store, samples: 100)
    #expect(!estimate.read(rows: 5))
    test.delete("k", "l".bytes)
    while !estimate.read(rows: 5) {}
    #expect(estimate.total.keys == 5)
  }
}
