import EtcdBase
import EtcdCompression

private typealias Kind = H2FrameHead.Kind
private typealias Flag = H2FrameHead.Flag

// Frames that arrive. After each call of the owner the session may be dead.
extension H2Session {
  func process(_ bytes: ByteSpan) {
    var rest = bytes
    if reader.prefaceLeft > 0, !reader.takePreface(&rest) { return fail(.protocolError) }
    while rest.count > 0, !isDead {
      if reader.data != nil {
        takeData(&rest)
      } else if !reader.hasPartialFrame, rest.count >= H2FrameHead.byteCount {
        takeFrame(&rest)
      } else {
        gather(&rest)
      }
    }
  }

  /// Takes the next frame from the input, which has at least its head.
  private func takeFrame(_ rest: inout ByteSpan) {
    let head = H2FrameHead(rest)
    guard accepts(head) else { return }
    if head.kind == Kind.data {
      rest.take(H2FrameHead.byteCount)
      return beginData(head, &rest)
    }
    guard rest.count >= H2FrameHead.byteCount + head.length else { return gather(&rest) }
    rest.take(H2FrameHead.byteCount)
    handle(head, rest.take(head.length))
  }

  /// Collects a frame that arrives in pieces.
  private func gather(_ rest: inout ByteSpan) {
    if reader.partialHead == nil {
      guard reader.fill(to: H2FrameHead.byteCount, from: &rest), let head = reader.partialHead else { return }
      guard accepts(head) else { return }
      if head.kind == Kind.data {
        _ = reader.takePartial()
        return beginData(head, &rest)
      }
    }
    guard let head = reader.partialHead, reader.fill(to: H2FrameHead.byteCount + head.length, from: &rest)
    else {
      return
    }
    reader.takePartial().withSpan {
      handle(head, $0.extracting(H2FrameHead.byteCount...))
    }
  }

  /// Checks a frame's place among the others. Ends the connection if it is wrong.
  private func accepts(_ head: H2FrameHead) -> Bool {
    if head.length > Limits.HTTP2.frameBytes {
      fail(.frameSizeError)
    } else if !peer.isKnown, head.kind != Kind.settings {
      fail(.protocolError)
    } else if let block = reader.block {
      if head.kind == Kind.continuation, head.stream == block.stream { return true }
      fail(.protocolError)
    } else if head.kind == Kind.continuation {
      fail(.protocolError)
    } else {
      return true
    }
    return false
  }

  /// The peer broke the protocol.
  private func fail(_ code: H2Error) { leaveAtOnce(code, debug: "") }

  private func handle(_ head: H2FrameHead, _ payload: ByteSpan) {
    switch head.kind {
    case Kind.headers: headersReceived(head, payload)
    case Kind.continuation: continuationReceived(head, payload)
    case Kind.reset: resetReceived(head, payload)
    case Kind.settings: settingsReceived(head, payload)
    case Kind.ping: pingReceived(head, payload)
    case Kind.goAway: goAwayReceived(head, payload)
    case Kind.windowUpdate: windowUpdateReceived(head, payload)
    case Kind.pushPromise: fail(.protocolError)
    case Kind.priority where head.stream == 0: fail(.protocolError)
    case Kind.priority where payload.count != 5: fail(.frameSizeError)
    // Priorities are not used, and unknown kinds are ignored.
    default: noteIdleFrame()
    }
  }

  /// RFC 9113 makes a frame for a stream that was never opened a connection error. Servers ignore it instead, within the flood limits,
  /// because gRPC's C core resets a call that expires before its headers are written. As grpc-go: http2_server.go, HandleStreams.
  private func toleratesFrame(for stream: Int32) -> Bool {
    numbers.isUsed(stream) || role == .server && stream != 0
  }

  // MARK: Fields

