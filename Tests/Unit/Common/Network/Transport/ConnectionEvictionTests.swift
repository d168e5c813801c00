import EtcdBase
import EtcdEvent
import EtcdTransport
import Testing

/// A connection that has not sent anything yet.
private final class Newcomer: EvictableConnection {
  let acceptedAt: Instant
  private(set) var isEvicted = false

  init(acceptedAt: Instant) { self.acceptedAt = acceptedAt }

  func evictionRank(at now: Instant) -> EvictionRank? {
    isEvicted ? nil : EvictionRank(unfinishedSince: acceptedAt, now)
  }

  func evict() { isEvicted = true }
}

@Suite struct ConnectionEvictionTests {
  @Test func `a connection is not evicted before its first bytes could be read`() {
    let loop = EventLoop()
    let budget = ConnectionBudget(limit: 1)
    loop.turn(waits: false)
    let newcomer = Newcomer(acceptedAt: loop.now)
    let eviction = ConnectionEviction(loop, budget) { [newcomer] }
    withExtendedLifetime(eviction) {
      #expect(budget.evictOne?() == .inNextTurn)
      // The listener's event may come first in the next turn.
      loop.turn(waits: false)
      _ = loop.now
      #expect(budget.evictOne?() == .inNextTurn)
      #expect(!newcomer.isEvicted)
      loop.turn(waits: false)
      #expect(budget.evictOne?() == .done)
      #expect(newcomer.isEvicted)
    }
  }

  @Test func `the number of searches does not grow with the connections that are evicted`() {
    let loop = EventLoop()
    let budget = ConnectionBudget(limit: 1)
    let crowd = (0..<8_000).map { _ in Newcomer(acceptedAt: loop.now - .seconds(5)) }
    var searches = 0
    let eviction = ConnectionEviction(loop, budget) {
      searches += 1
      return crowd
    }
    withExtendedLifetime(eviction) { for _ in 0..<1_000 { _ = budget.evictOne?() } }
    #expect(searches == 1 && crowd.count(where: \.isEvicted) == 1_000)
  }
}
