import EtcdBase

// Limits on the memory and the time that a connection may use.
extension ServerConnection {
  /// The time that the client has for its next steps.
  struct Deadlines {
    /// For the head that is arriving; nil while none is expected.
    var head: Instant?
    var keepalive: Keepalive
    var pings: PingPolicy
    /// Of DATA frames, while replies wait.
    var replies: ProgressWatch = ProgressWatch()
  }

  /// Output that the peer has not read.
  struct UnsentOutput {
    /// The bytes that the budget has counted for it and for an HTTP/1.1 exchange.
    var accountedBytes: Int = 0
    /// Ciphertext that waits for the socket.
    var encryptedBytes: Int = 0
    /// Some replies wait until the peer reads from the connection.
    var hasWaiters: Bool = false
    /// The client that an exchange was last charged to; nil if there was none. The output counts for it.
    var client: ObjectIdentifier?
  }

  /// Bytes that this connection holds in memory.
  package var heldBytes: Int {
    output.count + (h2?.held.total ?? heldByHTTP1)
  }

  /// Divides those bytes and the ciphertext among the connection's clients; see `Exchange.client`. `each` may get a client repeatedly.
  private func forEachHolding(_ each: (_ client: ObjectIdentifier, _ bytes: Int) -> Void) {
    var rest = heldBytes + unsent.encryptedBytes
    if unsent.client != nil, let h2 {
      for stream in h2.streams.all {
        each(client(of: stream), stream.h2.heldBytes)
        rest -= stream.h2.heldBytes
      }
    }
    each(unsent.client ?? ObjectIdentifier(self), rest)
  }

  private func client(of stream: MessageStream) -> ObjectIdentifier {
    downcast(stream, to: Exchange.self).memory.client ?? ObjectIdentifier(self)
  }

  /// The client that holds most on all these connections together.
  package static func greediestClient(of connections: [ServerConnection]) -> (
    key: ObjectIdentifier, value: Int
  )? {
    var held: [ObjectIdentifier: Int] = Dictionary(minimumCapacity: connections.count)
    for connection in connections { connection.forEachHolding { held[$0, default: 0] += $1 } }
    return held.max { $0.value < $1.value }
  }

  package func heldBytes(of client: ObjectIdentifier) -> Int {
    var sum = 0
    forEachHolding { if $0 == client { sum += $1 } }
    return sum
  }

  // MARK: Bytes

  /// Updates the counters after a reply's body changed. Ends a call if the connection holds too many bytes.
  @inline(__always)
  func bodyChanged(_ exchange: Exchange, _ h2: H2Session) {
    if h2.isDead { return exchange.pending.removeAll() }
    h2.account(exchange)
    if h2.held.total > Limits.Connection.droppedCallBytes { enforceHeldBytes(h2) }
  }

  /// Counts `count` more bytes that a stream holds elsewhere: its head, part of a request, watchers.
  func hold(_ exchange: Exchange, _ count: Int) {
    // The bytes of a canceled or aborted stream are released before its handler is told.
    guard let h2, !h2.isDead, exchange.place >= 0, !exchange.h2.isResetting else { return }
    h2.hold(exchange, count)
    if h2.held.total > Limits.Connection.droppedCallBytes { enforceHeldBytes(h2) }
  }

  /// Ends the largest call if the connection holds too many bytes. One large reply or stream of watchers is allowed: only the
  /// bytes beside it count.
  private func enforceHeldBytes(_ h2: H2Session) {
    let held = h2.held.total - Limits.Connection.streamOverheadBytes * h2.streamCount
    guard held > Limits.Connection.droppedCallBytes, let greediest = h2.greediest else { return }
    guard held - greediest.h2.heldBytes > Limits.Connection.droppedCallBytes else { return }
    if let client = Self.greediestClient(of: [self]) { endLargestCall(of: client.key) }
  }

  /// Ends the client's call that holds most memory. Other calls go on, because a proxy may share the connection between many clients. If
  /// no call is large, and no other tenant has one, ends the whole connection. True if ending a call was enough.
  @discardableResult
  package func endLargestCall(of holder: ObjectIdentifier) -> Bool {
    let streams: [MessageStream] = h2?.streams.all ?? []
    let own = unsent.client == nil ? streams : streams.filter { client(of: $0) == holder }
    guard let h2, !wantsClose, let greediest = own.max(by: { $0.h2.heldBytes < $1.h2.heldBytes }),
      greediest.h2.heldBytes >= (own.count < streams.count ? 1 : Limits.Connection.smallestDroppedCallBytes)
    else {
      drop("too_much_held")
      return false
    }
    end(greediest, h2)
    return true
  }

