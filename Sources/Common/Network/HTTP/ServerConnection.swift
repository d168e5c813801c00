import EtcdBase

/// Receives the events of an accepted connection. `connectionHasOutput` is sent once until the next `flush`.
///
/// A protocol, because the owner has the socket: it is `Connection` of Transport, which this pure module cannot import.
package protocol ServerConnectionOwner: AnyObject {
  func connectionHasOutput(_ connection: ServerConnection)
  /// We sent a GOAWAY that ends the connection.
  func connectionSentGoAway(_ connection: ServerConnection, _ code: H2Error, reason: String)
  /// The head of a request is complete. Returns false if the request must not be processed, after a reply to it. For gRPC and
  /// with TLS, only where `reportsExchanges` is set.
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

  /// The way to the connection's end. A state is never followed by an earlier one.
  private enum State: Comparable {
    case open
    /// No further request is accepted.
    case draining
    /// The client closed its direction. Under HTTP/1.1 it may still wait for replies.
    case inputEnded
    /// Input is ignored. The connection closes as soon as `output` is sent.
    case ending
    /// Every exchange has ended.
    case lost
  }

  package let context: ServerContext
  /// Not a weak reference (see `Socket.delegate`). An owner that ends first clears it.
  package unowned var owner: (any ServerConnectionOwner)?
  /// The common name of the certificate that the client presented; nil without a certificate. Set by the owner.
  package var certificateName: String?
  /// Nil unless the client CA of a join secret has issued the client's certificate. Set by the owner.
  package var issuedCertificate: IssuedCertificate?
  /// The client's certificate lists addresses or host names. The check of the client's address passes for one that lists none.
  package var certificateNamesHosts: Bool = false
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
  private var state: State = .open
  private var isFlushWanted: Bool = false
  private(set) var now: Instant
  var deadlines: Deadlines
  package var turn: TurnShare = TurnShare()
  var unsent: UnsentOutput = UnsentOutput()
  var largeRequests = LargeRequests()
  /// Bytes of all incomplete requests (HTTP/2 only).
  var gatheredBytes = 0

  package init(_ context: ServerContext, start: Start = .sniff, now: Instant) {
    self.context = context
    self.now = now
    deadlines = Deadlines(head: now + context.headTime, keepalive: context.keepalive, pings: context.pingPolicy)
    deadlines.keepalive.heard(at: now)
    switch start {
    case .sniff: break
    case .http1: h1 = HTTP1Server(self)
    case .http2: startHTTP2()
    }
  }

  private func startHTTP2() {
    h2 = H2Session(
      role: .server, output: output, owner: self, maxStreams: context.maxConcurrentStreams,
      budget: context.budget, now: now)
    if state == .draining { h2?.drain() }
    wantFlush()
  }

  // MARK: Called by the owner

  /// Processes received bytes. Calls the handler for each event.
  package func receive(_ bytes: ByteSpan, at now: Instant) {
    guard state < .ending, bytes.count > 0 else { return }
    self.now = now
    deadlines.keepalive.heard(at: now)
    if turn.hasLaterInput || turn.isUsedUp {
      turn.laterInput.append(contentsOf: bytes)
    } else if turn.isLimited {
      receiveInPieces(bytes)
    } else {
      process(bytes)
    }
  }

  /// Processes the input that an earlier turn left.
  package func receiveLater(at now: Instant) {
    guard state < .ending else { return turn.laterInput = [] }
    self.now = now
    exchange(&turn.laterInput, with: []).withSpan { receiveInPieces($0) }
    if state == .inputEnded { _ = inputEnded(at: now) }
  }

  /// The client closed its direction. Returns true if the connection goes on: under HTTP/1.1 the client may still wait for
  /// replies. HTTP/2 needs both directions, as in grpc-go.
  package func inputEnded(at now: Instant) -> Bool {
    guard let h1, state != .lost else { return false }
    self.now = now
    state = max(state, .inputEnded)
    if !turn.hasLaterInput { h1.inputEnded() }
    wantFlush()
    return true
  }

  private func receiveInPieces(_ bytes: ByteSpan) {
    var rest = bytes
    while rest.count > 0 {
      let count = h2?.pieceLength(of: rest) ?? Limits.Connection.bytesPerTurnCheck
      process(rest.take(min(rest.count, count)))
      if turn.isUsedUp, rest.count > 0 { return turn.laterInput = Bytes(rest) }
    }
  }

  private func process(_ bytes: ByteSpan) {
    withExtendedLifetime(self) {
      if let h2 {
        h2.receive(bytes, at: now)
        watchHead(isAwaited: !h2.didGreet || h2.isInFields)
      } else if let h1 {
        h1.receive(bytes)
        watchHead(isAwaited: h1.awaitsHead)
      } else {
        sniff(bytes)
      }
      wantFlush()
    }
  }

  /// Collects bytes until they differ from the HTTP/2 preface or match all of it.
  private func sniff(_ bytes: ByteSpan) {
    sniffed.append(contentsOf: bytes)
    let shared = min(sniffed.count, H2FrameReader.preface.count)
    let isPreface = sniffed[..<shared].elementsEqual(H2FrameReader.preface[..<shared])
    if isPreface, shared < H2FrameReader.preface.count { return }
    if isPreface {
      startHTTP2()
    } else {
      h1 = HTTP1Server(self)
      if state == .draining { h1?.drain() }
    }
    exchange(&sniffed, with: []).withSpan { process($0) }
  }

  /// Fills `output` with what may be sent now. True when `output` holds bytes.
  ///
  /// - Parameter bodyBytes: roughly the most that HTTP/2 frames in this call. The rest `waitsForOutput`.
  @discardableResult
  package func flush(bodyBytes: Int = .max) -> Bool {
    isFlushWanted = false
    turn.begunCount = 0
    withExtendedLifetime(self) {
      if let h2 {
        h2.flush(bodyBytes: bodyBytes)
        if unsent.hasWaiters { wakeOutputWaiters(h2) }
        if hasReservationWaiters { admitWaiters() }
      } else if let h1 {
        h1.flush()
        watchHead(isAwaited: h1.awaitsHead)
      }
    }
    noteOutput()
    return !output.isEmpty
  }

  /// Updates the budget. Call after sending output. `encrypted`: ciphertext that waits for the socket.
  package func noteOutput(encrypted: Int) {
    unsent.encryptedBytes = encrypted
    noteOutput()
  }

  func noteOutput() {
    account(output.count + unsent.encryptedBytes + heldByHTTP1)
  }

  private func account(_ count: Int) {
    let change: Int = count - exchange(&unsent.accountedBytes, with: count)
    if change != 0 { context.budget.change(by: change) }
  }

  /// True if anything waits until `output` is sent: a producer, frames, a pipelined request or the end of the input. The owner must then
  /// call `flush` again as soon as it has sent the output.
  package var waitsForOutput: Bool {
    unsent.hasWaiters || h2?.queues.isCutShort ?? h1?.waitsForOutput ?? false
  }

  /// False while the peer does not read our output, or a handler does not process the body.
  package var wantsRead: Bool {
    if wantsClose || state == .inputEnded || turn.hasLaterInput { return false }
    if output.count >= Limits.Connection.outputHighWaterBytes { return false }
    return h1?.wantsRead ?? true
  }

  /// The owner should close the connection once `output` is sent.
  package var wantsClose: Bool {
    if state >= .ending { return true }
    return h2?.isOver ?? h1?.isOver ?? false
  }

  /// The client may still be sending when the connection ends. Give it time to read why.
  package var leavesInput: Bool { h2?.didSendGoAway ?? h1?.leavesInput ?? false }

  /// The number of open requests.
  package var activeCount: Int { h2?.streamCount ?? (h1?.isBusy == true ? 1 : 0) }

  /// The client has sent HTTP/2's SETTINGS frame, or a request.
  package var didBegin: Bool { h2?.didGreet ?? h1?.hadRequest ?? false }

  /// When the client last sent anything.
  package var heardAt: Instant { deadlines.keepalive.lastHeard }

  /// Ends every exchange, because the socket is closed or will be. Call it before releasing the connection. Does nothing when
  /// called again.
  package func connectionLost() {
    guard state != .lost else { return }
    state = .lost
    h2?.close()
    h1?.close()
    largeRequests.removeAll()
    turn.laterInput = []
    account(0)
  }

  /// Ends the connection gracefully: accepts no further requests and finishes open ones. Then `wantsClose` is true.
  ///
  /// The first request is served even now, if it comes within `Limits.Server.silentTime` of the connection: its client cannot know of
  /// the end.
  package func drain() {
    state = max(state, .draining)
    h2?.drain()
    h1?.drain()
    if let deadline = deadlines.head, !didBegin {
      deadlines.head = min(deadline, now + Limits.Server.silentTime)
    }
    wantFlush()
  }

  /// Sends a GOAWAY with the last processed stream. Call before closing the connection.
  package func leave() {
    guard let h2, state != .lost else { return }
    h2.goAway(.noError, debug: "")
    h2.flush()
  }

  /// Enforces deadlines and sends pings. Call at regular intervals.
  package func tick(at now: Instant) {
    self.now = now
    if wantsClose { return }
    if let deadline = deadlines.head, now >= deadline { return headIsLate() }
    guard let h2 else { return tickHTTP1() }
    tickHTTP2(h2)
    h2.tick(at: now)
    if h2.numbers.last >= Limits.HTTP2.goAwayStreamID, !h2.end.isDraining, !h2.didSendGoAway { drain() }
    if h2.answerBandwidthProbe() { wantFlush() }
    switch deadlines.keepalive.step(at: now, hasStreams: h2.streamCount > 0) {
    case .nothing: break
    case .ping:
      h2.ping()
      wantFlush()
    case .giveUp: end()
    }
  }

  /// Closes the connection once `output` is sent.
  func end() {
    state = max(state, .ending)
    deadlines.head = nil
    wantFlush()
  }

  private func watchHead(isAwaited: Bool) {
    if !isAwaited {
      deadlines.head = nil
    } else if deadlines.head == nil {
      deadlines.head = now + context.headTime
    }
  }

  func wantFlush() {
    guard !isFlushWanted, state != .lost else { return }
    isFlushWanted = true
    owner?.connectionHasOutput(self)
  }
}

