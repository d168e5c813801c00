import EtcdBase
import EtcdV2Tree

/// Recent appends, for their rate. As etcd 3.4: api/v2stats/queue.go.
package struct RateQueue {
  private var items: [(at: Instant, bytes: Int)] = []
  /// Place of the oldest item once the ring is full.
  private var oldest = 0
  private var bytes = 0

  mutating func add(_ count: Int, at now: Instant) {
    if items.count < Limits.V2.statisticsSamples {
      items.append((now, count))
    } else {
      bytes -= items[oldest].bytes
      items[oldest] = (now, count)
      oldest = (oldest + 1) % Limits.V2.statisticsSamples
    }
    bytes += count
  }

  /// Appends and bytes per second; zero after a second without any.
  package mutating func rates(now: Instant) -> (appends: Double, bytes: Double) {
    guard !items.isEmpty else { return (0, 0) }
    let last = items[(oldest + items.count - 1) % items.count].at
    guard now - last <= .seconds(1) else {
      self = RateQueue()
      return (0, 0)
    }
    let seconds = (last - items[oldest].at).seconds
    guard seconds > 0 else { return (0, 0) }
    return (Double(items.count) / seconds, Double(bytes) / seconds)
  }
}
