import EtcdBase

/// Receives the events of an HTTP/2 session, from inside its `receive` and `flush`.
protocol H2Owner: AnyObject {
  /// The client opened a stream (servers only). The session keeps the returned object until `h2Closed`.
  func h2NewStream() -> MessageStream
  /// A head is complete. `timeout` is gRPC's, which `block` leaves out.
  func h2HeadArrived(_ stream: MessageStream, _ block: FieldBlock, timeout: Bytes?)
  func h2Data(_ stream: MessageStream, _ bytes: ByteSpan)
  func h2Ended(_ stream: MessageStream)
  func h2Closed(_ stream: MessageStream, _ code: H2Error)
  func h2Drained(_ stream: MessageStream)
  /// A ping arrived. Returning false ends the connection with `too_many_pings`.
  func h2AcceptsPing() -> Bool
  func h2GoAway(lastStream: Int32)
  /// We sent a GOAWAY that ends the connection.
  func h2SentGoAway(_ code: H2Error, debug: StaticString)
  /// We sent HEADERS or DATA.
  func h2DidSend()
}

/// One HTTP/2 connection, as server or client (RFC 9113).
///
/// Heads and answers to control frames are written to the output at once, bodies by `flush`. A stream closes in `flush` too, so that nothing is
/// closed while its handler is at work.
///
/// Our own code instead of a library: heads that a peer repeats, and replies that fit into one frame, cost a tenth.
final class H2Session {
  enum Role { case server, client }

  let role: Role
  unowned let owner: any H2Owner
  let budget: ByteBudget
  private(set) var now: Instant

  // Receiving.
  var reader: H2FrameReader
  var decoder = HPACKDecoder()
  var receiveWindow = H2ReceiveWindow()
  var floods: FloodGuard

  // Sending.
  var writer: H2FrameWriter
  var peer = H2PeerSettings()
  var sendWindow = 65_535
  var queues = H2SendQueues()
  /// DATA frames sent so far.
  var sentDataFrames: UInt64 = 0

  /// Open streams, and with a client those that wait until the server accepts them.
  var streams = LiveStreams()
  var numbers: StreamNumbers = StreamNumbers()
  /// Streams that may be open at a time (servers only).
  let maxStreams: Int
  var requests: H2Requests = H2Requests()
  var held = H2HeldBytes()
  var end = H2End()

  /// - Parameter maxStreams: how many streams the peer may have open (servers only).
  init(
    role: Role, output: OutputBuffer, owner: any H2Owner, maxStreams: UInt32, budget: ByteBudget, now: Instant
  ) {
    self.role = role
    writer = H2FrameWriter(output: output)
    self.owner = owner
    self.now = now
    self.budget = budget
    self.maxStreams = Int(maxStreams)
    reader = H2FrameReader(awaitsPreface: role == .server)
    floods = FloodGuard(at: now)
    if role == .client { output.append(H2FrameReader.preface) }
    writer.settings(streamWindowBytes: streamWindowBytes, maxStreams: role == .server ? maxStreams : nil)
    if Aging.isEnabled { age() }
  }

  private func age() {
    decoder.renumber(from: Limits.HTTP2.lastFieldNumber - Aging.remainingSteps)
    if role == .client {
      numbers = StreamNumbers(last: Limits.HTTP2.lastStreamID - 2 * Int32(Aging.remainingSteps))
    }
  }

  // MARK: Bytes in and out

  /// Processes received bytes. Calls the owner for each event.
  func receive(_ bytes: ByteSpan, at now: Instant) {
    guard !isDead else { return }
    self.now = now
    if writer.output.isEmpty { floods.acknowledgementsLeft() }
    process(bytes)
    noteIncompleteFrame()
    tellDrained()
    #if DEBUG
      assertAccounting()
    #endif
  }

  /// Frames what may be sent now into `output`, up to its high-water mark. Closes streams that have ended.
  func flush(bodyBytes: Int = .max) {
    guard !isDead else { return }
    // With a client, the end of a stream can open others.
    repeat {
      queues.isCutShort = false
      sendResets()
      sendBodies(upTo: bodyBytes)
      closeEndedStreams()
    } while !queues.isCutShort && !isDead && !(queues.ready.isEmpty && queues.resets.isEmpty)
    tellDrained()
  }

  /// No more input is processed. The connection closes once the output is sent.
  var isDead: Bool { end.isDead }
  /// A GOAWAY that ends the connection was sent.
  var didSendGoAway: Bool { end.didSendGoAway }
  /// When we sent a GOAWAY because of the peer's behaviour. Streams begun before it may still get their replies.
  var leavingSince: Instant? { end.leavingSince }
  /// The peer's first SETTINGS frame arrived.
  var didGreet: Bool { peer.isKnown }
  /// A block of fields has begun and is not complete.
  var isInFields: Bool { reader.isInFields }

