// Tracing: OpenTelemetry spans of client calls, for members and proxies.
//
// Each event loop has a `Tracer`, which decides whether a call is sampled. A `TraceSpan` is encoded when it ends, and waits in the
// process's `SpanQueue`. The thread of the `SpanExporter` does all I/O, so that no request ever waits for the collector.
//
// Spans may contain keys. They must never contain values, passwords, tokens, baggage, or error texts that quote a request.
