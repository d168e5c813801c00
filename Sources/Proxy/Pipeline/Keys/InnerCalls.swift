import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdServices
import EtcdWire

/// Makes calls for an HTTP request, one at a time. They use the request's own exchange, so every stage sees the client's connection,
/// certificate and headers.
final class InnerCalls: ExchangeHandler {
  /// What a call has left on its exchange, for the requests that share the call.
  struct Outcome {
    fileprivate let source: ObjectIdentifier
    /// Nil if no call was admitted.
    let head: CallHead?
    fileprivate let token: String?
    /// What the call has added, such as the age of stale data.
    fileprivate let replyFields: HeaderList
    fileprivate let user: String?
    fileprivate let upstream: String?
  }

  let exchange: Exchange
  /// Replaces the client's `Authorization`. An empty one removes it.
  var token: String?
  /// Called when the client has gone.
  var onCancel: () -> Void = {}
  /// It owns all open requests.
  private unowned let pipeline: RequestPipeline
  /// As they were before the first call, since each call changes them.
  private let headers: HeaderList
  private let replyFields: HeaderList
  /// Of the current call; nil until it has been admitted.
  private(set) var head: CallHead?
  private var unsent:
    (method: EtcdWire.Method, message: Bytes, collector: ReplyCollector, onBuffered: (Int) -> Void)?
  private var held: HeldRequest?
  private var current: ServerCall?
  /// Identifies the current call.
  private var number: Int = 0
  private var isEnding: Bool = false

  init(_ exchange: Exchange, _ pipeline: RequestPipeline) {
    self.exchange = exchange
    self.pipeline = pipeline
    (headers, replyFields) = (exchange.headers, exchange.replyFields)
    claimEvents()
  }

  private func claimEvents() {
    if !exchange.isClosed { (exchange.userData, exchange.requestOwner) = (self, .keyRead) }
  }

  /// The callbacks run inside the call's source, so they must neither begin nor cancel a call.
  ///
  /// - Parameters:
  ///   - receive: gets each message or piece, and returns false to end the call.
  ///   - buffers: gets the size of what has arrived of the next one, and returns the same.
  ///   - done: runs once, unless `cancel` comes first. `cancel` must follow it.
  func call(
    _ method: EtcdWire.Method, _ request: some WireMessage,
    receive: @escaping (ByteSpan) throws(DecodeError) -> Bool,
    buffers: @escaping (Int) -> Bool, done: @escaping (RPCStatus?) -> Void
  ) {
    cancel()
    let own: Int = number
    let end: (RPCStatus?) -> Void = { [self] status in
      guard number == own, !Swift.exchange(&isEnding, with: true) else { return }
      exchange.replyReader = .nobody
      done(status)
    }
    let collector = ReplyCollector(
      onFields: { [self] fields throws(DecodeError) in
        if number == own, !isEnding, !(try receive(fields)) { end(nil) }
      }, onEnd: end)
    unsent = (
      method, request.encoded(), collector, { [self] in if number == own, !isEnding, !buffers($0) { end(nil) } }
    )
    exchange.replyReader = .handler
    requestBegan(exchange)
  }

  func cancel() {
    number += 1
    isEnding = false
    unsent = nil
    head = nil
    held.take()?.requestCancelled(exchange)
    current.take()?.cancel()
    exchange.replyReader = .client
    exchange.noteKept(0)
  }

  /// Read it before `cancel`.
  var outcome: Outcome {
    var added = HeaderList()
    let fields: HeaderList = exchange.replyFields
    for index in (0..<fields.count).dropFirst(replyFields.count) {
      added.add(fields.name(at: index), fields.value(at: index))
    }
    return Outcome(
      source: ObjectIdentifier(self), head: head, token: token, replyFields: added, user: exchange.report.user,
      upstream: exchange.report.upstream)
  }

  func hasMade(_ outcome: Outcome) -> Bool { outcome.source == ObjectIdentifier(self) }

  /// Leaves the exchange as if the call of another request had been its own.
  func adopt(_ outcome: Outcome) {
    token = outcome.token
    exchange.replyFields = replyFields
    if !outcome.replyFields.isEmpty { exchange.replyFields.append(outcome.replyFields) }
    if let user = outcome.user { exchange.noteUser(user) }
    if let upstream = outcome.upstream { exchange.noteUpstream(upstream) }
    if let head = outcome.head { countShared(head) }
  }

  func countShared(_ head: CallHead) { pipeline.countShared(head, exchange) }

  /// Also resumes a call that was held.
  func requestBegan(_ exchange: Exchange) {
    guard let (method, message, collector, onBuffered) = unsent else { return }
    exchange.replaceHeaders(headers(for: method))
    exchange.replyFields = replyFields
    current = pipeline.open(method, on: exchange, collector, orLater: self)
    held = exchange.userData as? HeldRequest
    claimEvents()
    if exchange.isClosed { return onCancel() }
    guard let current else { return }
    if let call = current.context as? ProxyCall {
      head = call.head
      call.onBuffered = onBuffered
    }
    message.withSpan { message in
      do throws(RPCStatus) { try pipeline.receive(message, for: current) } catch { current.fail(error) }
    }
  }

  private func headers(for method: EtcdWire.Method) -> HeaderList {
    var fields = headers
    if let token {
      fields.remove("authorization")
      if !token.isEmpty { fields.add("authorization", token) }
    }
    // Otherwise a watch would stay at a member that is cut off from the others.
    if method.kind.streamsResponses { fields.add("grpc-metadata-hasleader", "true") }
    return fields
  }

  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) { exchange.consumed(bytes.count) }
  func requestEnded(_ exchange: Exchange) {}
  func requestCancelled(_ exchange: Exchange) { onCancel() }
  func exchangeDrained(_ exchange: Exchange) { if let current { pipeline.drained(current) } }
  func awaitsBody(_ exchange: Exchange) -> Bool { false }
}
