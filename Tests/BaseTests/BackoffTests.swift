import EtcdBase
import Testing

@Suite struct BackoffTests {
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
