import EtcdBase
import EtcdCompression

/// gRPC's header fields and message framing, compatible with grpc-go.
package enum GRPC {
  /// A failed call: a status code and its text, as `grpc-status` and `grpc-message` carry them.
  package struct Fault: Error, Equatable, Sendable {
    package var code: Int
    package var message: String
    package init(code: Int, message: String) {
      self.code = code
      self.message = message
    }
  }

  /// Each message follows its compression flag and its length.
  package static var prefixBytes: Int { 5 }

  /// A trailer of ours: the failed call was neither executed nor passed on, so even a write may be sent again. Its status alone may not
  /// show that.
  package static let unsentField: String = "x-etcd-unsent"

  /// How a member with `--listen-client-http-urls` refuses a request at the wrong port. Proxies recognize these texts.
  package static let onlyGRPC: String =
    "this port serves gRPC only; HTTP has the ports of --listen-client-http-urls\n"
  package static let onlyHTTP: String = "this port serves HTTP only; gRPC has the ports of --listen-client-urls"

  /// `application/grpc`, alone or followed by `+` or `;`. As grpc-go 1.33: grpcutil, ContentSubtype.
  package static func isContentType(_ value: ByteSpan) -> Bool {
    let base: StaticString = "application/grpc"
    let count = base.utf8CodeUnitCount
    guard value.starts(with: base) else { return false }
    return value.count == count || value[count] == 0x2B || value[count] == 0x3B
  }

  /// Parses a `grpc-timeout` field; nil if it is malformed. As grpc-go 1.33: decodeTimeout.
  package static func timeout(_ value: ByteSpan) -> TimeSpan? {
    guard value.count <= 9, let unit = value.last.flatMap(nanosecondsPerUnit),
      let number = HTTP1Syntax.decimal(value.extracting(droppingLast: 1))
    else { return nil }
    let (product, overflow) = Int64(number).multipliedReportingOverflow(by: unit)
    return TimeSpan(nanoseconds: overflow ? .max : product)
  }

  /// A `grpc-timeout` value of at most eight digits, rounded up. As grpc-go 1.33: encodeTimeout.
  package static func timeoutText(_ span: TimeSpan) -> String {
    guard span.nanoseconds > 0 else { return "0n" }
    for (unit, name) in [(1, "n"), (1_000, "u"), (1_000_000, "m"), (1_000_000_000, "S"), (60_000_000_000, "M")]
    {
      let unit = Int64(unit)
      let number = span.nanoseconds / unit + (span.nanoseconds % unit > 0 ? 1 : 0)
      if number < 100_000_000 { return "\(number)\(name)" }
    }
    return "\(span.nanoseconds / 3_600_000_000_000 + 1)H"
  }

  private static func nanosecondsPerUnit(_ unit: UInt8) -> Int64? {
    switch unit {
    case 0x6E: 1
    case 0x75: 1_000
    case 0x6D: 1_000_000
    case 0x53: 1_000_000_000
    case 0x4D: 60_000_000_000
    case 0x48: 3_600_000_000_000
    default: nil
    }
  }

  /// The length, with its prefix, of the uncompressed message with which `body` begins; 0 if it begins otherwise.
  static func plainMessageBytes(at body: ByteSpan) -> Int {
    guard body.count >= 5, body[0] == 0 else { return 0 }
    return 5 + Int(body.bigEndian(UInt32.self, at: 1))
  }

  /// The error for a request that is compressed by anything but gzip. As grpc-go 1.33: server.go, processUnaryRPC.
  package static func fault(forEncodingIn headers: HeaderList) -> Fault? {
    guard let encoding = headers["grpc-encoding"], !["", "identity", "gzip"].contains(encoding) else {
      return nil
    }
    return Fault(code: 12, message: "grpc: Decompressor is not installed for grpc-encoding \"\(encoding)\"")
  }
}

