import EtcdBase
import EtcdCompression

private typealias Kind = H2FrameHead.Kind
private typealias Flag = H2FrameHead.Flag

/// Writes the frames of one connection. `H2Session` decides which may be sent.
///
/// Where a method takes `frameBytes`, that is the longest frame that the peer accepts.
struct H2FrameWriter {
  let output: OutputBuffer
  var encoder: HPACKEncoder = HPACKEncoder()

  // MARK: Heads, bodies and trailers

  mutating func request(_ id: Int32, _ request: Request, isEnd: Bool, frameBytes: Int) {
    let start: Int = beginBlock()
    // These two are in the static table, and nearly every request has them.
    if request.method == "POST" { output.writer.append(0x83) } else { write(":method", request.method) }
    switch request.scheme {
    case "http": output.writer.append(0x86)
    case "https": output.writer.append(0x87)
    default: write(":scheme", request.scheme)
    }
    write(":path", request.path)
    write(":authority", request.authority)
    write(request.headers)
    endBlock(start, id, isEnd: isEnd, frameBytes)
  }

  mutating func reply(
    _ id: Int32, _ status: Int, _ headers: HeaderList, date: Bytes?, isEnd: Bool, frameBytes: Int
  ) {
    let start: Int = beginBlock()
    encoder.append(status: status, to: &output.writer)
    write(headers)
    date?.withSpan { encoder.append(("date" as StaticString).raw, $0, to: &output.writer) }
    endBlock(start, id, isEnd: isEnd, frameBytes)
  }

  /// The head of every successful gRPC reply.
  mutating func grpcReply(_ id: Int32) {
    let start: Int = beginBlock()
    encoder.append(status: 200, to: &output.writer)
    encoder.appendReplyType(to: &output.writer)
    endBlock(start, id, isEnd: false, Limits.HTTP2.frameBytes)
  }

  /// A complete gRPC reply with one message of `count` bytes, which must fit into one frame.
  @inline(__always)
  mutating func unaryReply(_ id: Int32, count: Int, _ fill: (inout FixedWriter) -> Void) {
    let bodyBytes: Int = count + 5
    guard let fields = encoder.knownReply else {
      grpcReply(id)
      head(bodyBytes, Kind.data, 0, id)
      output.writer.append(0)
      output.writer.append(bigEndian: UInt32(count))
      output.writer.append(count: count, fill)
      return trailers(id, .grpcOK, frameBytes: Limits.HTTP2.frameBytes)
    }
    // Three frames at once: the fields take one byte each.
    output.writer.append(count: 3 * H2FrameHead.byteCount + bodyBytes + 4) { frames in
      Self.head(2, Kind.headers, Flag.endHeaders, id, to: &frames)
      frames.bigEndian(UInt16(fields.status) << 8 | UInt16(fields.type))
      Self.head(bodyBytes, Kind.data, 0, id, to: &frames)
      frames.byte(0)
      frames.bigEndian(UInt32(count))
      fill(&frames)
      Self.head(2, Kind.headers, Flag.endHeaders | Flag.endStream, id, to: &frames)
      frames.bigEndian(UInt16(fields.grpcStatus) << 8 | UInt16(fields.grpcMessage))
    }
  }

  /// It is `mutating` only so that the caller does not copy this struct.
  @inline(__always)
  mutating func data(_ id: Int32, _ bytes: ByteSpan, isEnd: Bool) {
    head(bytes.count, Kind.data, isEnd ? Flag.endStream : 0, id)
    output.append(bytes)
  }

  mutating func trailers(_ id: Int32, _ trailers: MessageStream.TrailersOut, frameBytes: Int) {
    let start: Int = beginBlock()
    switch trailers {
    case .none: break
    case .grpcOK: encoder.appendOK(to: &output.writer)
    case .fields(let fields): write(fields)
    }
    endBlock(start, id, isEnd: true, frameBytes)
  }

  // MARK: Blocks of fields

  /// Writes the head of a HEADERS frame. `endBlock` gets the returned position.
  private mutating func beginBlock() -> Int {
    let start: Int = output.count
    head(0, Kind.headers, 0, 0)
    encoder.beginBlock(&output.writer)
    return start
  }

