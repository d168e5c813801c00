import EtcdBase
import Testing

@testable import EtcdUpstream

@Suite final class OutageVerdictTests {
  private var verdict: OutageVerdict = OutageVerdict()
  private var now: Instant = Instant(nanoseconds: 0) + .seconds(100)

  /// Lets time pass, with the reviews that the monitor would make.
  private func isOn(after milliseconds: Int64, isUnreachable: Bool = false) -> Bool {
    for _ in 0..<milliseconds / 100 {
      now = now + .milliseconds(100)
      verdict.review(isUnreachable: isUnreachable, at: now)
    }
    return verdict.isOn
  }

  @Test func `an outage begins three seconds after the first unanswered question, not after the last answer`() {
    verdict.answered(at: now)
    #expect(!isOn(after: 60_000))
    verdict.asked(at: now, now: now)
    #expect(!isOn(after: 2_000))
    verdict.asked(at: now, now: now)
    #expect(!isOn(after: 900))
    #expect(isOn(after: 100))
  }

  @Test func `an answer ends the outage, and the next one takes three seconds again`() {
    verdict.asked(at: now, now: now)
    #expect(isOn(after: 5_000))
    verdict.answered(at: now)
    #expect(!verdict.isOn)
    verdict.asked(at: now, now: now)
    #expect(!isOn(after: 2_900))
  }

  @Test func `a late question counts from when it was sent, but not from before the last answer`() {
    verdict.answered(at: now - .seconds(1))
    verdict.asked(at: now - .seconds(10), now: now)
    #expect(!isOn(after: 1_900))
    #expect(isOn(after: 100))
  }

  @Test func `when every endpoint refuses connections, the time counts from the last answer`() {
    verdict.answered(at: now - .seconds(2))
    verdict.asked(at: now, now: now)
    #expect(!isOn(after: 900, isUnreachable: true))
    #expect(isOn(after: 100, isUnreachable: true))
    #expect(isOn(after: 100), "a connection is no answer")
  }

  @Test(arguments: [true, false])
  func `a proxy that starts in an outage knows it at once if connections are refused`(isUnreachable: Bool) {
    verdict.asked(at: now, now: now)
    #expect(isOn(after: 100, isUnreachable: isUnreachable) == isUnreachable)
  }

  @Test func `the time for which the proxy itself was paused does not count`() {
    verdict.asked(at: now, now: now)
    now = now + .seconds(10)
    #expect(!isOn(after: 3_000))
    #expect(isOn(after: 100))
  }
}
