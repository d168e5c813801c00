import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdHTTP
import EtcdServices
import EtcdTLS
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

/// A discovery service on the client port (`--serve-discovery`), with the paths of the public one: `/new?size=N` makes a token,
/// `/TOKEN` and everything below are its keys. As discovery.etcd.io: handlers/new.go, handlers/token.go.
struct V2DiscoveryService {
  unowned let api: V2API

  func install(in table: inout PageTable, bodyLimit: Int) {
    table["/new"] = V2Page([.get, .put, .post], bodyLimit: Limits.Page.bodyBytes, makeToken).route
    let keys: V2Page = V2Page(
      [.head, .get, .put, .post, .delete], bodyLimit: bodyLimit, serves: Self.isBelowToken,
      rewrite: { V2Keys.prefix + "/_etcd/registry" + $0 }, api.keys.handle)
    table["/"] = keys.route
  }

  /// A token has 32 hex digits.
  private static func isBelowToken(_ exchange: Exchange) -> Bool {
    let first: Substring = RequestTarget(exchange.target)?.text.dropFirst().prefix { $0 != "/" } ?? ""
    return first.utf8.count == 32
      && first.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x66).contains($0) }
  }

  private func makeToken(_ call: V2Call) {
    let text = Query(call.query)["size"] ?? "3"
    guard let size = Int(text), (1...Limits.Discovery.members).contains(size) else {
      return call.refusePlainly(
        400, "size \(goQuoted(text)) is no number from 1 to \(Limits.Discovery.members)")
    }
    let token = hex(secureRandomBytes(16))
    api.authorizer.authorize(call, toKey: DiscoveryToken.sizeKey(token), recursive: false, isWrite: true) {
      isAllowed in
      guard isAllowed else { return call.refusePlainly(401, "Insufficient credentials\n") }
      store(token, size, call)
    }
  }

  private func store(_ token: String, _ size: Int, _ call: V2Call) {
    let request: V2Request = V2Request(
      method: "PUT", path: V2KeyRequest.root + DiscoveryToken.sizeKey(token), val: String(size),
      prevExist: false)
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
