import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// A client's request on its way to a member, and the reply on its way back. Both are streamed, and each side is read only as fast as the
/// other one takes the bytes. Its `MemberRoute` chooses the member, and decides whether the request may be sent again.
///
/// This class forwards any request as it comes. `ForwardedCall` builds on it, for proxies that look into the messages of gRPC.
class ForwardedRequest: PendingRequest, RoutedRequest, CallHandler, Listed {
  final unowned(unsafe) let forwarder: Forwarder
  /// -1 before it begins and after its end.
  final var place: Int = -1
  /// Nil until the request goes to a member.
  private(set) final var route: MemberRoute?
  private(set) final var call: EtcdHTTP.Call?
  private(set) final var isOver: Bool = false
  private let startedAt: Instant
  private let isGRPC: Bool
  /// The request has no end to wait for.
  private let isStream: Bool
  /// The request waits for its body before it takes a connection: its client may never finish it.
  private var isHeld: Bool = false
  /// `bytes`: the proxy has read the body whole.
  private var body: Request.Body = .streamed
  /// A streamed body so far, for another attempt; nil once it is too long.
  private var resendable: Bytes? = []
  private var isRequestComplete: Bool = false
  private var owedToClient: OwedWindow = OwedWindow()
  private var owedToMember: OwedWindow = OwedWindow()
  private var replyProgress: ReplyProgress = ReplyProgress()
  /// `ReadOnlyGate` has found that the body only reads.
  final var isKnownToRead: Bool = false
  /// If the member accepts the handshake, both bodies carry the WebSocket's frames.
  final var opensWebSocket: Bool = false
  /// The body of a JSON error so far, while the client has not seen its head: the call may yet go to another member.
  private var heldError: Bytes?

  private struct ReplyProgress {
    /// Bytes since the last tick.
    var recentBytes = 0
    /// The reply counts as large on this connection, which then takes fewer requests.
    var largeOn: UpstreamConnection?
    /// Replies of the JSON gateway's streams are made of lines.
    var lastByte = lineEnd
  }

  init(_ exchange: Exchange, _ forwarder: Forwarder, isStream: Bool) {
    self.forwarder = forwarder
    self.isStream = isStream
    isGRPC = exchange.isGRPC
    startedAt = forwarder.members.now
    super.init(exchange)
  }

  /// Forwards the request as its body comes.
  final func start() {
    if exchange.didReceiveAll { return start(with: .none) }
    isHeld = !isStream
    if !isHeld { sendToMember() }
  }

  /// Forwards the request with this body instead.
  final func start(with body: Request.Body) {
    self.body = body
    isRequestComplete = true
    sendToMember()
  }

  // MARK: For subclasses

  /// Set where the proxy makes the call in the client's place.
  var ownCall: ForwardedHeaders.OwnCall? { nil }

  func makeRoute() -> MemberRoute { MemberRoute(forwarder.members) }

  /// The reply's head has arrived. `sendHead` passes it on.
  func replyBegan(_ call: EtcdHTTP.Call) {
    forwarder.metrics.handled(exchange.method, status: call.status, took: forwarder.members.now - startedAt)
    sendHead(call, isWholeReply: call.didReceiveAll)
  }

  func replyReceived(_ bytes: UnsafeRawBufferPointer) { exchange.send(bytes) }

  func replyEnded(_ call: EtcdHTTP.Call) {
    guard isGRPC, call.status == 200 else { return exchange.finish(trailers: call.trailers) }
    if call.trailers.count == 1, call.trailers.has("grpc-status", "0") { return exchange.finishGRPC() }
    if call.trailers.contains("grpc-status") || call.headers.contains("grpc-status") {
      return exchange.finish(trailers: call.trailers)
    }
    // The end got lost on the way: `UNAVAILABLE` makes clients try another endpoint.
    exchange.replyError(14, "the \(ownCall == nil ? "endpoint" : "member") ended the call without its status")
  }

  /// The reply, or its rest, will not come. Ends it as the member itself would have ended it.
  func breakOff(_ failure: CallFailure) {
    attemptFailed(failure == .notProcessed ? failure.text : "\(failure)")
    // The member has not looked at the request. The proxy cannot send it again, but the client can.
    if failure == .notProcessed { return exchange.reset(.refusedStream) }
    if case .reset(let code) = failure, isGRPC { return exchange.reset(code) }
    let status = RPCStatus(.unavailable, "transport is closing")
    // gRPC clients try another endpoint after this code, and after no other.
    if isGRPC { return exchange.fail(status) }
    if replyProgress.lastByte == lineEnd, !opensWebSocket {
      // As etcd 3.4: a long poll ends without an event, and the client starts the next one at the same index.
      if route?.connection?.didTimeOut == true, exchange.isLongPoll { return exchange.finish() }
      if ReadOnlyRules.method(gateway: exchange.path)?.kind.streamsResponses == true {
        exchange.send(status.gatewayStreamBody)
        return exchange.finish()
      }
    }
    exchange.reset(.internalError)
  }

