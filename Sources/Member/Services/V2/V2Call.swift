import EtcdBase
import EtcdHTTP
import EtcdStateMachine
import EtcdV2Tree

/// The authenticated sender of a v2 request.
package enum V2Caller: Hashable, Sendable {
  case guest
  /// A user with the hash of the password that it gave; nil if a certificate has named it.
  case user(String, hash: String?)
  /// A user that a proxy has named, and who must not have the role root.
  case nonRootUser(String)
  /// A v3 user with the role root.
  case root(Credential)
}

/// One request to the v2 API, from its head to the end of its reply.
///
/// All replies go through it. A late result, of the log or of a password check, is dropped when the client has gone; the exchange
/// may belong to another request by then.
package final class V2Call {
  package let exchange: Exchange
  /// Unescaped.
  package let path: String
  package let method: EtcdHTTP.Method
  /// As it was sent, without `?`.
  package let query: Bytes
  /// Complete before the page handles the call.
  package var body = Bytes()
  /// Bytes beyond the limit of the body; they are counted and dropped.
  package var surplus = 0
  package var isComplete = false
  /// The client is gone or has its reply.
  package private(set) var isOver = false
  /// Runs when the client goes before the end of the reply.
  package var whenGone: (() -> Void)?
  /// Runs when the connection has space for output again.
  package var whenDrained: (() -> Void)?
  /// Who has been authenticated for this call; nil if nobody was asked for, as while authentication is off.
  package var caller: V2Caller?
  /// The events of a watch wait, because its credentials are being checked.
  package var isHeld: Bool = false
  /// Once set, every reply names it in a header.
  package var clusterID: ClusterID?

  package init(_ exchange: Exchange, _ target: RequestTarget, path: String) {
    self.exchange = exchange
    self.path = path
    method = exchange.method
    query = target.rawQuery
  }

  package var isWrite: Bool { method != .get && method != .head }
  package var methodText: String { String(utf8: exchange.methodText) }

  /// The path after a prefix and a slash. As etcd 3.4: v2http/client.go, trimPrefix.
  package func path(after prefix: String) -> String {
    let rest = V2Path.trimmed(path, prefix: prefix)
    return V2Path.trimmed(rest, prefix: "/")
  }

  /// The fields of the query and the body. As Go: net/http, Request.ParseForm.
  package func form() -> V2Form {
    var form = V2Form()
    if [.post, .put, .patch].contains(method) { readBody(into: &form) }
    form.read(query)
    return form
  }

  private func readBody(into form: inout V2Form) {
    guard let field = exchange.headers["content-type"], !field.isEmpty else { return }
    let type = MediaType(field)
    if type.name == "application/x-www-form-urlencoded" {
      if surplus > 0 { return form.refuse("http: POST too large") }
      form.read(body)
    }
    if let fault = type.fault { form.refuse(fault) }
  }

  // MARK: Replies

  private func with(_ headers: HeaderList) -> HeaderList {
    var all = headers
    if let clusterID { all.add("x-etcd-cluster-id", clusterID.hex) }
    return all
  }

  package func reply(_ status: Int, _ headers: HeaderList = HeaderList(), _ body: Bytes = []) {
    guard !isOver else { return }
    isOver = true
    exchange.respond(status, with(headers), body: body)
  }

  package func replyJSON(_ status: Int, _ body: Bytes) {
    reply(status, ["content-type": "application/json"], body)
  }

  /// As etcd 3.4: v2http/httptypes/errors.go.
  package func refuse(_ status: Int, _ message: String) {
    replyJSON(status, JSONValue(["message": .string(message)]).serialized())
  }

  /// As etcd 3.4: v2error/error.go, WriteTo.
  package func fail(_ error: V2Error) {
    let body: Bytes = error.json + [0x0a]
    reply(error.status, ["content-type": "application/json", "x-etcd-index": String(error.index)], body)
  }

  /// As Go's `http.Error`.
  package func refusePlainly(_ status: Int, _ text: String, _ headers: HeaderList = HeaderList()) {
    guard !isOver else { return }
    isOver = true
    PlainText.reply(exchange, status, text, with(headers))
  }

  // MARK: Streams

  package func begin(_ headers: HeaderList) {
    guard !isOver else { return }
    exchange.sendHeaders(200, with(headers).disablingProxyBuffering())
  }

  package func send(_ line: Bytes) {
    guard !isOver else { return }
    exchange.send(line)
  }

  package func send(_ piece: ByteSpan) {
    guard !isOver else { return }
    exchange.send(piece)
  }

  /// Ends a reply in the middle.
  package func abort() {
    (whenGone, whenDrained) = (nil, nil)
    guard !isOver else { return }
    isOver = true
    exchange.reset(.enhanceYourCalm)
  }

  package func finish() {
    (whenGone, whenDrained) = (nil, nil)
    guard !isOver else { return }
    isOver = true
    exchange.finish()
  }

  /// The client has gone.
  package func cancelled() {
    isOver = true
    whenGone?()
    whenGone = nil
  }
}
