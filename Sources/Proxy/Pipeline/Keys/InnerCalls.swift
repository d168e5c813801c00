import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdServices
import EtcdWire

/// Makes calls for an HTTP request, one at a time. They use the request's own exchange, so every stage sees the client's connection,
/// certificate and headers.
final class InnerCalls: ExchangeHandler {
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
  private var unsent: (method: EtcdWire.Method, message: Bytes, collector: ReplyCollector)?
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

  /// - Parameters:
  ///   - receive: gets each message or piece, and returns false to end the call.
  ///   - done: runs outside of the call's source, unless `cancel` comes first.
  func call<Reply: WireMessage>(
    _ method: EtcdWire.Method, _ request: some WireMessage, receive: @escaping (Reply) -> Bool,
    done: @escaping (RPCStatus?) -> Void
  ) {
    cancel()
    let end: (RPCStatus?) -> Void = { [self, own = number] status in
      guard number == own, !Swift.exchange(&isEnding, with: true) else { return }
      pipeline.sources.link.loop.post { [self] in
        guard number == own else { return }
        cancel()
        done(status)
      }
    }
    let collector = ReplyCollector(
      onFields: { [self] fields throws(DecodeError) in
        if !isEnding, !receive(try Reply(decoding: fields)) { end(nil) }
      }, onEnd: end)
    unsent = (method, request.encoded(), collector)
    requestBegan(exchange)
  }

  func cancel() {
    number += 1
    isEnding = false
    unsent = nil
    held.take()?.requestCancelled(exchange)
    current.take()?.cancel()
    exchange.noteKept(0)
  }

  /// Also resumes a call that was held.
  func requestBegan(_ exchange: Exchange) {
    guard let (method, message, collector) = unsent else { return }
    exchange.replaceHeaders(headers(for: method))
    exchange.replyFields = replyFields
    current = pipeline.open(method, on: exchange, collector, orLater: self)
    held = exchange.userData as? HeldRequest
    claimEvents()
    if exchange.isClosed { return onCancel() }
    guard let current else { return }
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
