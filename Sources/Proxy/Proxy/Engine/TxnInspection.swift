import Base
import HTTP
import Wire

/// Reads a whole transaction and checks that it only reads, for a readonly proxy.
///
/// The proxy forwards the transaction as it understood it, encoded anew. So a body that the member would read differently cannot pass the
/// check and then write.
final class TxnInspection: PendingRequest {
  enum Outcome {
    /// It only reads. The body to forward.
    case passes(Bytes)
    case refused
    case fault(RPCStatus)
  }

  private let limit: Int
  private var body = Bytes()
  private var isTooLong = false
  private var done: ((Outcome) -> Void)?

  /// - Parameter limit: the longest message that members accept (`--max-request-bytes`).
  init(_ exchange: Exchange, limit: Int, _ done: @escaping (Outcome) -> Void) {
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
      done?(exchange.isGRPC ? checkMessage() : checkJSON())
    }
  }

  override func cancel() { done = nil }

  private func checkMessage() -> Outcome {
    var deframer = GRPCDeframer(limit: limit, request: exchange)
    var messages: [TxnRequest?] = []
    let fault = body.withUnsafeBytes { deframer.read($0) { messages.append(try? TxnRequest(decoding: $0)) } }
    if let fault { return .fault(fault) }
    guard messages.count == 1, !deframer.isMidMessage, let found = messages.first, let txn = found else {
      return .fault(RPCStatus(.internalError, "etcdproxy: the body is not one transaction"))
    }
    guard ReadOnlyRules.onlyReads(txn) else { return .refused }
    return .passes(txn.encoded().withUnsafeBytes { Bytes(framing: $0) })
  }

  private func checkJSON() -> Outcome {
    do throws(JSONMappingError) {
      let txn = try TxnRequest(json: body)
      guard ReadOnlyRules.onlyReads(txn) else { return .refused }
      return .passes(txn.json())
    } catch {
      return .fault(RPCStatus(.invalidArgument, error.description))
    }
  }
}
