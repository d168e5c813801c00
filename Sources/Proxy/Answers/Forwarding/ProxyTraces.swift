import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPolicy
import EtcdTracing
import EtcdWire

/// The spans of the calls on one thread of a proxy.
///
/// A span lasts as long as its exchange, like a line of the access log. It therefore covers decoded calls, calls that pass as bytes and
/// refusals alike.
package final class ProxyTraces {
  /// The answerer of a call that waits for a member, or that the client has given up.
  static let nobody: String = "none"

  private let tracer: Tracer
  private let loop: EventLoop
  /// Bounded by the open exchanges.
  private var open: [ObjectIdentifier: CallTrace] = [:]

  package init(_ tracer: Tracer, _ loop: EventLoop) {
    self.tracer = tracer
    self.loop = loop
  }

  /// Nil unless the request is a sampled call.
  package subscript(exchange: Exchange) -> CallTrace? { open[ObjectIdentifier(exchange)] }

  /// A request that was held begins a second time, and keeps its span.
  package func begin(_ exchange: Exchange) {
    guard self[exchange] == nil, let trace = sample(exchange, needsParent: false) else { return }
    open[ObjectIdentifier(exchange)] = trace
  }

  package func end(_ exchange: Exchange) {
    // A request above the limits of its client has never begun.
    guard
      let trace = open.removeValue(forKey: ObjectIdentifier(exchange)) ?? sample(exchange, needsParent: true)
    else { return }
    let code = trace.error?.code ?? code(of: exchange)
    let isRefused = code.map { $0 != .ok } ?? (exchange.status >= 400)
    trace.span.set(
      "etcd.proxy.answered_by",
      trace.answerer ?? (code == .cancelled ? Self.nobody : isRefused ? "refusal" : "proxy"))
    if !exchange.isGRPC, exchange.status > 0 { trace.span.set("http.response.status_code", exchange.status) }
    if exchange.status >= 500 { trace.span.failure = "" }
    trace.end(code)
  }

  private func sample(_ exchange: Exchange, needsParent: Bool) -> CallTrace? {
    tracer.begin(exchange, exchange.calledMethod, on: loop, needsParent: needsParent)
  }

  /// Nil if the status is inside a body or a WebSocket message.
  private func code(of exchange: Exchange) -> StatusCode? {
    guard exchange.didFinish else { return exchange.status == 101 ? nil : .cancelled }
    if exchange.isGRPC {
      return exchange.grpcStatus.map { StatusCode(rawValue: UInt32(clamping: $0)) } ?? .unknown
    }
    return exchange.status == 200 && exchange.calledMethod?.kind == .unary ? .ok : nil
  }
}
