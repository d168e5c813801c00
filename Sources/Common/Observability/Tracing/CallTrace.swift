import EtcdBase
import EtcdWire

/// The server span of a sampled call, and the spans of its requests that are not answered yet.
package final class CallTrace {
  package let span: TraceSpan
  /// Set before the error is sent, because that may end the span.
  package var error: RPCStatus?
  /// The source that has the call at a proxy; nil for the proxy itself.
  package var answerer: String?
  /// Ends the spans of work that the call still waits for.
  package var onEnd: (() -> Void)?
  /// Each with the number of its request in the stream.
  private var operations: [(number: Int, span: TraceSpan)] = []
  private var begunCount: Int = 0
  private var endedCount: Int = 0

  init(_ span: TraceSpan, authority: Bytes) {
    self.span = span
    span.set("rpc.system.name", "grpc")
    span.set("rpc.method", span.name)
    // Anything before an `@` would be a user and a password.
    let address = String(
      utf8: authority.lastIndex(of: UInt8(ascii: "@")).map { authority[($0 + 1)...] } ?? authority[...])
    let parts = splitHostPort(address)
    span.set("server.address", parts?.host ?? address)
    if let port = parts.flatMap({ UInt16($0.port) }) { span.set("server.port", port) }
  }

  /// The parent for the steps of the current request.
  package var innermost: TraceSpan { operations.last?.span ?? span }

  package func beginOperation(_ name: String) -> TraceSpan? {
    begunCount += 1
    guard operations.count < Limits.Tracing.openOperations else { return nil }
    operations.append((begunCount, span.child(name)))
    return innermost
  }

  /// Ends the oldest operation. Streams answer their requests in order.
  package func endOperation() {
    endedCount = min(endedCount + 1, begunCount)
    if operations.first?.number == endedCount { operations.removeFirst().span.end() }
  }

  /// - Parameter code: nil if a proxy has passed the reply on without reading it.
  package func end(_ code: StatusCode?) {
    onEnd.take()?()
    for operation in exchange(&operations, with: []) { operation.span.end() }
    if let code {
      let index = Int(code.rawValue)
      span.set(
        "rpc.response.status_code", index < Self.codeNames.count ? Self.codeNames[index] : "CODE(\(index))")
      // Only fixed texts: other errors may quote the request.
      let text = error.flatMap { RPCStatus.table.contains($0) ? $0.message : nil }
      if Self.serverFaults.contains(code) { span.failure = text ?? "" }
    }
    span.end()
  }

  /// By OpenTelemetry's conventions for gRPC, only these codes fail a server span.
  private static let serverFaults: [StatusCode] = [
    .unknown, .deadlineExceeded, .unimplemented, .internalError, .unavailable, .dataLoss,
  ]
  private static let codeNames: [String] = [
    "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
    "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
  ]
}