  private func headersReceived(_ head: H2FrameHead, _ payload: ByteSpan) {
    var start = 0
    var end = payload.count
    if head.has(Flag.padded) {
      guard let padding = payload.first else { return fail(.frameSizeError) }
      start = 1
      end -= Int(padding)
    }
    if head.has(Flag.priority) { start += 5 }
    guard start <= end else { return fail(.protocolError) }
    let block = payload.extracting(start..<end)
    let isEnd = head.has(Flag.endStream)
    if head.has(Flag.endHeaders) { return blockReceived(head.stream, block, isEnd: isEnd) }
    reader.block = H2FrameReader.OpenBlock(stream: head.stream, isEnd: isEnd, bytes: Bytes(block))
  }

  private func continuationReceived(_ head: H2FrameHead, _ payload: ByteSpan) {
    reader.block?.bytes.append(contentsOf: payload)
    reader.block?.frameCount += 1
    if head.has(Flag.endHeaders), let block = reader.block {
      reader.block = nil
      block.bytes.withSpan { blockReceived(block.stream, $0, isEnd: block.isEnd) }
    } else if (reader.block?.frameCount ?? 0) > Limits.HTTP2.continuationFrames {
      leaveAtOnce(.enhanceYourCalm, debug: "too_many_frames")
    }
  }

  private func blockReceived(_ id: Int32, _ bytes: ByteSpan, isEnd: Bool) {
    let stream = streams.find(id)
    let kind: FieldBlock.Kind =
      stream?.didReceiveHead == true ? .trailers : role == .server ? .request : .reply
    // Decode blocks of closed streams too: they may change the table.
    let result: HPACKDecoder.Result
    do throws(HPACK.Failure) { result = try decoder.decode(bytes, kind) } catch {
      if error == .tooLarge { return leaveAtOnce(.enhanceYourCalm, debug: "head_too_large") }
      return fail(.compressionError)
    }
    if let stream {
      guard !stream.h2.isResetting else { return }
      if stream.didReceiveAll { return reset(stream, .streamClosed) }
      if kind == .trailers { return trailersReceived(stream, result.block, isEnd: isEnd) }
      headReceived(stream, result, isEnd: isEnd)
    } else if role == .client || id & 1 == 0 {
      if !numbers.isUsed(id) { fail(.protocolError) }
    } else if id > numbers.last {
      numbers.noteOpened(id)
      streamOpened(id, result, isEnd: isEnd)
    } else if numbers.clientKnowsEnd(of: id) {
      fail(numbers.skipped.contains(id) ? .protocolError : .streamClosed)
    }
  }

  private func streamOpened(_ id: Int32, _ result: HPACKDecoder.Result, isEnd: Bool) {
    guard id <= numbers.lastAccepted else { return }
    if streams.count >= maxStreams { return writeReset(id, .refusedStream) }
    let isMalformed = result.block.isMalformed && !result.block.isTooLarge
    if isMalformed || isEnd && result.block.bodyLength > 0 {
      // Resets cost us more than the sender.
      writeReset(id, .protocolError)
      return noteIdleFrame()
    }
    floods.allowWindowUpdates()
    numbers.lastProcessed = id
    let stream = owner.h2NewStream()
    register(stream, id: id)
    stream.h2.isOpen = true
    headReceived(stream, result, isEnd: isEnd)
  }

  /// `didReceiveAll` is set before the handler of a head runs.
  private func headReceived(_ stream: MessageStream, _ result: HPACKDecoder.Result, isEnd: Bool) {
    let block = result.block
    if role == .client {
      let isInterim = block.pseudo.status < 200
      if block.isMalformed && !block.isTooLarge || isInterim && isEnd { return refuse(stream) }
      let hasBody = !stream.isHead && block.pseudo.status != 204 && block.pseudo.status != 304
      stream.h2.bodyRemaining = isInterim ? -1 : hasBody ? block.bodyLength : 0
      if isEnd, hasBody, block.bodyLength > 0 { return refuse(stream) }
    } else {
      stream.h2.bodyRemaining = block.bodyLength
    }
    stream.didReceiveAll = isEnd
    owner.h2HeadArrived(stream, block, timeout: result.timeout)
    if isEnd { ended(stream) }
  }

