import EtcdBase
import Testing

@testable import EtcdReplica

@Suite struct ProposalsTests {
  private func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }

  private func add(_ proposals: inout Proposals, _ id: UInt64, deadline: Int64) {
    proposals.add(id, RecordingCaller(), deadline: at(deadline))
  }

  @Test func `a waiting caller is found once, by number`() {
    var proposals = Proposals()
    add(&proposals, 1, deadline: 5)
    add(&proposals, 2, deadline: 5)
    #expect(proposals.contains(1) && proposals.contains(2) && !proposals.contains(3))
    #expect(proposals.remove(2) != nil && proposals.remove(2) == nil && proposals.remove(3) == nil)
    #expect(proposals.count == 1)
  }

  @Test func `the earliest proposals expire first, and only those that still wait`() {
    var proposals = Proposals()
    for id in 1...6 { add(&proposals, UInt64(id), deadline: Int64(id)) }
    _ = proposals.remove(1)
    _ = proposals.remove(3)
    #expect(proposals.removeExpired(now: at(0)).isEmpty)
    #expect(proposals.removeExpired(now: at(4)).map(\.id) == [2, 4])
    #expect(proposals.removeExpired(now: at(4)).isEmpty)
    #expect(proposals.removeAll().map(\.deadline) == [at(5), at(6)])
    #expect(proposals.count == 0 && proposals.queueLength == 0)
  }

  @Test func `when entries are applied in order, nothing is left in the queue`() {
    var proposals = Proposals()
    for id in 1...50_000 {
      add(&proposals, UInt64(id), deadline: 9)
      if id > 100 { _ = proposals.remove(UInt64(id - 100)) }
    }
    #expect(proposals.count == 100 && proposals.queueLength == 100)
  }

  @Test func `a proposal that is never applied does not hold the memory of those behind it`() {
    var proposals = Proposals()
    for id in 1...100_000 {
      add(&proposals, UInt64(id), deadline: 9)
      if id > 1 { _ = proposals.remove(UInt64(id)) }
    }
    #expect(proposals.removeExpired(now: at(1)).isEmpty)
    #expect(proposals.queueLength == 1)
    #expect(proposals.removeExpired(now: at(9)).count == 1)
  }

  @Test func `proposals that a lost leader was sent fail soon, held ones do not`() {
    var proposals = Proposals()
    for id in 1...4 { add(&proposals, UInt64(id), deadline: 7) }
    _ = proposals.remove(1)
    proposals.orphan(until: at(2)) { $0 == 3 }
    add(&proposals, 5, deadline: 8)
    _ = proposals.remove(4)
    #expect(proposals.removeOrphans(now: at(1)).isEmpty)
    #expect(proposals.removeOrphans(now: at(2)).count == 1)
    #expect(!proposals.contains(2) && proposals.contains(3) && proposals.contains(5))
    #expect(proposals.removeOrphans(now: at(9)).isEmpty && proposals.count == 2)
  }

  @Test func `the next leader's first entry hastens it, and a second loss does not delay it`() {
    var proposals = Proposals()
    add(&proposals, 1, deadline: 7)
    proposals.orphan(until: at(3)) { _ in false }
    add(&proposals, 2, deadline: 7)
    proposals.orphan(until: at(5)) { _ in false }
    #expect(proposals.removeOrphans(now: at(3)).count == 1 && proposals.contains(2))
    proposals.hastenOrphans(to: at(4))
    #expect(proposals.removeOrphans(now: at(4)).count == 1 && proposals.count == 0)
  }
}
