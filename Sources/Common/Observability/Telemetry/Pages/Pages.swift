import EtcdBase
import EtcdHTTP

/// The plain HTTP pages of one kind of port. Finds the route of each request.
///
/// As etcd 3.4: etcdserver/api/etcdhttp and embed/serve.go. The `PageTable` lists the pages.
package final class Pages: ExchangeHandler {
  private var table: PageTable
  /// Handlers of whole exchanges. An exchange's `tag` is its handler's index, counted from 1.
  private var handlers: [any ExchangeHandler] = []
  /// Nil on ports without access control: those for metrics and for other members.
  private let access: AccessControl?
  /// For pages that several kinds of port share: true if `access` does not apply to a request.
  package var isExempt: ((Exchange) -> Bool)?
  private let log: Log
  /// Called for each request.
  private let note: ((Exchange) -> Void)?

  package init(
    _ table: PageTable, access: AccessControl?, log: Log, note: ((Exchange) -> Void)? = nil
  ) {
    self.table = table
    self.access = access
    self.log = log
    self.note = note
  }

  /// The body of a request, while it arrives.
  private final class Gathering {
    let route: (PageRequest, Bytes) -> Void
    let request: PageRequest
    let limit: Int
    var body = Bytes()
    init(_ request: PageRequest, _ limit: Int, _ route: @escaping (PageRequest, Bytes) -> Void) {
      self.request = request
      self.limit = limit
      self.route = route
    }
  }

  // MARK: Exchanges

  package func requestBegan(_ exchange: Exchange) {
    guard admits(exchange) else { return }
    guard let target = RequestTarget(exchange.target) else {
      return PlainText.reply(exchange, 400, "400 Bad Request")
    }
    note?(exchange)
    let request = PageRequest(exchange, target)
    if let place = table.redirection(of: request.path) { return redirect(exchange, to: place) }
    guard let route = table[request.path] else { return PlainText.notFound(exchange) }
    if let method = route.method, method != exchange.method {
      return PlainText.methodNotAllowed(exchange, allow: method == .put ? "PUT" : "GET")
    }
    switch route.answer {
    case .page(let page): page(request)
    case .form(let limit, let page): exchange.userData = Gathering(request, limit, page)
    case .handler(let handler):
      exchange.tag = number(of: handler)
      handler.requestBegan(exchange)
    }
  }

  private func number(of handler: any ExchangeHandler) -> Int {
    if let place = handlers.firstIndex(where: { $0 === handler }) { return place + 1 }
    handlers.append(handler)
    return handlers.count
  }

  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    if let handler = handler(of: exchange) { return handler.requestBody(exchange, bytes) }
    exchange.consumed(bytes.count)
    guard let gathering = exchange.userData as? Gathering else { return }
    guard gathering.body.count + bytes.count <= gathering.limit else {
      exchange.userData = nil
      return PlainText.reply(exchange, 413, "the body is longer than \(gathering.limit) bytes\n")
    }
    gathering.body.append(contentsOf: bytes)
  }

  package func requestEnded(_ exchange: Exchange) {
    if let handler = handler(of: exchange) { return handler.requestEnded(exchange) }
    guard let gathering = exchange.userData as? Gathering else { return }
    exchange.userData = nil
    gathering.route(gathering.request, gathering.body)
  }

  package func requestCancelled(_ exchange: Exchange) { handler(of: exchange)?.requestCancelled(exchange) }
  package func exchangeDrained(_ exchange: Exchange) { handler(of: exchange)?.exchangeDrained(exchange) }
  package func requestStalled(_ exchange: Exchange) {
    if let handler = handler(of: exchange) { return handler.requestStalled(exchange) }
    exchange.respond(408)
  }
  package func awaitsBody(_ exchange: Exchange) -> Bool { handler(of: exchange)?.awaitsBody(exchange) ?? true }

  private func handler(of exchange: Exchange) -> (any ExchangeHandler)? {
    exchange.tag > 0 ? handlers[exchange.tag - 1] : nil
  }

  // MARK: Access

  /// True if the request is allowed. If not, its reply is sent.
  package func admits(_ exchange: Exchange) -> Bool {
    isExempt?(exchange) == true || access?.admits(exchange, log) ?? true
  }

  /// True if the request comes from a web page that may not read the reply.
  package func isForeign(_ exchange: Exchange) -> Bool { access?.isForeign(exchange) ?? false }

  private func redirect(_ exchange: Exchange, to path: String) {
    let target = PercentEncoding.path(path.utf8) + (exchange.query.map { "?" + $0 } ?? "")
    var headers: HeaderList = ["location": target]
    let hasBody = exchange.method == .get || exchange.method == .head
    if hasBody { headers.add("content-type", "text/html; charset=utf-8") }
    exchange.respond(
      301, headers,
      body: exchange.method == .get
        ? "<a href=\"\(Self.htmlEscaped(target))\">Moved Permanently</a>.\n\n".bytes : [])
  }

  /// As Go: net/http/server.go, htmlReplacer.
  static func htmlEscaped(_ text: String) -> String {
    let escapes: [Unicode.Scalar: String] = [
      "&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": "&#34;", "'": "&#39;",
    ]
    return text.unicodeScalars.map { escapes[$0] ?? String($0) }.joined()
  }
}
