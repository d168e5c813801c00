import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdWire

/// Translates one call of the gateway: JSON values in the request body become messages, each reply becomes a JSON object.
///
/// The values of a stream follow one another, with or without line ends between them. Each reply of a stream is a line
/// `{"result":…}` and is sent at once. Over WebSocket each text message carries such values, and each reply is a text message. As
/// grpc-gateway 1.x: runtime/handler.go, errors.go; grpc-websocket-proxy: websocket_proxy.go.
final class JSONTranscoder {
  private let gateway: Gateway
  /// If set, it gets the replies, and nothing is written to the exchange.
  let collector: ReplyCollector?
  private var splitter: JSONSplitter
  private let isSocket: Bool
  private var frames = WebSocketReader()
  /// At least one request was valid.
  private(set) var didReceiveRequest = false
  /// The first request was invalid, so the call never began. Such errors have another form.
  private var failedBeforeCall = false
  /// A large reply that is being sent in pieces.
  private var pieces: ReplyTranscription?
  /// What is not printed yet of a stream's messages. A long one takes several turns, and later ones wait behind it.
  private(set) var backlog: ArraySlice<ArraySlice<UInt8>> = []
  /// Size so far of a request that is too large. The rest of its body is thrown away, and the error comes at its end: clients do
  /// not read before they have sent everything. Nil for other requests.
  private var oversizeBytes: Int?
  /// Further input is ignored: the client sent its last request, or an invalid one.
  private var ignoresInput = false

  init(_ gateway: Gateway, isSocket: Bool, collector: ReplyCollector? = nil) {
    self.collector = collector
    self.gateway = gateway
    splitter = JSONSplitter(limit: gateway.valueLimit)
    self.isSocket = isSocket
  }

  /// Bytes of a value that is not complete.
  var gatheredCount: Int { splitter.gatheredCount }
  /// The possible size of that value. JSON does not tell it, so a large value counts as one of the largest size.
  var expectedCount: Int {
    splitter.gatheredCount <= Int(Limits.HTTP2.streamWindowBytes) / 2 ? splitter.gatheredCount : splitter.limit
  }

  // MARK: Requests

  /// Handles bytes of the request's body.
  func receive(_ bytes: ByteSpan, for call: ServerCall) {
    guard isSocket else { return receiveValues(bytes, call) }
    // The reader is a local variable while it runs, since its events may end the call, which uses `frames`.
    var reader = WebSocketReader()
    swap(&reader, &frames)
    do throws(WebSocketReader.Violation) {
      try reader.receive(bytes) { event in handle(event, call) }
    } catch {
      end(call, .protocolError)
    }
    frames = reader
  }

  private func handle(_ event: WebSocketReader.Event, _ call: ServerCall) {
    switch event {
    case .data(let piece): receiveValues(piece, call)
    case .messageEnd: lineEnd.withSpan { receiveValues($0, call) }
    case .ping(let content):
      // No reply to a client that sends pings and does not read.
      guard !call.isFinished, call.exchange.canSend else { return }
      content.withSpan { frame(.pong, $0, call) }
    case .close(let code): end(call, code ?? .normal)
    }
  }

  private func receiveValues(_ bytes: ByteSpan, _ call: ServerCall) {
    if let count = oversizeBytes { oversizeBytes = count + bytes.count }
    guard !ignoresInput, !call.isFinished else { return }
    do throws(JSONSplitter.Fault) {
      try splitter.receive(bytes) { value in dispatch(value, call) }
    } catch { fail(error, call) }
  }

  /// Dispatches one request; true while further ones may follow.
  private func dispatch(_ value: ByteSpan, _ call: ServerCall) -> Bool {
    let request: Bytes
    do throws(JSONMappingError) { request = try call.method.request(json: value) } catch {
      refuseInvalid(error.description, call)
      return false
    }
    didReceiveRequest = true
    if request.count > gateway.messageLimit {
      call.fail(.messageTooLarge(request.count, limit: gateway.messageLimit))
      return false
    }
    request.withSpan { call.owner.dispatch($0, call) }
    if !call.method.kind.streamsRequests { ignoresInput = true }
    return !ignoresInput && !call.isFinished
  }

