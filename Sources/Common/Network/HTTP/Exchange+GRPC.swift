import EtcdBase
import EtcdCompression

// gRPC replies.
extension Exchange {
  /// A complete unary reply: head, one message of `count` bytes that `fill` writes in place, status 0.
  package func replyUnary(count: Int, _ fill: (inout FixedWriter) -> Void) {
    guard let server, !didSendHead else { return }
    server.replyUnary(self, count: count, fill)
  }

  package func replyUnary(_ message: ByteSpan) {
    replyUnary(count: message.count) { $0.raw(message) }
  }

  package func replyUnary(_ message: Bytes) { message.withSpan { replyUnary($0) } }

  /// The same for a message that follows `GRPC.prefixBytes` spare bytes in `buffer`. A long one is not copied: the exchange takes the
  /// buffer's memory, unless most of that is unused and would escape the connection's limits.
  package func replyUnary(taking buffer: inout ByteWriter) {
    let count = buffer.count - GRPC.prefixBytes
    guard let server, !didSendHead, count > Limits.HTTP2.frameBytes, count > buffer.spareCapacity,
      pending.isEmpty
    else {
      return buffer.withSpan { replyUnary($0.extracting(GRPC.prefixBytes...)) }
    }
    server.startGRPC(self)
    buffer.overwrite(at: 0, count: 1) { $0.byte(0) }
    buffer.patch(bigEndian: UInt32(clamping: count), at: 1)
    swap(&buffer, &pending.writer)
    server.finish(self, .grpcOK)
  }

  /// Sends the head of a stream of messages. The first message does this too.
  package func startGRPC() {
    guard let server, !didSendHead else { return }
    server.startGRPC(self)
  }

  /// One message of a stream, which `encode` appends in place. Check `canSend` first.
  package func sendMessage(_ encode: (inout ByteWriter) -> Void) {
    guard let server, !didFinish else { return }
    if !didSendHead { server.startGRPC(self) }
    appendMessage(encode)
    server.bodyGrew(self)
  }

  package func sendMessage(_ message: Bytes) { sendMessage { $0.append(message) } }

  /// Begins a reply with one message of `length` bytes. Send the message with `sendPiece`, then call `finishGRPC`.
  package func beginMessage(length: Int) {
    guard let server, !didSendHead else { return }
    server.startGRPC(self)
    pending.writer.append(0)
    pending.writer.append(bigEndian: UInt32(clamping: length))
    server.bodyGrew(self)
  }

  /// The next piece of that message, appended in place. Check `canSend` first.
  package func sendPiece<E: Error>(_ encode: (inout ByteWriter) throws(E) -> Void) throws(E) {
    guard let server, !didFinish else { return }
    defer { server.bodyGrew(self) }
    try encode(&pending.writer)
  }

  /// Ends a stream of messages with status 0.
  package func finishGRPC() {
    guard let server, !didFinish else { return }
    if !didSendHead { server.startGRPC(self) }
    server.finish(self, .grpcOK)
  }

  /// Ends the call with an error. Sends only trailers when no head was sent yet.
  package func replyError(_ fault: GRPC.Fault, isUnsent: Bool = false) {
    guard let server, !didFinish else { return }
    var fields = HeaderList()
    if !didSendHead { fields.add("content-type", "application/grpc") }
    fields.add("grpc-status", String(fault.code))
    fields.add("grpc-message", String(utf8: PercentEncoding.grpcMessage(fault.message)))
    if isUnsent { fields.add(GRPC.unsentField, "true") }
    if didSendHead {
      server.finish(self, .fields(fields))
    } else {
      server.respondHeadOnly(self, 200, fields)
    }
  }

  /// Ends the call with the trailers of another server's reply, `grpc-status` among them.
  package func endGRPC(_ trailers: HeaderList) {
    guard let server, !didFinish else { return }
    if didSendHead { return server.finish(self, .fields(trailers)) }
    var fields: HeaderList = trailers.contains("content-type") ? [:] : ["content-type": "application/grpc"]
    fields.append(trailers)
    server.respondHeadOnly(self, 200, fields)
  }

  package func replyError(_ code: Int, _ message: String, isUnsent: Bool = false) {
    replyError(GRPC.Fault(code: code, message: message), isUnsent: isUnsent)
  }
}

extension Exchange {
  /// The reply's gRPC status; nil if it has none, for example because the client left before the end.
  package var grpcStatus: Int? {
    switch trailersOut {
    case .none: nil
    case .grpcOK: 0
    case .fields(let fields): fields.withValue("grpc-status") { HTTP1Syntax.decimal($0) } ?? nil
    }
  }
}

extension MessageStream {
  /// Appends a message after its five-byte prefix: the compression flag (0) and the length. The caller keeps messages below
  /// `Limits.Request.replyBytes`.
  final func appendMessage(_ encode: (inout ByteWriter) -> Void) {
    let offset = pending.count
    pending.writer.append(0)
    pending.writer.append(bigEndian: UInt32(0))
    encode(&pending.writer)
    pending.writer.patch(bigEndian: UInt32(clamping: pending.count - offset - 5), at: offset + 1)
  }
}