// For limits of clients and the access log.
extension ServerConnection {
  @inline(__always)
  func admits(_ exchange: Exchange) -> Bool {
    let mayBeRebinding: Bool = !exchange.isGRPC && !isSecure
    guard reportsExchanges || mayBeRebinding, let owner else { return true }
    return owner.admits(exchange)
  }

  @inline(__always)
  func keepStart(of exchange: Exchange, _ bytes: ByteSpan) {
    guard reportsExchanges else { return }
    exchange.report.bodyStart.append(
      contentsOf: bytes.prefix(Limits.AccessLog.bodyStartBytes - exchange.report.bodyStart.count))
  }

  @inline(__always)
  func reportEnd(of exchange: Exchange) {
    if reportsExchanges, exchange.didReceiveHead { owner?.exchangeEnded(exchange) }
  }
}

extension ServerConnection: H2Owner {
  func h2NewStream() -> MessageStream {
    turn.begunCount &+= 1
    return context.openExchange(self)
  }

  func h2HeadArrived(_ stream: MessageStream, _ block: FieldBlock, timeout: Bytes?) {
    let exchange = downcast(stream, to: Exchange.self)
    exchange.adopt(block, timeout: timeout)
    exchange.beganAt = now
    deadlines.head = nil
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

  func h2Data(_ stream: MessageStream, _ bytes: ByteSpan) {
    let exchange = downcast(stream, to: Exchange.self)
    if exchange.didFinish {
      consumed(exchange, bytes.count)  // the reply is complete: ignore the rest of the request
    } else {
      keepStart(of: exchange, bytes)
      context.handler.requestBody(exchange, bytes)
    }
  }

  func h2Ended(_ stream: MessageStream) {
    if !stream.didFinish { context.handler.requestEnded(downcast(stream, to: Exchange.self)) }
  }

  func h2Closed(_ stream: MessageStream, _ code: H2Error) {
    let exchange = downcast(stream, to: Exchange.self)
    let isKnown = exchange.didReceiveHead
    gatheredBytes -= exchange.memory.gatheredBytes
    releaseReservation(exchange)
    if isKnown, !exchange.didFinish { context.handler.requestCancelled(exchange) }
    context.close(exchange)
  }

  func h2Drained(_ stream: MessageStream) {
    context.handler.exchangeDrained(downcast(stream, to: Exchange.self))
  }

  func h2AcceptsPing() -> Bool { deadlines.pings.accepts(at: now, hasStreams: activeCount > 0) }
  func h2GoAway(lastStream: Int32) {}
  func h2SentGoAway(_ code: H2Error, debug: StaticString) {
    owner?.connectionSentGoAway(self, code, reason: debug.description)
  }
  func h2DidSend() { deadlines.pings.forgive() }
}

/// Spreads a read with very many requests over several turns, so that one connection cannot hold up others.
package struct TurnShare {
  /// If set, the owner must call `receiveLater` in the turn after each flush that leaves `hasLaterInput` true.
  package var isLimited: Bool = false
  /// Requests begun since the last flush started, and further messages of open streams. Pipelined requests can begin during
  /// the flush itself: the owner then needs another turn to process them.
  package internal(set) var begunCount: Int = 0
  /// Input kept for the next turn, because this turn has begun enough requests.
  fileprivate var laterInput: Bytes = []

  package var hasLaterInput: Bool { !laterInput.isEmpty }
  fileprivate var isUsedUp: Bool { isLimited && begunCount >= Limits.Connection.requestsPerTurn }
}
