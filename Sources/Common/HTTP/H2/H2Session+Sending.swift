import Base

private typealias Kind = H2FrameHead.Kind
private typealias Flag = H2FrameHead.Flag

// Heads, bodies and trailers.
extension H2Session {
  /// The number of framed bytes that may wait for the socket.
  private var outputLimit: Int {
    budget.isTight ? Limits.Server.tightOutputBytes : Limits.Connection.outputHighWaterBytes
  }

  /// Sends a reply's head. `body`: DATA or trailers follow.
  func submitResponse(_ stream: MessageStream, _ status: Int, _ headers: HeaderList, date: Bytes?, body: Bool) {
    guard canSend(stream) else { return }
    let start = beginBlock()
    encoder.append(status: status, to: &output.writer)
    write(headers)
    if let date { date.withUnsafeBytes { write("date", $0) } }
    endBlock(start, stream, isEnd: !body)
  }

  /// The head of every successful gRPC reply.
  func submitGRPCResponse(_ stream: MessageStream) {
    guard canSend(stream) else { return }
    let start = beginBlock()
    encoder.append(status: 200, to: &output.writer)
    encoder.appendReplyType(to: &output.writer)
    endBlock(start, stream, isEnd: false)
  }

  /// Sends a complete gRPC reply with one message of `count` bytes, if the windows and `output` have space for it in one frame. Returns false
  /// if not.
  func sendReply(_ stream: MessageStream, count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) -> Bool {
    let frameBytes = count + 5
    guard canSend(stream), stream.pending.isEmpty, output.count < outputLimit,
      frameBytes <= min(stream.h2.sendWindow, sendWindow, peer.frameBytes)
    else { return false }
    stream.didFinish = true
    stream.trailersOut = .grpcOK
    guard let fields = encoder.knownReply else {
      submitGRPCResponse(stream)
      writeFrameHead(frameBytes, Kind.data, 0, stream.id)
      output.writer.append(0)
      output.writer.append(bigEndian: UInt32(count))
      output.writer.append(count: count, fill)
      dataSent(stream, frameBytes)
      writeTrailers(stream)
      return true
    }
    // Three frames at once: the fields take one byte each.
    let headBytes = H2FrameHead.byteCount
    let memory = output.writer.appendUninitialized(3 * headBytes + frameBytes + 4)
    write(to: memory, at: 0, 2, Kind.headers, Flag.endHeaders, stream.id)
    (memory[headBytes], memory[headBytes + 1]) = (fields.status, fields.type)
    write(to: memory, at: headBytes + 2, frameBytes, Kind.data, 0, stream.id)
    let message = 2 * headBytes + 2
    memory[message] = 0
    memory.storeBytes(of: UInt32(count).bigEndian, toByteOffset: message + 1, as: UInt32.self)
    fill(UnsafeMutableRawBufferPointer(rebasing: memory[(message + 5)..<(message + frameBytes)]))
    let end = message + frameBytes
    write(to: memory, at: end, 2, Kind.headers, Flag.endHeaders | Flag.endStream, stream.id)
    (memory[end + headBytes], memory[end + headBytes + 1]) = (fields.grpcStatus, fields.grpcMessage)
    dataSent(stream, frameBytes)
    endSent(stream)
    return true
  }

  /// Opens a stream, or has it wait for the server's permission (clients only). False when no stream number is left.
  func submitRequest(_ call: MessageStream, _ request: Request, body: Bool) -> Bool {
    guard !isDead, lastStream < Int32.max - 2 else { return false }
    lastStream = lastStream == 0 ? 1 : lastStream + 2
    register(call, id: lastStream)
    if openCount < peer.streamCount, queues.waiting.isEmpty {
      open(call, request, hasBody: body)
    } else {
      queues.waiting.append((call, request, body))
    }
    return true
  }

  func openWaitingStreams() {
    while openCount < peer.streamCount, !queues.waiting.isEmpty, !isDead, !end.didReceiveGoAway {
      let next = queues.waiting.removeFirst()
      if next.call.place >= 0, !next.call.h2.isResetting {
        open(next.call, next.request, hasBody: next.hasBody)
      }
    }
  }

  private func open(_ call: MessageStream, _ request: Request, hasBody: Bool) {
    let start = beginBlock()
    write(":method", request.method)
    write(":scheme", request.scheme)
    write(":path", request.path)
    write(":authority", request.authority)
    write(request.headers)
    call.h2.isOpen = true
    call.h2.isHead = request.method == "HEAD"
    openCount += 1
    lastSentRequest = call.id
    endBlock(start, call, isEnd: !hasBody)
    if hasBody { resume(call) }
  }

  /// An idle connection keeps the memory of its queues for this many streams.
  private static var keptPlaces: Int { 64 }

  private func canSend(_ stream: MessageStream) -> Bool {
    !isDead && stream.place >= 0 && !stream.h2.isResetting && !stream.h2.didSendEnd
  }

