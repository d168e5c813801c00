import EtcdBase
import EtcdDownstream
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdPolicy
import EtcdServices
import EtcdTracing
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// A client's request on its way to a member, and the reply on its way back. Both are streamed, and each side is read only as fast as the
/// other one takes the bytes. Its `MemberRoute` chooses the member, and decides whether the request may be sent again.
///
/// With a `context`, it is the answer to a decoded call, and goes to the member as gRPC. Otherwise its bytes pass as they come.
///
/// Many properties: a second object would cost every request an allocation.
final class ForwardedRequest: RoutedRequest, CallHandler, PendingAnswer, Listed {
  let exchange: Exchange
  let context: ProxyCall?
  /// The member gets a gRPC call.
  let isGRPC: Bool
  /// The proxy follows the call's messages, and applies its size limits: it has decoded the call, or would if it knew the method.
  let isInspected: Bool
  /// If the member accepts the handshake, both bodies carry the WebSocket's frames.
  let opensWebSocket: Bool
  var hasNamespace: Bool = false
  /// The message only reads, although its method can write.
  var isKnownToRead: Bool = false
  var expectation: RevisionOrder.Expectation?
  /// For a call without a context; see `ProxyCall.onEnd`.
  var onEnd: (() -> Void)?
  var place: Int = -1

  let head: CallHead?
  private let kind: CallRoute.Kind?
  /// Nil unless the call is sampled.
  let trace: CallTrace?
  /// It lists this request until its end.
  private let forwarder: Forwarder
  private let route: MemberRoute
  private var call: EtcdHTTP.Call?
  private var isOver: Bool = false
  private let startedAt: Instant
  /// The request has no end to wait for.
  private let isStream: Bool
  private var upload: Upload
  private var reply: Reply
  private var reader: ReplyReader = ReplyReader(nil)
  private var retryTimer: Timer?
  private let severityAtStart: OutageMonitor.Severity
  private var hasAwaitedVerdict: Bool = false

  private struct Upload {
    var gauge: FrameGauge
    /// The request waits for its body before it takes a connection: its client may never finish it.
    var isHeld: Bool = false
    var hasBody: Bool = true
    var isComplete: Bool = false
    /// The body so far, for another attempt; nil once a streamed body is too long.
    var resendable: Bytes? = []
    var owed: OwedWindow = OwedWindow()
    /// Decoded messages that the member has not taken yet. They may have been compressed, so no window bounds them.
    var unsentBytes: Int = 0
  }

  private enum BufferState { case unrequested, awaited, granted }

  private struct Reply {
    /// Its place in `ReplyBuffers`. The member's window stays closed while that is awaited.
    var buffer: BufferState = .unrequested
    var gauge: FrameGauge
    var owed: OwedWindow = OwedWindow()
    /// No other member can get the request any more.
    var hasBegun: Bool = false
    /// The body of a JSON error so far, while the client has not seen its head: the call may yet go to another member.
    var heldError: Bytes?
    /// Bytes since the last tick.
    var recentBytes: Int = 0
    /// The reply counts as large on this connection, which then takes fewer requests.
    var largeOn: UpstreamConnection?
    /// Replies of the JSON gateway's streams are made of lines.
    var lastByte: UInt8 = lineEnd
    var renewals: RenewalReplies = RenewalReplies()
  }

  init(_ exchange: Exchange, _ head: CallHead?, _ context: ProxyCall?, _ forwarder: Forwarder) {
    (self.exchange, self.head, self.context) = (exchange, head, context)
    (self.forwarder, kind) = (forwarder, head?.route.kind)
    trace = forwarder.traces?[exchange]
    isGRPC = exchange.isGRPC || context != nil
    isInspected = context != nil || isGRPC && head == nil && forwarder.connectWait != nil
    opensWebSocket = !isGRPC && exchange.opensWebSocket
    // A method that this proxy does not know may be a newer member's stream.
    isStream = head?.route.method.kind.streamsRequests ?? exchange.isGRPC
    // A health check must fail at once.
    route = MemberRoute(
      forwarder.members, wait: isGRPC && kind != .health ? forwarder.connectWait : nil)
    startedAt = forwarder.members.now
    severityAtStart = forwarder.outage.severity
    upload = Upload(gauge: FrameGauge(limit: forwarder.limits.grpcRequest))
    reply = Reply(gauge: FrameGauge(limit: forwarder.limits.reply))
  }