  private func trailersReceived(_ stream: MessageStream, _ block: FieldBlock, isEnd: Bool) {
    guard isEnd, !block.isMalformed, !block.isTooLarge, stream.h2.bodyRemaining <= 0 else {
      return refuse(stream)
    }
    stream.trailers = block.fields
    stream.sharesFields = true
    stream.didReceiveAll = true
    ended(stream)
  }

  private func ended(_ stream: MessageStream) {
    guard !isDead, stream.place >= 0 else { return }
    owner.h2Ended(stream)
    if role == .client, stream.h2.didSendEnd { closeStream(stream, .noError) }
  }

  /// Resets the stream of a malformed message (RFC 9113, 8.1.1).
  private func refuse(_ stream: MessageStream) {
    reset(stream, .protocolError)
    if role == .server { noteIdleFrame() }
  }

  // MARK: Data

  /// Counts a DATA frame in the windows, and passes on what has arrived of it.
  private func beginData(_ head: H2FrameHead, _ rest: inout ByteSpan) {
    guard toleratesFrame(for: head.stream) else { return fail(.protocolError) }
    guard receiveWindow.take(head.length, of: Int(Limits.HTTP2.connectionWindowBytes)) else {
      return fail(.flowControlError)
    }
    let stream: MessageStream? = streams.find(head.stream)
    if !numbers.isUsed(head.stream) {
      noteIdleFrame()
    } else if stream == nil, role == .server, numbers.clientKnowsEnd(of: head.stream) {
      writeReset(head.stream, .streamClosed)
    }
    if let stream, !stream.h2.isResetting {
      if stream.didReceiveAll {
        reset(stream, .streamClosed)
      } else if !stream.didReceiveHead {
        refuse(stream)
      } else if !stream.h2.receiveWindow.take(head.length, of: streamWindowBytes) {
        reset(stream, .flowControlError)
      }
    }
    let isPadded = head.has(Flag.padded)
    if isPadded, head.length == 0 { return fail(.frameSizeError) }
    let data = H2FrameReader.OpenData(
      stream: head.stream, left: head.length, awaitsPadding: isPadded, isEnd: head.has(Flag.endStream))
    if head.length == 0 { return dataEnded(data) }
    reader.data = data
    if rest.count > 0 { takeData(&rest) }
  }

  private func takeData(_ rest: inout ByteSpan) {
    guard var data = reader.data else { return }
    if data.awaitsPadding {
      data.awaitsPadding = false
      data.padding = Int(rest[0])
      data.left -= 1
      guard data.padding <= data.left else { return fail(.protocolError) }
      rest.take(1)
      skip(data.stream, 1 + data.padding)
    }
    let bodyLeft = data.left - data.padding
    let count = min(bodyLeft > 0 ? bodyLeft : data.left, rest.count)
    let piece: ByteSpan = rest.take(count)
    data.left -= count
    if bodyLeft > 0, count > 0 { data.hadBody = true }
    reader.data = data.left > 0 ? data : nil
    if bodyLeft > 0, count > 0 { bodyReceived(data.stream, piece) }
    if data.left == 0, !isDead { dataEnded(data) }
  }

  private func bodyReceived(_ id: Int32, _ bytes: ByteSpan) {
    guard let stream = streams.find(id), !stream.h2.isResetting else {
      return openConnectionWindow(bytes.count)
    }
    if stream.h2.bodyRemaining >= 0 {
      guard bytes.count <= stream.h2.bodyRemaining else {
        openConnectionWindow(bytes.count)
        return refuse(stream)
      }
      stream.h2.bodyRemaining -= bytes.count
    }
    if stream.receivedBytes == 0 { stream.h2.firstMessageBytes = GRPC.plainMessageBytes(at: bytes) }
    stream.unconsumed += bytes.count
    stream.receivedBytes += bytes.count
    held.unconsumed += bytes.count
    // A client's connection window always reopens: a proxy carries calls of many clients on one connection, and one that does not
    // read must only fill its own stream's window.
    if role == .client || held.unconsumed <= Limits.HTTP2.unreadBytes {
      openConnectionWindow(bytes.count)
    } else {
      held.closedWindow += bytes.count
    }
    owner.h2Data(stream, bytes)
  }