  func attemptFailed(_ reason: String) { forwarder.attemptFailed(exchange, reason) }
  func refused(_ refusal: MemberRoute.Refusal) { end { forwarder.refuse(exchange, refusal) } }

  /// The member has taken what was sent of the request.
  func openClientWindow() { exchange.consumed(owedToClient.settle()) }

  /// The request is over, whatever its outcome.
  func finished() {}

  // MARK: The client

  override var awaitsBody: Bool { !isStream && !isRequestComplete && !isOver }

  override func received(_ bytes: UnsafeRawBufferPointer) {
    guard !isOver else { return exchange.consumed(bytes.count) }
    // The client's window stays closed until there is a connection. That bounds what is held.
    owedToClient.add(bytes.count)
    forward(bytes)
  }

  /// Sends bytes of the body, now or when there is a connection.
  final func forward(_ bytes: UnsafeRawBufferPointer) {
    let count: Int = (resendable?.count ?? 0) + bytes.count
    let isShort: Bool = count <= Limits.HTTPProxy.replayedBodyBytes
    if call == nil || isShort { resendable?.append(contentsOf: bytes) } else { resendable = nil }
    if let call {
      call.send(bytes)
      if call.canSend { openClientWindow() }
    } else if hasMessage || !isShort {
      release()
    } else if isHeld {
      exchange.noteGathered(count)
    }
  }

  /// The one message of a unary call is complete, though its client has not ended the stream yet.
  private var hasMessage: Bool { isGRPC && resendable?.startsWithWholeMessage == true }

  /// The body can be sent from its beginning.
  final var hasWholeBody: Bool { if case .streamed = body { resendable != nil } else { true } }

  private func release() {
    guard isHeld, !isOver else { return }
    isHeld = false
    exchange.noteGathered(0)
    sendToMember()
  }

  override func requestEnded() {
    isRequestComplete = true
    call?.finish()
    release()
  }

  override func clientDrained() {
    guard owedToMember.byteCount > 0, exchange.canSend else { return }
    call?.consumed(owedToMember.settle(), windowBytes: exchange.forwardedWindowBytes)
  }

  /// Cancels the request at its member too. The member is not to blame.
  override func cancel() { end {} }

  /// Ends the request, unless it is over. `tellClient` gives the client its last reply.
  final func end(_ tellClient: () -> Void) {
    guard !isOver else { return }
    isOver = true
    tellClient()
    dropCall()
    route?.end()
    resendable = nil
    exchange.consumed(owedToClient.settle())
    forwarder.remove(self)
    finished()
  }

  // MARK: The member

  /// Sends the request to the next member, now or when there is a connection.
  final func sendToMember() {
    if route == nil {
      route = makeRoute()
      forwarder.add(self)
    }
    route?.send(self)
  }

  /// Drops the call at the member; the client's stays open.
  final func dropCall() {
    replyProgress.largeOn.take()?.largeReplies -= 1
    _ = owedToMember.settle()
    heldError = nil
    call.take()?.cancel()
  }

  final var lane: Lane {
    let isUpload: Bool = !isStream && !isRequestComplete && !hasMessage
    return isGRPC ? isUpload ? .uploads : .calls : isUpload || opensWebSocket ? .http1 : .pages
  }

  /// As etcd 3.4: api/v3rpc/util.go, isRPCSupportedForLearner.
  final var isServedByLearner: Bool {
    guard let method = exchange.calledMethod else { return !isGRPC }
    guard method.name == "Range" || method.name == "RangeStream" else {
      return ["Status", "Snapshot"].contains(method.name)
    }
    let whole: Bytes = if case .bytes(let bytes) = body { bytes } else { resendable ?? [] }
    let message: Bytes? = try? exchange.onlyMessage(
      in: whole, of: method, limit: Limits.HTTPProxy.replayedBodyBytes)
    return message.flatMap { try? RangeRequest(decoding: $0) }?.serializable ?? false
  }

  final func open(on connection: UpstreamConnection) -> Bool {
    // A body that is sent at once gets a length, and gRPC has none.
    let whole: Bytes? = if isGRPC, case .bytes(let bytes) = body { bytes } else { nil }
    call = forwarder.headers.withRequest(
      of: exchange, to: connection.pool, body: whole == nil ? body : .streamed, ownCall,
      opensWebSocket: opensWebSocket
    ) {
      connection.open($0, self)
    }
    guard let call else { return false }
    exchange.noteUpstream(connection.pool.url.authority)
    if let bytes = whole ?? resendable { call.send(bytes) }
    if resendable?.count ?? 0 > Limits.HTTPProxy.replayedBodyBytes { resendable = nil }
    if isRequestComplete { call.finish() }
    if call.canSend { openClientWindow() }
    return true
  }