  /// - Parameter frame: the whole body of a decoded unary call. Any other body is still to come, if there is one.
  func start(frame: Bytes?) {
    forwarder.add(self)
    trace?.answerer = ProxyTraces.nobody
    if let frame {
      (upload.resendable, upload.isComplete) = (frame, true)
    } else if context == nil, exchange.didReceiveAll, exchange.receivedBytes == 0 {
      (upload.hasBody, upload.isComplete) = (false, true)
    }
    upload.isHeld = awaitsBody
    if !upload.isHeld { route.send(self) }
  }

  // MARK: The client's request

  var awaitsBody: Bool { !isStream && !upload.isComplete && !isOver }

  func received(_ bytes: ByteSpan) {
    if isInspected, let fault = upload.gauge.check(bytes) { fail(RPCStatus(fault)) }
    guard !isOver else { return exchange.consumed(bytes.count) }
    // The client's window stays closed until there is a connection. That bounds what is held.
    upload.owed.add(bytes.count)
    forward(bytes)
  }

  func receive(_ message: ByteSpan, for context: ProxyCall) {
    let frame = Bytes(framing: message)
    frame.withSpan { forward($0) }
    guard call?.canSend != true, !isOver else { return }
    upload.unsentBytes += frame.count
    context.server.setRequestsPaused(true)
    exchange.noteKept(upload.unsentBytes)
  }

  /// Sends bytes of the body, now or when there is a connection.
  private func forward(_ bytes: ByteSpan) {
    if isStream, let head { forwarder.noteToken(of: head, exchange) }
    let count = (upload.resendable?.count ?? 0) + bytes.count
    let isShort = count <= Limits.HTTPProxy.replayedBodyBytes
    if call == nil || isShort { upload.resendable?.append(contentsOf: bytes) } else { upload.resendable = nil }
    if let call {
      call.send(bytes)
      if renewsLeases { route.expect(.renewal) }
      if call.canSend { openClientWindow() }
    } else if hasMessage || !isShort {
      release()
    } else if upload.isHeld {
      exchange.noteGathered(count)
    }
  }

  /// The member has taken what was sent of the request.
  private func openClientWindow() {
    exchange.consumed(upload.owed.settle())
    guard Swift.exchange(&upload.unsentBytes, with: 0) > 0 else { return }
    exchange.noteKept(0)
    context?.server.setRequestsPaused(false)
  }

  /// The one message of a unary call is complete, though its client has not ended the stream yet.
  private var hasMessage: Bool { isGRPC && upload.resendable?.firstFrameLength != nil }

  /// The body can be sent from its beginning.
  private var hasWholeBody: Bool { upload.resendable != nil }

  private func release() {
    guard upload.isHeld, !isOver else { return }
    upload.isHeld = false
    exchange.noteGathered(0)
    route.send(self)
  }

  func requestEnded() {
    upload.isComplete = true
    call?.finish()
    release()
  }

  func clientDrained() {
    guard reply.owed.byteCount > 0, reply.buffer != .awaited else { return }
    guard context?.server.canSend ?? exchange.canSend else { return }
    call?.consumed(reply.owed.settle(), windowBytes: exchange.forwardedWindowBytes)
  }

  func bufferGranted() {
    reply.buffer = .granted
    clientDrained()
  }

  func requestsEnded(_ context: ProxyCall) { requestEnded() }
  func drained(_ context: ProxyCall) { clientDrained() }
  func ended(_ context: ProxyCall) { cancel() }

  // MARK: The end

  /// Cancels the request at its member too. The member is not to blame.
  func cancel() { end {} }

  func fail(_ status: RPCStatus, isUnsent: Bool = false) {
    // As the member's own answer to an HTTP client that is above its limits.
    if isTranslated, status.code == .unavailable, status.isRateLimit {
      exchange.replyFields.add("retry-after", "1")
    }
    end {
      if let context {
        context.server.fail(status, isUnsent: isUnsent)
      } else {
        exchange.fail(status, isUnsent: isUnsent)
      }
    }
  }

  /// Ends a request that a member has executed, but whose reply cannot be passed on.
  func dropReply(_ cause: RPCStatus) { fail(expectedReply == .write ? .applied(but: cause) : cause) }

