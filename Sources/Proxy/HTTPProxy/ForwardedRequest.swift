import Base
import HTTP
import Telemetry
import Transport
import Wire

/// Receives the outcome of forwarded requests.
protocol ForwardedRequestOwner: AnyObject {
  var headers: ForwardedHeaders { get }
  /// The reply's head has arrived.
  func replyBegan(_ request: ForwardedRequest, status: Int)
  func attemptFailed(_ request: ForwardedRequest, _ reason: String)
  /// No endpoint's reply will come: the owner answers the client.
  func refused(_ request: ForwardedRequest, _ reason: ForwardedRequest.Refusal)
  /// The last event, whatever the outcome.
  func finished(_ request: ForwardedRequest)
}

/// One request on its way to an endpoint, and the reply on its way back. Both are streamed, and each side is read only as fast as the
/// other one takes the bytes.
///
/// A request is sent again only if nothing of it has left, or if it only reads. etcd 3.4 sends any request again, and so may execute it
/// twice: proxy/httpproxy/reverse.go.
final class ForwardedRequest: PendingRequest, Listed {
  /// Why no endpoint's reply will come.
  enum Refusal: Equatable {
    case noEndpoints
    /// This many endpoints failed.
    case allFailed(Int)
    /// The endpoints that are left lead back to this proxy.
    case loop
    case noConnection(limit: Int)
  }

  /// One attempt to send the request.
  private struct Attempt {
    let pool: ConnectionPool
    /// The endpoint had failed before, and no other was left.
    let isLastResort: Bool
    /// nil while there is no connection yet, like all that follows.
    var connection: UpstreamConnection?
    var call: HTTP.Call?
    /// Bytes that had left on the connection before this request.
    var sentBefore: UInt64 = 0
    /// The connection had carried other requests before.
    var wasUsed = false
    var sentAt: Instant?
  }

  /// What earlier attempts came to.
  private struct History {
    var attempts = 0
    /// Endpoints that do not get the request again.
    var tried: [Director.ID] = []
    /// Those among them that were tried as a last resort.
    var lastResorts = 0
    var foundLoop = false

    /// An endpoint that had failed before, and fails again, counts as unavailable.
    var refusal: Refusal {
      if foundLoop { return .loop }
      return tried.count == lastResorts ? .noEndpoints : .allFailed(tried.count - lastResorts)
    }
  }

  let startedAt: Instant
  /// -1 before it begins and after its end.
  var place = -1
  let version: ClientConnection.Version
  private let body: Request.Body
  private unowned(unsafe) let members: UpstreamMembers
  private unowned(unsafe) let owner: any ForwardedRequestOwner
  /// Sending the request twice has the same effect as sending it once.
  private let isSafe: Bool
  /// The request has no end to wait for.
  private let isStream: Bool
  /// The request waits for its body before it takes a connection: its client may never finish it.
  private var isHeld = false
  private var history = History()
  private var attempt: Attempt?
  private var isOver = false

  /// The body so far, for another attempt; nil once it is too long.
  private var resendable: Bytes?
  private var isRequestComplete = false
  private var owedToClient = OwedWindow()
  private var owedToEndpoint = OwedWindow()
  private var replyProgress = ReplyProgress()

  private struct ReplyProgress {
    /// Bytes since the last tick.
    var recentBytes = 0
    /// The reply counts as large on its connection, which then takes fewer requests.
    var isLarge = false
    /// Replies of the JSON gateway's streams are made of lines.
    var lastByte = lineEnd
  }

  /// - Parameter body: a body that the proxy has read whole; nil where it is still to come, if there is one.
  init(
    _ exchange: Exchange, body: Bytes?, version: ClientConnection.Version, isSafe: Bool, isStream: Bool,
    members: UpstreamMembers, owner: any ForwardedRequestOwner
  ) {
    self.body = body.map { .bytes($0) } ?? (exchange.didReceiveAll ? .none : .streamed)
    self.version = version
    self.isSafe = isSafe
    self.isStream = isStream
    self.members = members
    self.owner = owner
    startedAt = members.now
    if case .streamed = self.body { resendable = [] } else { isRequestComplete = true }
    super.init(exchange)
  }