  /// True when both sides have ended the connection, or it broke.
  var isOver: Bool { isDead || (end.didSendGoAway || end.didReceiveGoAway) && streams.isEmpty }

  /// Ends the session. Reports every open stream as closed with `code`.
  func close(_ code: H2Error = .cancel) {
    guard !end.isClosed else { return }
    end.isClosed = true
    end.isDead = true
    while let stream = streams.all.last {
      unregister(stream)
      owner.h2Closed(stream, code)
    }
    queues = H2SendQueues()
    requests.waiting = []
    hold(-held.otherBytes)
  }

  // MARK: Streams

  var streamCount: Int { streams.count }

  func register(_ stream: MessageStream, id: Int32) {
    stream.h2.sendWindow = peer.streamWindow
    streams.add(stream, id: id)
    if role == .server { hold(stream, Limits.Connection.streamOverheadBytes) }
  }

  func unregister(_ stream: MessageStream) {
    guard streams.remove(stream) else { return }
    releaseUnconsumed(of: stream)
    held.pendingBytes -= stream.h2.accountedPending
    held.otherBytes -= stream.h2.accountedOther
    budget.change(by: -stream.h2.heldBytes)
    stream.h2.accountedPending = 0
    stream.h2.accountedOther = 0
  }

  /// Removes a stream that is over and tells its handler.
  func closeStream(_ stream: MessageStream, _ code: H2Error) {
    guard stream.place >= 0 else { return }
    if stream.h2.isOpen { requests.openCount -= 1 } else { requests.removeWaiting(stream) }
    unregister(stream)
    owner.h2Closed(stream, code)
    if role == .client { openWaitingStreams() }
  }

  // MARK: Drained producers

  func noteDrained(_ stream: MessageStream) {
    stream.isBlocked = false
    queues.drained.append(stream)
  }

  func tellDrained() {
    while !queues.drained.isEmpty {
      for stream in exchange(&queues.drained, with: []) where !stream.isClosed && !stream.didFinish {
        owner.h2Drained(stream)
      }
    }
  }

  /// The windows of all streams may have opened.
  func windowsOpened() {
    for stream in streams.all where stream.isBlocked && stream.pending.isEmpty { noteDrained(stream) }
  }

  // MARK: Memory

  /// The stream that holds most.
  var greediest: MessageStream? { streams.all.max { $0.h2.heldBytes < $1.h2.heldBytes } }

  /// Frees the memory for repeated heads if no new stream comes. Call at regular intervals.
  func tick(at now: Instant) {
    decoder.renumberIfDue()
    if numbers.isIdle(for: Limits.HTTP2.keptBlockTime, at: now) { decoder.trim() }
  }

  /// Ends a stream to free its memory. Its unsent body is discarded now. The handler gets its last event when the reset is sent, at the end
  /// of the turn.
  ///
  /// An open watch gets INTERNAL_ERROR, after which etcd's clients start it again. A complete reply gets ENHANCE_YOUR_CALM,
  /// because its request must not be repeated.
  func endHeld(_ stream: MessageStream) {
    stream.pending.removeAll()
    account(stream)
    hold(stream, -stream.h2.accountedOther)
    reset(stream, stream.didFinish ? .enhanceYourCalm : .internalError)
  }

  /// Updates the counters after `stream.pending` changed.
  @inline(__always)
  func account(_ stream: MessageStream) {
    let change = stream.pending.count - stream.h2.accountedPending
    stream.h2.accountedPending += change
    held.pendingBytes += change
    budget.change(by: change)
  }

  /// Notes `count` more (or fewer) bytes that the stream holds elsewhere.
  func hold(_ stream: MessageStream, _ count: Int) {
    stream.h2.accountedOther += count
    hold(count)
  }

  private func hold(_ count: Int) {
    held.otherBytes += count
    budget.change(by: count)
  }

  private func noteIncompleteFrame() {
    let count = reader.keptBytes
    guard count != held.frameBytes, !isDead else { return }
    hold(count - held.frameBytes)
    held.frameBytes = count
  }

  /// A byte that is counted twice or never would stall the connection only much later, when its window or budget has leaked away.
  private func assertAccounting() {
    // A mismatch persists, so the sums can wait until they are cheap.
    guard !isDead, streams.count <= 32 else { return }
    func sum(_ part: (MessageStream) -> Int) -> Int { streams.all.reduce(0) { $0 + part($1) } }
    assert(held.pendingBytes == sum { $0.h2.accountedPending })
    assert(held.otherBytes == held.frameBytes + sum { $0.h2.accountedOther })
    assert(held.unconsumed == sum { $0.unconsumed })
    assert(held.total <= budget.used)
    assert(held.closedWindow == 0 || held.unconsumed > Limits.HTTP2.unreadBytes)
    assert(reader.data != nil || receiveWindow.unprocessedBytes == held.closedWindow)
    assert(sendWindow == 0 || queues.stalled.isEmpty)
    assert(role == .server || requests.openCount == sum { $0.h2.isOpen ? 1 : 0 })
  }

