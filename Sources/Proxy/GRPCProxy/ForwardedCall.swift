import Base
import Client
import HTTP
import Wire

/// Changes messages on their way; nil leaves them as they are.
struct Rewriting {
  var request: ((UnsafeRawBufferPointer) throws(RPCStatus) -> Bytes)?
  var reply: ((UnsafeRawBufferPointer) throws(RPCStatus) -> Bytes)?
}

/// The longest messages to the members, and from them.
struct MessageLimits {
  var send: Int
  var receive: Int
}

/// A client's call that goes to a member. This class handles the member's side: it opens the call, passes the reply on as it
/// comes, and reads it only as fast as the client does.
///
/// Subclasses read the request, send it in `sendRequest`, and decide which failures another member may make good.
class ForwardedCall: PendingRequest, BalancedCall, CallHandler {
  unowned let pool: MemberPool
  let rewriting: Rewriting
  private let path: String
  private let replyLimit: Int
  private(set) var call: Call?
  /// Attempts to send the call to a member.
  private(set) var attempts = 0
  private(set) var isOver = false
  private var replies: GRPCDeframer
  private var gauge: FrameGauge
  /// Reply bytes that the client has not taken yet.
  private var owedToMember = OwedWindow()

  init(
    _ exchange: Exchange, _ pool: MemberPool, path: String, limits: MessageLimits,
    _ rewriting: Rewriting
  ) {
    self.pool = pool
    self.rewriting = rewriting
    self.path = path
    replyLimit = limits.receive
    replies = GRPCDeframer(limit: replyLimit)
    gauge = FrameGauge(limit: replyLimit)
    super.init(exchange)
  }

  // MARK: For subclasses

  /// The proxy looks into the messages, so they go to the member uncompressed.
  var readsMessages: Bool { true }
  /// The call is open: sends the request as far as it is here.
  func sendRequest(_ call: Call) {}
  /// Passes reply bytes on.
  func replyReceived(_ bytes: UnsafeRawBufferPointer) { forwardReply(bytes) }
  /// Sends a reply message that was rewritten.
  func sendReply(_ message: Bytes) { exchange.sendMessage(message) }
  /// The call is over, whatever its outcome.
  func finished() {}
  /// Another member may get the call after this failure.
  func isRetryable(_ call: Call, _ failure: CallFailure) -> Bool { false }

  /// Sends the call to the next member, now or when one is connected.
  final func sendToMember() {
    attempts += 1
    pool.balancer.open(self)
  }

  /// Drops the call at the member; the client's stays open.
  final func dropMemberCall() {
    let call = call
    self.call = nil
    call?.cancel()
  }

  /// Answers with one message, without a member.
  final func reply(_ message: Bytes) {
    guard !isOver else { return }
    finish()
    exchange.replyUnary(message)
  }

  func fail(_ status: RPCStatus) {
    guard !isOver else { return }
    leaveMember()
    exchange.fail(status)
  }

  private func finish() {
    isOver = true
    finished()
  }

  private func leaveMember() {
    finish()
    if call == nil { pool.balancer.forget(self) } else { dropMemberCall() }
  }

  // MARK: The client

  override func cancel() { if !isOver { leaveMember() } }

  override func clientDrained() {
    call?.consumed(owedToMember.settle(), windowBytes: exchange.forwardedWindowBytes)
  }

  // MARK: The member

  final func open(on channel: Channel) -> Bool {
    var request: Request = .forwarding(exchange, to: path, on: channel, pool.via)
    // A Go member would compress its reply too.
    if readsMessages, request.headers.contains("grpc-encoding") { request.headers.remove("grpc-encoding") }
    guard let opened = channel.open(request, self) else { return false }
    call = opened
    exchange.noteUpstream(channel.endpoint.requestAuthority)
    replies = GRPCDeframer(limit: replyLimit)
    gauge = FrameGauge(limit: replyLimit)
    sendRequest(opened)
    return true
  }

  final func unreachable(_ status: RPCStatus) { fail(status) }

  func callBegan(_ call: Call) {}

  final func callBody(_ call: Call, _ bytes: UnsafeRawBufferPointer) {
    // A page instead of a gRPC reply is not passed on: the call's status tells of it.
    guard !isOver, call === self.call, call.status == 200 else { return call.consumed(bytes.count) }
    if let fault = gauge.check(bytes) { return fail(RPCStatus(fault)) }
    owedToMember.add(bytes.count)
    replyReceived(bytes)
    if exchange.canSend { clientDrained() }
  }

