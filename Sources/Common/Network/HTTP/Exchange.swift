import EtcdBase

/// A request's method. For `other`, `Exchange.methodText` has the name.
package enum Method: UInt8, Sendable {
  case get, head, post, put, delete, options, patch, other

  init(_ text: ByteSpan) {
    self = Self.known.first { text.equals($0.0) }?.1 ?? .other
  }
  private static let known: [(StaticString, Method)] = [
    ("POST", .post), ("GET", .get), ("PUT", .put), ("DELETE", .delete), ("HEAD", .head),
    ("OPTIONS", .options), ("PATCH", .patch),
  ]
}

/// One request and its reply, over HTTP/1.1 or HTTP/2.
///
/// An exchange is open from `requestBegan` until both the request and the reply are complete, or until `requestCancelled`. A
/// reference may be kept longer; writing then does nothing.
package final class Exchange: MessageStream {
  package internal(set) var method = Method.other
  /// The method as it was sent.
  package internal(set) var methodText = Bytes()
  /// Path and query as sent, not decoded. The host of an absolute target is in `authority`.
  package internal(set) var target = Bytes()
  /// `:authority`, or `Host` under HTTP/1.1; empty when absent (HTTP/1.0).
  package internal(set) var authority = Bytes()
  package var isHTTP2: Bool { id != 0 }
  /// The content type is `application/grpc`, with or without a subtype. Only under HTTP/2.
  package internal(set) var isGRPC = false
  /// The value of `grpc-timeout`. Under HTTP/2 it is here and not in `headers`, because it changes with each call.
  package internal(set) var timeoutText: Bytes?
  private var block: FieldBlock?
  /// What the handler derives from the request's head. The next exchange with the same head has it already. Only kept under HTTP/2.
  package var headNote: AnyObject? {
    get { block?.note }
    set { block?.note = newValue }
  }
  /// Free for the handler's use. Cleared when the exchange is closed.
  package var userData: AnyObject?
  /// Free for the handler's use. 0 at the beginning.
  package var tag = 0

  /// When the request's head was complete.
  package internal(set) var beganAt: Instant = Instant(nanoseconds: 0)
  package var report: ExchangeReport = ExchangeReport()
  var memory: RequestMemory = RequestMemory()

  /// Fields added to the head of every reply, except a gRPC error.
  package var replyFields = HeaderList()

  /// The connection while the exchange is open. Its owner calls `connectionLost`, which closes the exchange, before releasing it.
  unowned var server: ServerConnection?

  /// The connection that carries the exchange; nil once closed.
  package var connection: ServerConnection? { server }

  /// Length of the path: the part of `target` before `?`.
  package var pathCount: Int { target.firstIndex(of: 0x3F) ?? target.count }
  /// The path as text, still encoded.
  package var path: String { String(utf8: target[..<pathCount]) }
  /// The part of `target` after `?`, still encoded; nil without one.
  package var query: String? {
    let end = pathCount
    return end < target.count ? String(utf8: target[(end + 1)...]) : nil
  }
  /// The request's `content-length`, if it has a valid one.
  package var declaredLength: Int? { headers.withValue("content-length") { HTTP1Syntax.decimal($0) } ?? nil }

  /// Takes the fields of an HTTP/2 request.
  func adopt(_ block: FieldBlock, timeout: Bytes?) {
    didReceiveHead = true
    method = block.pseudo.method
    methodText = block.pseudo.methodText
    target = block.pseudo.path
    authority = block.pseudo.authority
    headers = block.fields
    sharesFields = true
    isGRPC = block.isGRPC
    timeoutText = timeout
    self.block = block
  }

  /// Adds the timeout to the fields of a request that forwards this one.
  package func forwardTimeout(to fields: inout HeaderList) {
    timeoutText?.withSpan { fields.add(name: HPACK.timeoutField.raw, value: $0) }
  }

  override func reset() {
    if sharesFields {
      (methodText, target, authority) = ([], [], [])
    } else {
      methodText.removeAll(keepingCapacity: true)
      target.removeAll(keepingCapacity: true)
      authority.removeAll(keepingCapacity: true)
    }
    super.reset()
    method = .other
    isGRPC = false
    timeoutText = nil
    block = nil
    userData = nil
    tag = 0
    report.reset()
    if !replyFields.isEmpty { replyFields.removeAll() }
    server = nil
    memory = RequestMemory()
  }
}