  /// Ends the request with an error of the proxy itself, after which clients try another endpoint.
  func fail(_ httpStatus: Int, _ text: String, isUnsent: Bool = false) {
    if isGRPC { return fail(RPCStatus(.unavailable, "etcdproxy: \(text)"), isUnsent: isUnsent) }
    end {
      reply.hasBegun
        ? exchange.reset(.cancel) : ProxyReplies.message(exchange, httpStatus, "httpproxy: \(text)")
    }
  }

  /// Ends the request, unless it is over. `tellClient` gives the client its last reply.
  private func end(_ tellClient: () -> Void) {
    guard !isOver else { return }
    isOver = true
    exchange.noteBufferedReply(0)
    tellClient()
    leave()
    context?.server.noteAnswered()
    onEnd.take()?()
  }

  private func leave() {
    dropCall()
    route.end()
    (upload.resendable, retryTimer) = (nil, nil)
    exchange.consumed(upload.owed.settle())
    assert(
      reply.owed.byteCount == 0 && reply.largeOn == nil && route.pool == nil, "a request has ended with a debt")
    forwarder.remove(self)
  }

  // MARK: Choosing a member

  var lane: Lane {
    let isUpload = !isStream && !upload.isComplete && !hasMessage
    return isGRPC ? isUpload ? .uploads : .calls : isUpload || opensWebSocket ? .http1 : .pages
  }

  var waitsForMember: Bool { route.wait != nil }
  var namesUser: Bool { forwarder.headers.user(of: self) != nil }

  /// As etcd 3.4: api/v3rpc/util.go, isRPCSupportedForLearner.
  var isServedByLearner: Bool {
    guard let route = head?.route else { return !isGRPC && !exchange.asksForClusterHealth }
    guard route.kind == .range || route.kind == .rangeStream else {
      return ["Status", "Snapshot"].contains(route.method.name)
    }
    return range?.serializable ?? false
  }

  /// The message of a `Range` or `RangeStream` call. Decoding it is too costly for every request.
  private var range: RangeRequest? {
    var message: Bytes?
    var deframer = GRPCDeframer(limit: Limits.HTTPProxy.replayedBodyBytes, request: exchange)
    upload.resendable?.withSpan { body in
      if isGRPC {
        _ = deframer.read(body) { message = Bytes($0) }
      } else {
        message = try? head?.route.method.request(json: body)
      }
    }
    return message.flatMap { try? RangeRequest(decoding: $0) }
  }

  func openCopy(on connection: UpstreamConnection, _ handler: any CallHandler) -> EtcdHTTP.Call? {
    let call = forwarder.headers.withRequest(
      of: self, on: connection, body: upload.hasBody ? .streamed : .none
    ) {
      connection.forward($0, handler)
    }
    if let bytes = upload.resendable { call?.send(bytes) }
    if upload.isComplete { call?.finish() }
    return call
  }

  private func noteEndpoint(_ pool: ConnectionPool) {
    exchange.noteUpstream(pool.url.authority)
    if let span = trace?.span {
      span.set("etcd.proxy.endpoint", pool.url.authority)
      span.addEvent("Send to endpoint")
    }
  }

  func open(on connection: UpstreamConnection) -> Bool {
    if severityAtStart == .total, connection.silentSince != nil, endsInOutage {
      failInOutage(isUnsent: !route.mayHaveArrived)
      return true
    }
    call = openCopy(on: connection, self)
    guard let call else { return false }
    noteEndpoint(connection.pool)
    // The message of a decoded unary call counts against its connection's memory, so it may stay.
    if upload.resendable?.count ?? 0 > Limits.HTTPProxy.replayedBodyBytes, context == nil || isStream {
      upload.resendable = nil
    }
    if call.canSend { openClientWindow() }
    return true
  }

  func attemptFailed(_ reason: String) { forwarder.attemptFailed(self, reason) }
  func refused(_ refusal: MemberRoute.Refusal) {
    if !isOver, !awaitsVerdict() { forwarder.refuse(self, refusal, isUnsent: !route.mayHaveArrived) }
  }

