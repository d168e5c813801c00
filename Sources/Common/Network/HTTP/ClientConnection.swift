import EtcdBase

/// Receives the events of a connection to a server.
package protocol ClientConnectionOwner: AnyObject {
  /// There is output to flush. Sent once until the next `flush`.
  func connectionHasOutput(_ connection: ClientConnection)
  /// `isAvailable` may have changed: the server accepts no further calls, or a call ended.
  func connectionChanged(_ connection: ClientConnection)
}

/// One connection to a server, HTTP/1.1 or HTTP/2. Its owner drives it like a `ServerConnection`.
package final class ClientConnection {
  package enum Version { case http1, http2 }

  /// Not a weak reference (see `Socket.delegate`). An owner that ends first clears it.
  package unowned var owner: (any ClientConnectionOwner)?
  package let output = OutputBuffer()

  private var spares: SpareStreams<Call> = SpareStreams(limit: Limits.Client.pooledCalls)
  private(set) var h2: H2Session?
  private var h1: HTTP1Client?
  private var keepalive: Keepalive
  /// The last stream that the server's GOAWAY named.
  private var lastStream: Int32 = .max
  private var isFlushWanted = false
  private var isLost = false
  private var isTimedOut = false
  /// We accept no further calls, or the server does not.
  private var isDraining = false

  package init(
    _ version: Version, owner: (any ClientConnectionOwner)? = nil, keepalive: Keepalive = .off, now: Instant
  ) {
    self.owner = owner
    self.keepalive = keepalive
    self.keepalive.heard(at: now)
    switch version {
    case .http1: h1 = HTTP1Client(self)
    case .http2:
      h2 = H2Session(
        role: .client, output: output, owner: self, maxStreams: 0, budget: ByteBudget(limit: .max), now: now)
      wantFlush()
    }
  }

  package var activeCount: Int { h2?.streamCount ?? (h1?.isBusy == true ? 1 : 0) }
  /// The number of calls that the server accepts at a time. Further ones wait.
  package var callLimit: Int { h2?.peer.streamCount ?? 1 }

  /// True if another call can be opened now. HTTP/1.1 carries one at a time.
  package var isAvailable: Bool {
    if isLost || isTimedOut || isDraining { return false }
    if let h2 { return !h2.isOver }
    return h1?.isFree ?? false
  }

  /// Opens a call; nil when the connection is not available. Above the server's stream limit the call waits.
  ///
  /// The call that takes the last stream ID drains the connection, so check `isAvailable` before each call.
  package func open(_ request: Request, _ handler: any CallHandler) -> Call? {
    guard isAvailable else { return nil }
    let call = spares.take() ?? Call()
    call.reset()
    call.handler = handler
    call.client = self
    call.didSendHead = true
    call.isHead = request.method == "HEAD"
    if let h2 { start(request, call, on: h2) } else { h1?.start(request, call) }
    wantFlush()
    return call
  }

  private func start(_ request: Request, _ call: Call, on h2: H2Session) {
    var hasBody = true
    switch request.body {
    case .none:
      hasBody = false
      call.didFinish = true
    case .bytes(let bytes):
      call.pending.append(bytes)
      call.didFinish = true
    case .streamed: break
    }
    h2.submitRequest(call, request, body: hasBody)
    if call.id >= Limits.HTTP2.lastStreamID { isDraining = true }
  }

  // MARK: Called by the owner

  package func receive(_ bytes: ByteSpan, at now: Instant) {
    guard !isLost, !isTimedOut else { return }
    keepalive.heard(at: now)
    withExtendedLifetime(self) {
      if let h2 { h2.receive(bytes, at: now) } else { h1?.receive(bytes) }
      wantFlush()
    }
  }

  /// Fills `output` with what may be sent now. True when `output` holds bytes.
  @discardableResult
  package func flush() -> Bool {
    isFlushWanted = false
    withExtendedLifetime(self) {
      if let h2 { h2.flush() } else { h1?.flush() }
    }
    return !output.isEmpty
  }

  package var wantsRead: Bool {
    if wantsClose || output.count >= Limits.Connection.outputHighWaterBytes { return false }
    return h1?.wantsRead ?? true
  }

  package var wantsClose: Bool {
    if isLost || isTimedOut { return true }
    if let h2 { return h2.isOver || isDraining && h2.streamCount == 0 }
    guard let h1 else { return true }
    return h1.isOver || isDraining && !h1.isBusy
  }

  /// The server closed its direction or the socket broke. A reply that only the end of the connection delimits is complete now.
  /// Call it before releasing the connection.
  package func connectionLost() {
    guard !isLost else { return }
    isLost = true
    h2?.close()
    h1?.close(.connectionLost, atEnd: true)
  }

  /// Accepts no further calls. The connection closes when the open ones have ended.
  package func drain() {
    isDraining = true
    wantFlush()
  }

  package func tick(at now: Instant) {
    guard let h2 else { return }
    h2.tick(at: now)
    switch keepalive.step(at: now, hasStreams: h2.streamCount > 0) {
    case .nothing: break
    case .ping:
      h2.ping()
      wantFlush()
    case .giveUp:
      isTimedOut = true
      wantFlush()
    }
  }

  func wantFlush() {
    guard !isFlushWanted, !isLost else { return }
    isFlushWanted = true
    owner?.connectionHasOutput(self)
  }

  func changed() { owner?.connectionChanged(self) }

  // MARK: Called by `Call`

  func hasSpace(for call: Call) -> Bool {
    if h2 != nil { return call.hasSpace }
    if output.count < Limits.Connection.outputHighWaterBytes { return true }
    call.isBlocked = true
    return false
  }

  func bodyGrew(_ call: Call) {
    if let h2 { h2.resume(call) } else { h1?.bodyGrew(call) }
    wantFlush()
  }

  func bodyEnded(_ call: Call) {
    if let h2 { h2.resume(call) } else { h1?.bodyEnded(call) }
    wantFlush()
  }

  func consumed(_ call: Call, _ count: Int, windowBytes: Int) {
    h2?.setWindow(of: call, to: windowBytes)
    if let h2 { h2.consumed(call, count) } else { call.unconsumed = max(0, call.unconsumed - count) }
    wantFlush()
  }

  func cancel(_ call: Call) {
    if let h2 {
      h2.reset(call, .cancel)
      fail(call, .cancelled)
    } else {
      h1?.close(.cancelled, atEnd: false)
    }
    wantFlush()
  }

  func fail(_ call: Call, _ failure: CallFailure) { close(call) { $0.callFailed(call, failure) } }

  func end(_ call: Call) { close(call) { $0.callEnded(call) } }

  @inline(__always)
  private func close(_ call: Call, _ tell: (any CallHandler) -> Void) {
    guard !call.isClosed else { return }
    call.isClosed = true
    call.didFinish = true
    call.client = nil
    if let handler = call.handler.take() { tell(handler) }
    if call.headers.listBytes <= Limits.Server.pooledHeaderBytes { spares.keep(call) }
  }
}