  /// The body is complete.
  func bodyEnded(_ call: ServerCall) {
    if let oversizeBytes { return call.fail(.messageTooLarge(oversizeBytes, limit: gateway.messageLimit)) }
    guard !ignoresInput, !call.isFinished else { return }
    do throws(JSONSplitter.Fault) {
      try splitter.end { value in dispatch(value, call) }
    } catch { return fail(error, call) }
    guard !ignoresInput, !call.isFinished else { return }
    ignoresInput = true
    if call.method.kind.streamsRequests {
      call.endRequests()
    } else {
      // An empty body is an empty request.
      call.owner.dispatch(ByteSpan(), call)
    }
  }

  private func fail(_ fault: JSONSplitter.Fault, _ call: ServerCall) {
    switch fault {
    case .malformed(let text): refuseInvalid(text, call)
    case .tooLong(let count):
      ignoresInput = true
      if isSocket { return call.fail(.messageTooLarge(count, limit: gateway.messageLimit)) }
      oversizeBytes = count
      splitter = JSONSplitter(limit: splitter.limit)  // frees its buffer
    }
  }

  /// Handles an invalid request. In the middle of a stream it only ends the client's side. That and the codes are as in the code
  /// that grpc-gateway generates.
  private func refuseInvalid(_ text: String, _ call: ServerCall) {
    ignoresInput = true
    guard call.method.kind.streamsRequests else { return refuse(RPCStatus(.invalidArgument, text), call) }
    guard didReceiveRequest else { return refuse(RPCStatus(.unknown, text), call) }
    call.endRequests()
  }

  /// Fails a call that never began.
  func refuse(_ status: RPCStatus, _ call: ServerCall) {
    failedBeforeCall = true
    call.fail(status)
  }

  // MARK: Replies

  /// Replies to a unary call with an encoded message.
  func reply(_ message: ByteSpan, for call: ServerCall) throws(DecodeError) {
    if let collector {
      try collector.receive(message)
      return collector.onEnd(nil)
    }
    if isSocket {
      try sendText(call) { output throws(DecodeError) in try call.method.transcribeReply(message, to: &output) }
      return close(call, .normal)
    }
    let method = call.method
    try call.exchange.respond(200, gateway.replyHead) { output throws(DecodeError) in
      try method.transcribeReply(message, to: &output)
    }
  }

  /// Sends one encoded message of a stream.
  func send(_ message: ByteSpan, for call: ServerCall) throws(DecodeError) {
    if let collector { return try collector.receive(message) }
    let method = call.method
    guard backlog.isEmpty, message.count <= Limits.Watch.printedBytes else {
      if backlog.isEmpty { call.owner.loop.post { call.continueBacklog() } }
      return backlog.append(ArraySlice(message))
    }
    func line(_ output: inout ByteWriter) throws(DecodeError) {
      output.append("{\"result\":")
      try method.transcribeReply(message, to: &output)
      output.append("}")
    }
    if isSocket { return try sendText(call) { output throws(DecodeError) in try line(&output) } }
    startStream(call)
    try call.exchange.send { output throws(DecodeError) in
      try line(&output)
      output.append(0x0a)
    }
  }

  /// Prints about `byteCount` bytes of the backlog.
  func sendBacklog(byteCount: Int, for call: ServerCall) throws(DecodeError) {
    var left: Int = byteCount
    while left > 0, let rest: ArraySlice<UInt8> = backlog.first {
      let length: Int = try rest.withSpan { bytes throws(DecodeError) in
        let length: Int = try ReplyTranscription.pieceLength(of: bytes, atLeast: left)
        try sendPiece(bytes.extracting(..<length), before: "{\"result\":", for: call)
        return length
      }
      left -= length
      backlog[backlog.startIndex] = length < rest.count ? rest.dropFirst(length) : []
      if length < rest.count { return }
      endPieces(call, after: isSocket ? "}" : "}\n")
      backlog = backlog.count > 1 ? backlog.dropFirst() : []
    }
  }

