import Base

/// Receives the events of an accepted connection. `connectionHasOutput` is sent once until the next `flush`.
package protocol ServerConnectionOwner: AnyObject {
  func connectionHasOutput(_ connection: ServerConnection)
  /// We sent a GOAWAY that ends the connection.
  func connectionSentGoAway(_ connection: ServerConnection, _ code: H2Error, reason: String)
  /// The head of a request is complete. Returns false if the request must not be processed, after a reply to it. Only where
  /// `reportsExchanges` is set.
  func admits(_ exchange: Exchange) -> Bool
  /// An exchange is over, whatever its outcome. Only where `reportsExchanges` is set.
  func exchangeEnded(_ exchange: Exchange)
}

extension ServerConnectionOwner {
  package func connectionSentGoAway(_ connection: ServerConnection, _ code: H2Error, reason: String) {}
  package func admits(_ exchange: Exchange) -> Bool { true }
  package func exchangeEnded(_ exchange: Exchange) {}
}

/// One accepted connection. Detects its protocol, HTTP/1.1 or HTTP/2.
///
/// The owner passes received bytes to `receive`, calls `flush` at the end of a turn, sends `output`, stops reading while
/// `wantsRead` is false, closes the socket when `wantsClose` is true and `output` is empty, and calls `connectionLost` exactly
/// once at the end.
package final class ServerConnection {
  /// The protocol, if it is known before the first byte.
  package enum Start { case sniff, http1, http2 }

  package let context: ServerContext
  /// Not a weak reference (see `Socket.delegate`). An owner that ends first clears it.
  package unowned(unsafe) var owner: (any ServerConnectionOwner)?
  /// Free for the owner's use: peer address, certificate, listener.
  package var userData: AnyObject?
  /// True if the connection uses TLS. Set by the owner.
  package var isSecure = false
  /// Calls the owner's `admits` and `exchangeEnded` for each exchange. Set before the first byte.
  package var reportsExchanges = false
  /// The connection carries traffic of another member. It is the last to be evicted.
  package var isLink = false
  /// Bytes to send.
  package let output = OutputBuffer()

  private(set) var h2: H2Session?
  private(set) var h1: HTTP1Server?
  /// The first bytes, while they may still become the HTTP/2 preface.
  private var sniffed = Bytes()
  private var isFlushWanted = false
  var isLost = false
  var now: Instant
  /// The deadline for the head that is arriving; nil while none is expected.
  var headDeadline: Instant?
  private var pings: PingPolicy
  var keepalive: Keepalive
  private var isDraining = false
  /// The connection closes as soon as `output` is sent.
  private var isTimedOut = false
  /// Input kept for the next turn, because this turn has begun enough requests (see `sharesTurns`).
  private var laterInput = Bytes()
  /// Requests begun since the last flush, and further messages of open streams.
  package internal(set) var begunCount = 0
  /// Spreads a read with very many requests over several turns, so that one connection cannot hold up others. The owner must then
  /// call `receiveLater` in the turn after each flush that leaves `hasLaterInput` true.
  package var sharesTurns = false
  /// The client closed its direction.
  private var hasInputEnded = false
  /// The bytes that the budget has counted for `output` and for an HTTP/1.1 exchange.
  private var accountedOutput = 0
  private(set) var encryptedBytes = 0
  /// Some replies wait until the peer reads from the connection.
  var hasOutputWaiters = false
  /// The number of DATA frames at the last `tick` that saw progress, and the time of that tick.
  var seenDataFrames: UInt64 = 0
  var movedAt: Instant
  var largeRequests = LargeRequests()
  /// Bytes of all incomplete requests (HTTP/2 only).
  var gatheredBytes = 0

  package init(
    _ context: ServerContext, start: Start = .sniff, owner: (any ServerConnectionOwner)? = nil, now: Instant
  ) {
    self.context = context
    self.owner = owner
    self.now = now
    movedAt = now
    headDeadline = now + context.headTime
    pings = context.pingPolicy
    keepalive = context.keepalive
    keepalive.heard(at: now)
    switch start {
    case .sniff: break
    case .http1: h1 = HTTP1Server(self)
    case .http2: startHTTP2()
    }
  }

  deinit { connectionLost() }

  private func startHTTP2() {
    h2 = H2Session(
      role: .server, output: output, owner: self, maxStreams: context.maxConcurrentStreams,
      budget: context.budget, now: now)
    if isDraining { h2?.drain() }
    wantFlush()
  }

  // MARK: Called by the owner

  package var isHTTP2: Bool { h2 != nil }

  /// Processes received bytes. Calls the handler for each event.
  package func receive(_ bytes: UnsafeRawBufferPointer, at now: Instant) {
    guard !isLost, !isTimedOut, bytes.count > 0 else { return }
    self.now = now
    keepalive.heard(at: now)
    if !laterInput.isEmpty || (sharesTurns && begunCount >= Limits.Connection.requestsPerTurn) {
      laterInput.append(contentsOf: bytes)
    } else if sharesTurns {
      receiveInPieces(bytes)
    } else {
      process(bytes)
    }
  }

  package var hasLaterInput: Bool { !laterInput.isEmpty }

  /// True if requests began since the last flush started. Pipelined requests can begin during the flush itself: the owner then
  /// needs another turn to process them.
  package var didBeginRequests: Bool { begunCount > 0 }

  /// Processes the input that an earlier turn left.
  package func receiveLater(at now: Instant) {
    guard !isLost, !isTimedOut else { return laterInput = [] }
    self.now = now
    var input = Bytes()
    swap(&input, &laterInput)
    input.withUnsafeBytes { receiveInPieces($0) }
    if hasInputEnded { _ = inputEnded(at: now) }
  }

  /// The client closed its direction. Returns true if the connection goes on: under HTTP/1.1 the client may still wait for
  /// replies. HTTP/2 needs both directions, as in grpc-go.
  package func inputEnded(at now: Instant) -> Bool {
    guard let h1, !isLost else { return false }
    self.now = now
    hasInputEnded = true
    if laterInput.isEmpty { h1.inputEnded() }
    wantFlush()
    return true
  }

  private func receiveInPieces(_ bytes: UnsafeRawBufferPointer) {
    var rest = bytes
    while rest.count > 0 {
      let count = min(rest.count, Limits.Connection.bytesPerTurnCheck)
      process(UnsafeRawBufferPointer(rebasing: rest[..<count]))
      rest = UnsafeRawBufferPointer(rebasing: rest[count...])
      if begunCount >= Limits.Connection.requestsPerTurn, rest.count > 0 {
        laterInput = Bytes(rest)
        return
      }
    }
  }

  private func process(_ bytes: UnsafeRawBufferPointer) {
    withExtendedLifetime(self) {
      if let h2 {
        h2.receive(bytes, at: now)
        if h2.didGreet, !h2.isInFields {
          headDeadline = nil
        } else if headDeadline == nil {
          headDeadline = now + context.headTime
        }
      } else if let h1 {
        h1.receive(bytes)
        watchHead(h1)
      } else {
        sniff(bytes)
      }
      wantFlush()
    }
  }

  /// Collects bytes until they differ from the HTTP/2 preface or match all of it.
  private func sniff(_ bytes: UnsafeRawBufferPointer) {
    sniffed.append(contentsOf: bytes)
    let shared = min(sniffed.count, H2FrameReader.preface.count)
    let isPreface = sniffed[..<shared].elementsEqual(H2FrameReader.preface[..<shared])
    if isPreface, shared < H2FrameReader.preface.count { return }
    let first = sniffed
    sniffed = []
    if isPreface {
      startHTTP2()
    } else {
      h1 = HTTP1Server(self)
      if isDraining { h1?.drain() }
    }
    first.withUnsafeBytes { process($0) }
  }

  /// Fills `output` with what may be sent now. True when `output` holds bytes.
  @discardableResult
  package func flush() -> Bool {
    isFlushWanted = false
    begunCount = 0
    withExtendedLifetime(self) {
      if let h2 {
        h2.flush()
        if hasOutputWaiters { wakeOutputWaiters(h2) }
        if hasReservationWaiters { admitWaiters() }
      } else if let h1 {
        h1.flush()
        watchHead(h1)
      }
    }
    noteOutput()
    return !output.isEmpty
  }

  /// Updates the budget. Call after sending output. `encrypted`: ciphertext that waits for the socket.
  package func noteOutput(encrypted: Int) {
    encryptedBytes = encrypted
    noteOutput()
  }

  func noteOutput() {
    let count = output.count + encryptedBytes + heldByHTTP1
    if count == accountedOutput { return }
    let change = count - accountedOutput
    accountedOutput = count
    context.budget.change(by: change)
  }

  /// True if anything waits until `output` is sent: a producer, frames, a pipelined request or the end of the input. The owner must then
  /// call `flush` again as soon as it has sent the output.
  package var waitsForOutput: Bool {
    hasOutputWaiters || h2?.isCutShort ?? h1?.waitsForOutput ?? false
  }

  /// False while the peer does not read our output, or a handler does not process the body.
  package var wantsRead: Bool {
    if wantsClose || hasInputEnded || output.count >= Limits.Connection.outputHighWaterBytes
      || !laterInput.isEmpty
    {
      return false
    }
    return h1?.wantsRead ?? true
  }

  /// The owner should close the connection once `output` is sent.
  package var wantsClose: Bool {
    if isLost || isTimedOut { return true }
    return h2?.isOver ?? h1?.isOver ?? false
  }

  /// The client may still be sending when the connection ends. Give it time to read why.
  package var leavesInput: Bool { h2?.didSendGoAway ?? h1?.leavesInput ?? false }

  /// The number of open requests.
  package var activeCount: Int { h2?.streamCount ?? (h1?.isBusy == true ? 1 : 0) }

  /// The client has sent HTTP/2's SETTINGS frame, or a request.
  package var didBegin: Bool { h2?.didGreet ?? h1?.hadRequest ?? false }

  /// When the client last sent anything.
  package var heardAt: Instant { keepalive.lastHeard }

  /// Ends every exchange, because the socket is closed or will be. Does nothing when called again.
  package func connectionLost() {
    guard !isLost else { return }
    isLost = true
    h2?.close()
    h1?.close()
    largeRequests.removeAll()
    laterInput = []
    context.budget.change(by: -accountedOutput)
    accountedOutput = 0
  }

  /// Ends the connection gracefully: accepts no further requests and finishes open ones. Then `wantsClose` is true.
  ///
  /// The first request is served even now, if it comes within `Limits.Server.silentTime` of the connection: its client cannot know of
  /// the end.
  package func drain() {
    isDraining = true
    h2?.drain()
    h1?.drain()
    if let deadline = headDeadline, !didBegin { headDeadline = min(deadline, now + Limits.Server.silentTime) }
    wantFlush()
  }

  /// Sends a GOAWAY with the last processed stream. Call before closing the connection.
  package func leave() {
    guard let h2, !isLost else { return }
    h2.goAway(.noError, debug: "")
    h2.flush()
  }

  /// Enforces deadlines and sends pings. Call at `nextDeadline`, or at regular intervals.
  package func tick(at now: Instant) {
    self.now = now
    if wantsClose { return }
    if let headDeadline, now >= headDeadline { return headIsLate() }
    guard let h2 else { return tickHTTP1() }
    tickHTTP2(h2)
    switch keepalive.step(at: now, hasStreams: h2.streamCount > 0) {
    case .nothing: break
    case .ping:
      h2.ping()
      wantFlush()
    case .giveUp: end()
    }
  }

  /// Closes the connection once `output` is sent.
  func end() {
    isTimedOut = true
    headDeadline = nil
    wantFlush()
  }

  package var nextDeadline: Instant? {
    let pinging = h2 == nil ? nil : keepalive.nextDeadline
    guard let headDeadline else { return pinging }
    return min(headDeadline, pinging ?? headDeadline)
  }

  private func watchHead(_ h1: HTTP1Server) {
    if !h1.awaitsHead {
      headDeadline = nil
    } else if headDeadline == nil {
      headDeadline = now + context.headTime
    }
  }

  func wantFlush() {
    guard !isFlushWanted, !isLost else { return }
    isFlushWanted = true
    owner?.connectionHasOutput(self)
  }

  // MARK: Called by `Exchange`

  func hasSpace(for exchange: Exchange) -> Bool {
    if isCrowded { return hasSpaceWhenCrowded(exchange) }
    if h2 != nil { return exchange.hasSpace }
    if output.count < Limits.HTTP2.streamOutputHighWaterBytes { return true }
    exchange.isBlocked = true
    return false
  }

  func respond(_ exchange: Exchange, _ status: Int, _ headers: HeaderList, body: UnsafeRawBufferPointer) {
    if let h1 { return h1.respond(status, headers, body: body) }
    var headers = headers
    let hasBody = status >= 200 && status != 204 && status != 304
    if hasBody, !headers.contains("content-length") { headers.add("content-length", String(body.count)) }
    guard hasBody, body.count > 0, exchange.method != .head else {
      return respondHeadOnly(exchange, status, headers)
    }
    sendHead(exchange, status, headers)
    exchange.pending.append(body)
    finish(exchange, .none)
  }

  /// A complete reply whose body is in `pending`.
  func respondWithPending(_ exchange: Exchange, _ status: Int, _ headers: HeaderList) {
    if let h1 {
      h1.respond(status, headers, body: exchange.pending.unsent)
      return exchange.pending.removeAll()
    }
    var headers = headers
    headers.add("content-length", String(exchange.pending.count))
    sendHead(exchange, status, headers)
    finish(exchange, .none)
  }

  /// A reply without a body, in one frame under HTTP/2.
  func respondHeadOnly(_ exchange: Exchange, _ status: Int, _ headers: HeaderList) {
    guard let h2 else {
      h1?.respond(status, headers, body: UnsafeRawBufferPointer(start: nil, count: 0))
      return
    }
    exchange.didSendHead = true
    exchange.didFinish = true
    exchange.status = status
    // The head holds what would be in the trailers: gRPC's status.
    exchange.trailersOut = .fields(headers)
    h2.submitResponse(exchange, status, headers, date: dateFor(headers), body: false)
    wantFlush()
  }

  func sendHead(_ exchange: Exchange, _ status: Int, _ headers: HeaderList) {
    guard let h2 else {
      h1?.sendHead(status, headers)
      return
    }
    exchange.didSendHead = true
    exchange.status = status
    h2.submitResponse(exchange, status, headers, date: dateFor(headers), body: true)
    wantFlush()
  }

  /// As in grpc-go, gRPC replies have no `date` field.
  private func dateFor(_ headers: HeaderList) -> Bytes? {
    if context.date.isEmpty || headers.contains("date") { return nil }
    let isGRPC = headers.withValue("content-type") { GRPC.isContentType($0) } ?? false
    return isGRPC ? nil : context.date
  }

  func startGRPC(_ exchange: Exchange) {
    guard let h2 else {
      h1?.sendHead(200, ["content-type": "application/grpc"])
      return
    }
    exchange.didSendHead = true
    exchange.status = 200
    h2.submitGRPCResponse(exchange)
    wantFlush()
  }

  func replyUnary(_ exchange: Exchange, count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
    if let h2, h2.sendReply(exchange, count: count, fill) {
      exchange.didSendHead = true
      exchange.status = 200
      return wantFlush()
    }
    startGRPC(exchange)
    exchange.appendMessage { $0.append(count: count, fill) }
    finish(exchange, .grpcOK)
  }

  func send(_ exchange: Exchange, _ body: UnsafeRawBufferPointer) {
    guard h2 != nil else {
      h1?.send(body)
      return
    }
    if exchange.method != .head { exchange.pending.append(body) }
    bodyGrew(exchange)
  }

  /// Bytes were appended to `exchange.pending`.
  func bodyGrew(_ exchange: Exchange) {
    if let h2 {
      bodyChanged(exchange, h2)
      h2.resume(exchange)
      wantFlush()
    } else if let h1 {
      h1.send(exchange.pending.unsent)
      exchange.pending.removeAll()
    }
  }

  func finish(_ exchange: Exchange, _ trailers: MessageStream.TrailersOut) {
    guard let h2 else {
      if !exchange.pending.isEmpty { bodyGrew(exchange) }
      h1?.finish(trailers)
      return
    }
    exchange.didFinish = true
    exchange.trailersOut = trailers
    bodyChanged(exchange, h2)
    h2.resume(exchange)
    wantFlush()
  }

  func reset(_ exchange: Exchange, _ code: H2Error) {
    exchange.didFinish = true
    if let h2 {
      h2.reset(exchange, code)
      wantFlush()
    } else {
      h1?.abort()
    }
  }

  func consumed(_ exchange: Exchange, _ count: Int) {
    if let h2 {
      h2.consumed(exchange, count)
      wantFlush()
    } else {
      exchange.unconsumed = max(0, exchange.unconsumed - count)
      wantFlush()
    }
  }
}