  private func dataEnded(_ data: H2FrameReader.OpenData) {
    guard data.isEnd else {
      if !data.hadBody { noteIdleFrame() }
      return
    }
    let stream: MessageStream? = streams.find(data.stream)
    // A handler may respond to the last bytes of a request at once. SwiftNIO closes a connection that receives many needless resets.
    if let stream, stream.h2.owesReset { return stream.h2.owesReset = false }
    guard let stream, !stream.didReceiveAll, !stream.h2.isResetting else {
      // After an early response, curl 7.88 notices that its stream has closed only when another frame arrives.
      let increment = role == .server ? receiveWindow.open(0, of: 0) : 0
      if increment > 0 { writer.windowUpdate(0, increment) }
      return
    }
    if stream.h2.bodyRemaining > 0 { return refuse(stream) }
    stream.didReceiveAll = true
    ended(stream)
  }

  /// Padding needs no handler.
  private func skip(_ id: Int32, _ count: Int) {
    openConnectionWindow(count)
    if let stream = streams.find(id) { openWindow(stream, count) }
  }

  // MARK: Windows for received data

  /// The first window of each stream, as our SETTINGS announce it.
  var streamWindowBytes: Int {
    role == .client ? Limits.HTTP2.firstReplyWindowBytes : Int(Limits.HTTP2.streamWindowBytes)
  }

  /// Sets the window of a long reply (clients only).
  func setWindow(of stream: MessageStream, to bytes: Int) {
    if stream.receivedBytes >= streamWindowBytes / 2 {
      stream.h2.receiveWindow.setExtra(max(0, bytes - streamWindowBytes))
    }
  }

  private func openConnectionWindow(_ count: Int) {
    let increment = receiveWindow.open(count, of: Int(Limits.HTTP2.connectionWindowBytes))
    if increment > 0, !isDead { writer.windowUpdate(0, increment) }
  }

  func consumed(_ stream: MessageStream, _ count: Int) {
    let count = min(count, stream.unconsumed)
    guard count > 0 else { return }
    settle(stream, count)
    openWindow(stream, count)
  }

  /// The owner counts these bytes itself from now on. Reopens the connection's window; `openWindow` reopens the stream's.
  func settle(_ stream: MessageStream, _ count: Int) {
    let count = min(count, stream.unconsumed)
    stream.unconsumed -= count
    giveBack(count)
  }

  func openWindow(_ stream: MessageStream, _ count: Int) {
    guard !isDead, !stream.didReceiveAll, !stream.h2.isResetting, stream.place >= 0 else { return }
    let size = peer.didConfirm || role == .client ? streamWindowBytes : H2PeerSettings().streamWindow
    let increment = stream.h2.receiveWindow.open(count, of: size)
    if increment > 0 { writer.windowUpdate(stream.id, increment) }
  }

  func releaseUnconsumed(of stream: MessageStream) {
    guard stream.unconsumed > 0 else { return }
    giveBack(stream.unconsumed)
    stream.unconsumed = 0
  }

  private func giveBack(_ count: Int) {
    held.unconsumed -= count
    guard held.closedWindow > 0, held.unconsumed <= Limits.HTTP2.unreadBytes, !isDead else { return }
    openConnectionWindow(held.closedWindow)
    held.closedWindow = 0
  }

  // MARK: Control frames

  private func resetReceived(_ head: H2FrameHead, _ payload: ByteSpan) {
    guard payload.count == 4 else { return fail(.frameSizeError) }
    guard toleratesFrame(for: head.stream) else { return fail(.protocolError) }
    if role == .server { noteReset() }
    guard !isDead, let stream = streams.find(head.stream) else { return }
    closeStream(stream, H2Error(rawValue: payload.bigEndian(UInt32.self, at: 0)))
  }

