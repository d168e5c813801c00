import EtcdBase
import EtcdHTTP

/// Answers gRPC calls with their own message, and other requests with their body.
final class Echo: ExchangeHandler {
  private final class State {
    var deframer = GRPCDeframer(limit: 4 << 20)
    var body = Bytes()
  }

  private(set) var servedHTTP2 = false

  func requestBegan(_ exchange: Exchange) {
    servedHTTP2 = exchange.isHTTP2
    if !exchange.isGRPC { exchange.userData = State() }
  }

  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    exchange.consumed(bytes.count)
    guard let state = exchange.userData as? State else {
      // The common case: the whole message in one piece, no state at all.
      var deframer = GRPCDeframer(limit: 4 << 20)
      do throws(GRPC.Fault) {
        try deframer.receive(bytes) { exchange.replyUnary($0) }
        if deframer.isMidMessage { exchange.replyError(13, "message in pieces") }
      } catch { exchange.replyError(error) }
      return
    }
    state.body.append(contentsOf: bytes)
  }

  func requestEnded(_ exchange: Exchange) {
    guard let state = exchange.userData as? State else { return }
    exchange.respond(200, ["content-type": "text/plain"], body: state.body)
  }

  func requestCancelled(_ exchange: Exchange) {}
  func exchangeDrained(_ exchange: Exchange) {}
}