  /// Has a member probed that has not replied in time. Call it every second.
  func tick(at now: Instant) {
    if reply.recentBytes <= Limits.HTTPProxy.largeReplyBytesPerSecond, reply.owed.byteCount == 0 {
      reply.largeOn.take()?.largeReplies -= 1
    }
    reply.recentBytes = 0
    if upload.isComplete { route.probeIfLate(at: now) }
    // A member that has restarted has lost its simple tokens, and would end the stream.
    if renewsLeases, route.isTooFar, mitigation != nil, head?.token == nil { move() }
  }

  /// Drops the call at the member; the client's stays open.
  private func dropCall() {
    reply.largeOn.take()?.largeReplies -= 1
    _ = reply.owed.settle()
    reply.heldError = nil
    call.take()?.cancel()
  }

  /// The member has not executed the request. Returns false if it cannot be sent again.
  private func retriesElsewhere() -> Bool {
    guard hasWholeBody else { return false }
    dropCall()
    route.passOver()
    route.send(self)
    return true
  }

  /// This member lags behind an earlier reply. As etcd 3.4: clientv3/ordering/util.go, which goes through the endpoints several
  /// times and then gives up.
  private func readElsewhere() {
    dropCall()
    route.passOver()
    let memberCount = max(1, forwarder.members.pools.count)
    // The route itself gives up at its limit, with a text that would not tell why.
    guard route.attempts < min(max(Limits.GRPCProxy.readAttempts, 2 * memberCount), Limits.HTTPProxy.attempts)
    else {
      return fail(
        RPCStatus(
          .unavailable,
          "etcdclient: no cluster members have a revision higher than the previously received revision"))
    }
    // Go's gRPC proxy would answer from its cache again.
    if route.attempts >= memberCount, context?.lowestRevision ?? 0 > 0, kind == .range, var range {
      range.serializable = false
      upload.resendable = range.encoded().withSpan { Bytes(framing: $0) }
    }
    // The other endpoints get the read at once. After a round through all of them there is a pause.
    let pause = route.attempts % memberCount == 0 ? Limits.Client.retryInterval : .zero
    retryTimer = Timer(forwarder.members.loop, after: pause) { [self] in route.send(self) }
  }

  // MARK: Outages

  /// Call it when an outage begins, and every second while it lasts.
  func followOutage() {
    guard !isOver, !startsOver(), route.isStranded(since: startedAt), endsInOutage else { return }
    if !reply.hasBegun, mitigation != nil, route.mayTryResponding { return move() }
    failInOutage(isUnsent: route.connection == nil && !route.mayHaveArrived)
  }

  /// Streams and requests that wait for events outlast an outage, because their member may only be paused.
  private var endsInOutage: Bool { !isStream && !exchange.waitsForEvents }

  private func failInOutage(isUnsent: Bool) {
    fail(503, "the cluster is unavailable: no member responds", isUnsent: isUnsent)
  }

  /// Whether a member without a leader should refuse the request at once, instead of waiting for one. Leaving that to the member means that
  /// no request fails after a recovery that the proxy has not noticed yet.
  var demandsLeader: Bool {
    guard severityAtStart != .none else { return false }
    return switch kind {
    case .put, .deleteRange: true
    case .txn: context != nil && !isKnownToRead
    case .range: forwarder.outage.hasLasted(Limits.Outage.longestElection) && range?.serializable == false
    default: false
    }
  }

  /// The request only reads, and a mirror may be able to answer it during an outage.
  private var canStartOver: Bool {
    guard forwarder.beginAgain != nil, !isStream, !reply.hasBegun else { return false }
    let isComplete: Bool = context != nil || head == nil && !upload.hasBody
    return isComplete && mitigation != nil
  }

  /// Gives the request back to the proxy's own sources if an outage has begun or deepened since they passed it on. Returns false otherwise.
  private func startsOver() -> Bool {
    guard forwarder.outage.severity > severityAtStart, canStartOver, let frame = upload.resendable else {
      return false
    }
    isOver = true
    leave()
    if let context {
      frame.withSpan { context.startOver($0.extracting(5...)) }
    } else {
      forwarder.beginAgain?(exchange)
    }
    return true
  }

  /// A read at a mirror does not fail before the verdict: it then starts over, or is sent once more. Returns false if it has to fail now.
  private func awaitsVerdict() -> Bool {
    if startsOver() { return true }
    guard !forwarder.outage.isOn, !hasAwaitedVerdict, canStartOver else { return false }
    hasAwaitedVerdict = true
    dropCall()
    route.end()
    forwarder.outage.whenDecided { [self] in
      guard !isOver else { return }
      route.forgetFailures()
      route.send(self)
    }
    return true
  }

