import EtcdBase
import EtcdEvent
import EtcdHTTP

/// One timed step of a sampled call. It is exported when it ends, and later changes have no effect.
package final class TraceSpan {
  /// OTLP's `SpanKind`.
  enum Kind: UInt64 {
    case step = 1
    case server = 2
  }

  enum Value {
    case text(String)
    case flag(Bool)
    case integer(Int64)
    case real(Double)
  }

  /// What the spans of one call share.
  struct Origin {
    let tracer: Tracer
    let state: String
    /// Unix time minus the monotonic clock, in nanoseconds. It is read once, so that a jump of the clock distorts no duration.
    let wallOffset: Int64
  }

  let name: String
  let kind: Kind
  let context: TraceContext
  /// 0 at the root of a trace.
  let parentID: UInt64
  let origin: Origin
  let start: Instant
  private(set) var attributes: [(name: String, value: Value)] = []
  private(set) var events: [(name: String, time: Instant)] = []
  /// Marks the span as failed, with this description.
  package var failure: String?
  private var hasEnded: Bool = false

  init(_ name: String, _ kind: Kind, parent: TraceContext, _ origin: Origin, at start: Instant) {
    (self.name, self.kind, self.origin, self.start) = (name, kind, origin, start)
    parentID = parent.spanID
    context = TraceContext(
      traceHigh: parent.traceHigh, traceLow: parent.traceLow, spanID: origin.tracer.nextID(), isSampled: true)
  }

  package func child(_ name: String, at start: Instant = EventLoop.clock) -> TraceSpan {
    TraceSpan(name, .step, parent: context, origin, at: start)
  }

  package func end(at end: Instant = EventLoop.clock) {
    guard !exchange(&hasEnded, with: true) else { return }
    origin.tracer.queue.add(OTLP.encode(self, end: max(start, end)))
  }

  package func addEvent(_ name: String) {
    if events.count < Limits.Tracing.events { events.append((name, EventLoop.clock)) }
  }

  /// Makes this span the parent of a forwarded request.
  package func inject(into fields: inout HeaderList, isGRPC: Bool) {
    for prefix in ["", "grpc-metadata-"] {
      fields.remove(prefix + "traceparent")
      if parentID == 0 { fields.remove(prefix + "tracestate") }
    }
    // Go's JSON gateway passes on only the fields with this prefix.
    fields.add(isGRPC ? "traceparent" : "grpc-metadata-traceparent", context.traceparent)
  }

  // MARK: Attributes

  /// Invalid UTF-8 is replaced, because a collector would reject the whole batch.
  package func set(_ name: String, bytes: some Collection<UInt8>) {
    store(name, .text(String(utf8: bytes.prefix(Limits.Tracing.textBytes))))
  }
  package func set(_ name: String, _ text: String) { set(name, bytes: text.utf8) }
  package func set(_ name: String, _ flag: Bool) { store(name, .flag(flag)) }
  package func set(_ name: String, _ number: some BinaryInteger) {
    store(name, .integer(Int64(clamping: number)))
  }
  /// Exported in seconds.
  package func set(_ name: String, _ time: TimeSpan) { store(name, .real(time.seconds)) }

  private func store(_ name: String, _ value: Value) {
    attributes.removeAll { $0.name == name }
    attributes.append((name, value))
  }
}