  // MARK: Floods

  func noteIdleFrame() { if !floods.idleFrame(at: now) { endFlood("too_many_frames") } }
  func notePing() { if !floods.ping(at: now) { endFlood("too_many_frames") } }
  func noteReset() { if !floods.reset(at: now) { endFlood("too_many_resets") } }
  func noteWindowUpdate() { if !floods.windowUpdate(at: now) { endFlood("too_many_window_updates") } }

  /// Ends the connection because of a flood: gracefully, so that open streams get their replies, but at once if the flood goes on
  /// after the GOAWAY.
  private func endFlood(_ reason: StaticString) {
    guard leavingSince != nil else { return goAway(.enhanceYourCalm, debug: reason) }
    if !floods.frameAfterGoAway() { leaveAtOnce(.enhanceYourCalm, debug: reason) }
  }

  // MARK: Pings and GOAWAY

  func ping() { writer.ping(0, isAcknowledgement: false) }

  /// Refuses new streams and lets open ones end. The first GOAWAY names no last stream; the final one follows after a round trip,
  /// so that streams which the peer has just opened are not lost. As grpc-go 1.33: http2_server.go, outgoingGoAwayHandler.
  func drain() {
    guard !isDead, !end.isDraining else { return }
    end.isDraining = true
    end.awaitsDrainPing = true
    writer.goAway(.max, .noError, "")
    ping()
  }

  func pingAcknowledged() {
    guard end.awaitsDrainPing else { return }
    end.awaitsDrainPing = false
    announceEnd(.noError, "")
  }

  /// Ends the connection with a GOAWAY. Streams that the peer has begun are finished, later ones are ignored. The owner closes
  /// the connection a limited time after `leavingSince`.
  func goAway(_ code: H2Error, debug: StaticString) {
    guard !isDead, leavingSince == nil else { return }
    end.leavingSince = now
    announceEnd(code, debug)
  }

  private func announceEnd(_ code: H2Error, _ debug: StaticString) {
    writer.goAway(numbers.stopAccepting(), code, debug)
    end.didSendGoAway = true
    owner.h2SentGoAway(code, debug: debug)
  }

  /// Sends a GOAWAY and processes nothing more. Discards unsent bodies.
  func leaveAtOnce(_ code: H2Error, debug: StaticString) {
    guard !isDead else { return }
    end.isDead = true
    budget.change(by: -held.total)
    held = H2HeldBytes()
    for stream in streams.all {
      stream.pending.removeAll()
      stream.h2.accountedPending = 0
      stream.h2.accountedOther = 0
    }
    announceEnd(code, debug)
  }
}

/// Streams that have something to send, or an event to get.
struct H2SendQueues {
  /// Streams with body bytes or an end to send, and an open window.
  var ready: [MessageStream] = []
  /// Streams that wait for the window of the connection.
  var stalled: [MessageStream] = []
  /// Streams that are to be reset.
  var resets: [(stream: MessageStream, code: H2Error)] = []
  /// Streams that are over on both sides.
  var ended: [MessageStream] = []
  /// Streams whose producers had to wait and may go on.
  var drained: [MessageStream] = []
  /// The last flush stopped because the output or its batch was full. More can be sent once the socket has taken it.
  var isCutShort: Bool = false
  /// A bandwidth probe waits for its acknowledgement, and the body bytes sent since the last one. See `H2Session+Probes`.
  var owesProbe: Bool = false
  var bytesSinceProbe: Int = 0
}

/// The streams of a client that the server knows, and those that wait for its permission.
struct H2Requests {
  var openCount: Int = 0
  /// The server cannot have processed later streams.
  var lastSent: Int32 = 0
  var waiting: [(call: MessageStream, request: Request, hasBody: Bool)] = []

  @inline(never)
  mutating func removeWaiting(_ call: MessageStream) {
    if let place = waiting.firstIndex(where: { $0.call === call }) { waiting.remove(at: place) }
  }
}

/// Bytes that the session has counted.
struct H2HeldBytes {
  /// Body bytes that wait to be framed.
  var pendingBytes = 0
  /// The objects of streams, long heads, incomplete requests and frames.
  var otherBytes = 0
  /// The part of them that belongs to an incomplete frame.
  var frameBytes = 0
  /// The sum of `unconsumed` over all live streams, and the part of the connection's window that stays closed because of it.
  var unconsumed = 0
  var closedWindow = 0

  var total: Int { pendingBytes + otherBytes }
}

/// How far a connection is on its way to its end.
struct H2End {
  var isClosed = false
  var isDead = false
  var isDraining = false
  var awaitsDrainPing = false
  var didSendGoAway = false
  var didReceiveGoAway = false
  var leavingSince: Instant?
}