extension ClientConnection: H2Owner {
  func h2NewStream() -> MessageStream { Call() }

  func h2HeadArrived(_ stream: MessageStream, _ block: FieldBlock, timeout: Bytes?) {
    let call = downcast(stream, to: Call.self)
    // An interim reply. The real one follows.
    if block.pseudo.status < 200 { return }
    call.status = block.pseudo.status
    call.headers = block.fields
    call.sharesFields = true
    call.didReceiveHead = true
    if block.isTooLarge {
      h2?.reset(call, .cancel)
      return fail(call, .malformed("header list too large"))
    }
    call.handler?.callBegan(call)
  }

  func h2Data(_ stream: MessageStream, _ bytes: ByteSpan) {
    let call = downcast(stream, to: Call.self)
    if let handler = call.handler {
      handler.callBody(call, bytes)
    } else {
      h2?.consumed(call, bytes.count)
    }
  }

  func h2Ended(_ stream: MessageStream) {
    let call = downcast(stream, to: Call.self)
    guard !call.isClosed else { return }
    let isUnfinished = !call.didFinish
    end(call)
    // The reply ended before the request did: the server needs no more of it.
    if isUnfinished { h2?.reset(call, .cancel) }
    wantFlush()
  }

  func h2Closed(_ stream: MessageStream, _ code: H2Error) {
    let call = downcast(stream, to: Call.self)
    if code == .refusedStream || call.id > min(lastStream, h2?.requests.lastSent ?? 0) {
      fail(call, .notProcessed)
    } else if isLost {
      fail(call, .connectionLost)
    } else {
      fail(call, .reset(code))
    }
    changed()
  }

  func h2Drained(_ stream: MessageStream) {
    let call = downcast(stream, to: Call.self)
    call.handler?.callDrained(call)
  }

  func h2AcceptsPing() -> Bool { true }

  func h2GoAway(lastStream: Int32) {
    self.lastStream = lastStream
    isDraining = true
    changed()
  }

  func h2SentGoAway(_ code: H2Error, debug: StaticString) {}
  func h2DidSend() {}
}
