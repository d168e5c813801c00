import EtcdBase
import EtcdHTTP
import EtcdInternalClient
import EtcdPolicy
import EtcdUpstream
import EtcdWire

/// The longest messages to the members, and from them.
struct MessageLimits {
  var send: Int
  var receive: Int
}

/// A forwarded call at a proxy whose clients share calls. The proxy checks the length of each message, rewrites it for a name space, and
/// reports failures as gRPC's own clients do. The call waits a while if no member is connected.
class ForwardedCall: ForwardedRequest {
  final unowned(unsafe) let proxy: GRPCProxy
  final let rewriting: Rewriting
  /// Called when the call is over, whatever its outcome.
  final var onEnd: (() -> Void)?
  private(set) final var requests: GRPCDeframer
  private let path: String
  private var requestGauge: FrameGauge
  private var replies: GRPCDeframer
  private var replyGauge: FrameGauge
  /// Rewritten messages that the member has not taken yet. No window bounds them, so they count for the client's connection.
  private var unsentBytes: Int = 0 { didSet { exchange.noteKept(unsentBytes) } }

  /// - Parameter method: nil for one that this proxy does not know. It may stream both ways.
  init(_ exchange: Exchange, _ proxy: GRPCProxy, _ method: EtcdWire.Method?) {
    self.proxy = proxy
    rewriting = method.map(proxy.namespace.rewriting) ?? Rewriting()
    path = method?.path ?? exchange.path
    requests = GRPCDeframer(limit: proxy.limits.send, request: exchange)
    requestGauge = FrameGauge(limit: proxy.limits.send)
    replies = GRPCDeframer(limit: proxy.limits.receive)
    replyGauge = FrameGauge(limit: proxy.limits.receive)
    super.init(exchange, proxy.forwarder, isStream: method?.kind.streamsRequests ?? true)
  }

  /// The proxy looks into the messages, so they go to the member uncompressed.
  var readsMessages: Bool { rewriting.request != nil }
  final override var ownCall: ForwardedHeaders.OwnCall? { .init(path: path, isUncompressed: readsMessages) }
  final override func makeRoute() -> MemberRoute { MemberRoute(proxy.members, wait: .forProxy) }

  final func fail(_ status: RPCStatus) { end { exchange.fail(status) } }
  final override func breakOff(_ failure: CallFailure) { exchange.fail(RPCStatus(failure)) }
  final override func refused(_ refusal: MemberRoute.Refusal) { fail(refusal.status) }
  final override func attemptFailed(_ reason: String) {}
  final override func finished() { onEnd.take()?() }

  // MARK: The request

  override func received(_ bytes: UnsafeRawBufferPointer) {
    guard readsMessages, !isOver else {
      if let fault = requestGauge.check(bytes) { fail(RPCStatus(fault)) }
      return super.received(bytes)
    }
    let refusal: RPCStatus? = requests.read(bytes) { message throws(RPCStatus) in
      if !isOver { try receive(message: message) }
    }
    if let refusal { return fail(refusal) }
    exchange.noteGathered(requests.partialCount)
    exchange.consumed(bytes.count)
  }

  /// A message of the client, where the proxy reads them.
  func receive(message: UnsafeRawBufferPointer) throws(RPCStatus) {
    let frame: Bytes = try framed(message)
    if call?.canSend != true { unsentBytes += frame.count }
    frame.withUnsafeBytes { forward($0) }
  }

  /// A message of the client as the member receives it.
  final func framed(_ message: UnsafeRawBufferPointer) throws(RPCStatus) -> Bytes {
    guard let rewrite = rewriting.request else { return Bytes(framing: message) }
    return try rewrite(message).withUnsafeBytes { Bytes(framing: $0) }
  }

  final override func openClientWindow() {
    if unsentBytes > 0 { unsentBytes = 0 }
    super.openClientWindow()
  }

  // MARK: The reply

  final override func replyBegan(_ call: Call) {
    // A page instead of a gRPC reply is not passed on: the call's status tells of it.
    guard call.status == 200, !call.didReceiveAll || call.headers.contains("grpc-status") else {
      return fail(RPCStatus(call.grpcStatus))
    }
    replyGauge = FrameGauge(limit: proxy.limits.receive)
    guard call.didReceiveAll else { return messagesBegan(call) }
    // A member with a full or hanging disk did nothing, and another one may serve.
    guard [.diskFull, .diskHangs].contains(RPCStatus(call.grpcStatus)), hasWholeBody,
      attempts < proxy.members.pools.count
    else {
      return sendHead(call, isWholeReply: true)
    }
    passOverMember()
    sendToMember()
  }

  final var attempts: Int { route?.attempts ?? 0 }

  /// The member's reply is of no use.
  final func passOverMember() {
    dropCall()
    route?.passOver()
  }

  final override func replyReceived(_ bytes: UnsafeRawBufferPointer) {
    if let fault = replyGauge.check(bytes) { fail(RPCStatus(fault)) } else { messagesReceived(bytes) }
  }

  /// The head of a reply with messages has arrived.
  func messagesBegan(_ call: Call) { sendHead(call, isWholeReply: false) }

  /// The proxy looks into the messages of the reply, so each passes `sendReply`.
  var readsReplies: Bool { rewriting.reply != nil }

  /// Passes bytes of the reply's messages on.
  func messagesReceived(_ bytes: UnsafeRawBufferPointer) {
    guard readsReplies else { return exchange.send(bytes) }
    let refusal: RPCStatus? = replies.read(bytes) { message throws(RPCStatus) in
      sendReply(try rewriting.reply?(message) ?? Bytes(message))
    }
    if let refusal { fail(refusal) }
  }

  /// Sends a whole message of the reply.
  func sendReply(_ message: Bytes) { exchange.sendMessage(message) }
}