  private func endBlock(_ start: Int, _ id: Int32, isEnd: Bool, _ frameBytes: Int) {
    let length: Int = output.count - start - H2FrameHead.byteCount
    let endStream: UInt8 = isEnd ? Flag.endStream : 0
    guard length <= frameBytes else { return split(start, id, endStream, frameBytes) }
    output.writer.overwrite(at: start, count: H2FrameHead.byteCount) {
      Self.head(length, Kind.headers, endStream | Flag.endHeaders, id, to: &$0)
    }
  }

  /// A block that is longer than a frame continues in others.
  private func split(_ start: Int, _ id: Int32, _ endStream: UInt8, _ frameBytes: Int) {
    var rest: ArraySlice<UInt8> = output.withUnsent {
      ArraySlice($0.extracting((start + H2FrameHead.byteCount)...))
    }
    output.writer.truncate(to: start)
    var (kind, flags): (UInt8, UInt8) = (Kind.headers, endStream)
    while !rest.isEmpty {
      let piece: ArraySlice<UInt8> = rest.prefix(frameBytes)
      rest = rest.dropFirst(piece.count)
      head(piece.count, kind, rest.isEmpty ? flags | Flag.endHeaders : flags, id)
      output.writer.append(piece)
      (kind, flags) = (Kind.continuation, 0)
    }
  }

  private mutating func write(_ headers: HeaderList) {
    headers.withRawFields { list in
      for index in 0..<headers.count where !H2FieldRules.forbids(list.name(index)) {
        encoder.append(list.name(index), list.value(index), to: &output.writer)
      }
    }
  }

  private mutating func write(_ name: StaticString, _ value: String) {
    value.withSpan { encoder.append(name.raw, $0, to: &output.writer) }
  }

  // MARK: Control frames

  /// Our settings, and the window of the connection.
  ///
  /// - Parameter maxStreams: nil for a client.
  func settings(streamWindowBytes: Int, maxStreams: UInt32?) {
    head(18, Kind.settings, 0, 0)
    func write(_ id: UInt16, _ value: UInt32) {
      output.writer.append(bigEndian: id)
      output.writer.append(bigEndian: value)
    }
    write(4, UInt32(streamWindowBytes))
    write(6, UInt32(Limits.Request.headerBytes))
    // Servers tell how many streams they accept, clients that they accept no pushed ones.
    if let maxStreams { write(3, maxStreams) } else { write(2, 0) }
    windowUpdate(0, Int(Limits.HTTP2.connectionWindowBytes) - H2PeerSettings().streamWindow)
  }

  func settingsAcknowledgement() { head(0, Kind.settings, Flag.ack, 0) }

  func ping(_ payload: UInt64, isAcknowledgement: Bool) {
    head(8, Kind.ping, isAcknowledgement ? Flag.ack : 0, 0)
    output.writer.append(bigEndian: payload.byteSwapped)
  }

  func windowUpdate(_ id: Int32, _ increment: Int) {
    head(4, Kind.windowUpdate, 0, id)
    output.writer.append(bigEndian: UInt32(increment))
  }

  func reset(_ id: Int32, _ code: H2Error) {
    head(4, Kind.reset, 0, id)
    output.writer.append(bigEndian: code.rawValue)
  }

  func goAway(_ last: Int32, _ code: H2Error, _ debug: StaticString) {
    head(8 + debug.utf8CodeUnitCount, Kind.goAway, 0, 0)
    output.writer.append(bigEndian: last)
    output.writer.append(bigEndian: code.rawValue)
    output.writer.append(debug)
  }

  @inline(__always)
  private func head(_ length: Int, _ kind: UInt8, _ flags: UInt8, _ id: Int32) {
    output.writer.append(count: H2FrameHead.byteCount) { Self.head(length, kind, flags, id, to: &$0) }
  }

  @inline(__always)
  private static func head(
    _ length: Int, _ kind: UInt8, _ flags: UInt8, _ id: Int32, to writer: inout FixedWriter
  ) {
    let start: UInt64 =
      UInt64(length) << 40 | UInt64(kind) << 32 | UInt64(flags) << 24 | UInt64(UInt32(bitPattern: id) >> 8)
    writer.bigEndian(start)
    writer.byte(UInt8(truncatingIfNeeded: id))
  }
}
