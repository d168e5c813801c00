import EtcdBase

/// The HTTP/1.1 side of a `ClientConnection`. Carries one call at a time.
final class HTTP1Client {
  private unowned let connection: ClientConnection
  private let output: OutputBuffer
  /// The start of a reply's head that is not complete.
  private var held = Bytes()
  private var scan = HTTP1Syntax.Scan()
  private var current: Call?
  private var body = HTTP1Body(.none)
  private var closesAfterReply = false
  private(set) var isOver = false

  init(_ connection: ClientConnection) {
    self.connection = connection
    output = connection.output
  }

  var isBusy: Bool { current != nil }
  var isFree: Bool { current == nil && !isOver }
  var wantsRead: Bool { (current?.unconsumed ?? 0) < Int(Limits.HTTP2.streamWindowBytes) }

  // MARK: The request

  func start(_ request: Request, _ call: Call) {
    current = call
    var own: [(StaticString, String)] = []
    switch request.body {
    case .none:
      // Go sends a length for methods that usually have a body.
      let method = request.method
      if method == "POST" || method == "PUT" || method == "PATCH", !request.headers.contains("content-length") {
        own.append(("Content-Length", "0"))
      }
      call.didFinish = true
    case .bytes(let bytes):
      if !request.headers.contains("content-length") { own.append(("Content-Length", String(bytes.count))) }
      call.didFinish = true
    case .streamed:
      call.isChunked = !request.headers.contains("content-length")
      if call.isChunked { own.append(("Transfer-Encoding", "chunked")) }
    }
    closesAfterReply = request.headers.has("connection", "close")
    HTTP1Writer.requestHead(output, request, own: own)
    if case .bytes(let bytes) = request.body { output.append(bytes) }
  }

  func bodyGrew(_ call: Call) {
    guard call === current else { return }
    if call.isChunked {
      call.pending.withUnsent { HTTP1Writer.chunk(output, $0) }
    } else {
      call.pending.withUnsent { output.append($0) }
    }
    call.pending.removeAll()
  }

  func bodyEnded(_ call: Call) {
    guard call === current else { return }
    if call.isChunked { HTTP1Writer.lastChunk(output, HeaderList()) }
  }

  func flush() {
    guard let current, current.isBlocked, output.count <= Limits.Connection.outputLowWaterBytes else { return }
    current.isBlocked = false
    current.handler?.callDrained(current)
  }

  // MARK: The reply

  func receive(_ bytes: ByteSpan) {
    guard !isOver else { return }
    guard current != nil else { return close(.malformed("unsolicited response"), atEnd: false) }
    if held.isEmpty { return process(bytes) }
    var input: Bytes = exchange(&held, with: [])
    input.append(contentsOf: bytes)
    input.withSpan { process($0) }
  }

  private func process(_ input: ByteSpan) {
    var rest = input
    do throws(HTTP1Fault) {
      while let call = current, rest.count > 0 {
        if call.didReceiveHead {
          try readBody(&rest, call)
        } else if try !readHead(&rest, call) {
          return held = Bytes(rest)
        }
      }
      if rest.count > 0, !isOver { isOver = true }  // bytes after the reply: do not reuse the connection
    } catch {
      close(.malformed(error.detail.isEmpty ? "malformed HTTP response" : error.detail), atEnd: false)
    }
  }

  private func readHead(_ rest: inout ByteSpan, _ call: Call) throws(HTTP1Fault) -> Bool {
    guard let head = try HTTP1Syntax.takeHead(&rest, &scan) else { return false }
    var isHTTP10: Bool = false
    try HTTP1Syntax.parse(head, into: call) { (line) throws(HTTP1Fault) in isHTTP10 = try statusLine(line, call)
    }
    if call.status < 200, call.status != 101 {
      call.headers.removeAll()
      return true
    }
    let framing = try HTTP1Syntax.framing(of: call.headers, isHTTP10: isHTTP10)
    if framing.closes { closesAfterReply = true }
    if call.isHead || call.status == 204 || call.status == 304 {
      body = HTTP1Body(.none)
    } else if framing.body == .none, !framing.hasLength {
      body = HTTP1Body(.untilClose)
      closesAfterReply = true
    } else {
      body = HTTP1Body(framing.body)
    }
    // After a change of protocol, the request's body carries that protocol's bytes as they are.
    if call.status == 101 { (call.didFinish, call.isChunked) = (false, false) }
    call.didReceiveHead = true
    call.handler?.callBegan(call)
    if current === call, body.isComplete { complete(call) }
    return true
  }

  /// Parses `HTTP/1.x NNN reason`. The reason may be missing. Returns true for HTTP/1.0.
  private func statusLine(_ line: ByteSpan, _ call: Call) throws(HTTP1Fault) -> Bool {
    guard line.count >= 12, line.starts(with: "HTTP/1."), line[7] == 0x31 || line[7] == 0x30,
      line[8] == 0x20, line.count == 12 || line[12] == 0x20,
      let status = HTTP1Syntax.decimal(line.extracting(9..<12)), status >= 100
    else { throw HTTP1Fault(status: 0, detail: "malformed HTTP response \"\(String(utf8: line.prefix(64)))\"") }
    call.status = status
    return line[7] == 0x30
  }

  private func readBody(_ rest: inout ByteSpan, _ call: Call) throws(HTTP1Fault) {
    if let piece = try body.next(&rest), piece.count > 0 {
      call.unconsumed += piece.count
      call.handler?.callBody(call, piece)
    }
    if current === call, body.isComplete {
      call.trailers = body.trailers
      complete(call)
    }
  }

  private func complete(_ call: Call) {
    // If the reply ends before the request, the connection cannot carry another one.
    if closesAfterReply || !call.didFinish { isOver = true }
    current = nil
    call.didReceiveAll = true
    connection.end(call)
    connection.changed()
  }

  /// Ends the connection. `atEnd`: the peer closed its direction.
  func close(_ failure: CallFailure, atEnd: Bool) {
    isOver = true
    held = []
    guard let call = current else { return }
    current = nil
    if atEnd { body.connectionEnded() }
    if atEnd, call.didReceiveHead, body.isComplete {
      call.didReceiveAll = true
      connection.end(call)
    } else {
      connection.fail(call, failure)
    }
    connection.changed()
  }
}
