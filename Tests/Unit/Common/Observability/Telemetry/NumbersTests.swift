import EtcdBase
import Testing

@testable import EtcdTelemetry
@testable import EtcdTransport

@Suite struct NumbersTests {
  @Test func `a histogram counts each value once and prints sums from below`() {
    var histogram = Histogram(Buckets(start: 0.001, factor: 2, count: 3))
    for value in [0.0005, 0.001, 0.0015, 0.003, 9] { histogram.observe(value) }
    var text = MetricsText()
    text.begin("m", .histogram, "Help.")
    text.samples(histogram)
    #expect(
      String(utf8: text.bytes) == """
        # HELP m Help.
        # TYPE m histogram
        m_bucket{le="0.001"} 2
        m_bucket{le="0.002"} 3
        m_bucket{le="0.004"} 4
        m_bucket{le="+Inf"} 5
        m_sum 9.006
        m_count 5

        """)
  }
}
