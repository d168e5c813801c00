import EtcdBase
import EtcdTelemetry
import EtcdWire
import Testing

@testable import EtcdMonitoring
@testable import EtcdServices

@Suite struct ActivityLogTests {
  private let range = EtcdWire.Method.at("/etcdserverpb.KV/Range")?.id ?? 0
  private let put = EtcdWire.Method.at("/etcdserverpb.KV/Put")?.id ?? 0

  @Test func `a step holds what was counted since the one before`() {
    let metrics = Metrics()
    let log = ActivityLog(metrics, now: Instant(nanoseconds: 0))
    metrics.calls.lines[range].started = 30
    metrics.calls.lines[put].started = 20
    metrics.calls.times.add(.milliseconds(4))
    metrics.syncTimes.add(.milliseconds(2))
    log.tick(now: Instant(nanoseconds: 0) + .seconds(4))
    #expect(log.steps.isEmpty)
    log.tick(now: Instant(nanoseconds: 0) + .seconds(5))
    metrics.calls.lines[range].started = 31
    metrics.leaderChanges = 1
    log.tick(now: Instant(nanoseconds: 0) + .seconds(10))
    #expect(log.steps.map(\.reads) == [30, 1] && log.steps.map(\.writes) == [20, 0])
    #expect(log.steps.map(\.leaderChanges) == [0, 1])
    #expect((3_200...4_800).contains(log.steps[0].requestTail) && log.steps[1].requestTail == 0)
    #expect((1_600...2_400).contains(log.steps[0].syncMedian))
  }

  @Test func `a page gets only the steps that it does not have`() throws {
    let log = ActivityLog(Metrics(), now: Instant(nanoseconds: 0))
    for second in 1...60 { log.tick(now: Instant(nanoseconds: 0) + .seconds(Int64(second))) }
    let now = Instant(nanoseconds: 0) + .seconds(62)
    func reads(since: Int64) throws -> Int? {
      let json = try JSONValue(parsing: log.json(since: since, unixSeconds: 1_062, clock: now))
      #expect(json["end"]?.int64 == 1_060 && json["step"]?.int64 == 5)
      return json["reads"]?.array?.count
    }
    #expect(try reads(since: 0) == 12)
    #expect(try reads(since: 1_050) == 2)
    #expect(try reads(since: 1_060) == 0)
    #expect(try reads(since: .max) == 0)
  }

  @Test func `an hour is kept, and a member that stood still goes on`() {
    let log = ActivityLog(Metrics(), now: Instant(nanoseconds: 0))
    for step in 1...(Limits.Page.activitySteps + 5) {
      log.tick(now: Instant(nanoseconds: 0) + .seconds(Int64(step) * 5))
    }
    #expect(log.steps.count == Limits.Page.activitySteps)
    log.tick(now: Instant(nanoseconds: 0) + .seconds(1_000_000))
    log.tick(now: Instant(nanoseconds: 0) + .seconds(1_000_001))
    #expect(log.steps.count == Limits.Page.activitySteps)
  }
}