  // MARK: Blocks of fields

  /// Writes the head of a HEADERS frame. `endBlock` gets the returned position.
  private func beginBlock() -> Int {
    let start = output.count
    writeFrameHead(0, Kind.headers, 0, 0)
    encoder.beginBlock(&output.writer)
    return start
  }

  private func endBlock(_ start: Int, _ stream: MessageStream, isEnd: Bool) {
    let length = output.count - start - H2FrameHead.byteCount
    let flags = Flag.endHeaders | (isEnd ? Flag.endStream : 0)
    if length <= peer.frameBytes {
      output.writer.patch(bigEndian: UInt32(length) << 8 | UInt32(Kind.headers), at: start)
      output.writer.patch(bigEndian: flags, at: start + 4)
      output.writer.patch(bigEndian: stream.id, at: start + 5)
    } else {
      split(start, stream.id, flags)
    }
    owner.h2DidSend()
    floods.noteSent()
    if isEnd { endSent(stream) }
  }

  /// A block that is longer than a frame continues in others.
  private func split(_ start: Int, _ id: Int32, _ flags: UInt8) {
    let block = output.writer.withUnsafeBytes { Bytes($0[(start + H2FrameHead.byteCount)...]) }
    output.writer.truncate(to: start)
    var rest = block[...]
    while !rest.isEmpty {
      let piece = rest.prefix(peer.frameBytes)
      rest = rest.dropFirst(piece.count)
      let isFirst = piece.startIndex == 0
      let ends = rest.isEmpty ? Flag.endHeaders : 0
      writeFrameHead(
        piece.count, isFirst ? Kind.headers : Kind.continuation,
        isFirst ? flags & ~Flag.endHeaders | ends : ends, id)
      output.writer.append(piece)
    }
  }

  private func write(_ headers: HeaderList) {
    headers.withRawFields { list in
      for index in 0..<headers.count where !H2FieldRules.forbids(list.name(index)) {
        encoder.append(list.name(index), list.value(index), to: &output.writer)
      }
    }
  }

  private func write(_ name: StaticString, _ value: UnsafeRawBufferPointer) {
    encoder.append(name.raw, value, to: &output.writer)
  }

  private func write(_ name: StaticString, _ value: String) {
    var value = value
    value.withUTF8 { write(name, UnsafeRawBufferPointer($0)) }
  }

  // MARK: Bodies

  /// The stream has more body bytes, or its body has ended, or its window has opened.
  func resume(_ stream: MessageStream) {
    guard stream.h2.isOpen, !stream.h2.isQueued, stream.didSendHead, canSend(stream) else { return }
    stream.h2.isQueued = true
    queues.ready.append(stream)
  }

  /// Sends one frame of each stream in turn, until all wait for something.
  func sendBodies() {
    var next = 0
    while next < queues.ready.count {
      if output.count >= outputLimit {
        isCutShort = true
        break
      }
      let stream = queues.ready[next]
      next += 1
      stream.h2.isQueued = false
      sendBody(stream)
    }
    if next == queues.ready.count {
      if next > 0 { queues.ready.removeAll(keepingCapacity: next <= Self.keptPlaces) }
    } else {
      queues.ready.removeFirst(next)
    }
  }

  private func sendBody(_ stream: MessageStream) {
    guard canSend(stream) else { return }
    let waiting = stream.pending.count
    var count = 0
    if waiting > 0 {
      // WINDOW_UPDATE resumes the stream.
      if stream.h2.sendWindow <= 0 { return }
      if sendWindow <= 0 {
        stream.h2.isQueued = true
        return queues.stalled.append(stream)
      }
      count = min(waiting, stream.h2.sendWindow, sendWindow, peer.frameBytes)
    } else if !stream.didFinish {
      return
    }
    let isLast = count == waiting && stream.didFinish
    var endsHere = false
    if isLast, case .none = stream.trailersOut { endsHere = true }
    if count > 0 || endsHere {
      writeFrameHead(count, Kind.data, endsHere ? Flag.endStream : 0, stream.id)
      if count > 0 {
        output.append(UnsafeRawBufferPointer(rebasing: stream.pending.unsent[..<count]))
        stream.pending.consume(count)
        account(stream)
      }
      dataSent(stream, count)
    }
    if endsHere {
      endSent(stream)
    } else if isLast {
      writeTrailers(stream)
    } else {
      if stream.isBlocked, stream.pending.count <= Limits.HTTP2.streamOutputLowWaterBytes {
        noteDrained(stream)
      }
      if !stream.pending.isEmpty { resume(stream) }
    }
  }

  private func dataSent(_ stream: MessageStream, _ count: Int) {
    stream.h2.sendWindow -= count
    sendWindow -= count
    stream.sentBytes += count
    sentDataFrames &+= 1
    floods.allowWindowUpdates()
    floods.noteSent()
    owner.h2DidSend()
  }

