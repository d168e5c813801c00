import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdTelemetry

/// One page of the v2 API: collects the request's body, then calls `handle`.
final class V2Page: ExchangeHandler {
  private let methods: [EtcdHTTP.Method]
  private let allow: String
  /// Bytes of the body that are kept; the rest is counted and dropped.
  private let bodyLimit: Int
  /// Other requests get 404.
  private let serves: (Exchange) -> Bool
  /// Maps the path of the request to the path that the page serves.
  private let rewrite: (String) -> String
  private let handle: (V2Call) -> Void

  init(
    _ methods: [EtcdHTTP.Method], bodyLimit: Int = 0, serves: @escaping (Exchange) -> Bool = { _ in true },
    rewrite: @escaping (String) -> String = { $0 }, _ handle: @escaping (V2Call) -> Void
  ) {
    self.methods = methods
    self.serves = serves
    self.rewrite = rewrite
    self.bodyLimit = bodyLimit
    self.handle = handle
    allow = methods.map { "\($0)".uppercased() }.joined(separator: ",")
  }

  var route: Route { Route(method: nil, answer: .handler(self)) }

  func requestBegan(_ exchange: Exchange) {
    guard serves(exchange) else { return PlainText.notFound(exchange) }
    guard methods.contains(exchange.method) else { return PlainText.methodNotAllowed(exchange, allow: allow) }
    guard let target = RequestTarget(exchange.target) else { return exchange.respond(400) }
    exchange.userData = V2Call(exchange, target, path: rewrite(target.text))
  }

  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    guard let call = exchange.userData as? V2Call else { return exchange.consumed(bytes.count) }
    if call.body.count + bytes.count <= bodyLimit, call.surplus == 0 {
      call.body.append(contentsOf: bytes)
    } else {
      call.surplus += bytes.count
    }
    exchange.keepRequest(
      bytes.count, gathered: call.body.count, of: min(exchange.declaredLength ?? bodyLimit, bodyLimit))
  }

  func awaitsBody(_ exchange: Exchange) -> Bool {
    guard let call = exchange.userData as? V2Call else { return false }
    return !call.isComplete
  }

  func requestStalled(_ exchange: Exchange) {
    (exchange.userData as? V2Call)?.cancelled()
    exchange.respond(408)
  }

  func requestEnded(_ exchange: Exchange) {
    guard let call = exchange.userData as? V2Call, !call.isComplete else { return }
    call.isComplete = true
    exchange.releaseRequest(0)
    handle(call)
  }

  func requestCancelled(_ exchange: Exchange) { (exchange.userData as? V2Call)?.cancelled() }
  func exchangeDrained(_ exchange: Exchange) { (exchange.userData as? V2Call)?.whenDrained?() }
}
