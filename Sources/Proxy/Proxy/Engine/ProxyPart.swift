import EtcdBase
import EtcdHTTP
import EtcdTransport

/// A part of a proxy on the way of its clients' requests. It answers a request, or leaves it to the next part.
///
/// A part that cannot answer at once stores a `PendingRequest` in `exchange.userData`. That object then receives everything that
/// follows. The first part of the way receives all events, whichever part has the request.
class ProxyPart: ExchangeHandler {
  /// Gets the requests that this part leaves, and all that follows of them. nil at the end of the way.
  final var next: (any ExchangeHandler)?

  func requestBegan(_ exchange: Exchange) { next?.requestBegan(exchange) }

  /// Handles a request whose whole body was read by an earlier part.
  func requestBegan(_ exchange: Exchange, body: Bytes) {
    requestBegan(exchange)
    body.withUnsafeBytes { requestBody(exchange, $0) }
    requestEnded(exchange)
  }

  private func pendingRequest(of exchange: Exchange) -> PendingRequest? { exchange.userData as? PendingRequest }

  final func requestBody(_ exchange: Exchange, _ bytes: UnsafeRawBufferPointer) {
    if let request = pendingRequest(of: exchange) { return request.received(bytes) }
    if let next { return next.requestBody(exchange, bytes) }
    exchange.consumed(bytes.count)
  }

  final func requestEnded(_ exchange: Exchange) {
    if let request = pendingRequest(of: exchange) { return request.requestEnded() }
    next?.requestEnded(exchange)
  }

  final func requestCancelled(_ exchange: Exchange) {
    if let request = pendingRequest(of: exchange) { return request.cancel() }
    next?.requestCancelled(exchange)
  }

  final func exchangeDrained(_ exchange: Exchange) {
    if let request = pendingRequest(of: exchange) { return request.clientDrained() }
    next?.exchangeDrained(exchange)
  }

  final func awaitsBody(_ exchange: Exchange) -> Bool {
    pendingRequest(of: exchange)?.awaitsBody ?? next?.awaitsBody(exchange) ?? !exchange.isGRPC
  }

  final func requestStalled(_ exchange: Exchange) {
    if let request = pendingRequest(of: exchange) {
      request.cancel()
    } else if let next {
      return next.requestStalled(exchange)
    }
    exchange.isGRPC
      ? exchange.replyError(4, "etcdproxy: the request did not arrive in time") : exchange.respond(408)
  }

  final func waitsForEvents(_ exchange: Exchange) -> Bool { exchange.waitsForEvents }
}
