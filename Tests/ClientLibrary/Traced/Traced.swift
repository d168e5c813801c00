// Makes calls inside a span, and prints each finished span as a line of JSON, for Tests/Conformance/clients/swift_traces.py.
//
//   traced ENDPOINT PASSWORD VALUE
import EtcdClient
import Foundation
import InMemoryTracing
import Tracing

@main struct Traced {
  /// Writes the header that an OpenTelemetry tracer would.
  struct W3CPropagator: Instrument {
    func inject<Carrier, Inject: Injector>(
      _ context: ServiceContext, into carrier: inout Carrier, using injector: Inject
    )
    where Inject.Carrier == Carrier {
      guard let span = context.inMemorySpanContext else { return }
      injector.inject("00-\(span.traceID)-\(span.spanID)-01", forKey: "traceparent", into: &carrier)
    }

    func extract<Carrier, Extract: Extractor>(
      _ carrier: Carrier, into context: inout ServiceContext, using extractor: Extract
    )
    where Extract.Carrier == Carrier {}
  }

  static func main() async throws {
    let arguments = CommandLine.arguments
    guard arguments.count == 4 else {
      print("usage: traced ENDPOINT PASSWORD VALUE")
      exit(2)
    }
    let tracer = InMemoryTracer(
      idGenerator: .init(nextTraceID: { randomID() + randomID() }, nextSpanID: { randomID() }))
    InstrumentationSystem.bootstrap(MultiplexInstrument([tracer, W3CPropagator()]))
    let etcd = try Etcd(
      endpoints: .urls([arguments[1]]), credentials: .init(user: "root", password: arguments[2]))
    try await makeCalls(etcd, value: arguments[3])
    await etcd.close()
    for span in tracer.finishedSpans { try report(span) }
  }

  private static func makeCalls(_ etcd: Etcd, value: String) async throws {
    try await withSpan("application") { _ in
      _ = try await etcd.put("traced", value)
      _ = try? await etcd.put("too large", String(repeating: "v", count: 1_600_000))
      // The test ends the input when the session has been renewed.
      try await etcd.withSession(ttl: .seconds(9)) { _ in _ = readLine() }
    }
    _ = try await etcd.get("untraced")
  }

  private static func randomID() -> String { String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16) }

  private static func report(_ span: FinishedInMemorySpan) throws {
    var fields: [String: String] = [
      "name": span.operationName, "trace": span.traceID, "id": span.spanID, "parent": span.parentSpanID ?? "",
      "start": "\(span.startInstant.nanosecondsSinceEpoch)", "end": "\(span.endInstant.nanosecondsSinceEpoch)",
      "kind": "\(span.kind)", "errors": "\(span.errors)",
    ]
    // swift-format-ignore: ReplaceForEachWithForLoop
    span.attributes.forEach { fields[$0] = "\($1)" }
    print(String(decoding: try JSONEncoder().encode(fields), as: UTF8.self))
  }
}