  // MARK: Late members

  private var onlyReads: Bool {
    isKnownToRead
      || context.map { ReadOnlyRules.isSafe(call: $0.server.method.path) } ?? ReadOnlyRules.isSafe(exchange)
  }

  var expectedReply: ExpectedReply? {
    switch kind {
    case .range, .rangeStream: .read
    case .put, .deleteRange, .txn: isKnownToRead ? .read : .write
    case .keepAlive: .renewal
    case nil where exchange.target.starts(with: v2KeysPath): exchange.method == .get ? .read : .write
    default: .other
    }
  }

  var mitigation: Mitigation? {
    guard hasWholeBody, !opensWebSocket else { return nil }
    // A lease may be renewed twice, and a watch without a reply has delivered nothing.
    if kind == .keepAlive || kind == .watch { return reply.renewals.isBetweenMessages ? .move(.overdue) : nil }
    guard upload.isComplete, onlyReads else { return nil }
    if kind == .range, range?.rangeEnd.isEmpty == true { return .hedge(.overdue) }
    // These read the whole store, or run a profiler.
    if ["Snapshot", "Hash", "HashKV"].contains(head?.route.method.name) || exchange.path.hasPrefix("/debug/") {
      return nil
    }
    let mayBeLarge: Bool =
      forwarder.lastLargeReply.map { forwarder.members.now - $0 < Limits.Lateness.largeReplyMemory } ?? false
    return .hedge(mayBeLarge ? .lastingStall : .stall)
  }

  func move() {
    dropCall()
    route.restart()
  }

  func adopt(_ copy: EtcdHTTP.Call) {
    Swift.exchange(&call, with: copy)?.cancel()
    if let pool = route.pool { noteEndpoint(pool) }
    copy.handOver(to: self)
    callBegan(copy)
  }

  /// In such a stream, `resendable` holds the unanswered renewals.
  private var renewsLeases: Bool { kind == .keepAlive && isGRPC }

  private func renewalsAnswered(by bytes: ByteSpan) {
    route.replyArrived()
    route.forgetFailures()
    upload.resendable = upload.resendable.flatMap { reply.renewals.receive(bytes, answering: $0) }
    if upload.resendable?.isEmpty == false { route.expect(.renewal) }
  }

  // MARK: The member's reply

  func callBegan(_ call: EtcdHTTP.Call) {
    guard call === self.call else { return }
    // A change of protocol that no client asked for.
    if call.status < 200, !opensWebSocket { return call.cancel() }
    guard route.accepts(call) else {
      dropCall()
      return route.cameBack(isWhole: hasWholeBody)
    }
    if isGRPC { return grpcReplyBegan(call) }
    if call.status == 421, route.pool?.servesOnlyGRPC == true, retriesElsewhere() { return }
    if call.status >= 400, hasWholeBody, exchange.isForGateway { return reply.heldError = [] }
    sendHead(call, isWholeReply: call.didReceiveAll)
  }

  private func grpcReplyBegan(_ call: EtcdHTTP.Call) {
    if call.didReceiveAll {
      let status = RPCStatus(call.grpcStatus)
      if route.mayTryAnother(after: status.message), retriesElsewhere() { return }
      if status.isOutage, !status.isRateLimit, awaitsVerdict() { return }
    }
    if renewsLeases {
      // After a move, the client has a head already.
      if reply.hasBegun, call.didReceiveAll || call.status != 200 { return fail(RPCStatus(call.grpcStatus)) }
      if upload.resendable?.isEmpty == false { route.expect(.renewal) }
    }
    if isInspected {
      // A page instead of a gRPC reply is not passed on: the call's status tells of it.
      guard call.status == 200, !call.didReceiveAll || call.headers.contains("grpc-status") else {
        return fail(RPCStatus(call.grpcStatus))
      }
      (reply.gauge, reader) = (FrameGauge(limit: forwarder.limits.reply), ReplyReader(expectation))
      if let context, context.asksToOmitPrefix {
        context.isPrefixOmitted = call.headers.contains(OmittedPrefix.confirmation)
      }
    }
    if call.didReceiveAll || expectation == nil { sendHead(call, isWholeReply: call.didReceiveAll) }
  }

