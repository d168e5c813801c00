import EtcdBase

extension Limits {
  /// The export of spans, which must neither delay requests nor fill the memory.
  package enum Tracing {
    /// Encoded spans that wait for the collector: those of about 5,000 writes. Further spans are dropped and counted.
    package static var queuedBytes: Int { 4 * 1024 * 1024 }
    /// The spans of one export. Collectors accept 4 MiB by default.
    package static var batchBytes: Int { 256 * 1024 }
    /// A batch that is not full waits this long, so that a quiet process makes few exports.
    static var batchTime: TimeSpan { .milliseconds(500) }
    /// The default of OpenTelemetry's own exporters.
    static var exportTimeout: TimeSpan { .seconds(10) }
    /// The longest backoff, and so the longest time until a collector that is back receives spans.
    static var retryTime: TimeSpan { .seconds(5) }
    /// A collector that fails intermittently causes at most one warning in this time.
    static var warningInterval: TimeSpan { .seconds(60) }
    /// At its end the program waits this long for the last exports.
    static var closeTime: TimeSpan { .seconds(1) }
    /// A collector's response has only a count and a message.
    static var responseBytes: Int { 64 * 1024 }
    /// Bytes kept of a text attribute. Clients choose keys, which may be as long as a request.
    static var textBytes: Int { 256 }
    /// The length of `tracestate` that the W3C asks every system to support. A longer one is forwarded, but not recorded.
    static var stateBytes: Int { 512 }
    /// Events of one span. A lock may repeat its proposal many times.
    static var events: Int { 16 }
    /// Unanswered requests of one stream that have a span. Further ones get none.
    package static var openOperations: Int { 32 }
  }
}