// For limits of clients and the access log.
extension ServerConnection {
  @inline(__always)
  func admits(_ exchange: Exchange) -> Bool {
    guard reportsExchanges, let owner else { return true }
    exchange.isAdmitted = owner.admits(exchange)
    return exchange.isAdmitted
  }

  @inline(__always)
  func keepStart(of exchange: Exchange, _ bytes: UnsafeRawBufferPointer) {
    guard reportsExchanges else { return }
    exchange.bodyStart.append(
      contentsOf: bytes.prefix(Limits.AccessLog.bodyStartBytes - exchange.bodyStart.count))
  }

  @inline(__always)
  func reportEnd(of exchange: Exchange) {
    if reportsExchanges, exchange.didReceiveHead { owner?.exchangeEnded(exchange) }
  }
}

extension ServerConnection: H2Owner {
  func h2NewStream() -> MessageStream {
    begunCount &+= 1
    let exchange = context.openExchange(self)
    exchange.isHTTP2 = true
    return exchange
  }

  func h2HeadArrived(_ stream: MessageStream, _ block: FieldBlock, timeout: Bytes?) {
    let exchange = unsafeDowncast(stream, to: Exchange.self)
    exchange.adopt(block, timeout: timeout)
    exchange.beganAt = now
    headDeadline = nil
    if block.isTooLarge {
      respondHeadOnly(exchange, 431, HeaderList())
      h2?.noteIdleFrame()
      return
    }
    // The fixed overhead of each stream covers a short head. A long head's buffer has grown by doubling, so it counts for more.
    let headBytes = exchange.headers.listBytes
    if headBytes > Limits.Connection.streamOverheadBytes { hold(exchange, headBytes + headBytes / 2) }
    if admits(exchange) { context.handler.requestBegan(exchange) }
    if !exchange.isGRPC, !exchange.didReceiveAll, !exchange.didSendHead,
      exchange.headers.withValue("expect", { HTTP1Syntax.equalsIgnoringCase($0, "100-continue") }) == true
    {
      h2?.submitResponse(exchange, 100, HeaderList(), date: nil, body: true)
    }
  }