  /// The client's encoding differs from the member's.
  var isTranslated: Bool { isGRPC && !exchange.isGRPC }

  /// Passes the reply's head on, and records which member has answered.
  private func sendHead(_ call: EtcdHTTP.Call, isWholeReply: Bool) {
    guard let pool = route.pool, !reply.hasBegun else { return }
    reply.hasBegun = true
    if !renewsLeases { upload.resendable = nil }
    if kind == nil { forwarder.order.sawV2Reply(call.headers) }
    if let trace {
      trace.answerer = "member"
      trace.span.set("etcd.proxy.member", call.headers[ConnectionPool.memberField] ?? pool.memberName)
    }
    forwarder.metrics?.handled(exchange.method, status: call.status, took: forwarder.members.now - startedAt)
    forwarder.headers.withReply(call.headers, from: pool) { fields in
      if isTranslated {
        exchange.replyFields.append(fields) { $0.starts(with: "x-etcd-") || $0.starts(with: "etcd-") }
      } else if call.status == 101 {
        var head = fields
        head.append(ForwardedHeaders.upgradeFields)
        // An HTTP/1.0 client cannot change its protocol.
        if !exchange.upgrade(head) { end { exchange.respond(400) } }
      } else if isWholeReply, exchange.isHTTP2 {
        exchange.respondHead(call.status, fields)
      } else if !isGRPC, !isWholeReply, call.status == 200, !fields.contains("content-length") {
        // This may be a stream from a Go member, which does not send the field.
        exchange.sendHeaders(200, fields.disablingProxyBuffering())
      } else {
        exchange.sendHeaders(call.status, fields)
      }
    }
  }

  /// Passes on the error that was held back, if there is one.
  private func releaseError(_ call: EtcdHTTP.Call) {
    guard let error = reply.heldError.take() else { return }
    sendHead(call, isWholeReply: false)
    exchange.send(error)
  }

  func callBody(_ call: EtcdHTTP.Call, _ bytes: ByteSpan) {
    guard call === self.call else { return call.consumed(bytes.count) }
    if let held = reply.heldError?.count, held + bytes.count <= Limits.HTTPProxy.heldErrorBytes {
      reply.heldError?.append(contentsOf: bytes)
      return call.consumed(bytes.count)
    }
    releaseError(call)
    if let last = bytes.last { reply.lastByte = last }
    reply.recentBytes += bytes.count
    if reply.recentBytes > Limits.HTTPProxy.largeReplyBytesPerSecond, reply.largeOn == nil {
      (reply.largeOn, forwarder.lastLargeReply) = (route.connection, forwarder.members.now)
      reply.largeOn?.largeReplies += 1
    }
    reply.owed.add(bytes.count)
    if isInspected, let fault = reply.gauge.check(bytes) { return dropReply(RPCStatus(fault)) }
    if renewsLeases { renewalsAnswered(by: bytes) }
    if kind == .watch { route.connection?.expectEvents() }
    context?.receivedReplyBytes += bytes.count
    if let context { read(bytes, of: call, context) } else { exchange.send(bytes) }
    clientDrained()
  }

  private func read(_ bytes: ByteSpan, of call: EtcdHTTP.Call, _ context: ProxyCall) {
    if let length = reply.gauge.firstLength { context.onReplyBegins.take()?(length) }
    guard !isOver else { return }
    if reader.expectation != nil {
      switch reader.checkOrder(bytes, forwarder.order, context, head: call.headers) {
      case .waiting: return
      case .stale: return readElsewhere()
      case .accepted(let start):
        sendHead(call, isWholeReply: false)
        if let start { return start.withSpan { read($0, of: call, context) } }
      }
    }
    // A message that these bytes complete counts as output, and must not count twice.
    exchange.noteBufferedReply(0)
    do throws(RPCStatus) { try reader.read(bytes, forwarder.order, context) } catch { fail(error) }
    if !isOver, reader.bufferedBytes > 0 { accountForBuffer(context) }
  }

  private func accountForBuffer(_ context: ProxyCall) {
    exchange.noteBufferedReply(reader.bufferedBytes)
    guard reply.buffer == .unrequested, let length = reply.gauge.firstLength,
      length >= Limits.ReplyBuffers.smallestBytes, ReplyReader.buffersWholeReply(to: context)
    else { return }
    reply.buffer = .awaited
    forwarder.buffers.reserve(length, for: self)
  }

