import EtcdBase
import EtcdTelemetry
import Testing

@testable import EtcdMonitoring

@Suite struct RecentSyncsTests {
  @Test func `a slow sync is remembered for five to ten minutes`() {
    let start = Instant(nanoseconds: 0)
    var all = TimeCounts()
    var recent = RecentSyncs(now: start)
    #expect(recent.percentile(0.99, of: all) == nil)
    all.add(.seconds(1))
    for minute: Int64 in 1...12 {
      recent.tick(all, now: start + .seconds(60 * minute))
      let isKnown = recent.percentile(0.99, of: all) != nil
      #expect(isKnown == (minute < 10), "after \(minute) minutes")
    }
  }
}