  // MARK: Choosing an endpoint

  func start() {
    isHeld = !isStream && !isRequestComplete
    if !isHeld { tryNext() }
  }

  /// The one message of a unary call is complete, though its client has not ended the stream yet.
  private var hasMessage: Bool {
    guard version == .http2, let resendable, resendable.count >= 5 else { return false }
    return resendable.count >= 5 + resendable[1..<5].reduce(0) { $0 << 8 | Int($1) }
  }

  private func release() {
    guard isHeld, !isOver else { return }
    isHeld = false
    exchange.noteGathered(0)
    tryNext()
  }

  private func tryNext() {
    history.attempts += 1
    guard history.attempts <= Limits.HTTPProxy.attempts, let pool = members.pick(without: history.tried) else {
      return refuse(history.refusal)
    }
    attempt = Attempt(pool: pool, isLastResort: members.isFailed(pool.id))
    members.requestStarted(pool.id)
    pool.connect(self, version, isUpload: awaitsBody && !hasMessage)
  }

  private func leaveEndpoint() {
    guard let pool = attempt?.pool else { return }
    attempt = nil
    members.requestFinished(pool.id)
  }

  // MARK: The client

  override var awaitsBody: Bool { !isStream && !isRequestComplete }

  override func received(_ bytes: UnsafeRawBufferPointer) {
    guard !isOver else { return exchange.consumed(bytes.count) }
    keep(bytes)
    owedToClient.add(bytes.count)
    guard let call = attempt?.call else {
      // The client's window stays closed until there is a connection. That bounds what is held.
      let count = resendable?.count ?? 0
      if hasMessage || count > Limits.HTTPProxy.replayedBodyBytes { release() }
      if isHeld { exchange.noteGathered(count) }
      return
    }
    call.send(bytes)
    openClientWindow()
  }

  private func keep(_ bytes: UnsafeRawBufferPointer) {
    guard let count = resendable?.count else { return }
    if attempt?.call == nil || count + bytes.count <= Limits.HTTPProxy.replayedBodyBytes {
      resendable?.append(contentsOf: bytes)
    } else {
      resendable = nil
    }
  }

  private func openClientWindow() {
    guard owedToClient.byteCount > 0, let call = attempt?.call, call.canSend else { return }
    exchange.consumed(owedToClient.settle())
  }

  override func requestEnded() {
    isRequestComplete = true
    attempt?.call?.finish()
    release()
  }

  override func clientDrained() {
    guard owedToEndpoint.byteCount > 0, exchange.canSend else { return }
    let count = owedToEndpoint.settle()
    attempt?.call?.consumed(count, windowBytes: exchange.forwardedWindowBytes)
  }

  /// Cancels the request at its endpoint too. The endpoint is not to blame.
  override func cancel() {
    guard !isOver else { return }
    isOver = true
    if let attempt, attempt.call == nil { attempt.pool.leave(self) }
    attempt?.call?.cancel()
    finish()
  }

  private func setLarge(_ isLarge: Bool) {
    guard isLarge != replyProgress.isLarge else { return }
    replyProgress.isLarge = isLarge
    attempt?.connection?.largeReplies += isLarge ? 1 : -1
  }

  /// Has an endpoint probed that has not replied in time. Call it every second.
  func tick(at now: Instant) {
    if replyProgress.recentBytes <= Limits.HTTPProxy.largeReplyBytesPerSecond, owedToEndpoint.byteCount == 0 {
      setLarge(false)
    }
    replyProgress.recentBytes = 0
    guard !isOver, !exchange.didSendHead, isRequestComplete, let attempt, let sentAt = attempt.sentAt else {
      return
    }
    if now - sentAt >= Limits.HTTPProxy.slowRequestTime { members.probeSoon(attempt.pool.id) }
  }

