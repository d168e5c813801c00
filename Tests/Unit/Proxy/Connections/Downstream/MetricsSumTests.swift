import EtcdBase
import Testing

@testable import EtcdDownstream

@Suite struct MetricsSumTests {
  @Test func `counts of all threads are added, those of the process are not`() {
    let head = "# HELP a_total Some.\n# TYPE a_total counter\n"
    let process = "# HELP process_open_fds Open.\n# TYPE process_open_fds gauge\nprocess_open_fds 12\n"
    let first = head + "a_total{code=\"200\"} 3\na_total{code=\"404\"} 1\n" + process
    let second = head + "a_total{code=\"200\"} 4\na_total{code=\"500\"} 0.5\n" + process
    #expect(
      String(utf8: MetricsSum.of([first.bytes, second.bytes]))
        == head + "a_total{code=\"200\"} 7\na_total{code=\"404\"} 1\na_total{code=\"500\"} 0.5\n" + process)
  }
}
