import EtcdTelemetry

/// Counters of the v2 API, for `/metrics`.
package struct V2Metrics {
  /// By method: `GET`, `QGET`, `PUT` and so on.
  package var requests: [String: V2RequestMetrics] = [:]
  /// Watches that were requested.
  package var watches: UInt64 = 0
  package init() {}

  package var sortedRequests: [(key: String, value: V2RequestMetrics)] {
    requests.sorted { $0.key < $1.key }
  }
}

package struct V2RequestMetrics {
  package var received: UInt64 = 0
  /// By HTTP status.
  package var failed: [Int: UInt64] = [:]
  package var durations = Histogram(.v2Requests)
  package init() {}
}

extension Buckets {
  /// As etcd 3.4: v2http/metrics.go.
  static let v2Requests = Buckets(start: 0.0005, factor: 2, count: 13)
}