// Called by handlers.
extension Exchange {
  /// True if body bytes may be written now. If false, `exchangeDrained` follows.
  package var canSend: Bool { server?.hasSpace(for: self) ?? false }

  /// True if this connection, or all together, hold so many unsent bytes that a reply should be produced in small pieces.
  package var isCrowded: Bool { server?.isCrowded ?? false }

  /// The window for a reply that is forwarded to this client. The requests of a connection share its memory.
  package var forwardedWindowBytes: Int {
    guard let server, !server.context.budget.isTight else { return Limits.HTTP2.firstReplyWindowBytes }
    return min(
      Limits.HTTP2.forwardedWindowBytes / max(1, server.activeCount), Int(Limits.HTTP2.streamWindowBytes))
  }

  /// Sends body bytes that `encode` appends in place. The head must have been sent.
  package func send(encoding encode: (inout ByteWriter) -> Void) {
    guard let server, didSendHead, !didFinish else { return }
    if server.h1?.sendChunk(encode) != true { sendPiece(encode) }
  }

  /// A complete reply. `content-length` is added. HEAD, 204 and 304 get no body.
  package func respond(_ status: Int, _ headers: HeaderList = HeaderList(), body: Bytes = []) {
    body.withSpan { respond(status, headers, body: $0) }
  }

  package func respond(_ status: Int, _ headers: HeaderList, body: ByteSpan) {
    guard let server, !didSendHead else { return }
    server.respond(self, status, withReplyFields(headers), body: body)
  }

  /// A complete reply without a body. Under HTTP/2 it is a single HEADERS frame, as gRPC requires for a reply without messages.
  package func respondHead(_ status: Int, _ headers: HeaderList) {
    guard let server, !didSendHead else { return }
    server.respondHeadOnly(self, status, withReplyFields(headers))
  }

  private func withReplyFields(_ headers: HeaderList) -> HeaderList {
    if replyFields.isEmpty { return headers }
    var all = HeaderList()
    all.reserve(
      fields: headers.count + replyFields.count, bytes: headers.textBytes + replyFields.textBytes)
    all.append(headers)
    all.append(replyFields)
    return all
  }

  /// A complete reply whose body `encode` appends in place. If `encode` throws, nothing is sent.
  package func respond<E: Error>(
    _ status: Int, _ headers: HeaderList, _ encode: (inout ByteWriter) throws(E) -> Void
  ) throws(E) {
    guard let server, !didSendHead else { return }
    try appendBody(encode)
    server.respondWithPending(self, status, withReplyFields(headers))
  }

  /// Body bytes of a streamed reply, which `encode` appends in place. If `encode` throws, nothing is sent.
  package func send<E: Error>(_ encode: (inout ByteWriter) throws(E) -> Void) throws(E) {
    guard let server, didSendHead, !didFinish else { return }
    try appendBody(encode)
    server.bodyGrew(self)
  }

  private func appendBody<E: Error>(_ encode: (inout ByteWriter) throws(E) -> Void) throws(E) {
    let mark = pending.count
    do { try encode(&pending.writer) } catch {
      pending.writer.truncate(to: mark)
      throw error
    }
  }

  /// Switches an HTTP/1.1 connection to another protocol: replies 101, and both bodies then carry that protocol's bytes until the
  /// connection ends. Returns false under HTTP/2 and HTTP/1.0, and if the request has a body.
  package func upgrade(_ headers: HeaderList) -> Bool {
    guard let server, !didSendHead, didReceiveAll else { return false }
    return server.h1?.upgrade(headers) ?? false
  }

  // These cost nothing without an access log.
  package func noteUser(_ name: @autoclosure () -> String) {
    if server?.reportsExchanges == true { report.user = name() }
  }
  package func noteUpstream(_ name: @autoclosure () -> String) {
    if server?.reportsExchanges == true { report.upstream = name() }
  }

  /// Replaces the request's header fields.
  package func replaceHeaders(_ fields: HeaderList) { headers = fields }

  /// Replaces the request's path and query.
  package func replaceTarget(_ target: Bytes) { self.target = target }

  /// The head of a streamed reply. Under HTTP/1.1 a body without `content-length` is chunked.
  package func sendHeaders(_ status: Int, _ headers: HeaderList = HeaderList()) {
    guard let server, !didSendHead else { return }
    server.sendHead(self, status, withReplyFields(headers))
  }

  /// Copies `body`. Check `canSend` before producing more.
  package func send(_ body: ByteSpan) {
    guard let server, didSendHead, !didFinish, body.count > 0 else { return }
    server.send(self, body)
  }

