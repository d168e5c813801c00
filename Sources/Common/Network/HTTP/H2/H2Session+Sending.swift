import EtcdBase
import EtcdCompression

// Heads, bodies and trailers.
extension H2Session {
  /// True if as many framed bytes wait for the socket as are allowed.
  private var isOutputFull: Bool {
    writer.output.count
      >= (budget.isTight ? Limits.Server.tightOutputBytes : Limits.Connection.outputHighWaterBytes)
  }

  /// Sends a reply's head. `body`: DATA or trailers follow.
  func submitResponse(_ stream: MessageStream, _ status: Int, _ headers: HeaderList, date: Bytes?, body: Bool) {
    guard canSend(stream) else { return }
    writer.reply(stream.id, status, headers, date: date, isEnd: !body, frameBytes: peer.frameBytes)
    blockSent(stream, isEnd: !body)
  }

  /// The head of every successful gRPC reply.
  func submitGRPCResponse(_ stream: MessageStream) {
    guard canSend(stream) else { return }
    writer.grpcReply(stream.id)
    blockSent(stream, isEnd: false)
  }

  /// Sends a complete gRPC reply with one message of `count` bytes, if the windows and the output have space for it in one frame. Returns false
  /// if not.
  func sendReply(_ stream: MessageStream, count: Int, _ fill: (inout FixedWriter) -> Void) -> Bool {
    let frameBytes = count + 5
    guard canSend(stream), stream.pending.isEmpty, !isOutputFull,
      frameBytes <= min(stream.h2.sendWindow, sendWindow, peer.frameBytes)
    else { return false }
    stream.didFinish = true
    stream.trailersOut = .grpcOK
    writer.unaryReply(stream.id, count: count, fill)
    dataSent(stream, frameBytes)
    endSent(stream)
    return true
  }

  /// Opens a stream, or has it wait for the server's permission (clients only).
  func submitRequest(_ call: MessageStream, _ request: Request, body: Bool) {
    register(call, id: numbers.next())
    if requests.openCount < peer.streamCount, requests.waiting.isEmpty {
      open(call, request, hasBody: body)
    } else {
      requests.waiting.append((call, request, body))
    }
  }

  func openWaitingStreams() {
    while requests.openCount < peer.streamCount, !requests.waiting.isEmpty, !isDead, !end.didReceiveGoAway {
      let next = requests.waiting.removeFirst()
      if !next.call.h2.isResetting { open(next.call, next.request, hasBody: next.hasBody) }
    }
  }

  private func open(_ call: MessageStream, _ request: Request, hasBody: Bool) {
    writer.request(call.id, request, isEnd: !hasBody, frameBytes: peer.frameBytes)
    call.h2.isOpen = true
    requests.openCount += 1
    requests.lastSent = call.id
    blockSent(call, isEnd: !hasBody)
    if hasBody { resume(call) }
  }

  /// An idle connection keeps the memory of its queues for this many streams.
  private static var keptPlaces: Int { 64 }

  private func canSend(_ stream: MessageStream) -> Bool {
    !isDead && stream.place >= 0 && !stream.h2.isResetting && !stream.h2.didSendEnd
  }

  private func blockSent(_ stream: MessageStream, isEnd: Bool) {
    owner.h2DidSend()
    floods.noteSent()
    if isEnd { endSent(stream) }
  }

  // MARK: Bodies

  /// The stream has more body bytes, or its body has ended, or its window has opened.
  func resume(_ stream: MessageStream) {
    guard stream.h2.isOpen, !stream.h2.isQueued, stream.didSendHead, canSend(stream) else { return }
    stream.h2.isQueued = true
    queues.ready.append(stream)
  }

  /// Frames the start of `bytes` and removes it, as far as that overtakes no stream that waits for the connection. This saves the copy into
  /// `pending`.
  func sendAtOnce(_ bytes: inout ByteSpan, of stream: MessageStream) {
    guard stream.pending.isEmpty, stream.didSendHead, canSend(stream), queues.stalled.isEmpty,
      !queues.isCutShort
    else { return }
    while !isOutputFull, writer.output.count < Limits.HTTP2.streamOutputHighWaterBytes,
      case let count = min(min(bytes.count, Limits.HTTP2.frameBytes), min(stream.h2.sendWindow, sendWindow)),
      count > 0
    {
      writer.output.expectLongBody(adding: count, upTo: Limits.HTTP2.streamOutputHighWaterBytes)
      writer.data(stream.id, bytes.take(count), isEnd: false)
      dataSent(stream, count)
    }
  }

  /// Sends one frame of each stream in turn, until all wait for something, or another frame might exceed `byteCount`.
  func sendBodies(upTo byteCount: Int) {
    if queues.ready.isEmpty { return }
    let start = writer.output.count
    let expected = min(held.pendingBytes, sendWindow)
    if expected > Limits.HTTP2.frameBytes, !isOutputFull {
      // Growing frame by frame would copy the batch once more.
      writer.output.writer.reserve(min(expected, Limits.Connection.sendBatchBytes))
    }
    // If no stream could send, the socket will not release the reserved memory.
    defer { if writer.output.isEmpty { writer.output.removeAll() } }
    var next = 0
    while next < queues.ready.count {
      if isOutputFull || writer.output.count - start > byteCount - Limits.HTTP2.frameBytes {
        queues.isCutShort = true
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
      stream.pending.withUnsent { writer.data(stream.id, $0.extracting(..<count), isEnd: endsHere) }
      if count > 0 {
        stream.pending.consume(count)
        account(stream)
      }
      dataSent(stream, count)
    }
    if endsHere {
      endSent(stream)
    } else if isLast {
      writer.trailers(stream.id, stream.trailersOut, frameBytes: peer.frameBytes)
      blockSent(stream, isEnd: true)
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
    assert(sendWindow >= 0 && (count == 0 || stream.h2.sendWindow >= 0), "sent beyond a window")
    stream.sentBytes += count
    sentDataFrames &+= 1
    countForBandwidthProbe(count)
    floods.allowWindowUpdates()
    floods.noteSent()
    owner.h2DidSend()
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
      // The reply is complete before the request: tell the client to stop sending (RFC 9113, 8.1). Curl 7.88 then discards the reply, so
      // a short body of known length is left to arrive and is ignored. It fits the protocol's initial window, and cannot block the client.
      let isShort = stream.h2.bodyRemaining >= 0 && stream.h2.bodyRemaining <= 65_535 - stream.receivedBytes
      if isShort { numbers.noteReset(stream.id) } else { stream.h2.owesReset = true }
      stream.h2.isResetting = true
      queues.ended.append(stream)
    }
  }

  func closeEndedStreams() {
    var next = 0
    while next < queues.ended.count {
      let stream = queues.ended[next]
      next += 1
      if stream.h2.owesReset, stream.place >= 0 { writeReset(stream.id, .noError) }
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
      for (stream, code) in exchange(&queues.resets, with: []) where stream.place >= 0 && !isDead {
        if stream.h2.isOpen { writeReset(stream.id, code) }
        closeStream(stream, code)
      }
    }
  }

  /// Resets that the peer provokes count like its own resets (CVE-2025-8671).
  func writeReset(_ id: Int32, _ code: H2Error) {
    writer.reset(id, code)
    guard role == .server else { return }
    numbers.noteReset(id)
    if code != .noError, code != .cancel { noteReset() }
  }
}