  private func settingsReceived(_ head: H2FrameHead, _ payload: ByteSpan) {
    guard head.stream == 0 else { return fail(.protocolError) }
    if head.has(Flag.ack) {
      guard payload.isEmpty else { return fail(.frameSizeError) }
      peer.didConfirm = true
      return noteIdleFrame()
    }
    guard payload.count % 6 == 0 else { return fail(.frameSizeError) }
    if !peer.isKnown {
      peer.isKnown = true
      peer.streamCount = Int(UInt32.max)
    }
    let formerWindow = peer.streamWindow
    for start in stride(from: 0, to: payload.count, by: 6) {
      let id = UInt16(payload[start]) << 8 | UInt16(payload[start + 1])
      let value: UInt32 = payload.bigEndian(UInt32.self, at: start + 2)
      if let error = peer.apply(id, value) { return fail(error) }
      if id == 1 { writer.encoder.resize(to: Int(value)) }
    }
    guard acknowledge() else { return }
    writer.settingsAcknowledgement()
    changeWindows(by: peer.streamWindow - formerWindow)
    noteIdleFrame()
    if !payload.isEmpty { windowsOpened() }
    if role == .client { openWaitingStreams() }
  }

  private func pingReceived(_ head: H2FrameHead, _ payload: ByteSpan) {
    guard head.stream == 0 else { return fail(.protocolError) }
    guard payload.count == 8 else { return fail(.frameSizeError) }
    if head.has(Flag.ack) { return pingAcknowledged() }
    guard acknowledge() else { return }
    answerPing(payload.littleEndian(UInt64.self, at: 0))
    // As a client we do not limit the server's pings.
    if role == .server { notePing() }
    if !owner.h2AcceptsPing() { goAway(.enhanceYourCalm, debug: "too_many_pings") }
  }

  /// False if the peer lets too many acknowledgements wait.
  private func acknowledge() -> Bool {
    if floods.acknowledgement() { return true }
    leaveAtOnce(.enhanceYourCalm, debug: "too_many_frames")
    return false
  }

  private func goAwayReceived(_ head: H2FrameHead, _ payload: ByteSpan) {
    guard head.stream == 0 else { return fail(.protocolError) }
    guard payload.count >= 8 else { return fail(.frameSizeError) }
    let last = Int32(bitPattern: payload.bigEndian(UInt32.self, at: 0)) & Int32.max
    end.didReceiveGoAway = true
    owner.h2GoAway(lastStream: last)
    // The server has not processed these.
    guard role == .client else { return }
    for stream in streams.all where stream.id > last { closeStream(stream, .refusedStream) }
  }

  private func windowUpdateReceived(_ head: H2FrameHead, _ payload: ByteSpan) {
    guard payload.count == 4 else { return fail(.frameSizeError) }
    if role == .server { noteWindowUpdate() }
    let increment = Int(payload.bigEndian(UInt32.self, at: 0) & UInt32(Int32.max))
    guard head.stream != 0 else {
      sendWindow += increment
      if increment == 0 { return fail(.protocolError) }
      return sendWindow > Int(Int32.max) ? fail(.flowControlError) : resumeStalled()
    }
    guard toleratesFrame(for: head.stream) else { return fail(.protocolError) }
    guard !isDead, let stream = streams.find(head.stream), !stream.h2.isResetting else { return }
    if increment == 0 { return refuse(stream) }
    stream.h2.sendWindow += increment
    if stream.h2.sendWindow > Int(Int32.max) { return reset(stream, .flowControlError) }
    if !stream.pending.isEmpty {
      resume(stream)
    } else if stream.isBlocked {
      noteDrained(stream)
    }
  }

  /// The peer has changed the size of all streams' windows.
  private func changeWindows(by change: Int) {
    guard change != 0 else { return }
    for stream in streams.all {
      stream.h2.sendWindow += change
      if stream.h2.sendWindow > Int(Int32.max) { return fail(.flowControlError) }
      if !stream.pending.isEmpty { resume(stream) }
    }
  }
}
