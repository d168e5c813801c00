import Base
import Discovery
import HTTP
import Services
import TLS
import Telemetry
import V2Tree
import Wire

/// A discovery service on the client port (`--serve-discovery`), with the paths of the public one: `/new?size=N` makes a token,
/// `/TOKEN` and everything below are its keys. As discovery.etcd.io: handlers/new.go, handlers/token.go.
final class V2DiscoveryService {
  private unowned let api: V2API
  private let bodyLimit: Int

  init(_ api: V2API, bodyLimit: Int) {
    self.api = api
    self.bodyLimit = bodyLimit
  }

  func install(in table: inout PageTable) {
    // The table keeps the page, and the page this service.
    let new = V2Page([.get, .put, .post], bodyLimit: Limits.Page.bodyBytes) { [self] in makeToken($0) }
    table["/new"] = Route(method: nil, answer: .handler(new))
    let keys = V2Page(
      [.head, .get, .put, .post, .delete], bodyLimit: bodyLimit,
      rewrite: { V2Keys.prefix + "/_etcd/registry" + $0 }
    ) { [unowned api] in api.keys.handle($0) }
    table["/"] = Route(method: nil, answer: .handler(TokenPages(keys)))
  }

  private func makeToken(_ call: V2Call) {
    let text = Query(call.query)["size"] ?? "3"
    guard let size = Int(text), (1...Limits.Discovery.members).contains(size) else {
      return call.refusePlainly(
        400, "size \(goQuoted(text)) is no number from 1 to \(Limits.Discovery.members)")
    }
    let token = hex(secureRandomBytes(16))
    api.authorizer.authorize(call, toKey: DiscoveryToken.sizeKey(token), recursive: false, isWrite: true) {
      [self] isAllowed in
      guard isAllowed else { return call.refusePlainly(401, "Insufficient credentials\n") }
      store(token, size, call)
    }
  }

  private func store(_ token: String, _ size: Int, _ call: V2Call) {
    var request = V2Request(
      method: "PUT", path: V2KeyRequest.root + DiscoveryToken.sizeKey(token), val: String(size))
    request.prevExist = false
    let scheme = call.exchange.connection?.isSecure == true ? "https" : "http"
    let authority = String(utf8: call.exchange.authority)
    api.execute(request) { outcome in
      switch outcome {
      case .success: call.reply(200, ["content-type": "text/plain"], "\(scheme)://\(authority)/\(token)".bytes)
      case .failure(let error): call.fail(error.forClient)
      }
    }
  }
}

/// Passes on requests below a token of 32 hex digits. Replies to all others with 404.
private final class TokenPages: ExchangeHandler {
  private let page: V2Page

  init(_ page: V2Page) { self.page = page }

  private static func isToken(_ path: String) -> Bool {
    let first = path.dropFirst().prefix { $0 != "/" }
    return first.utf8.count == 32
      && first.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x66).contains($0) }
  }

  func requestBegan(_ exchange: Exchange) {
    guard let target = RequestTarget(exchange.target), Self.isToken(target.text) else {
      return PlainText.notFound(exchange)
    }
    page.requestBegan(exchange)
  }
  func requestBody(_ exchange: Exchange, _ bytes: UnsafeRawBufferPointer) { page.requestBody(exchange, bytes) }
  func requestEnded(_ exchange: Exchange) { page.requestEnded(exchange) }
  func requestCancelled(_ exchange: Exchange) { page.requestCancelled(exchange) }
  func exchangeDrained(_ exchange: Exchange) { page.exchangeDrained(exchange) }
  func requestStalled(_ exchange: Exchange) { page.requestStalled(exchange) }
  func awaitsBody(_ exchange: Exchange) -> Bool { page.awaitsBody(exchange) }
}
