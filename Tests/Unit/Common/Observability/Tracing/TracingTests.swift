import EtcdBase
import EtcdHTTP
import EtcdMemoryNetwork
import Testing

@testable import EtcdTracing

private let trace: String = "0123456789abcdef00000000000000aa"
private let parent: String = "00000000000000bb"

@Suite struct TracingTests {
  @Test(arguments: ["00", "01"])
  func `a context is printed as it was parsed`(flags: String) {
    let text = "00-\(trace)-\(parent)-\(flags)"
    #expect(TraceContext(["traceparent": text])?.traceparent == text)
  }

  @Test func `a later version of the context may have more fields and flags`() {
    #expect(TraceContext(["traceparent": "01-\(trace)-\(parent)-03-more"])?.isSampled == true)
  }

  @Test(
    arguments: [
      "", "00-\(trace)-\(parent)", "00-\(trace)-\(parent)-01-", "ff-\(trace)-\(parent)-01",
      "01-\(trace)-\(parent)-011",
      "00-\(trace.uppercased())-\(parent)-01", "00-\(trace)-0000000000000000-01", "00-\(trace)_\(parent)-01",
      "00-00000000000000000000000000000000-\(parent)-01", "00-\(trace)-\(parent)-0g",
    ] as [String])
  func `an invalid context is ignored`(text: String) { #expect(TraceContext(["traceparent": text]) == nil) }

  @Test func `a batch counts against the queue until its export has ended`() throws {
    let (queue, span) = (SpanQueue(), Bytes(repeating: 0, count: 1024))
    for _ in 0..<Limits.Tracing.queuedBytes / span.count { queue.add(span) }
    let batch = try #require(queue.take(onlyFull: true))
    #expect(batch.spans.count == Limits.Tracing.batchBytes)
    queue.add(span)
    #expect(queue.counts.overflowed == 1)
    queue.finish(batch, lost: .max)
    queue.add(span)
    #expect(queue.counts.overflowed == 1)
    #expect(queue.counts.failed == UInt64(batch.count))
  }

  @Test func `a stream keeps a bounded number of spans, and matches later replies with their requests`() throws
  {
    let queue = SpanQueue()
    let origin = TraceSpan.Origin(tracer: Tracer(queue, samplesPerMillion: 0), state: "", wallOffset: 0)
    let context = TraceContext(traceHigh: 1, traceLow: 1, spanID: 1, isSampled: true)
    let call = CallTrace(
      TraceSpan("call", .server, parent: context, origin, at: Instant(nanoseconds: 0)), authority: [])
    let limit = Limits.Tracing.openOperations
    for _ in 0...limit { _ = call.beginOperation("early") }
    for _ in 0..<limit { call.endOperation() }
    _ = call.beginOperation("late")
    call.endOperation()
    #expect(queue.take(onlyFull: false)?.count == limit)
    call.endOperation()
    #expect(queue.take(onlyFull: false)?.count == 1)
  }

  @Test func `a collector that fails intermittently causes one warning a minute`() {
    let kept = KeptLines(.zap)
    var warnings = ExportWarnings(address: "collector.test:4317", log: Log(kept, package: ""))
    for second: Int64 in 0..<120 {
      let now = Instant(nanoseconds: 0) + .seconds(second)
      warnings.failed("refused", at: now)
      warnings.exported(rejected: 0, overflowed: 0, at: now)
    }
    // Two warnings, each followed by the recovery.
    #expect(kept.take().count == 4)
  }
}
