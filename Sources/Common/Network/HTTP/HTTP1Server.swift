import EtcdBase

/// The HTTP/1.1 side of a `ServerConnection`. Processes one exchange at a time; pipelined requests wait.
final class HTTP1Server {
  private unowned let connection: ServerConnection
  private let context: ServerContext
  private let output: OutputBuffer

  /// Input that is not processed yet: part of a head, or pipelined requests.
  private var held = Bytes()
  private var scan = HTTP1Syntax.Scan()
  private(set) var current: Exchange?
  private var body = HTTP1Body(.none)
  private var isHTTP10 = false
  private var replyBody: ReplyBody = .none
  /// The connection closes after the current reply.
  private var closesAfterReply = false
  /// Body bytes discarded because the reply was complete before the request.
  private var skipped = 0
  /// Nothing more is read; the connection ends once its output is sent.
  private(set) var isOver = false
  /// The connection ended before all input was processed: the client may still be sending.
  private(set) var leavesInput = false
  /// The client closed its direction. Complete requests still get replies.
  private var hasInputEnded = false
  private var isProcessing = false
  private(set) var hadRequest = false
  /// After an upgrade: bodies carry another protocol's bytes.
  private(set) var isUpgraded = false

  /// The framing of the current reply's body.
  private enum ReplyBody: Equatable {
    case none, chunked, untilClose
    /// So many bytes are still missing to the declared length.
    case length(Int)
  }

  init(_ connection: ServerConnection) {
    self.connection = connection
    context = connection.context
    output = connection.output
  }

  var isBusy: Bool { current != nil }
  /// True if the client must send more of a body, and our flow control does not prevent it.
  var awaitsBody: Bool {
    guard let current, !body.isComplete else { return false }
    return current.unconsumed < Int(Limits.HTTP2.streamWindowBytes) || current.didFinish
  }
  var wantsRead: Bool {
    guard let current else { return true }  // the size of a head has its own limit
    return held.count < Limits.Connection.pipelinedBytes
      && current.unconsumed < Int(Limits.HTTP2.streamWindowBytes)
  }
  /// A head has begun, or the first one is still to come.
  var awaitsHead: Bool { current == nil && !isOver && (!held.isEmpty || !hadRequest) }

  /// The next request, or the end of the input, was not looked at because too much output was unsent.
  private var isInputHeldUp: Bool = false
  var waitsForOutput: Bool { hasBlockedProducers || isInputHeldUp && !isOver }

  private var hasBlockedProducers: Bool {
    current?.isBlocked == true && output.count <= Limits.Connection.outputLowWaterBytes
  }

  func receive(_ bytes: ByteSpan) {
    guard !isOver else { return }
    if held.isEmpty, !isProcessing {
      process(bytes)
    } else {
      held.append(contentsOf: bytes)
      processHeld()
    }
  }

  func flush() {
    processHeld()
    guard hasBlockedProducers, let current else { return }
    current.isBlocked = false
    context.handler.exchangeDrained(current)
  }

  func close() {
    if !isOver { leavesInput = !body.isComplete || !held.isEmpty }
    isOver = true
    held = []
    guard let exchange = current else { return }
    current = nil
    if !exchange.didFinish { context.handler.requestCancelled(exchange) }
    context.close(exchange)
  }

  func drain() {
    closesAfterReply = true
    if current == nil, hadRequest { isOver = true }
  }

  /// The client closed its direction. Complete requests get replies, then the connection ends.
  func inputEnded() {
    hasInputEnded = true
    processHeld()
  }

  // MARK: Reading

  private func processHeld() {
    guard !held.isEmpty || hasInputEnded, !isProcessing, !isOver, current == nil || !body.isComplete else {
      return endWaiting()
    }
    exchange(&held, with: []).withSpan { process($0) }
  }

  /// Processes as much of `input` as it can and keeps the rest.
  private func process(_ input: ByteSpan) {
    isProcessing = true
    defer { isProcessing = false }
    var rest = input
    do throws(HTTP1Fault) {
      while !isOver {
        // Begin no further request while the client does not read its replies.
        let mustWait: Bool = current == nil && output.count >= Limits.Connection.outputHighWaterBytes
        isInputHeldUp = mustWait && (rest.count > 0 || hasInputEnded)
        if mustWait { break }
        let before = rest.count
        if current == nil {
          try readHead(&rest)
        } else if !body.isComplete {
          try readBody(&rest)
        } else {
          break
        }
        if rest.count == before {
          // The request will never be complete.
          if hasInputEnded { close() }
          break
        }
      }
      if rest.count > 0 { if isOver { leavesInput = true } else { held = Bytes(rest) + held } }
    } catch {
      refuse(error)
    }
    endWaiting()
  }

