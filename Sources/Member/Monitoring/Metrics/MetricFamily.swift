import EtcdBase
import EtcdTelemetry
import EtcdTracing

// The way of a member's metrics:
//
//   counted      in `Metrics`, `PeerMetrics` and `V2Metrics`, by the code that they are about
//   collected    in `MetricsSnapshot`, when `/metrics` is requested
//   named        in the tables of `MetricFamilies+….swift`: name, kind, help, value
//
// To add one: count it, or read it where it lives, add a field to the snapshot if there is none yet, and add a row to a table.
// Names, kinds, labels, helps and buckets that etcd has are etcd's to the letter: dashboards and alerts depend on them.

/// One metric of `/metrics`: its name, kind and help, and how its samples are printed from a snapshot.
package struct MetricFamily: Sendable {
  let name: StaticString
  let kind: MetricKind
  let help: StaticString
  private let write: @Sendable (MetricsSnapshot, inout MetricsText) -> Void

  static let all: [MetricFamily] =
    serverFamilies + diskFamilies + scrubFamilies + storeFamilies + watchAndLeaseFamilies + networkFamilies
    + callFamilies + phaseFamilies + [stallFamily]
    + reloadFamilies + processFamilies

  /// The body of `/metrics`.
  package static func page(of snapshot: MetricsSnapshot) -> Bytes { page(of: snapshot, all) }

  static func page(of snapshot: MetricsSnapshot, _ families: [MetricFamily]) -> Bytes {
    var page = MetricsText(capacity: Limits.Page.metricsBytes)
    for family in families {
      page.begin(family.name, family.kind, family.help)
      family.write(snapshot, &page)
    }
    snapshot.counters.spans?.appendMetrics(to: &page)
    return page.bytes
  }

  // MARK: Rows

  static func counter(
    _ name: StaticString, _ help: StaticString, _ value: @escaping @Sendable (MetricsSnapshot) -> UInt64
  ) -> MetricFamily {
    MetricFamily(name: name, kind: .counter, help: help) { $1.sample(value($0)) }
  }

  static func gauge(
    _ name: StaticString, _ help: StaticString,
    _ value: @escaping @Sendable (MetricsSnapshot) -> some GaugeValue
  ) -> MetricFamily {
    MetricFamily(name: name, kind: .gauge, help: help) { $1.sample(value($0).sample) }
  }

  /// The value 1 with labels that hold the information. No sample while `labels` is nil.
  static func label(
    _ name: StaticString, _ help: StaticString, _ labels: @escaping @Sendable (MetricsSnapshot) -> String?
  ) -> MetricFamily {
    MetricFamily(name: name, kind: .gauge, help: help) { snapshot, page in
      if let labels = labels(snapshot) { page.sample(labels, 1 as UInt64) }
    }
  }

  static func histogram(
    _ name: StaticString, _ help: StaticString, _ value: @escaping @Sendable (MetricsSnapshot) -> Histogram
  ) -> MetricFamily {
    MetricFamily(name: name, kind: .histogram, help: help) { $1.samples(value($0)) }
  }

  /// Any number of samples with labels. As Go's vectors, it has none before the first event.
  static func vector(
    _ kind: MetricKind, _ name: StaticString, _ help: StaticString,
    _ write: @escaping @Sendable (MetricsSnapshot, inout MetricsText) -> Void
  ) -> MetricFamily {
    MetricFamily(name: name, kind: kind, help: help, write: write)
  }
}

/// A value that a gauge can show.
protocol GaugeValue: Sendable { var sample: Double { get } }

extension BinaryInteger { var sample: Double { Double(self) } }
extension Int: GaugeValue {}
extension Int64: GaugeValue {}
extension UInt64: GaugeValue {}
extension Double: GaugeValue { var sample: Double { self } }
extension Bool: GaugeValue { var sample: Double { self ? 1 : 0 } }
