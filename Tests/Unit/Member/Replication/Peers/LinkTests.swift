import EtcdBase
import EtcdDiagnosis
import EtcdStateMachine
import Testing

@testable import EtcdPeers

/// What a member learns about its links to the others.
@Suite struct LinkTests {
  @Test func `Round trips are smoothed`() {
    var times = LinkTimes()
    #expect(times.roundTrip == nil)
    times.replied(after: .milliseconds(8), theirs: nil, ours: 0)
    #expect(times.roundTrip == .milliseconds(8))
    times.replied(after: .milliseconds(16), theirs: nil, ours: 0)
    #expect(times.roundTrip == .milliseconds(9))
  }

  @Test func `The way back is no difference of clocks`() {
    var times = LinkTimes()
    times.replied(after: .milliseconds(400), theirs: 1_000_000_000, ours: 1_200_000_000)
    #expect(times.clockDifference == .zero)
    times.replied(after: .milliseconds(400), theirs: 0, ours: 3_600_000_000_000)
    #expect(times.clockDifference == .seconds(3_600) - .milliseconds(200))
    times.replied(after: .milliseconds(400), theirs: .min, ours: .max)
    #expect(times.clockDifference > Limits.Peer.clockDifference)
  }

  @Test func `A heartbeat is late after two intervals`() {
    func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }
    var watch = HeartbeatMonitor(interval: .milliseconds(100))
    #expect(watch.sent(to: 1, at: at(0)) == nil)
    #expect(watch.sent(to: 1, at: at(200)) == nil)
    #expect(watch.sent(to: 2, at: at(450)) == nil)
    #expect(watch.sent(to: 1, at: at(450)) == .milliseconds(50))
    watch.reset()
    #expect(watch.sent(to: 1, at: at(9_000)) == nil)
  }
}