  /// Closes the connection if the client closed its direction while the reply waits for an event that may never happen, such as a
  /// change of a watched key. A client that has gone looks the same as one that has sent its last request.
  private func endWaiting() {
    guard hasInputEnded, !isOver, let current, context.handler.waitsForEvents(current) else { return }
    close()
  }

  /// A request's head or body did not come in time.
  func refuseLate() {
    if isBusy || !held.isEmpty { refuse(HTTP1Fault(status: 408)) } else { close() }
  }

  private func refuse(_ fault: HTTP1Fault) {
    let wasAnswered = current?.didSendHead ?? false
    close()
    leavesInput = true
    if !wasAnswered { HTTP1Writer.refusal(output, fault) }
  }

  /// Reads a head, if it is complete, and begins its exchange.
  private func readHead(_ rest: inout ByteSpan) throws(HTTP1Fault) {
    guard let head = try HTTP1Syntax.takeHead(&rest, &scan) else { return }
    if head.count > Limits.Request.headerBytes { throw .headTooLarge }
    // Some clients send an empty line before a request: ignore it (RFC 9112, 2.2).
    if head.count > 2 { try begin(head) }
  }

  private func begin(_ head: ByteSpan) throws(HTTP1Fault) {
    let exchange = context.openExchange(connection)
    let framing: HTTP1Syntax.Framing
    do throws(HTTP1Fault) {
      framing = try parse(head, exchange)
    } catch {
      context.close(exchange)
      throw error
    }
    hadRequest = true
    exchange.beganAt = connection.now
    connection.turn.begunCount &+= 1
    body = HTTP1Body(framing.body)
    skipped = 0
    if framing.closes { closesAfterReply = true }
    exchange.didReceiveHead = true
    exchange.didReceiveAll = body.isComplete
    current = exchange
    let expects = !isHTTP10 && exchange.headers.contains("expect") && !body.isComplete
    // If the handler refuses the request, the client may or may not send the body. The connection must then close.
    let closesAnyway = closesAfterReply
    if expects { closesAfterReply = true }
    if connection.admits(exchange) { context.handler.requestBegan(exchange) }
    guard current === exchange else { return }
    if body.isComplete {
      if !exchange.didFinish { context.handler.requestEnded(exchange) }
    } else if expects, !exchange.didSendHead {
      closesAfterReply = closesAnyway
      output.append("HTTP/1.1 100 Continue\r\n\r\n")
    }
    closeIfComplete(exchange)
  }

  private func parse(_ head: ByteSpan, _ exchange: Exchange) throws(HTTP1Fault)
    -> HTTP1Syntax.Framing
  {
    try HTTP1Syntax.parse(head, into: exchange) { (line) throws(HTTP1Fault) in
      isHTTP10 = try HTTP1Request.line(line, exchange)
    }
    try HTTP1Request.checkHost(exchange, isHTTP10: isHTTP10)
    let framing = try HTTP1Syntax.framing(of: exchange.headers, isHTTP10: isHTTP10)
    if let expectation = exchange.headers.index(of: "expect"),
      !exchange.headers.withValue(at: expectation, { HTTP1Syntax.equalsIgnoringCase($0, "100-continue") })
    {
      throw HTTP1Fault(status: 417)
    }
    return framing
  }

  private func readBody(_ rest: inout ByteSpan) throws(HTTP1Fault) {
    guard let exchange = current else { return }
    if let piece = try body.next(&rest), piece.count > 0 {
      exchange.receivedBytes += piece.count
      if exchange.didFinish {
        skipped += piece.count
        if skipped > Limits.Connection.skippedBodyBytes { return close() }
      } else {
        exchange.unconsumed += piece.count
        connection.keepStart(of: exchange, piece)
        context.handler.requestBody(exchange, piece)
      }
    }
    guard current === exchange else { return }
    if isUpgraded { return closeIfComplete(exchange) }
    guard body.isComplete else { return }
    exchange.didReceiveAll = true
    exchange.trailers = body.trailers
    if !exchange.didFinish { context.handler.requestEnded(exchange) }
    closeIfComplete(exchange)
  }