  /// Has a member probed that has not replied in time. Call it every second.
  final func tick(at now: Instant) {
    if replyProgress.recentBytes <= Limits.HTTPProxy.largeReplyBytesPerSecond, owedToMember.byteCount == 0 {
      replyProgress.largeOn.take()?.largeReplies -= 1
    }
    replyProgress.recentBytes = 0
    if isRequestComplete { route?.probeIfLate(at: now) }
  }

  final func callBegan(_ call: EtcdHTTP.Call) {
    guard call === self.call, let route else { return }
    // A change of protocol that no client asked for.
    if call.status < 200, !opensWebSocket { return call.cancel() }
    guard route.accepts(call) else {
      dropCall()
      return route.cameBack(isWhole: hasWholeBody)
    }
    if isGRPC {
      if call.didReceiveAll, retriesElsewhere(after: call.grpcStatus.message) { return }
    } else if call.status >= 400, hasWholeBody, exchange.isForGateway {
      return heldError = []
    }
    replyBegan(call)
  }

  /// Sends the request to another member if the error says that this one is a learner or a witness. The proxy's knowledge of roles is
  /// late for a moment when a new member takes over an address.
  private func retriesElsewhere(after error: String?) -> Bool {
    guard let role = error.flatMap(EndpointRole.init(refusal:)), route?.wasRefused(as: role) == true,
      hasWholeBody
    else { return false }
    dropCall()
    route?.passOver()
    sendToMember()
    return true
  }

  /// Passes on the error that was held back, if there is one.
  private func releaseError(_ call: EtcdHTTP.Call) {
    guard let error = heldError.take() else { return }
    forwarder.metrics.handled(exchange.method, status: call.status, took: forwarder.members.now - startedAt)
    sendHead(call, isWholeReply: false)
    exchange.send(error)
  }

  /// Passes the reply's head on. No other member can get the request from then on.
  final func sendHead(_ call: EtcdHTTP.Call, isWholeReply: Bool) {
    guard let pool = route?.pool else { return }
    resendable = nil
    forwarder.headers.withReply(call.headers, from: pool) { fields in
      if call.status == 101 {
        var head: HeaderList = fields
        head.append(ForwardedHeaders.upgradeFields)
        // An HTTP/1.0 client cannot change its protocol.
        if !exchange.upgrade(head) { end { exchange.respond(400) } }
      } else if isWholeReply, exchange.isHTTP2 {
        exchange.respondHead(call.status, fields)
      } else {
        exchange.sendHeaders(call.status, fields)
      }
    }
  }

  final func callBody(_ call: EtcdHTTP.Call, _ bytes: UnsafeRawBufferPointer) {
    guard call === self.call else { return call.consumed(bytes.count) }
    if let held = heldError?.count, held + bytes.count <= Limits.HTTPProxy.heldErrorBytes {
      heldError?.append(contentsOf: bytes)
      return call.consumed(bytes.count)
    }
    releaseError(call)
    if let last = bytes.last { replyProgress.lastByte = last }
    replyProgress.recentBytes += bytes.count
    if replyProgress.recentBytes > Limits.HTTPProxy.largeReplyBytesPerSecond, replyProgress.largeOn == nil {
      replyProgress.largeOn = route?.connection
      replyProgress.largeOn?.largeReplies += 1
    }
    owedToMember.add(bytes.count)
    replyReceived(bytes)
    clientDrained()
  }

  final func callEnded(_ call: EtcdHTTP.Call) {
    guard call === self.call else { return }
    if let heldError {
      // The error of a stream is wrapped in a field of its own.
      let json: JSONValue? = try? JSONValue(parsing: heldError)
      if retriesElsewhere(after: (json?["message"] ?? json?["error"]?["message"])?.string) { return }
      releaseError(call)
    }
    end { replyEnded(call) }
  }

  final func callFailed(_ call: EtcdHTTP.Call, _ failure: CallFailure) {
    guard call === self.call else { return }
    // A member that began its reply has seen the request, whatever it says now. Nobody may send a write again.
    let failure: CallFailure = failure == .notProcessed && call.didReceiveHead ? .connectionLost : failure
    dropCall()
    // Over HTTP/2 the member itself reset this call. Over HTTP/1.1 its connection ended, which says less.
    let isReset: Bool = if case .reset = failure { isGRPC } else { false }
    if exchange.didSendHead || isReset || failure == .notProcessed && !hasWholeBody && exchange.isHTTP2 {
      return end { breakOff(failure) }
    }
    route?.callFailed(
      failure, isWhole: hasWholeBody, onlyReads: isKnownToRead || ReadOnlyRules.isSafe(exchange))
  }

  final func callDrained(_ call: EtcdHTTP.Call) { if call === self.call { openClientWindow() } }
}

private let lineEnd = UInt8(ascii: "\n")
