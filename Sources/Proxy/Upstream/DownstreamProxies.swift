import EtcdBase
import EtcdHTTP

/// The proxies whose connections lead here, by their marks.
///
/// A proxy sends these marks along when it checks a connection of its own. So a loop over several proxies shows, such as two that name
/// each other as endpoints.
struct DownstreamProxies {
  /// Values of `Via`, and when they were last received.
  private var marks: [String: Instant] = [:]

  /// The headers are those of another proxy's check. Returns true if they name a proxy that was not known.
  mutating func note(_ headers: HeaderList, now: Instant) -> Bool {
    marks = marks.filter { now - $0.value < Limits.GRPCProxy.downstreamProxyTime }
    var isNew = false
    for mark in headers.values("via").prefix(Limits.GRPCProxy.downstreamProxies) {
      guard marks[mark] != nil || marks.count < Limits.GRPCProxy.downstreamProxies else { continue }
      isNew = marks.updateValue(now, forKey: mark) == nil || isNew
    }
    return isNew
  }

  /// A reply with these headers comes from one of them: it has refused a check with its own mark.
  func isIn(_ headers: HeaderList) -> Bool { headers.values("via").contains { marks[$0] != nil } }

  func add(to headers: inout HeaderList) {
    for mark in marks.keys.sorted() { headers.add("via", mark) }
  }
}
