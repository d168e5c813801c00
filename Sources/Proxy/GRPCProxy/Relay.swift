import Base
import Client
import HTTP
import Wire

/// Forwards a call as it comes, streams included. It looks at messages only to rewrite them, and reads each side only as fast as
/// the other one does.
final class Relay: ForwardedCall {
  private let isUnary: Bool
  private var requests: GRPCDeframer
  private var gauge: FrameGauge
  /// Request bytes that arrived before the member's call was open. The client's window bounds them.
  private var early = Bytes()
  /// The message of a unary call, for another member if the first refuses the connection's new calls. nil once it is too long.
  private var resendable: Bytes?
  private var isRequestComplete = false
  /// Request bytes that the member has not taken yet.
  private var owedToClient = OwedWindow()
  /// The same of rewritten messages. No window bounds them, so they count for the client's connection.
  private var unsentBytes: Int = 0 { didSet { exchange.noteKept(unsentBytes) } }
  /// The call waits for its whole message before it takes a place at a member.
  private var isHeld = false
  /// Called when the call is over, whatever its outcome.
  var onEnd: (() -> Void)?

  /// - Parameter method: nil for one that this proxy does not know. It may stream both ways.
  init(
    _ exchange: Exchange, _ pool: MemberPool, _ method: Wire.Method?, limits: MessageLimits,
    _ rewriting: Rewriting = Rewriting()
  ) {
    requests = GRPCDeframer(limit: limits.send, request: exchange)
    gauge = FrameGauge(limit: limits.send)
    isUnary = method?.kind.streamsRequests == false
    if isUnary { resendable = [] }
    super.init(exchange, pool, path: method?.path ?? exchange.path, limits: limits, rewriting)
  }

  /// Holds a unary call until its message is complete: a client that never finishes it then costs no member anything. Long
  /// messages go on as they come.
  func begin() {
    isHeld = isUnary
    if !isHeld { sendToMember() }
  }

  private func release() {
    guard isHeld, !isOver else { return }
    isHeld = false
    sendToMember()
  }

  // MARK: The client

  override var readsMessages: Bool { rewriting.request != nil || rewriting.reply != nil }
  override var awaitsBody: Bool { isUnary && !isRequestComplete && !isOver }

  override func received(_ bytes: UnsafeRawBufferPointer) {
    guard !isOver else { return exchange.consumed(bytes.count) }
    guard readsMessages else {
      if let fault = gauge.check(bytes) { return fail(RPCStatus(fault)) }
      return forward(bytes)
    }
    do throws(GRPC.Fault) {
      var refusal: RPCStatus?
      try requests.receive(bytes) { message in
        guard refusal == nil, !isOver else { return }
        do throws(RPCStatus) { sendFramed(try rewriting.request?(message) ?? Bytes(message)) } catch {
          refusal = error
        }
      }
      if let refusal { return fail(refusal) }
    } catch { return fail(RPCStatus(error)) }
    exchange.noteGathered(requests.partialCount)
    exchange.consumed(bytes.count)
  }

  private func forward(_ bytes: UnsafeRawBufferPointer) {
    keep(bytes)
    owedToClient.add(bytes.count)
    guard let call else {
      early.append(contentsOf: bytes)
      if resendable == nil || gauge.isBetweenMessages { release() }
      return
    }
    call.send(bytes)
    if call.canSend { openClientWindow() }
  }

  private func sendFramed(_ message: Bytes) {
    var framed: Bytes = [0]
    withUnsafeBytes(of: UInt32(message.count).bigEndian) { framed += $0 }
    framed += message
    framed.withUnsafeBytes { keep($0) }
    if call?.canSend != true { unsentBytes += framed.count }
    if let call { return call.send(framed) }
    early += framed
    release()
  }

  private func keep(_ bytes: UnsafeRawBufferPointer) {
    guard let count = resendable?.count else { return }
    if count + bytes.count <= Limits.HTTPProxy.replayedBodyBytes {
      resendable?.append(contentsOf: bytes)
    } else {
      resendable = nil
    }
  }

  private func openClientWindow() {
    if unsentBytes > 0 { unsentBytes = 0 }
    exchange.consumed(owedToClient.settle())
  }

  override func requestEnded() {
    isRequestComplete = true
    call?.finish()
    release()
  }

  override func fail(_ status: RPCStatus) {
    guard !isOver else { return }
    super.fail(status)
    openClientWindow()
  }

  override func finished() {
    onEnd?()
    onEnd = nil
  }

  // MARK: The member

  override func sendRequest(_ call: Call) {
    if !early.isEmpty {
      call.send(early)
      early = []
      openClientWindow()
    }
    if isRequestComplete { call.finish() }
  }

  override func callBegan(_ call: Call) {
    // A head with `grpc-status` is the whole reply: its fields go on with the call's end.
    guard !isOver, call.status == 200, !call.headers.contains("grpc-status") else { return }
    if call.headers.count == 1, call.headers.contains("content-type") { return exchange.startGRPC() }
    exchange.sendHeaders(200, call.headers.withoutHopFields)
  }

  override func callEnded(_ call: Call) {
    super.callEnded(call)
    openClientWindow()
  }

  override func isRetryable(_ call: Call, _ failure: CallFailure) -> Bool {
    guard failure == .notProcessed, let resendable else { return false }
    early = resendable
    return true
  }

  override func callDrained(_ call: Call) { openClientWindow() }
}
