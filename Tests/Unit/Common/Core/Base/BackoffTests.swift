import EtcdBase
import Testing

@Suite struct BackoffTests {
  @Test func `only refusals pause for about 30 seconds, with jitter`() {
    var backoff = Backoff(every: .seconds(1))
    let now = Instant(nanoseconds: 100)
    let pauses = (0..<100).map { backoff.failed(at: Instant(nanoseconds: $0), isRefusal: true) }
    #expect(pauses[0] < .seconds(2) && Set(pauses).count > 50)
    #expect(pauses[5...].allSatisfy { $0 >= .seconds(24) && $0 < .seconds(36) })
    #expect(backoff.isPausing(at: now + .seconds(23)) && !backoff.isPausing(at: now + .seconds(36)))
    #expect(backoff.failed(at: now) == .seconds(1))
    backoff.reset()
    #expect(!backoff.isPausing(at: now))
    #expect(backoff.failed(at: now, isRefusal: true) < .seconds(2))
  }

  @Test func `the delay doubles up to the limit, and starts again after a reset`() {
    var backoff = Backoff(from: .seconds(1), upTo: .seconds(5))
    let delays = (1...5).map { _ in backoff.next().seconds }
    backoff.reset()
    #expect(delays + [backoff.next().seconds] == [1, 2, 4, 5, 5, 1])
  }

  @Test func `no number of attempts overflows`() {
    #expect(Backoff(from: .seconds(1), doublings: 3).delay(after: .max) == .seconds(8))
  }
}
