import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdUpstream
import EtcdWire

/// Takes a member's reply to a decoded call through the stages on its way back: it checks the order, restores the keys, and has the call
/// encode the result. Bytes that none of these needs to change pass as they arrive.
struct ReplyReader {
  enum Progress {
    /// The revision has not arrived yet.
    case waiting
    /// The client may see the reply. Send its head, and then pass these bytes, or else those that were checked, to `read`.
    case accepted(Bytes?)
    /// The member is lagging behind an earlier reply.
    case stale
  }

  /// Nil if the reply's revision does not matter, or has been checked.
  private(set) var expectation: RevisionOrder.Expectation?
  private var messages: GRPCDeframer = GRPCDeframer(limit: .max)
  /// The beginning of the reply while its revision is awaited. Afterwards, what a unary call in JSON has not been sent yet.
  private var held: Bytes = []
  private var isSentInPieces: Bool = false

  init(_ expectation: RevisionOrder.Expectation?) { self.expectation = expectation }

  var bufferedBytes: Int { held.count + messages.partialCount }

  /// Whether the client gets nothing of a long unary reply until nearly all of it has arrived. JSON is printed field by field, but in a
  /// transaction one field holds a whole range.
  static func buffersWholeReply(to call: ProxyCall) -> Bool {
    call.head.encoding == .grpc ? call.restoresKeys && call.server.method.kind == .unary : call.kind == .txn
  }

  /// Reads the revision at the beginning of the reply. Nothing goes to the client before that.
  mutating func checkOrder(
    _ bytes: ByteSpan, _ order: RevisionOrder, _ call: ProxyCall, head: HeaderList
  ) -> Progress {
    // The first piece nearly always has the revision, and is not copied then.
    let start: Bytes? = held.isEmpty ? nil : exchange(&held, with: []) + bytes
    let found = if let start { start.withSpan(Self.summary) } else { Self.summary(of: bytes) }
    guard let (revision, length) = found else {
      held = start ?? Bytes(bytes)
      return .waiting
    }
    let isAccepted = order.accepts(revision, expectation.take() ?? .anyRevision) {
      head.contains("etcd-stale-seconds")
    }
    guard isAccepted else { return .stale }
    call.onRevision?(revision)
    if length > Limits.GRPCProxy.cachedReplyBytes { call.onReply = nil }
    return .accepted(start)
  }

  private static func summary(of start: ByteSpan) -> (revision: Int64, length: Int)? {
    guard start.count >= 5 else { return nil }
    let length = Int(start.bigEndian(UInt32.self, at: 1))
    let revision = ReplyHeader.revision(in: start.extracting(5...))
    return revision != nil || start.count >= 5 + length ? (revision ?? 0, length) : nil
  }

  mutating func read(_ bytes: ByteSpan, _ order: RevisionOrder, _ call: ProxyCall)
    throws(RPCStatus)
  {
    let isGRPC = call.head.encoding == .grpc
    if isGRPC, !call.restoresKeys, call.onReply == nil, call.kind != .rangeStream {
      return call.exchange.send(bytes)
    }
    guard isGRPC || call.server.method.kind.streamsResponses else { return try gather(bytes, call) }
    let failure = messages.read(bytes) { message throws(RPCStatus) in
      if call.kind == .rangeStream { order.saw(ReplyHeader.revision(inChunk: message)) }
      guard call.restoresKeys || call.onReply != nil else { return call.server.send(encoded: message) }
      let reply = try call.restored(message)
      call.onReply?(reply)
      reply.withSpan { call.server.send(encoded: $0) }
    }
    if let failure { throw failure }
  }

  // MARK: JSON

  /// A short reply waits for the member's status, which decides the HTTP status. A long one is sent field by field as the client reads it.
  private mutating func gather(_ bytes: ByteSpan, _ call: ProxyCall) throws(RPCStatus) {
    held += bytes
    if held.count > Limits.Watch.printedBytes { try sendWholeFields(call) }
  }

  private mutating func sendWholeFields(_ call: ProxyCall) throws(RPCStatus) {
    if !exchange(&isSentInPieces, with: true) { held.removeFirst(5) }
    let sent = try held.withSpan { bytes throws(RPCStatus) in
      var (reader, length) = (WireReader(bytes), 0)
      while reader.remaining > 0, (try? reader.skip(reader.tag())) != nil {
        length = bytes.count - reader.remaining
      }
      guard length > 0 else { return 0 }
      let piece = try call.restored(bytes.extracting(..<length))
      call.server.sendPiece { $0.append(piece) }
      return length
    }
    held.removeFirst(sent)
  }

  /// Ends a call in JSON that has succeeded at the member.
  mutating func finish(_ call: ProxyCall) throws(RPCStatus) {
    if isSentInPieces { try sendWholeFields(call) }
    let isWhole = isSentInPieces || call.server.method.kind.streamsResponses
    guard isWhole ? held.isEmpty : held.firstFrameLength != nil else {
      throw RPCStatus(.internalError, "unexpected EOF")
    }
    if isWhole { return call.server.finish() }
    let reply = try held.withSpan { frame throws(RPCStatus) in
      try call.restored(frame.extracting(5...))
    }
    call.onReply?(reply)
    call.sendRestored(reply)
  }
}