  package func send(_ body: Bytes) { body.withSpan { send($0) } }

  /// Ends the reply. Trailers are sent under HTTP/2 and with chunked bodies only.
  package func finish(trailers: HeaderList = HeaderList()) {
    guard let server, didSendHead, !didFinish else { return }
    server.finish(self, trailers.isEmpty ? .none : .fields(trailers))
  }

  /// Aborts the exchange: RST_STREAM under HTTP/2, the end of the connection under HTTP/1.1.
  package func reset(_ code: H2Error) {
    guard let server, !isClosed else { return }
    server.reset(self, code)
  }

  /// Reports that the handler keeps `count` more bytes of a request until it is complete: `gathered` so far, of about `whole`.
  /// Their flow-control window reopens as soon as the connection can reserve the memory for a request of that size.
  package func keepRequest(_ count: Int, gathered: Int, of whole: Int) {
    guard let server, !isClosed else { return }
    noteGathered(gathered)
    server.keep(self, count, of: whole)
  }

  /// Reports that `count` more bytes of a request were received and none of the request is kept any more.
  package func releaseRequest(_ count: Int) {
    guard let server, !isClosed else { return }
    noteGathered(0)
    server.openWindow(self)
    server.releaseReservation(self)
    consumed(count)
  }

  /// Reports how many bytes of the request its handler holds.
  package func noteGathered(_ count: Int) {
    guard let server, !isClosed, count != memory.gatheredBytes else { return }
    server.noteGathered(self, count)
  }

  /// Reports how many bytes the handler holds until the exchange ends, for example for watchers.
  package func noteKept(_ count: Int) {
    guard let server, !isClosed else { return }
    server.noteKept(self, count)
  }

  /// Reports how many bytes of the reply the handler holds and cannot send yet.
  package func noteBufferedReply(_ count: Int) {
    guard count != memory.replyBytes, let server, !isClosed else { return }
    server.noteBufferedReply(self, count)
  }

  /// Counts the exchange's memory for a client that may have many connections, or share this one, such as a tenant.
  package func charge(to client: ObjectIdentifier) {
    memory.client = client
    server?.unsent.client = client
  }

  /// Whose memory the exchange uses: by default, its connection's. Nil once closed.
  package var client: ObjectIdentifier? { server.map { memory.client ?? ObjectIdentifier($0) } }

  /// The handler has finished the reply, although the client may not have read it.
  package var isAnswered: Bool { didFinish }

  /// Discards the unsent reply, and resets the stream or closes an HTTP/1.1 connection.
  package func abortToFreeMemory() {
    guard let server, !isClosed else { return }
    if let h2 = server.h2 { server.end(self, h2) } else { server.drop("too_much_held") }
  }

  /// Counts a further message of this exchange as a request of its own. The number of requests that a connection may begin in one
  /// turn is limited. `weight`: more than 1 for expensive work.
  package func noteMessage(weight: Int = 1) { server?.turn.begunCount &+= weight }

  /// Reopens the flow-control window of `count` body bytes that were processed.
  package func consumed(_ count: Int) {
    guard let server, !isClosed, count > 0 else { return }
    server.consumed(self, count)
  }
}

/// What the connection's owner learns of an exchange, for limits of clients and the access log. Kept only where
/// `ServerConnection.reportsExchanges` is set.
package struct ExchangeReport {
  /// The request counts against the limits of its client.
  package var isCounted: Bool = false
  /// The name of the authenticated user.
  package fileprivate(set) var user: String?
  /// The endpoint that answered a proxy.
  package fileprivate(set) var upstream: String?
  /// The first bytes of the request's body.
  package internal(set) var bodyStart: Bytes = []

  fileprivate mutating func reset() {
    (isCounted, user, upstream) = (false, nil, nil)
    if !bodyStart.isEmpty { bodyStart.removeAll(keepingCapacity: true) }
  }
}

/// The memory that a handler holds for a request.
struct RequestMemory {
  /// Bytes of the request while it is incomplete.
  var gatheredBytes: Int = 0
  /// The part of them whose flow-control window is still closed.
  var withheldBytes: Int = 0
  /// Bytes that the handler keeps until the exchange ends.
  var keptBytes: Int = 0
  /// Bytes of the reply that the handler cannot send yet.
  var replyBytes: Int = 0
  /// Nil if the memory counts for the connection.
  var client: ObjectIdentifier?
  var reservation: RequestReservation = RequestReservation()
}
