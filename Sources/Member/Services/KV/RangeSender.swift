import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMVCC
import EtcdWire

/// Sends a large range, or the reply to a large read-only transaction. First it computes the length of the message, then it
/// encodes as much as the client reads. For `RangeStream` it sends a chunk in each step, and needs no length.
final class RangeSender: ResponseSender {
  private let call: ServerCall
  private let query: ReadQuery
  private let computation: any SlicedReply
  /// The same computation, if the call is a stream.
  private let streamed: RangeComputation?
  private let store: Store
  /// `Backend.damagedReads` at the beginning of the current step.
  private var damagedReads: Int = 0
  private let wait: DiskWait = DiskWait()
  private let loop: EventLoop
  private unowned let accounting: any ReadAccounting
  /// Time on the event loop in all steps so far.
  private var took = TimeSpan.zero
  /// Nil until the length is known. Of a stream: the bytes sent so far.
  private var byteCount: Int?
  var isQueued = false
  var reservedRows = 0

  init(
    _ query: ReadQuery, _ computation: any SlicedReply, _ call: ServerCall, _ accounting: any ReadAccounting,
    _ store: Store, _ loop: EventLoop
  ) {
    self.store = store
    self.query = query
    self.computation = computation
    streamed = call.method.kind == .unary ? nil : computation as? RangeComputation
    self.call = call
    self.accounting = accounting
    self.loop = loop
  }

  func step() -> SendProgress {
    if call.isFinished { return .done }
    if wait.isPending { return .waiting(wait) }
    let began = loop.clock
    damagedReads = store.damagedReads
    do throws(RPCStatus) {
      let progress: SendProgress =
        if let streamed { try sendChunk(of: streamed) } else { try byteCount == nil ? measure() : write() }
      try store.requireIntactReads(since: damagedReads)
      took = took + (loop.clock - began)
      if case .done = progress { accounting.record(query, bytes: byteCount ?? 0, took: took) }
      if case .ready = progress, wait.isPending { return .waiting(wait) }
      return progress
    } catch {
      accounting.recordFailure(of: query, took: took + (loop.clock - began))
      // A deletion reads its previous key-values after it was applied.
      call.fail(call.method.name == "DeleteRange" ? .applied(but: error) : error)
      return .done
    }
  }

  private func measure() throws(RPCStatus) -> SendProgress {
    guard let count = try computation.measure(rows: stepRows, wait: wait) else { return .ready }
    try store.requireIntactReads(since: damagedReads)
    guard count <= Limits.Request.replyBytes else { throw .sendTooLarge(count) }
    byteCount = count
    call.beginMessage(length: count)
    return .ready
  }

  private func write() throws(RPCStatus) -> SendProgress {
    guard call.exchange.canSend else { return .blocked }
    var isComplete = false
    try call.sendPiece { (output) throws(RPCStatus) in
      let start: Int = output.count
      defer { discardIfDamaged(&output, from: start) }
      isComplete = try computation.write(
        rows: stepRows, bytes: stepBytes, splitsRows: call.json == nil, wait: wait, to: &output)
    }
    try store.requireIntactReads(since: damagedReads)
    guard isComplete else { return .ready }
    call.finish(sent: byteCount ?? 0)
    return .done
  }

  private func sendChunk(of range: RangeComputation) throws(RPCStatus) -> SendProgress {
    guard call.exchange.canSend else { return .blocked }
    guard try range.prepareChunk(rows: stepRows, wait: wait) else { return .ready }
    let bytes: Int = stepBytes
    var isLast: Bool = false
    if range.isInRow {
      call.sendPiece { isLast = writeChunk(of: range, bytes: bytes, to: &$0) }
    } else {
      let length: Int = call.sendChunk { output in
        isLast = writeChunk(of: range, bytes: bytes, to: &output)
        return range.restOfChunk
      }
      byteCount = (byteCount ?? 0) + length
    }
    try store.requireIntactReads(since: damagedReads)
    guard isLast else { return .ready }
    call.finish()
    return .done
  }

  private func writeChunk(of range: RangeComputation, bytes: Int, to output: inout ByteWriter) -> Bool {
    let start: Int = output.count
    defer { discardIfDamaged(&output, from: start) }
    return range.writeChunk(bytes: bytes, wait: wait, to: &output)
  }

  /// The output goes to the client even if the call fails afterwards.
  private func discardIfDamaged(_ output: inout ByteWriter, from start: Int) {
    if store.damagedReads != damagedReads { output.truncate(to: start) }
  }

  private var stepRows: Int { min(Limits.Range.stepRows, store.sliceRows) }

  private var stepBytes: Int {
    call.exchange.isCrowded ? Limits.Connection.crowdedReplyBytes : Limits.Range.stepBytes
  }
}

extension ServerCall {
  /// Answers `RangeStream` with a `RangeResponse` that is encoded already.
  func reply(onlyChunk response: ByteSpan) {
    _ = sendChunk { output in
      output.append(response)
      return 0
    }
    finish()
  }

  /// Sends a `RangeStreamResponse` around the `RangeResponse` that `encode` appends in place, and returns its length.
  ///
  /// - Parameter encode: returns the number of further bytes that `sendPiece` will bring.
  fileprivate func sendChunk(_ encode: (inout ByteWriter) -> Int) -> Int {
    var length: Int = 0
    exchange.startGRPC()
    sendPiece { output in
      let start: Int = output.count
      // gRPC's flag and length, then the tag of the only field.
      output.append([0, 0, 0, 0, 0, 1 << 3 | 2] as Bytes)
      length = 1 + output.appendDelimited(encode)
      output.patch(bigEndian: UInt32(clamping: length), at: start + 1)
    }
    owner.sent(self, bytes: length)
    return length
  }
}

extension RPCStatus {
  /// As grpc-go 1.26: server.go, sendResponse.
  static func sendTooLarge(_ count: Int) -> RPCStatus {
    RPCStatus(
      .resourceExhausted,
      "grpc: trying to send message larger than max (\(count) vs. \(Limits.Request.replyBytes))")
  }
}
