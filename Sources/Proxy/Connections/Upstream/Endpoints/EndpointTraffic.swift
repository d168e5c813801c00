import EtcdBase
import Synchronization

/// The recent requests of all threads of a proxy, by endpoint.
///
/// A request only increments a counter of its own thread. Each thread publishes its counters here on its tick.
package final class EndpointTraffic: Sendable {
  struct Sample: Sendable {
    let endpoint: MemberEndpoint
    let requests: UInt64
    let readTime: TimeSpan?
    let probeTime: TimeSpan?
    let isLate: Bool
  }

  private let byThread: Mutex<ObjectTable<[Sample]>> = Mutex(ObjectTable())

  package func publish(_ members: UpstreamMembers) {
    let samples: [Sample] = members.pools.map { pool in
      Sample(
        endpoint: pool.endpoint, requests: pool.pace.requests.total, readTime: pool.pace.reads.mean,
        probeTime: pool.pace.challenges.mean, isLate: members.table.lateness(of: pool.id) > .none)
    }
    let thread = ObjectIdentifier(members)
    byThread.withLock { $0[thread] = samples }
  }

  /// The latency is that of reads on the thread with the most requests, or else that of probes.
  package func summary(of endpoint: MemberEndpoint) -> (requests: UInt64, latency: TimeSpan?, isLate: Bool) {
    let samples: [Sample] = byThread.withLock { $0.values.joined().filter { $0.endpoint.isSame(as: endpoint) } }
    let busiest: Sample? = samples.filter { $0.requests > 0 && $0.readTime != nil }.max {
      $0.requests < $1.requests
    }
    return (
      samples.reduce(0) { $0 + $1.requests }, busiest?.readTime ?? samples.compactMap(\.probeTime).min(),
      samples.contains(where: \.isLate)
    )
  }
}

/// Counts the events of the current and the previous minute, so that a failover soon shows in the shares of the endpoints.
struct RecentCount {
  private var current: UInt64 = 0
  private var previous: UInt64 = 0
  private var minute: Int64?

  var total: UInt64 { current + previous }

  mutating func increment() { current &+= 1 }

  /// All endpoints and threads begin a minute together, which keeps their counts comparable.
  mutating func advance(to now: Instant) {
    let present: Int64 = now.nanoseconds / TimeSpan.seconds(60).nanoseconds
    if let minute, minute != present { previous = exchange(&current, with: 0) }
    minute = present
  }
}
