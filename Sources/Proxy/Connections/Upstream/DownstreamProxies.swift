import EtcdBase
import EtcdHTTP

/// The proxies whose connections lead here, by their marks.
///
/// A proxy sends these marks along when it checks a connection of its own. So a loop over several proxies shows, such as two that name
/// each other as endpoints.
struct DownstreamProxies {
  /// Values of `Via`, and when they were last received.
  private var marks: [String: Instant] = [:]

  /// The headers are those of another proxy's check. A full table forgets the mark that it has not received for longest.
  mutating func note(_ headers: HeaderList, now: Instant) {
    for mark in headers.values("via").prefix(Limits.GRPCProxy.downstreamProxies) { marks[mark] = now }
    while let oldest = marks.min(by: { $0.value < $1.value }),
      marks.count > Limits.GRPCProxy.downstreamProxies
        || now - oldest.value >= Limits.GRPCProxy.downstreamProxyTime
    {
      marks[oldest.key] = nil
    }
  }

  /// A reply with these headers comes from one of them: it has refused a check with its own mark.
  func isIn(_ headers: HeaderList) -> Bool { headers.values("via").contains { marks[$0] != nil } }

  func add(to headers: inout HeaderList) {
    for mark in marks.keys.sorted() { headers.add("via", mark) }
  }
}