  private func writeTrailers(_ stream: MessageStream) {
    let start = beginBlock()
    switch stream.trailersOut {
    case .none: break
    case .grpcOK: encoder.appendOK(to: &output.writer)
    case .fields(let trailers): write(trailers)
    }
    endBlock(start, stream, isEnd: true)
  }

  /// The window of the connection has opened.
  func resumeStalled() {
    guard !queues.stalled.isEmpty else { return }
    queues.ready += queues.stalled
    queues.stalled.removeAll()
  }

  // MARK: Ends of streams

  private func endSent(_ stream: MessageStream) {
    stream.h2.didSendEnd = true
    if stream.didReceiveAll {
      queues.ended.append(stream)
    } else if role == .server {
      // The reply is complete before the request: tell the client to stop sending (RFC 9113, 8.1).
      writeReset(stream.id, .noError)
      stream.h2.isResetting = true
      queues.ended.append(stream)
    }
  }

  func closeEndedStreams() {
    var next = 0
    while next < queues.ended.count {
      let stream = queues.ended[next]
      next += 1
      closeStream(stream, .noError)
    }
    if next > 0 { queues.ended.removeAll(keepingCapacity: next <= Self.keptPlaces) }
  }

  /// Ends a stream at once. Its handler gets its last event from the next `flush`.
  func reset(_ stream: MessageStream, _ code: H2Error) {
    guard !isDead, stream.place >= 0, !stream.h2.isResetting else { return }
    stream.h2.isResetting = true
    queues.resets.append((stream, code))
  }

  func sendResets() {
    while !queues.resets.isEmpty {
      var resets: [(stream: MessageStream, code: H2Error)] = []
      swap(&resets, &queues.resets)
      for (stream, code) in resets where stream.place >= 0 && !isDead {
        if stream.h2.isOpen { writeReset(stream.id, code) }
        closeStream(stream, code)
      }
    }
  }

  // MARK: Control frames

  func writeSettings(_ maxStreams: UInt32) {
    writeFrameHead(18, Kind.settings, 0, 0)
    func write(_ id: UInt16, _ value: UInt32) {
      output.writer.append(bigEndian: id)
      output.writer.append(bigEndian: value)
    }
    write(4, UInt32(streamWindowBytes))
    write(6, UInt32(Limits.Request.headerBytes))
    // Servers tell how many streams they accept, clients that they accept no pushed ones.
    if role == .server { write(3, maxStreams) } else { write(2, 0) }
    writeWindowUpdate(0, Int(Limits.HTTP2.connectionWindowBytes) - H2PeerSettings().streamWindow)
  }

  func writeSettingsAcknowledgement() { writeFrameHead(0, Kind.settings, Flag.ack, 0) }

  func writePing(_ payload: UInt64, isAcknowledgement: Bool) {
    writeFrameHead(8, Kind.ping, isAcknowledgement ? Flag.ack : 0, 0)
    output.writer.appendUninitialized(8).storeBytes(of: payload, as: UInt64.self)
  }

  func writeWindowUpdate(_ id: Int32, _ increment: Int) {
    guard !isDead else { return }
    writeFrameHead(4, Kind.windowUpdate, 0, id)
    output.writer.append(bigEndian: UInt32(increment))
  }

  /// Resets that the peer provokes count like its own resets (CVE-2025-8671).
  func writeReset(_ id: Int32, _ code: H2Error) {
    writeFrameHead(4, Kind.reset, 0, id)
    output.writer.append(bigEndian: code.rawValue)
    if role == .server { closed.noteReset(id) }
    if role == .server, code != .noError, code != .cancel { noteReset() }
  }

  func writeGoAway(_ last: Int32, _ code: H2Error, _ debug: StaticString) {
    writeFrameHead(8 + debug.utf8CodeUnitCount, Kind.goAway, 0, 0)
    output.writer.append(bigEndian: last)
    output.writer.append(bigEndian: code.rawValue)
    output.writer.append(debug)
  }

  @inline(__always)
  private func writeFrameHead(_ length: Int, _ kind: UInt8, _ flags: UInt8, _ stream: Int32) {
    write(to: output.writer.appendUninitialized(H2FrameHead.byteCount), at: 0, length, kind, flags, stream)
  }

  @inline(__always)
  private func write(
    to memory: UnsafeMutableRawBufferPointer, at offset: Int, _ length: Int, _ kind: UInt8, _ flags: UInt8,
    _ stream: Int32
  ) {
    let start =
      UInt64(length) << 40 | UInt64(kind) << 32 | UInt64(flags) << 24 | UInt64(UInt32(bitPattern: stream) >> 8)
    memory.storeBytes(of: start.bigEndian, toByteOffset: offset, as: UInt64.self)
    memory[offset + 8] = UInt8(truncatingIfNeeded: stream)
  }
}
