import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdWire

/// Reads a whole request that may read or write, such as a transaction, so that a readonly proxy can decide on it.
///
/// The proxy forwards the request as it understood it, encoded anew. So a body that the member would read differently cannot pass the
/// check and then write.
final class RequestInspection: PendingRequest {
  enum Outcome {
    /// It only reads. The body to forward.
    case passes(Bytes)
    case refused
    case fault(RPCStatus)
  }

  private let method: EtcdWire.Method
  private let limit: Int
  private var body = Bytes()
  private var isTooLong = false
  private var done: ((Outcome) -> Void)?

  /// - Parameter limit: the longest message that members accept (`--max-request-bytes`).
  init(_ exchange: Exchange, _ method: EtcdWire.Method, limit: Int, _ done: @escaping (Outcome) -> Void) {
    self.method = method
    self.limit = exchange.isGRPC ? limit + 5 : limit * Limits.Request.jsonBytesPerByte
    self.done = done
    super.init(exchange)
  }

  override func received(_ bytes: UnsafeRawBufferPointer) {
    exchange.consumed(bytes.count)
    guard !isTooLong else { return }
    if body.count + bytes.count > limit {
      isTooLong = true
      body = []
    } else {
      body.append(contentsOf: bytes)
    }
    exchange.noteGathered(body.count)
  }

  override func requestEnded() {
    exchange.noteGathered(0)
    let done: ((Outcome) -> Void)? = done.take()
    if isTooLong {
      done?(
        .fault(RPCStatus(.resourceExhausted, "etcdproxy: received message larger than max (\(limit) bytes)")))
    } else {
      done?(check())
    }
  }

  override func cancel() { done = nil }

  private func check() -> Outcome {
    do throws(RPCStatus) {
      let message: Bytes = try exchange.onlyMessage(
        in: Swift.exchange(&body, with: []), of: method, limit: limit)
      guard let request = try ReadOnlyRules.onlyReads(method, message) else { return .refused }
      return .passes(
        exchange.isGRPC ? request.encoded().withUnsafeBytes { Bytes(framing: $0) } : request.json())
    } catch { return .fault(error) }
  }
}

extension Exchange {
  /// The encoded request message in the whole body of a unary call, over gRPC or in JSON.
  func onlyMessage(in body: Bytes, of method: EtcdWire.Method, limit: Int) throws(RPCStatus) -> Bytes {
    guard isGRPC else {
      do throws(JSONMappingError) {
        return try body.span.bytes.withUnsafeBytes { json throws(JSONMappingError) in
          try method.request(json: json)
        }
      } catch { throw RPCStatus(.invalidArgument, error.description) }
    }
    var deframer: GRPCDeframer = GRPCDeframer(limit: limit, request: self)
    var message: Bytes?
    let notOne: RPCStatus = RPCStatus(
      .internalError, "etcdproxy: the body is not one \(method.name == "Txn" ? "transaction" : "message")")
    let fault: RPCStatus? = body.withUnsafeBytes {
      deframer.read($0) { found throws(RPCStatus) in
        guard message == nil else { throw notOne }
        message = Bytes(found)
      }
    }
    if let fault { throw fault }
    guard let message, !deframer.isMidMessage else { throw notOne }
    return message
  }
}
