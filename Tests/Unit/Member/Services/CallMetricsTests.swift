import EtcdBase
import Testing

@testable import EtcdServices

@Suite struct CallMetricsTests {
  @Test func `the number of client versions in the metrics is bounded`() {
    let metrics = CallMetrics()
    for number in 0..<1000 { metrics.count("unary", version: "v\(number)").value += 1 }
    #expect(metrics.requestsByVersion.count <= Limits.Page.clientVersions + 1)
    #expect(metrics.requestsByVersion.values.reduce(0, +) == 1000)
  }
}
