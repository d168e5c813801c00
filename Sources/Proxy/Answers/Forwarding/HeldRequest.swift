import EtcdBase
import EtcdHTTP

/// A request that waits for a member's answer before its handler sees it. Its flow-control window stays closed, which bounds the body
/// that is held.
package final class HeldRequest: ExchangeHandler {
  /// Nil once the request has been canceled or resumed.
  private var exchange: Exchange?
  private let handler: any ExchangeHandler
  private var body: Bytes = []
  private var hasEnded: Bool = false

  /// Takes over the later events of the request.
  package init(_ exchange: Exchange, _ handler: any ExchangeHandler) {
    (self.exchange, self.handler) = (exchange, handler)
    (exchange.userData, exchange.requestOwner) = (self, .held)
  }

  /// Begins the request again.
  package func resume() {
    guard let exchange = exchange.take() else { return }
    (exchange.userData, exchange.requestOwner) = (nil, .pages)
    exchange.noteGathered(0)
    handler.requestBegan(exchange)
    if !body.isEmpty, !exchange.isClosed { body.withSpan { handler.requestBody(exchange, $0) } }
    // An accepted WebSocket has opened the request again.
    if hasEnded, exchange.didReceiveAll, !exchange.isClosed { handler.requestEnded(exchange) }
  }

  package func requestBegan(_ exchange: Exchange) {}
  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    body += bytes
    exchange.noteGathered(body.count)
  }
  package func requestEnded(_ exchange: Exchange) { hasEnded = true }
  package func requestCancelled(_ exchange: Exchange) { (self.exchange, body) = (nil, []) }
  package func exchangeDrained(_ exchange: Exchange) {}
  package func awaitsBody(_ exchange: Exchange) -> Bool { false }
}
