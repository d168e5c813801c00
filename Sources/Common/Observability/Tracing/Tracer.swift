import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import EtcdWire

/// Samples the calls of one event loop, and begins their spans.
package final class Tracer {
  package let queue: SpanQueue
  private let samplesPerMillion: Int
  private var random: SeededRandom

  package init(_ queue: SpanQueue, samplesPerMillion: Int) {
    (self.queue, self.samplesPerMillion) = (queue, samplesPerMillion)
    // Not the program's seed: IDs are published, and would reveal it.
    random = SeededRandom(seed: secureRandomBytes(8).reduce(0) { $0 << 8 | UInt64($1) })
  }

  /// Nil if the call is not sampled. The caller's decision outranks the rate. As etcd 3.7: embed/config_tracing.go.
  ///
  /// - Parameter method: evaluated only for a sampled request; nil if that is no call.
  package func begin(
    _ exchange: Exchange, _ method: @autoclosure () -> EtcdWire.Method?, on loop: EventLoop,
    needsParent: Bool = false
  ) -> CallTrace? {
    let parent = TraceContext(exchange.headers)
    guard parent?.isSampled ?? (!needsParent && random.below(1_000_000) < samplesPerMillion),
      let method = method()
    else { return nil }
    let state =
      parent == nil ? "" : exchange.headers["tracestate"] ?? exchange.headers["grpc-metadata-tracestate"] ?? ""
    let origin = TraceSpan.Origin(
      tracer: self, state: state.utf8.count <= Limits.Tracing.stateBytes ? state : "",
      wallOffset: loop.wallNanoseconds &- loop.clock.nanoseconds)
    let span = TraceSpan(
      "\(method.service)/\(method.name)", .server,
      parent: parent ?? TraceContext(traceHigh: nextID(), traceLow: nextID(), spanID: 0, isSampled: true),
      origin, at: loop.clock)
    return CallTrace(span, authority: exchange.authority)
  }

  func nextID() -> UInt64 { max(1, random.next()) }
}