  // MARK: The end

  private func refuse(_ reason: Refusal) {
    isOver = true
    owner.refused(self, reason)
    finish()
  }

  private func finish() {
    setLarge(false)
    _ = owedToEndpoint.settle()
    resendable = nil
    leaveEndpoint()
    owner.finished(self)
  }

  /// - Parameters:
  ///   - isBlamed: the endpoint is not used for a while.
  ///   - isFinal: the endpoint would reply the same again.
  private func fail(
    _ reason: String, isBlamed: Bool, isReplayable: Bool, isFinal: Bool = false
  ) {
    guard let attempt else { return }
    if isBlamed { members.failed(attempt.pool.id, reason) }
    owner.attemptFailed(self, reason)
    // A kept connection that had ended says nothing about its endpoint, which may get the request again.
    if isBlamed || isFinal || !isReplayable { history.tried.append(attempt.pool.id) }
    if isBlamed, isReplayable, attempt.isLastResort { history.lastResorts += 1 }
    leaveEndpoint()
    isReplayable ? tryNext() : refuse(history.refusal)
  }

  /// The rest of a reply will not come. Ends it as the member itself would have ended it.
  private func breakOff(_ failure: CallFailure, _ connection: UpstreamConnection) {
    if case .reset(let code) = failure, version == .http2 { return exchange.reset(code) }
    let status = RPCStatus(.unavailable, "transport is closing")
    // gRPC clients try another endpoint after this code, and after no other.
    if version == .http2 { return exchange.replyError(Int(status.code.rawValue), status.message) }
    if replyProgress.lastByte == lineEnd {
      // As etcd 3.4: a long poll ends without an event, and the client starts the next one at the same index.
      if connection.didTimeOut, exchange.isLongPoll { return exchange.finish() }
      if ReadOnlyRules.streamsReplies(gateway: exchange.path) {
        exchange.send(status.gatewayStreamBody)
        return exchange.finish()
      }
    }
    exchange.reset(.internalError)
  }
}

extension ForwardedRequest: UpstreamWaiter {
  func connected(_ connection: UpstreamConnection) {
    guard !isOver, let pool = attempt?.pool else { return }
    let (wasUsed, sentBefore) = (connection.isUsed, connection.sentBytes)
    let opened = owner.headers.withRequest(of: exchange, to: pool.url, body: body) { connection.open($0, self) }
    guard let call = opened else {
      return fail("the connection cannot be used", isBlamed: false, isReplayable: true)
    }
    attempt?.connection = connection
    attempt?.call = call
    attempt?.sentBefore = sentBefore
    attempt?.wasUsed = wasUsed
    attempt?.sentAt = members.now
    exchange.noteUpstream(pool.url.authority)
    if case .streamed = body {
      if let resendable, !resendable.isEmpty { call.send(resendable) }
      if (resendable?.count ?? 0) > Limits.HTTPProxy.replayedBodyBytes { resendable = nil }
      if isRequestComplete { call.finish() }
      openClientWindow()
    }
  }

  func couldNotConnect(_ reason: String) {
    guard !isOver else { return }
    fail(reason, isBlamed: true, isReplayable: true)
  }

  func noConnection(limit: Int) {
    guard !isOver else { return }
    refuse(.noConnection(limit: limit))
  }
}

extension ForwardedRequest: CallHandler {
  func callBegan(_ call: HTTP.Call) {
    guard !isOver else { return }
    // A change of protocol that no client asked for.
    if call.status < 200 { return call.cancel() }
    if call.didReceiveAll || call.status == 508, members.via.isIn(call.headers) { return loopFound(call) }
    if let attempt, attempt.isLastResort { members.recovered(attempt.pool.id) }
    resendable = nil
    owner.replyBegan(self, status: call.status)
    owner.headers.withReply(call.headers) { fields in
      if call.didReceiveAll, exchange.isHTTP2 {
        exchange.respondHead(call.status, fields)
      } else {
        exchange.sendHeaders(call.status, fields)
      }
    }
  }