  final func forwardReply(_ bytes: UnsafeRawBufferPointer) {
    guard let rewrite = rewriting.reply else {
      if !exchange.didSendHead { exchange.startGRPC() }
      return exchange.send(bytes)
    }
    do throws(GRPC.Fault) {
      var refusal: RPCStatus?
      try replies.receive(bytes) { message in
        guard refusal == nil, !isOver else { return }
        do throws(RPCStatus) { sendReply(try rewrite(message)) } catch { refusal = error }
      }
      if let refusal { fail(refusal) }
    } catch { fail(RPCStatus(error)) }
  }

  func callEnded(_ call: Call) {
    guard !isOver, call === self.call else { return }
    self.call = nil
    if !exchange.didSendHead, attempts < pool.balancer.endpointCount, RPCStatus(call.grpcStatus) == .diskFull,
      isRetryable(call, .notProcessed)
    {
      return sendToMember()
    }
    finish()
    exchange.end(like: call)
  }

  final func callFailed(_ call: Call, _ failure: CallFailure) {
    guard !isOver, call === self.call else { return }
    self.call = nil
    if !call.didReceiveHead, attempts < Limits.GRPCProxy.readAttempts, isRetryable(call, failure) {
      return sendToMember()
    }
    fail(RPCStatus(failure))
  }

  func callDrained(_ call: Call) {}
}

/// Follows the frames of gRPC in passing bytes and checks the length of each message.
struct FrameGauge {
  private let limit: Int
  /// Bytes of the current message that are still to come.
  private var rest = 0
  private var length: UInt32 = 0
  private var headCount = 0

  init(limit: Int) { self.limit = limit }

  var isBetweenMessages: Bool { rest == 0 && headCount == 0 }

  mutating func check(_ bytes: UnsafeRawBufferPointer) -> GRPC.Fault? {
    var position = 0
    while position < bytes.count {
      if rest > 0 {
        let passed = min(rest, bytes.count - position)
        rest -= passed
        position += passed
        continue
      }
      // The first byte is the compression flag, which concerns only the reader.
      if headCount > 0 { length = length << 8 | UInt32(bytes[position]) }
      headCount += 1
      position += 1
      if headCount == 5 {
        rest = Int(length)
        (length, headCount) = (0, 0)
        if rest > limit {
          return GRPC.Fault(code: 8, message: "grpc: received message larger than max (\(rest) vs. \(limit))")
        }
      }
    }
    return nil
  }
}

extension Exchange {
  func fail(_ status: RPCStatus) { replyError(Int(status.code.rawValue), status.message) }

  /// Ends as the member's call ended.
  func end(like call: Call) {
    if call.trailers.count == 1, call.trailers.has("grpc-status", "0") { return finishGRPC() }
    if call.trailers.contains("grpc-status") { return endGRPC(call.trailers) }
    if !didSendHead, call.status == 200, call.headers.contains("grpc-status") {
      return endGRPC(call.headers.withoutHopFields)
    }
    // The end got lost on the way: `UNAVAILABLE` makes clients try another endpoint.
    if call.status == 200, call.grpcStatus.code == 13 {
      return fail(RPCStatus(.unavailable, "the member ended the call without its status"))
    }
    replyError(call.grpcStatus)
  }
}

extension Request {
  /// A client's call as the member receives it. All metadata goes along, the token and `hasleader` included, and the client's
  /// address; fields of the client's connection do not.
  static func forwarding(
    _ exchange: Exchange, to path: String, on channel: Channel, _ via: ViaMark
  ) -> Request {
    var headers = HeaderList()
    ForwardedFields.request(exchange.headers, client: exchange.clientAddress, into: &headers)
    if headers.contains("content-length") { headers.remove("content-length") }
    exchange.forwardTimeout(to: &headers)
    via.add(to: &headers)
    headers.add("te", "trailers")
    return Request(
      "POST", path, authority: channel.endpoint.requestAuthority, scheme: channel.scheme, headers: headers,
      body: .streamed)
  }
}

extension HeaderList {
  /// Without the fields that concern a single connection, and those that are set anew.
  var withoutHopFields: HeaderList {
    var kept = HeaderList()
    for index in 0..<count {
      withName(at: index) { name in
        if !Self.isHopField(name) { withValue(at: index) { kept.add(name: name, value: $0) } }
      }
    }
    return kept
  }

  private static func isHopField(_ name: UnsafeRawBufferPointer) -> Bool {
    switch name.count {
    case 2: name.elementsEqual("te".utf8)
    case 4: name.elementsEqual("host".utf8)
    case 7: name.elementsEqual("upgrade".utf8) || name.elementsEqual("trailer".utf8)
    case 10: name.elementsEqual("connection".utf8) || name.elementsEqual("keep-alive".utf8)
    case 14: name.elementsEqual("content-length".utf8)
    case 17: name.elementsEqual("transfer-encoding".utf8)
    default: false
    }
  }
}
