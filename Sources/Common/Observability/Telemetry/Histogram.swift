import EtcdBase

/// The upper bounds of a histogram's buckets, with their labels. Several histograms may share one object.
package final class Buckets: Sendable {
  package let bounds: [Double]
  /// The bounds as the end of a sample's labels: `le="0.001"} `. The last one is infinity.
  package let labels: [Bytes]

  /// From 1 ms to 8 s, as etcd uses for fsyncs and requests.
  package static let latency: Buckets = Buckets(start: 0.001, factor: 2, count: 14)

  package init(_ bounds: [Double]) {
    self.bounds = bounds
    labels = (bounds.map(GoNumber.text) + ["+Inf"]).map { "le=\"\($0)\"} ".bytes }
  }

  /// Bounds `start`, `start * factor`, ... (`count` of them).
  package convenience init(start: Double, factor: Double, count: Int) {
    self.init(Array(sequence(first: start) { $0 * factor }.prefix(count)))
  }
}

/// A Prometheus histogram. `counts` holds each bucket by itself; the cumulative form is made when printing.
package struct Histogram {
  package let buckets: Buckets
  package private(set) var counts: [UInt64]
  package private(set) var sum = 0.0
  package private(set) var count: UInt64 = 0

  package init(_ buckets: Buckets) {
    self.buckets = buckets
    counts = Array(repeating: 0, count: buckets.bounds.count)
  }

  package mutating func observe(_ value: Double, times: UInt64 = 1) {
    sum += value * Double(times)
    count += times
    if let place = buckets.bounds.firstIndex(where: { value <= $0 }) { counts[place] += times }
  }

  package mutating func observe(_ span: TimeSpan) { observe(span.seconds) }
}