  /// Sends one piece of an encoded reply. `before` precedes the first one.
  func sendPiece(_ piece: ByteSpan, before: StaticString = "", for call: ServerCall)
    throws(DecodeError)
  {
    if let collector { return try collector.receive(piece) }
    let isFirst: Bool = pieces == nil
    var reply: ReplyTranscription = pieces ?? ReplyTranscription(call.method)
    func write(_ output: inout ByteWriter) throws(DecodeError) {
      if isFirst { output.append(before) }
      try reply.append(piece, to: &output)
    }
    if isSocket {
      try sendText(call, isFirst ? .text : .continuation, isFinal: false, write)
    } else {
      startStream(call)
      try call.exchange.send(write)
    }
    pieces = reply
  }

  private func endPieces(_ call: ServerCall, after: StaticString = "") {
    guard var reply: ReplyTranscription = pieces.take() else { return }
    func write(_ output: inout ByteWriter) {
      reply.end(&output)
      output.append(after)
    }
    if isSocket { sendText(call, .continuation, write) } else { call.exchange.send(write) }
  }

  /// Ends a stream or a reply in pieces with status OK.
  func finish(_ call: ServerCall) {
    if let collector { return collector.onEnd(nil) }
    endPieces(call)
    if isSocket { return close(call, .normal) }
    startStream(call)
    call.exchange.finish()
  }

  private func startStream(_ call: ServerCall) {
    let exchange = call.exchange
    if exchange.didSendHead { return }
    // As grpc-gateway: a stream without any request ends before it has metadata.
    let hasMetadata = didReceiveRequest || !call.method.kind.streamsRequests
    let head = hasMetadata ? gateway.replyHead : gateway.errorHead
    exchange.sendHeaders(200, call.method.kind.streamsResponses ? head.disablingProxyBuffering() : head)
  }

  func fail(_ status: RPCStatus, for call: ServerCall) {
    if let collector { return collector.onEnd(status) }
    let isOfStream = !failedBeforeCall && call.method.kind.streamsResponses
    let body = isOfStream ? status.gatewayStreamBody : status.gatewayBody
    if isSocket {
      if pieces != nil { return close(call, .unexpected) }
      sendText(call) { $0.append(body) }
      return close(call, .normal)
    }
    let exchange = call.exchange
    if exchange.didSendHead {
      // Half of the object was sent. Only a body without an end can show the error now.
      guard isOfStream, pieces == nil else { return exchange.reset(.internalError) }
      exchange.send(body)
      return exchange.finish()
    }
    let code = status.code.httpStatus
    if failedBeforeCall { return exchange.respond(code, gateway.errorHead, body: body) }
    var head = gateway.errorHead
    if !isOfStream { head.add("trailer", "Grpc-Trailer-Content-Type") }
    exchange.sendHeaders(code, head)
    exchange.send(body)
    exchange.finish(trailers: isOfStream ? HeaderList() : ["grpc-trailer-content-type": "application/grpc"])
  }

  // MARK: WebSocket

  /// The client closed the WebSocket or violated its protocol.
  private func end(_ call: ServerCall, _ code: WebSocket.CloseCode) {
    if !call.isFinished { call.owner.requestCancelled(call.exchange) }
    close(call, code)
  }

  private func close(_ call: ServerCall, _ code: WebSocket.CloseCode) {
    call.exchange.send { WebSocket.appendClose(code, to: &$0) }
    call.exchange.finish()
  }

  private func frame(
    _ opcode: WebSocket.Opcode, _ payload: ByteSpan, isFinal: Bool = true, _ call: ServerCall
  ) {
    call.exchange.send { WebSocket.append(opcode, payload, isFinal: isFinal, to: &$0) }
  }

  /// A frame begins with its length, so the text is encoded before the frame.
  private func sendText<E: Error>(
    _ call: ServerCall, _ opcode: WebSocket.Opcode = .text, isFinal: Bool = true,
    _ write: (inout ByteWriter) throws(E) -> Void
  ) throws(E) {
    var text = ByteWriter()
    try write(&text)
    text.withSpan { frame(opcode, $0, isFinal: isFinal, call) }
  }
}

private let lineEnd = "\n".bytes
