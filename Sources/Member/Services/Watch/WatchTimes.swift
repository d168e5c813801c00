import EtcdBase
import EtcdTelemetry

/// How long it takes to encode the responses of watches. As etcd 3.7: api/v3rpc/metrics.go.
package struct WatchTimes {
  /// Of each response with events.
  package private(set) var responses: Histogram = Histogram(.latency)
  /// The same, divided by its events.
  package private(set) var events: Histogram = Histogram(.latency)
  /// Of each response without events.
  package private(set) var progress: Histogram = Histogram(.latency)
  /// Of each response to a request for a new watcher.
  package internal(set) var creations: Histogram = Histogram(.latency)

  package init() {}

  /// Times all responses of a turn together, and counts each with their mean. Reading the clock costs as much as a small response.
  mutating func observe(_ took: TimeSpan, responses count: Int, empty: Int, events eventCount: Int) {
    guard count > 0 else { return }
    let mean: Double = took.seconds / Double(count)
    progress.observe(mean, times: UInt64(empty))
    guard eventCount > 0 else { return }
    responses.observe(mean, times: UInt64(count - empty))
    events.observe(mean * Double(count - empty) / Double(eventCount), times: UInt64(count - empty))
  }
}