  func callEnded(_ call: EtcdHTTP.Call) {
    guard call === self.call else { return }
    if let heldError = reply.heldError {
      // The error of a stream is wrapped in a field of its own.
      let json = try? JSONValue(parsing: heldError)
      let error = (json?["message"] ?? json?["error"]?["message"])?.string ?? ""
      if route.mayTryAnother(after: error), retriesElsewhere() { return }
      releaseError(call)
    }
    guard isGRPC, call.status == 200 else { return end { exchange.finish(trailers: call.trailers) } }
    // An error may follow the head instead of a message.
    if !reply.hasBegun { sendHead(call, isWholeReply: false) }
    let isPlainSuccess = call.trailers.count == 1 && call.trailers.has("grpc-status", "0")
    guard isPlainSuccess || call.trailers.contains("grpc-status") || call.headers.contains("grpc-status") else {
      // The end got lost on the way: `UNAVAILABLE` makes clients try another endpoint.
      return fail(
        RPCStatus(.unavailable, "the \(isInspected ? "member" : "endpoint") ended the call without its status"))
    }
    guard isTranslated, let context else {
      return end { isPlainSuccess ? exchange.finishGRPC() : exchange.finish(trailers: call.trailers) }
    }
    guard isPlainSuccess || call.grpcStatus.code == 0 else { return fail(RPCStatus(call.grpcStatus)) }
    do throws(RPCStatus) { try reader.finish(context) } catch { fail(error) }
  }

  func callFailed(_ call: EtcdHTTP.Call, _ failure: CallFailure) {
    guard call === self.call else { return }
    // A member that began its reply has seen the request, whatever it says now. Nobody may send a write again.
    let failure: CallFailure =
      failure == .notProcessed && (call.didReceiveHead || reply.hasBegun) ? .connectionLost : failure
    dropCall()
    if renewsLeases, failure == .connectionLost, mitigation != nil, route.hasAlternative {
      return route.callFailed(failure, isWhole: true, onlyReads: true)
    }
    // Over HTTP/2 the member itself reset this call. Over HTTP/1.1 its connection ended, which says less.
    let isReset = if case .reset = failure { isGRPC } else { false }
    if reply.hasBegun || isReset || failure == .notProcessed && !hasWholeBody && exchange.isHTTP2 {
      attemptFailed(failure == .connectionLost ? "the connection was lost" : failure.text)
      if reply.hasBegun, endLongPoll() { return }
      return isInspected
        ? fail(RPCStatus(failure), isUnsent: failure == .notProcessed) : end { breakOff(failure) }
    }
    route.callFailed(failure, isWhole: hasWholeBody, onlyReads: onlyReads)
  }

  /// Ends a v2 watch without an event, as etcd 3.4 does. Clients then ask again, but give up after a broken reply. Returns false for any
  /// other request, and in the middle of an event.
  func endLongPoll() -> Bool {
    guard exchange.isLongPoll, reply.lastByte == lineEnd, !opensWebSocket else { return false }
    end { reply.hasBegun ? exchange.finish() : exchange.respond(200) }
    return true
  }

  /// The reply, or its rest, will not come. Ends it as the member itself would have ended it.
  private func breakOff(_ failure: CallFailure) {
    trace?.error = RPCStatus(failure)
    // The member has not looked at the request. The proxy cannot send it again, but the client can.
    if failure == .notProcessed { return exchange.reset(.refusedStream) }
    // After CANCEL, clientv3 would resend a write that the member may have executed.
    if case .reset(let code) = failure, isGRPC, code != .cancel { return exchange.reset(code) }
    let status = RPCStatus(.unavailable, "transport is closing")
    // gRPC clients try another endpoint after this code, and after no other.
    if isGRPC { return exchange.fail(status) }
    if reply.lastByte == lineEnd, !opensWebSocket, head?.route.method.kind.streamsResponses == true {
      exchange.send(status.gatewayStreamBody)
      return exchange.finish()
    }
    exchange.reset(.internalError)
  }

  func callDrained(_ call: EtcdHTTP.Call) { if call === self.call { openClientWindow() } }
}

private let v2KeysPath: Bytes = "/v2/keys".bytes
private let lineEnd: UInt8 = UInt8(ascii: "\n")