  func end(_ stream: MessageStream, _ h2: H2Session) {
    context.budget.endedCalls += 1
    h2.endHeld(stream)
    wantFlush()
  }

  /// Ends the connection to free its memory. Discards its output, except a GOAWAY with `reason`.
  package func drop(_ reason: StaticString) {
    guard !wantsClose else { return }
    context.budget.dropped += 1
    if let h2 { h2.leaveAtOnce(.enhanceYourCalm, debug: reason) } else { end() }
    wantFlush()
  }

  /// True if this connection, or all together, hold so many unsent bytes that each reply may add only a little.
  var isCrowded: Bool {
    guard let h2 else { return context.budget.isTight }
    return h2.held.pendingBytes >= Limits.Server.tightConnectionBytes
      && (h2.held.pendingBytes >= Limits.Connection.crowdedBytes || context.budget.isTight)
  }

  /// The version of `hasSpace` for a crowded connection. A call may have only a few unsent bytes, and none while its client's
  /// window is closed. So clients that do not read cannot hold up those that do.
  func hasSpaceWhenCrowded(_ exchange: Exchange) -> Bool {
    if h2 == nil {
      if output.count < Limits.Connection.crowdedReplyBytes { return true }
    } else if isOutputFull {
      // The peer does not read from the connection.
      unsent.hasWaiters = true
    } else if exchange.pending.count < Limits.Connection.crowdedReplyBytes, exchange.h2.sendWindow > 0 {
      return true
    }
    exchange.isBlocked = true
    return false
  }

  private var isOutputFull: Bool {
    output.count + unsent.encryptedBytes >= Limits.HTTP2.streamOutputHighWaterBytes
  }

  /// Resumes the producers that waited for space in the connection's output.
  func wakeOutputWaiters(_ h2: H2Session) {
    if isOutputFull { return }
    unsent.hasWaiters = false
    h2.windowsOpened()
    h2.tellDrained()
  }

  // MARK: Requests that come in pieces

  /// A handler keeps `count` more bytes of a request until the request is complete. Their flow-control window reopens at once for
  /// small requests. For a request larger than a window it reopens only when the connection can reserve memory for the `whole`
  /// request, so that many at once cannot fill the memory. Other requests on the connection do not wait.
  func keep(_ exchange: Exchange, _ count: Int, of whole: Int) {
    exchange.memory.withheldBytes += count
    h2?.settle(exchange, count)
    let window = Int(Limits.HTTP2.streamWindowBytes)
    if whole <= window || exchange.memory.reservation.taken > 0 { return openWindow(exchange) }
    // Reserve only when half the window is used: the client may stop before it needs more.
    guard exchange.memory.withheldBytes > window / 2, exchange.memory.reservation.wanted == 0 else { return }
    largeRequests.wait(exchange, for: whole)
    admitWaiters()
  }

  /// Reopens the window of the bytes that the handler kept.
  func openWindow(_ exchange: Exchange) {
    guard exchange.memory.withheldBytes > 0 else { return }
    let count: Int = exchange.memory.withheldBytes
    if let h2 {
      h2.openWindow(exchange, count)
    } else {
      exchange.unconsumed = max(0, exchange.unconsumed - count)
    }
    exchange.memory.withheldBytes = 0
    wantFlush()
  }

  package var hasReservationWaiters: Bool { largeRequests.hasWaiters }

  func admitWaiters() { for exchange in largeRequests.admit(now: now) { openWindow(exchange) } }

  /// Call when the request is complete or has ended.
  func releaseReservation(_ exchange: Exchange) {
    if largeRequests.release(exchange), hasReservationWaiters { admitWaiters() }
  }

  func noteGathered(_ exchange: Exchange, _ count: Int) {
    guard h2 != nil else {
      exchange.memory.gatheredBytes = count
      return noteHeld(exchange, 0)
    }
    setGathered(exchange, count)
    if gatheredBytes > Limits.Connection.incompleteRequestBytes { endSlowRequests() }
  }

  private func setGathered(_ exchange: Exchange, _ count: Int) {
    let change = count - exchange.memory.gatheredBytes
    exchange.memory.gatheredBytes = count
    gatheredBytes += change
    hold(exchange, change)
  }