  /// Ends the exchange if both directions are complete, so that the next request can begin.
  private func closeIfComplete(_ exchange: Exchange) {
    guard current === exchange, exchange.didFinish else { return }
    if closesAfterReply {
      close()
    } else if body.isComplete {
      current = nil
      context.close(exchange)
    }
  }

  // MARK: Writing

  func respond(_ status: Int, _ headers: HeaderList, body: ByteSpan) {
    guard let exchange = current, !exchange.didSendHead else { return }
    begin(status, headers, exchange, length: body.count)
    if case .length = replyBody {
      output.append(body)
      exchange.sentBytes = body.count
    }
    complete(exchange)
  }

  func sendHead(_ status: Int, _ headers: HeaderList) {
    guard let exchange = current, !exchange.didSendHead else { return }
    begin(status, headers, exchange, length: nil)
    connection.wantFlush()
  }

  /// Replies 101. False if this connection cannot change its protocol.
  func upgrade(_ headers: HeaderList) -> Bool {
    guard let exchange = current, !exchange.didSendHead, !isHTTP10 else { return false }
    exchange.didSendHead = true
    exchange.didReceiveAll = false
    replyBody = .untilClose
    exchange.status = 101
    body = HTTP1Body(.untilClose)
    isUpgraded = true
    closesAfterReply = true
    HTTP1Writer.replyHead(output, 101, headers, date: [], own: [])
    connection.wantFlush()
    return true
  }

  private func begin(_ status: Int, _ headers: HeaderList, _ exchange: Exchange, length: Int?) {
    exchange.didSendHead = true
    exchange.status = status
    let mayHaveBody = status >= 200 && status != 204 && status != 304
    var own: [(StaticString, String)] = []
    let declared = headers.withValue("content-length") { HTTP1Syntax.decimal($0) } ?? nil
    if !mayHaveBody {
      replyBody = .none
    } else if let count = declared ?? length {
      replyBody = exchange.method == .head ? .none : .length(count)
      if declared == nil { own.append(("Content-Length", String(count))) }
    } else if isHTTP10 {
      replyBody = exchange.method == .head ? .none : .untilClose
      closesAfterReply = true
    } else {
      replyBody = exchange.method == .head ? .none : .chunked
    }
    if closesAfterReply || headers.has("connection", "close") {
      closesAfterReply = true
      if !headers.contains("connection") { own.append(("Connection", "close")) }
    } else if isHTTP10 {
      own.append(("Connection", "keep-alive"))
    }
    if mayHaveBody, declared ?? length == nil, !isHTTP10 { own.append(("Transfer-Encoding", "chunked")) }
    HTTP1Writer.replyHead(output, isHTTP10: isHTTP10, status, headers, date: context.date, own: own)
  }

  func send(_ bytes: ByteSpan) {
    guard let exchange = current, exchange.didSendHead, !exchange.didFinish else { return }
    var bytes = bytes
    switch replyBody {
    case .none: return
    case .untilClose: output.append(bytes)
    case .chunked: HTTP1Writer.chunk(output, bytes)
    case .length(let missing):
      bytes = bytes.prefix(missing)
      replyBody = .length(missing - bytes.count)
      output.append(bytes)
    }
    exchange.sentBytes += bytes.count
    connection.wantFlush()
  }

  /// Returns false, without calling `encode`, unless the reply is chunked.
  func sendChunk(_ encode: (inout ByteWriter) -> Void) -> Bool {
    guard let exchange = current, case .chunked = replyBody else { return false }
    exchange.sentBytes += HTTP1Writer.chunk(to: &output.writer, encode)
    connection.wantFlush()
    return true
  }

  func finish(_ trailers: MessageStream.TrailersOut) {
    guard let exchange = current, exchange.didSendHead, !exchange.didFinish else { return }
    if replyBody == .chunked {
      let fields = if case .fields(let fields) = trailers { fields } else { HeaderList() }
      HTTP1Writer.lastChunk(output, fields)
    }
    // The body is shorter than its declared length: only closing the connection tells the client.
    if case .length(1...) = replyBody { closesAfterReply = true }
    complete(exchange)
  }

  private func complete(_ exchange: Exchange) {
    exchange.didFinish = true
    connection.wantFlush()
    // Inside `process`, the caller closes the exchange because it still uses it.
    if !isProcessing { closeIfComplete(exchange) }
  }

  /// Aborts the reply. HTTP/1.1 can do this only by closing the connection.
  func abort() {
    isOver = true
    connection.wantFlush()
    guard let exchange = current else { return }
    current = nil
    context.close(exchange)
  }
}
