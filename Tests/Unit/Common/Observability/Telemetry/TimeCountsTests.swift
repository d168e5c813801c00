import EtcdBase
import EtcdTelemetry
import Testing

@Suite struct TimeCountsTests {
  @Test(arguments: [0, 1, 3, 7, 120, 999, 12_345, 2_000_000, 59_000_000])
  func `a time is told to a fifth`(microseconds: Int64) {
    var counts = TimeCounts()
    counts.add(.microseconds(microseconds))
    let told = Double(counts.percentile(0.5, since: TimeCounts()).nanoseconds) / 1_000
    let time = Double(max(1, microseconds))
    #expect(abs(told - time) <= max(1, time / 5), "\(microseconds) µs became \(told)")
  }

  @Test func `percentiles are those of the times since an earlier copy`() {
    var counts = TimeCounts()
    for _ in 0..<1_000 { counts.add(.seconds(1)) }
    let before = counts
    #expect(counts.percentile(0.99, since: before) == .zero)
    for milliseconds in 1...100 { counts.add(.milliseconds(Int64(milliseconds))) }
    #expect(counts.count(since: before) == 100)
    let median = counts.percentile(0.5, since: before).milliseconds
    let tail = counts.percentile(0.99, since: before).milliseconds
    #expect((40...60).contains(median), "\(median)")
    #expect((85...115).contains(tail), "\(tail)")
  }

  @Test func `no time is too long or too short`() {
    var counts = TimeCounts()
    for span in [TimeSpan(nanoseconds: .max), TimeSpan(nanoseconds: -5), .zero] { counts.add(span) }
    #expect(counts.count(since: TimeCounts()) == 3)
    #expect(counts.percentile(1, since: TimeCounts()) > .seconds(50))
  }
}