  /// The request came back to this proxy. No member has seen it, so any request may go to another endpoint.
  private func loopFound(_ call: HTTP.Call) {
    history.foundLoop = true
    attempt?.call = nil
    call.cancel()
    fail(ViaMark.refusal, isBlamed: true, isReplayable: hasWholeBody)
  }

  func callBody(_ call: HTTP.Call, _ bytes: UnsafeRawBufferPointer) {
    guard !isOver else { return call.consumed(bytes.count) }
    if let last = bytes.last { replyProgress.lastByte = last }
    replyProgress.recentBytes += bytes.count
    if replyProgress.recentBytes > Limits.HTTPProxy.largeReplyBytesPerSecond { setLarge(true) }
    exchange.send(bytes)
    if exchange.canSend, owedToEndpoint.byteCount == 0 {
      return call.consumed(bytes.count, windowBytes: exchange.forwardedWindowBytes)
    }
    owedToEndpoint.add(bytes.count)
  }

  func callEnded(_ call: HTTP.Call) {
    guard !isOver else { return }
    isOver = true
    if version == .http2, call.status == 200, call.grpcStatusIsMissing {
      exchange.replyError(14, "the endpoint ended the call without its status")
    } else {
      exchange.finish(trailers: call.trailers)
    }
    exchange.consumed(owedToClient.settle())
    finish()
  }

  func callFailed(_ call: HTTP.Call, _ failure: CallFailure) {
    guard !isOver, let attempt, attempt.call === call, let connection = attempt.connection else { return }
    if exchange.didSendHead {
      return end("\(failure)") { breakOff(failure, connection) }
    }
    if failure == .notProcessed, !hasWholeBody, exchange.isHTTP2 {
      // The endpoint has not looked at the request. The proxy cannot send it again, but the client can.
      return end(Self.text(failure)) { exchange.reset(.refusedStream) }
    }
    if case .reset(let code) = failure {
      // Over HTTP/2 the endpoint itself ended this call. Over HTTP/1.1 its connection ended, which says less.
      guard version == .http2 else {
        return fail(
          Self.text(failure), isBlamed: false, isReplayable: hasWholeBody && isSafe, isFinal: true)
      }
      return end("\(failure)") { exchange.reset(code) }
    }
    let hasLeft = connection.sentBytes != attempt.sentBefore && failure != .notProcessed
    fail(
      Self.text(failure), isBlamed: !attempt.wasUsed || isMalformed(failure),
      isReplayable: hasWholeBody && (isSafe || !hasLeft))
  }

  private func end(_ reason: String, _ tellClient: () -> Void) {
    isOver = true
    owner.attemptFailed(self, reason)
    tellClient()
    finish()
  }

  func callDrained(_ call: HTTP.Call) { openClientWindow() }

  /// The body can be sent from its beginning.
  private var hasWholeBody: Bool {
    if case .streamed = body { return resendable != nil }
    return true
  }

  private func isMalformed(_ failure: CallFailure) -> Bool {
    if case .malformed = failure { return true }
    return false
  }

  private static func text(_ failure: CallFailure) -> String {
    switch failure {
    case .reset(let code): "the endpoint broke the call off (\(code))"
    case .notProcessed: "the endpoint takes no more calls"
    case .connectionLost: "the connection was lost before a reply came"
    case .malformed(let text): text
    case .cancelled: "it answered in another protocol"
    }
  }
}

private let lineEnd = UInt8(ascii: "\n")

extension HTTP.Call {
  /// A gRPC call that ended without its status: the end got lost on the way.
  fileprivate var grpcStatusIsMissing: Bool {
    !trailers.contains("grpc-status") && !headers.contains("grpc-status")
  }
}