/// Splits a gRPC body into messages. The body may arrive in pieces of any size.
///
/// Messages that arrive in one piece are not copied.
package struct GRPCDeframer {
  /// The longest message accepted, in bytes; `--max-request-bytes` + 512 KB on a member.
  package let limit: Int
  private var partial = Bytes()
  /// What follows `partial`, until there is a buffer for the whole message. Connections limit the bytes that they have received, so a
  /// buffer that grows in advance would hold several times as much memory as they count.
  private var pieces: [Bytes] = []
  private var pieceBytes: Int = 0

  /// Not a strong reference: it is used only while it delivers bytes.
  private unowned let request: Exchange?

  /// - Parameter request: its head tells whether messages may be compressed. Nil for replies, which never are.
  package init(limit: Int, request: Exchange? = nil) {
    self.limit = limit
    self.request = request
  }

  /// Bytes kept of an incomplete message, and its whole length; 0 while the length is not known.
  package var partialCount: Int { partial.count + pieceBytes }
  package var wholeCount: Int {
    guard partial.count >= 5 else { return 0 }
    return 5 + partial[1..<5].reduce(0) { $0 << 8 | Int($1) }
  }

  /// True if the last message is incomplete.
  package var isMidMessage: Bool { !partial.isEmpty }

  /// Calls `each` with every complete message. The bytes are valid during the call only.
  package mutating func receive(
    _ bytes: ByteSpan, _ each: (ByteSpan) -> Void
  ) throws(GRPC.Fault) {
    var rest = bytes
    if !partial.isEmpty { try completePartial(&rest, each) }
    while rest.count >= 5 {
      // Refuses a message that is too long before it arrives.
      let length = try messageLength(rest)
      guard rest.count >= 5 + length else { break }
      try deliver(rest.take(5 + length), each)
    }
    if rest.count > 0 { partial.append(contentsOf: rest) }
  }

  private mutating func completePartial(
    _ rest: inout ByteSpan, _ each: (ByteSpan) -> Void
  ) throws(GRPC.Fault) {
    guard partial.fill(to: 5, from: &rest) else { return }
    let length: Int = try partial.withSpan { head throws(GRPC.Fault) in
      try messageLength(head)
    }
    if partial.capacity < 5 + length {
      guard Self.justifiesBuffer(received: partialCount + rest.count, of: 5 + length) else {
        return keep(rest.take(rest.count))
      }
      partial.reserveCapacity(5 + length)
      for piece in pieces { partial += piece }
      (pieces, pieceBytes) = ([], 0)
    }
    guard partial.fill(to: 5 + length, from: &rest) else { return }
    // Reset the state before the callback runs. Do not keep a large message's memory.
    try exchange(&partial, with: []).withSpan { frame throws(GRPC.Fault) in
      try deliver(frame, each)
    }
  }

  /// Whether to allocate the whole message now. At least a quarter must have arrived, so that a few bytes cannot claim megabytes. A long
  /// message must also be complete or exceed its flow-control window.
  /// A request grows beyond its first window only after its connection has reserved memory for it.
  private static func justifiesBuffer(received: Int, of whole: Int) -> Bool {
    guard received >= whole / 4 else { return false }
    return whole <= max(received, Limits.Connection.readChunkBytes) || received > Limits.HTTP2.streamWindowBytes
  }

  private mutating func keep(_ piece: ByteSpan) {
    pieceBytes += piece.count
    if let lastCount = pieces.last?.count, lastCount < Limits.Connection.smallestPieceBytes {
      pieces[pieces.count - 1] += piece
    } else {
      pieces.append(Bytes(piece))
    }
  }

  @inline(__always)
  private func deliver(_ frame: ByteSpan, _ each: (ByteSpan) -> Void) throws(GRPC
    .Fault)
  {
    let message: ByteSpan = frame.extracting(5...)
    if frame[0] == 0 { each(message) } else { try decompress(message).withSpan(each) }
  }

  /// As grpc-go: rpc_util.go, decompress.
  private func decompress(_ message: ByteSpan) throws(GRPC.Fault) -> Bytes {
    // Few bytes may cause much work. It counts for the connection's share of the turn.
    var produced: Int = limit
    defer { request?.noteMessage(weight: produced / Limits.Connection.bytesPerTurnCheck) }
    do throws(Gzip.Failure) {
      let plain: Bytes = try Gzip.decompress(message, limit: limit)
      produced = plain.count
      return plain
    } catch {
      throw error == .tooLarge
        ? GRPC.Fault(code: 8, message: "grpc: received message after decompression larger than max \(limit)")
        : GRPC.Fault(code: 13, message: "grpc: failed to decompress the message")
    }
  }

  /// Checks a message's five-byte prefix. As grpc-go 1.33: rpc_util.go, recvMsg and checkRecvPayload.
  private func messageLength(_ head: ByteSpan) throws(GRPC.Fault) -> Int {
    let length = Int(head.bigEndian(UInt32.self, at: 1))
    if length > limit {
      throw GRPC.Fault(code: 8, message: "grpc: received message larger than max (\(length) vs. \(limit))")
    }
    switch head[0] {
    case 0: return length
    case 1 where request?.headers.has("grpc-encoding", "gzip") == true: return length
    case 1: throw GRPC.Fault(code: 13, message: "grpc: compressed flag set with identity or empty encoding")
    default: throw GRPC.Fault(code: 13, message: "grpc: received unexpected payload format \(head[0])")
    }
  }
}
