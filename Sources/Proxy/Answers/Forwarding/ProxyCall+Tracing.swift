import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdTracing

extension ProxyCall {
  /// Sets an attribute of the call's span, before its reply. The text is evaluated only if the call is sampled, and must not be a value or a
  /// credential.
  package func annotate(_ name: String, _ text: @autoclosure () -> String) {
    server.trace?.span.set(name, text())
  }

  /// The same for a duration, which is exported in seconds.
  package func annotate(_ name: String, time: @autoclosure () -> TimeSpan) {
    server.trace?.span.set(name, time())
  }

  /// Continues the client's trace in a call that the proxy makes on its behalf.
  package func addTraceContext(to fields: inout HeaderList) {
    fields.append(exchange.headers, where: TraceContext.isField)
    server.trace?.span.inject(into: &fields, isGRPC: true)
  }
}
