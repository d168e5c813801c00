import EtcdBase
import Testing

@testable import EtcdTransfer

@Suite struct RetryTests {
  private let now = Instant(nanoseconds: 0)

  private func delays(_ kind: TransferFailure.Kind, took: TimeSpan) -> [TimeSpan] {
    var schedule = RetrySchedule()
    return (0..<100).map { _ in
      schedule.ended(TransferFailure(kind, "no"), took: took, now: now)
      return schedule.remainingDelay(now: now)
    }
  }

  @Test func `the delay grows with the number of failures and with the work that they waste`() {
    #expect(delays(.other, took: .zero).prefix(3) == [.zero, .milliseconds(100), .milliseconds(200)])
    #expect(delays(.other, took: .zero).last == .seconds(5))
    #expect(delays(.other, took: .seconds(20)).last == .seconds(200))
    #expect(delays(.other, took: .seconds(9_000)).last == .seconds(300))
    #expect(Set(delays(.noSpace, took: .milliseconds(3))) == [.seconds(5)])
  }

  @Test func `a shortage is reported until the sender succeeds or stops trying`() {
    var schedule = RetrySchedule()
    schedule.ended(TransferFailure(.noSpace, "full"), took: .zero, now: now)
    #expect(
      schedule.shortage(now: now + .seconds(9)) == "full" && schedule.shortage(now: now + .seconds(10)) == nil)
    schedule.ended(nil, took: .zero, now: now)
    #expect(schedule.shortage(now: now) == nil && schedule.remainingDelay(now: now) == .zero)
  }

  @Test(arguments: [TransferFailure.Kind.noSpace, .stalled])
  func `a new link ends the backoff, but not the pause after a shortage`(kind: TransferFailure.Kind) {
    var schedule = RetrySchedule()
    for _ in 0..<5 { schedule.ended(TransferFailure(kind, ""), took: .seconds(60), now: now) }
    schedule.reconnected(now: now)
    #expect(schedule.remainingDelay(now: now) == (kind == .noSpace ? .seconds(5) : .zero))
  }

  @Test func `only an accepted transfer resumes, after a fault of the network, for a limited time`() {
    var position = Resumption(of: "a test", log: .silent)
    func retries(_ kind: TransferFailure.Kind, at second: Int64) -> Bool {
      position.retries(after: TransferFailure(kind, ""), now: now + .seconds(second))
    }
    #expect(!retries(.interrupted, at: 0))
    position.advance()
    #expect(!retries(.noSpace, at: 0))
    #expect([0, 59, 60].map { retries(.stalled, at: $0) } == [true, true, false])
    #expect(position.stallTime == .seconds(30))
    position.advance()
    #expect(retries(.interrupted, at: 61))
  }
}