  /// Ends the slowest incomplete requests when all of them together hold too many bytes.
  private func endSlowRequests() {
    guard let h2, !h2.isDead else { return }
    func rate(of exchange: Exchange) -> Double {
      Double(exchange.receivedBytes) / max(0.001, (now - exchange.beganAt).seconds)
    }
    let incomplete: [Exchange] = h2.streams.all.map { downcast($0, to: Exchange.self) }
      .filter { $0.memory.gatheredBytes > 0 && context.handler.awaitsBody($0) }
    let slowest = incomplete.map { (exchange: $0, rate: rate(of: $0)) }.sorted { $0.rate < $1.rate }
    for (exchange, _) in slowest where gatheredBytes > Limits.Connection.incompleteRequestBytes / 4 * 3 {
      context.handler.requestStalled(exchange)
      setGathered(exchange, 0)
      releaseReservation(exchange)
    }
  }

  func noteKept(_ exchange: Exchange, _ count: Int) {
    let change = count - exchange.memory.keptBytes
    exchange.memory.keptBytes = count
    noteHeld(exchange, change)
  }

  func noteBufferedReply(_ exchange: Exchange, _ count: Int) {
    let change = count - Swift.exchange(&exchange.memory.replyBytes, with: count)
    if h2 == nil { return noteOutput() }
    hold(exchange, change)
  }

  private func noteHeld(_ exchange: Exchange, _ change: Int) {
    if h2 != nil { return hold(exchange, change) }
    noteOutput()
    if heldByHTTP1 > Limits.Connection.droppedCallBytes { drop("too_much_held") }
  }

  /// Bytes that the current HTTP/1.1 exchange holds, without its output.
  var heldByHTTP1: Int {
    h1?.current.map { $0.memory.gatheredBytes + $0.memory.keptBytes + $0.memory.replyBytes } ?? 0
  }

  // MARK: Time

  /// The first head, or one that has begun, did not arrive in time.
  func headIsLate() {
    if let h2 {
      // Let the other open calls finish first.
      if h2.leavingSince == nil, h2.streamCount > 0 {
        h2.goAway(.enhanceYourCalm, debug: "header_timeout")
        deadlines.head = nil
        return wantFlush()
      }
      h2.leaveAtOnce(.enhanceYourCalm, debug: "header_timeout")
    } else {
      h1?.refuseLate()
    }
    end()
  }

  func tickHTTP1() {
    guard let h1 else { return }
    if let exchange = h1.current {
      // If the reply has begun, the request is a stream, which may pause.
      let mayRest = exchange.didSendHead && !exchange.didFinish && !h1.isUpgraded
      if h1.awaitsBody, !mayRest, isLate(exchange), exchange.didFinish || context.handler.awaitsBody(exchange) {
        h1.refuseLate()
        end()
      }
    } else if now - heardAt >= Limits.Connection.idleHTTP1Time {
      end()
    }
  }

  func tickHTTP2(_ h2: H2Session) {
    if let since = h2.leavingSince, now - since >= Limits.Connection.goAwayTime { return end() }
    if h2.streamCount == 0 {
      deadlines.replies = ProgressWatch()
      guard now - heardAt >= Limits.Connection.idleHTTP2Time else { return }
      h2.goAway(.noError, debug: "idle")
      return wantFlush()
    }
    endStalledBodies(h2)
    let isStalled: Bool = deadlines.replies.isStalled(
      h2.sentDataFrames, isExpected: h2.held.pendingBytes > 0, for: Limits.Connection.stalledOutputTime, at: now
    )
    if isStalled { endStalledReaders(h2) }
  }

  /// Ends the replies that the client has not read for too long. Other calls, such as idle watches, go on.
  private func endStalledReaders(_ h2: H2Session) {
    for stream in h2.streams.all where !stream.pending.isEmpty { end(stream, h2) }
    deadlines.replies = ProgressWatch()
  }

  /// Ends requests whose bodies stopped arriving. Each call checks only some of the streams.
  private func endStalledBodies(_ h2: H2Session) {
    for stream in h2.streams.next(Limits.Connection.streamsPerSweep) {
      let exchange = downcast(stream, to: Exchange.self)
      guard exchange.didReceiveHead, !exchange.didReceiveAll, !exchange.didSendHead, isLate(exchange),
        context.handler.awaitsBody(exchange)
      else { continue }
      context.handler.requestStalled(exchange)
    }
  }

  /// True if the body arrives more slowly than the lowest allowed transfer rate.
  private func isLate(_ exchange: Exchange) -> Bool {
    let allowed =
      Limits.Request.bodyTime + .seconds(Int64(exchange.receivedBytes / Limits.Request.bodyBytesPerSecond))
    return now - exchange.beganAt >= allowed
  }
}
