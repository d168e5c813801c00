import EtcdBase
import EtcdHTTP
import EtcdTelemetry
import EtcdTransport
import EtcdWire

/// Receives the messages of the `LedgerRoute`s, and sends the replies.
package final class LedgerEndpoint: ExchangeHandler {
  /// A request whose message is arriving.
  private final class Upload {
    let route: LedgerRoute
    var deframer: GRPCDeframer = GRPCDeframer(limit: Limits.Ledger.requestBytes)
    init(_ route: LedgerRoute) { self.route = route }
  }

  private let service: LedgerService
  private var open: (requests: Int, bytes: Int) = (0, 0)

  private init(_ service: LedgerService) { self.service = service }

  package static func pages(_ service: LedgerService) -> [String: Route] {
    let route = Route(method: nil, answer: .handler(LedgerEndpoint(service)))
    return Dictionary(uniqueKeysWithValues: LedgerRoute.allCases.map { ($0.rawValue, route) })
  }

  package func requestBegan(_ exchange: Exchange) {
    guard let route = LedgerRoute(exchange) else { return PlainText.notFound(exchange) }
    if let refusal = service.refusal(of: exchange) { return fail(exchange, refusal) }
    exchange.userData = Upload(route)
  }

  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    guard let upload = exchange.userData as? Upload else { return exchange.consumed(bytes.count) }
    do throws(GRPC.Fault) {
      try upload.deframer.receive(bytes) {
        if exchange.userData.take() != nil { serve(upload.route, $0, exchange) }
      }
    } catch {
      if exchange.userData.take() != nil { exchange.replyError(error) }
    }
    guard awaitsBody(exchange) else { return exchange.releaseRequest(bytes.count) }
    exchange.keepRequest(bytes.count, gathered: upload.deframer.partialCount, of: upload.deframer.wholeCount)
  }

  package func requestEnded(_ exchange: Exchange) {
    if awaitsBody(exchange) { fail(exchange, LedgerRequest.malformed) }
  }
  package func requestStalled(_ exchange: Exchange) { fail(exchange, .timeout) }
  package func awaitsBody(_ exchange: Exchange) -> Bool { exchange.userData is Upload }
  package func requestCancelled(_ exchange: Exchange) { exchange.userData = nil }
  package func exchangeDrained(_ exchange: Exchange) {}

  private func serve(_ route: LedgerRoute, _ message: ByteSpan, _ exchange: Exchange) {
    let size = message.count
    guard open.requests < Limits.Ledger.openRequests, open.bytes + size <= Limits.Ledger.openBytes else {
      return fail(exchange, RPCStatus(.unavailable, RPCStatus.tooManyRequests.message))
    }
    let request: LedgerRequest
    do throws(RPCStatus) { request = try LedgerRequest(route, message) } catch { return fail(exchange, error) }
    open = (open.requests + 1, open.bytes + size)
    service.serve(request, exchange) { [self] result in
      open = (open.requests - 1, open.bytes - size)
      guard !exchange.isClosed else { return }
      switch result {
      case .success(let reply): exchange.replyUnary(reply)
      case .failure(let status): fail(exchange, status)
      }
    }
  }

  private func fail(_ exchange: Exchange, _ status: RPCStatus) {
    exchange.userData = nil
    exchange.replyError(Int(status.code.rawValue), status.message)
  }
}
