import GRPCCore
import Tracing

/// The client span of one call with all its attempts. It has no keys, and no error messages, which may quote data.
struct CallSpan {
  private struct MetadataInjector: Injector {
    func inject(_ value: String, forKey key: String, into metadata: inout Metadata) {
      metadata.replaceOrAddString(value, forKey: key.lowercased())
    }
  }

  private let span: any Tracing.Span

  /// Nil if the task has no trace context. The library begins no traces, because its background calls would flood the collector.
  init?(_ method: MethodDescriptor) {
    guard let parent = ServiceContext.current else { return nil }
    span = InstrumentationSystem.tracer.startSpan(method.fullyQualifiedMethod, context: parent, ofKind: .client)
    span.attributes["rpc.system.name"] = "grpc"
    span.attributes["rpc.method"] = method.fullyQualifiedMethod
  }

  /// The tasks of the call's attempts inherit the span as a task-local value, on whichever thread they run.
  func run<Value>(_ work: () async throws -> Value) async throws -> Value {
    defer { span.end() }
    do { return try await ServiceContext.$current.withValue(span.context, operation: work) } catch {
      // Cancellation is the normal end of a watch.
      if let code = (error as? EtcdError)?.code {
        span.attributes["error.type"] = code.description
        span.setStatus(SpanStatus(code: .error))
      }
      throw error
    }
  }

  static func injectCurrent(into metadata: inout Metadata) {
    guard let context = ServiceContext.current else { return }
    InstrumentationSystem.instrument.inject(context, into: &metadata, using: MetadataInjector())
  }
}

/// For periodic work, which would otherwise add spans indefinitely to the trace in which it was started.
func untraced(_ work: () async throws -> Void) async throws {
  try await ServiceContext.$current.withValue(nil, operation: work)
}