  func h2Data(_ stream: MessageStream, _ bytes: UnsafeRawBufferPointer) {
    let exchange = unsafeDowncast(stream, to: Exchange.self)
    if exchange.didFinish {
      consumed(exchange, bytes.count)  // the reply is complete: ignore the rest of the request
    } else {
      keepStart(of: exchange, bytes)
      context.handler.requestBody(exchange, bytes)
    }
  }

  func h2Ended(_ stream: MessageStream) {
    if !stream.didFinish { context.handler.requestEnded(unsafeDowncast(stream, to: Exchange.self)) }
  }

  func h2Closed(_ stream: MessageStream, _ code: H2Error) {
    let exchange = unsafeDowncast(stream, to: Exchange.self)
    let isKnown = exchange.didReceiveHead
    gatheredBytes -= exchange.gatheredBytes
    releaseReservation(exchange)
    if isKnown, !exchange.didFinish { context.handler.requestCancelled(exchange) }
    context.close(exchange)
  }

  func h2Drained(_ stream: MessageStream) {
    context.handler.exchangeDrained(unsafeDowncast(stream, to: Exchange.self))
  }

  func h2AcceptsPing() -> Bool { pings.accepts(at: now, hasStreams: activeCount > 0) }
  func h2GoAway(lastStream: Int32, _ code: H2Error, debug: UnsafeRawBufferPointer) {}
  func h2SentGoAway(_ code: H2Error, debug: UnsafeRawBufferPointer) {
    owner?.connectionSentGoAway(self, code, reason: String(utf8: debug))
  }
  func h2DidSend() { pings.forgive() }
}
