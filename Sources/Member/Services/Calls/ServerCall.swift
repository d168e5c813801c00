import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTracing
import EtcdWire

/// One call from its first header to its status, over gRPC or through the JSON gateway. It is the `userData` of its exchange.
///
/// A call finishes once. Everything sent later does nothing, so a service need not know that the client cancelled or that the
/// deadline passed.
///
/// Many properties: a second object would cost every request an allocation.
package final class ServerCall: Listed {
  package let exchange: Exchange
  package let method: EtcdWire.Method
  /// Gets the events of the call.
  package let service: any Service
  let began: Instant
  /// The end of the client's `grpc-timeout`; nil without one.
  let deadline: Instant?
  /// In the list of calls with a deadline.
  package var place: Int = -1
  var deframer: GRPCDeframer
  /// Translates requests and replies of the gateway; nil under gRPC.
  let json: JSONTranscoder?
  /// A unary call ignores all messages after its first.
  var didReceiveMessage = false
  /// Metrics tell such a call from other transactions.
  var isReadOnlyTxn: Bool = false
  /// What the service keeps for this call; dropped when the call finishes.
  package var state: AnyObject?
  /// Set when `identity` is first needed.
  var claimedIdentity: ClaimedIdentity?
  /// Everything that was committed when the present request message arrived has been applied here.
  package internal(set) var isConfirmed: Bool = false
  /// Nil unless request messages are waiting.
  var deferred: DeferredRequests?
  /// The number of times that it has waited for rows from the disk.
  var diskWaits: Int = 0
  /// Bytes that the server holds for this call beside its output, counted for its connection.
  package private(set) var heldBytes = 0
  package private(set) var isFinished = false
  /// The linearizable read that it waits for.
  package var query: ReadQuery?
  /// Replies when the call's write is applied or its read may be served. It outlives all calls.
  package unowned var responder: Responder?
  /// Nil on a member.
  package var context: (any CallContext)?
  /// Nil unless the call is sampled.
  package var trace: CallTrace?
  /// Request bytes whose flow-control window stays closed; nil unless the requests are paused.
  var pausedBytes: Int?
  unowned let owner: any CallOwner

  init(
    exchange: Exchange, method: EtcdWire.Method, service: any Service, began: Instant, deadline: Instant?,
    messageLimit: Int, json: JSONTranscoder?, owner: any CallOwner
  ) {
    self.exchange = exchange
    self.method = method
    self.service = service
    self.began = began
    self.deadline = deadline
    self.json = json
    self.owner = owner
    deframer = GRPCDeframer(limit: messageLimit, request: exchange)
  }

  /// Counts `change` more bytes that are held for this call; fewer if it is negative. May end the call, if its connection holds
  /// too much.
  package func hold(_ change: Int) {
    heldBytes += change
    exchange.noteKept(heldBytes + (deferred?.byteCount ?? 0))
  }

  /// Applies backpressure to a stream: the client can send only what its flow-control window still allows.
  package func setRequestsPaused(_ isPaused: Bool) {
    if isPaused { return pausedBytes = pausedBytes ?? 0 }
    guard let count = pausedBytes.take(), count > 0 else { return }
    // Posted, because the deframer may be delivering a message.
    owner.loop.post { if !self.isFinished { self.owner.returnWindow(self, count) } }
  }

  /// The size of the replies so far.
  package var sentBytes: Int { json?.collector?.byteCount ?? exchange.sentBytes }

  var hiddenKeyBytes: Int { context?.hiddenKeyBytes ?? 0 }

  // MARK: Unary replies

  package func reply(_ message: some WireMessage) {
    reply(byteCount: message.encodedSize) { message.encode(to: &$0) }
  }

  /// Replies with `byteCount` bytes that `write` encodes in place.
  package func reply(byteCount: Int, _ write: (inout WireWriter) -> Void) {
    guard !isFinished else { return }
    if byteCount > Limits.Request.replyBytes { return fail(.sendTooLarge(byteCount)) }
    if json != nil { return Bytes(encoding: byteCount, write).withSpan { reply(encoded: $0) } }
    exchange.replyUnary(count: byteCount, write)
    didFinish(.ok, sent: byteCount)
  }

  /// Replies with an encoded message.
  package func reply(encoded message: ByteSpan) {
    guard !isFinished else { return }
    if let json {
      do throws(DecodeError) { try json.reply(message, for: self) } catch { return failToTranscode(error) }
    } else {
      exchange.replyUnary(message)
    }
    didFinish(.ok, sent: message.count)
  }

  /// Replies with a `RangeResponse` that follows `GRPC.prefixBytes` spare bytes. It may take the buffer's memory.
  func reply(range buffer: inout ByteWriter) {
    guard !isFinished, json == nil, method.kind == .unary else {
      return buffer.withSpan {
        let message = $0.extracting(GRPC.prefixBytes...)
        method.kind == .unary ? reply(encoded: message) : reply(onlyChunk: message)
      }
    }
    let byteCount = buffer.count - GRPC.prefixBytes
    exchange.replyUnary(taking: &buffer)
    didFinish(.ok, sent: byteCount)
  }

  // MARK: Replies in pieces

  /// Begins a unary reply of `length` bytes. `sendPiece` follows while `exchange.canSend`, then `finish(sent:)`.
  func beginMessage(length: Int) {
    guard !isFinished else { return }
    // JSON has no length in front.
    if json == nil { exchange.beginMessage(length: length) }
  }

  /// A piece holds whole fields.
  package func sendPiece<E: Error>(_ encode: (inout ByteWriter) throws(E) -> Void) throws(E) {
    guard !isFinished else { return }
    guard let json else { return try exchange.sendPiece(encode) }
    var piece = ByteWriter()
    try encode(&piece)
    do throws(DecodeError) {
      try piece.withSpan { bytes throws(DecodeError) in try json.sendPiece(bytes, for: self) }
    } catch { failToTranscode(error) }
  }

  // MARK: Streams

  /// False while earlier messages wait for the client, or to be printed. The service's `drained` follows.
  package var canSend: Bool { exchange.canSend && !hasBacklog }

  /// True while JSON messages wait to be printed.
  var hasBacklog: Bool { json?.backlog.isEmpty == false }

  /// Sends one message of a stream. Check `canSend` before producing more.
  package func send(_ message: some WireMessage) {
    send(byteCount: message.encodedSize) { message.encode(to: &$0) }
  }

  /// Sends one message of `byteCount` bytes that `write` encodes in place.
  package func send(byteCount: Int, _ write: (inout WireWriter) -> Void) {
    guard !isFinished else { return }
    if json != nil { return Bytes(encoding: byteCount, write).withSpan { send(encoded: $0) } }
    exchange.sendMessage { $0.append(count: byteCount, write) }
    owner.sent(self, bytes: byteCount)
  }

  /// Sends one encoded message of a stream.
  package func send(encoded message: ByteSpan) {
    guard !isFinished else { return }
    if let json {
      do throws(DecodeError) { try json.send(message, for: self) } catch { return failToTranscode(error) }
    } else {
      exchange.sendMessage { $0.append(message) }
    }
    owner.sent(self, bytes: message.count)
  }

  /// Prints a slice of the JSON messages that wait, and another one in each further turn.
  func continueBacklog(byteCount: Int = Limits.Watch.printedBytes) {
    guard !isFinished, let json, hasBacklog else { return }
    do throws(DecodeError) { try json.sendBacklog(byteCount: byteCount, for: self) } catch {
      return failToTranscode(error)
    }
    if hasBacklog { return owner.loop.post { self.continueBacklog() } }
    if canSend { service.drained(self) }
  }

  /// The store holds a damaged record. gRPC clients find that when they decode it; the gateway fails as they would.
  private func failToTranscode(_ error: DecodeError) {
    fail(RPCStatus(.internalError, "grpc: failed to unmarshal the received message \(error)"))
  }

  // MARK: The end

  /// Ends a stream, or a reply in pieces of `sent` bytes, with status OK.
  package func finish(sent bytes: Int? = nil) {
    continueBacklog(byteCount: .max)
    guard !isFinished else { return }
    if let json { json.finish(self) } else { exchange.finishGRPC() }
    didFinish(.ok, sent: bytes)
  }

  /// - Parameter isUnsent: see `GRPC.unsentField`.
  package func fail(_ status: RPCStatus, isUnsent: Bool = false) {
    guard !isFinished else { return }
    let status = status.forClient(version: exchange.headers["client-api-version"])
    trace?.error = status
    if let json {
      json.fail(status, for: self)
    } else {
      exchange.replyError(Int(status.code.rawValue), status.message, isUnsent: isUnsent)
    }
    didFinish(status.code, sent: nil)
  }

  /// Fails a call because of a request message. The service of a stream releases what earlier messages have created.
  package func refuse(_ status: RPCStatus) { if !isFinished { owner.refuse(self, status) } }

  /// Finishes a call whose reply was written directly to its exchange.
  package func noteAnswered() {
    guard !isFinished else { return }
    didFinish(.ok, sent: nil)
  }

  /// The client has gone: nothing is sent, and the call counts as cancelled.
  package func cancel() {
    guard !isFinished else { return }
    didFinish(.cancelled, sent: nil)
  }

  private func didFinish(_ code: StatusCode, sent bytes: Int?) {
    isFinished = true
    owner.finished(self, code, sent: bytes)
    if let count = pausedBytes.take() { exchange.consumed(count) }
    context.take()?.callFinished()
    state = nil
  }
}

/// Opens calls and receives their events: the dispatcher of a listener.
protocol CallOwner: AnyObject {
  var loop: EventLoop { get }
  var certificateUsers: CertificateUsers { get }
  /// Counts a request message that has arrived, and delivers it unless earlier ones are waiting.
  func dispatch(_ message: ByteSpan, _ call: ServerCall)
  /// Delivers one request message to the call's service.
  func deliver(_ message: ByteSpan, _ call: ServerCall)
  func refuse(_ call: ServerCall, _ status: RPCStatus)
  /// Lets the client send `count` more bytes, unless they belong to a message that is not complete.
  func returnWindow(_ call: ServerCall, _ count: Int)
  /// The client has gone.
  func requestCancelled(_ exchange: Exchange)
  /// One message of a stream was sent.
  func sent(_ call: ServerCall, bytes: Int)
  /// The call has finished; `bytes` is the length of its last message, nil if none came with the status.
  func finished(_ call: ServerCall, _ code: StatusCode, sent bytes: Int?)
}
