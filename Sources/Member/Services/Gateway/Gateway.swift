import EtcdBase
import EtcdHTTP
import EtcdTelemetry
import EtcdWire

/// The JSON gateway: `/v3/...` by POST, each path a method of gRPC, JSON in and out.
///
/// This type maps paths, headers and WebSocket handshakes; a `JSONTranscoder` per call translates the bodies. The messages go
/// directly to the same services as those of gRPC calls, without a client in between.
/// As etcd 3.4: embed/serve.go; grpc-gateway 1.x: runtime/mux.go, context.go.
package final class Gateway {
  /// By path.
  private var methods: [Key: EtcdWire.Method] = [:]
  /// Longest request message, as for gRPC.
  let messageLimit: Int
  /// Longest JSON value that is accepted as a request.
  let valueLimit: Int
  /// Headers of a reply, and of an error, which has its metadata in the trailers.
  let replyHead: HeaderList = [
    "content-type": "application/json", "grpc-metadata-content-type": "application/grpc",
  ]
  let errorHead: HeaderList = ["content-type": "application/json"]

  package init(messageLimit: Int) {
    self.messageLimit = messageLimit
    valueLimit = messageLimit * Limits.Request.jsonBytesPerByte
    for method in EtcdWire.Method.all {
      for path in method.gatewayPaths { methods[Key(path)] = method }
    }
  }

  // MARK: Paths

  private static let prefix = "/v3/".bytes
  private static let oldPrefix = "/v3beta/".bytes

  /// True for all paths of the gateway, unknown ones too: it replies to those with 404.
  static func owns(_ target: Bytes) -> Bool { target.starts(with: prefix) || target.starts(with: oldPrefix) }

  /// The method for a request's path. Otherwise replies with 404 or 405 and returns nil.
  func method(of exchange: Exchange) -> EtcdWire.Method? {
    guard let method = methods[Self.path(of: exchange)] else {
      PlainText.reply(exchange, 404, "Not Found\n")
      return nil
    }
    guard exchange.method == .post else {
      PlainText.reply(exchange, 405, "Method Not Allowed\n")
      return nil
    }
    return method
  }

  /// The method for a WebSocket's path. Its handshake is a GET and counts as POST.
  func socketMethod(of exchange: Exchange) -> EtcdWire.Method? { methods[Self.path(of: exchange)] }

  /// The decoded path without its query, with `/v3beta` replaced by `/v3`. As etcd 3.4: embed/serve.go, accessController.
  private static func path(of exchange: Exchange) -> Key {
    var path = Bytes(exchange.target[..<exchange.pathCount])
    if path.contains(0x25) { path = PercentEncoding.decoded(path) ?? path }
    if path.starts(with: oldPrefix) { path.replaceSubrange(..<oldPrefix.count, with: prefix) }
    return Key(path)
  }

  // MARK: Headers

  /// The request's headers as the metadata of a gRPC call: `Grpc-Metadata-X` becomes `x`, `Authorization` stays. Plain
  /// `token` or `hasleader` headers are removed, since they are not metadata. As grpc-gateway 1.x: AnnotateContext.
  package static func metadata(of exchange: Exchange, isSocket: Bool) -> HeaderList {
    var headers = exchange.headers
    if isSocket, let token = socketToken(of: exchange), !token.isEmpty {
      headers.remove("authorization")
      headers.add("authorization", String(token))
    }
    guard headers.containsPrefix(metadataPrefix) || plainNames.contains(where: headers.contains) else {
      return headers
    }
    var fields = HeaderList()
    for index in 0..<headers.count {
      let name = headers.name(at: index)
      if plainNames.contains(name) { continue }
      // Proxies forward this spelling from their clients, so it must not become a claim.
      if name == claimAsMetadata { continue }
      let isMetadata = name.hasPrefix(metadataPrefix.description)
      fields.add(
        isMetadata ? String(name.dropFirst(metadataPrefix.utf8CodeUnitCount)) : name, headers.value(at: index))
    }
    return fields
  }

  private static let claimAsMetadata: String = "grpc-metadata-" + IdentityFields.claim
  private static let plainNames: [String] = ["token", "hasleader", "client-api-version"]

  /// True if the request authenticates with a password or carries a token. Its sender does not rely on a client certificate to be
  /// taken for a user.
  static func hasOwnCredentials(_ exchange: Exchange) -> Bool {
    let headers = exchange.headers
    return ["authorization", "grpc-metadata-authorization", "grpc-metadata-token"].contains {
      headers.contains($0)
    }
      || headers["sec-websocket-protocol"]?.hasPrefix("Bearer") == true
      || path(of: exchange) == authenticatePath
  }

  private static let authenticatePath: Key = Key("/v3/auth/authenticate")
  private static let metadataPrefix: StaticString = "grpc-metadata-"

  // MARK: WebSocket

  func refuseSocket(_ exchange: Exchange, _ status: Int) {
    let text =
      switch status {
      case 403: "Forbidden\n"
      case 405: "Method Not Allowed\n"
      default: "Bad Request\n"
      }
    PlainText.reply(exchange, status, text, ["sec-websocket-version": "13"])
  }

  /// Browsers cannot set `Authorization`; they send the token as the subprotocol `Bearer, TOKEN`.
  private static func socketToken(of exchange: Exchange) -> Substring? {
    guard let offered = exchange.headers["sec-websocket-protocol"], offered.hasPrefix("Bearer") else {
      return nil
    }
    return offered.dropFirst("Bearer".count).drop { $0 == "," || $0 == " " }
  }

  /// Accepts the handshake.
  func openSocket(_ exchange: Exchange, _ head: HeaderList) -> Bool {
    var head = head
    if Self.socketToken(of: exchange) != nil { head.add("sec-websocket-protocol", "Bearer") }
    if exchange.upgrade(head) { return true }
    refuseSocket(exchange, 400)
    return false
  }

  /// The path has no method. The handshake is done, so the error is a message. As grpc-websocket-proxy.
  func endUnknownSocket(_ exchange: Exchange) {
    exchange.send { output in
      "Not Found".bytes.withSpan { WebSocket.append(.text, $0, to: &output) }
      WebSocket.appendClose(.normal, to: &output)
    }
    exchange.finish()
  }
}
