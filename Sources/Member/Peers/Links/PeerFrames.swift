import EtcdBase
import EtcdWire

// The two formats of streams between members. As etcd 3.4: etcdserver/api/rafthttp/{message,msgappv2_codec}.go.

/// Both ends of an append stream keep this, so that a message that continues the previous one can be sent without its head.
struct AppendStreamState {
  var term: UInt64 = 0
  var index: UInt64 = 0
}

/// Writes messages to a stream.
struct PeerStreamEncoder {
  private let kind: PeerStreamKind
  private var state = AppendStreamState()

  init(_ kind: PeerStreamKind) { self.kind = kind }

  /// Appends one message.
  mutating func encode(_ message: RaftMessage, to output: inout ByteWriter) {
    switch kind {
    case .message: Self.appendWhole(message, to: &output)
    case .append: encodeAppend(message, to: &output)
    }
  }

  /// Appends a heartbeat, which keeps an idle stream open.
  func encodeHeartbeat(to output: inout ByteWriter) {
    switch kind {
    case .message: Self.appendWhole(RaftMessage(type: .heartbeat), to: &output)
    case .append: output.append(AppendFrame.heartbeat.rawValue)
    }
  }

  private mutating func encodeAppend(_ message: RaftMessage, to output: inout ByteWriter) {
    let goesOn = message.index == state.index && message.logTerm == message.term && message.term == state.term
    if goesOn {
      output.append(AppendFrame.entries.rawValue)
      output.append(bigEndian: UInt64(message.entries.count))
      for entry in message.entries {
        output.append(bigEndian: UInt64(entry.encodedSize))
        entry.append(to: &output)
      }
      output.append(bigEndian: message.commit)
      state.index += UInt64(message.entries.count)
    } else {
      output.append(AppendFrame.message.rawValue)
      Self.appendWhole(message, to: &output)
      state.term = message.term
      state.index = message.entries.last?.index ?? message.index
    }
  }

  private static func appendWhole(_ message: RaftMessage, to output: inout ByteWriter) {
    output.append(bigEndian: UInt64(message.encodedSize))
    message.append(to: &output)
  }
}

/// Reads messages from a stream that arrives in pieces.
struct PeerStreamDecoder {
  private let kind: PeerStreamKind
  private var state = AppendStreamState()
  private let local: UInt64
  private let peer: UInt64
  /// Bytes of an incomplete frame.
  private var held = Bytes()
  /// `held` needs this many bytes before decoding is worth another try: a long frame is not decoded with each piece.
  private var wanted = 0

  /// - Parameters:
  ///   - peer: the sender. Frames that continue a message do not name it.
  ///   - local: the receiver, likewise.
  init(_ kind: PeerStreamKind, from peer: MemberID, to local: MemberID) {
    self.kind = kind
    self.peer = peer.rawValue
    self.local = local.rawValue
  }

  /// Calls `body` with each complete message. Skips heartbeats of the stream.
  mutating func receive(
    _ bytes: UnsafeRawBufferPointer, _ body: (RaftMessage) -> Void
  ) throws(PeerFrameError) {
    if held.isEmpty {
      let used = try decode(bytes, body)
      held.append(contentsOf: bytes[used...])
      return
    }
    held.append(contentsOf: bytes)
    guard held.count >= wanted else { return }
    var input = Bytes()
    swap(&input, &held)
    let used = try input.span.bytes.withUnsafeBytes { buffer throws(PeerFrameError) in try decode(buffer, body)
    }
    if used == 0 { swap(&input, &held) } else { held = Bytes(input[used...]) }
  }

  /// Decodes all complete frames. Returns their length in bytes.
  private mutating func decode(
    _ bytes: UnsafeRawBufferPointer, _ body: (RaftMessage) -> Void
  ) throws(PeerFrameError) -> Int {
    var used = 0
    while used < bytes.count {
      wanted = 0
      var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[used...]))
      guard let outcome = try frame(&reader) else { break }
      used += reader.offset
      if case .message(let message) = outcome { body(message) }
    }
    return used
  }

  private enum Outcome { case heartbeat, message(RaftMessage) }

  /// Decodes one frame; nil if it is incomplete.
  private mutating func frame(_ reader: inout ByteReader) throws(PeerFrameError) -> Outcome? {
    if kind == .message {
      guard let message = try whole(&reader) else { return nil }
      let isHeartbeat = message.type == .heartbeat && message.from == 0 && message.to == 0
      return isHeartbeat ? .heartbeat : .message(message)
    }
    guard let byte = reader.byte() else { return nil }
    switch AppendFrame(rawValue: byte) {
    case .heartbeat: return .heartbeat
    case .entries: return try entries(&reader).map { .message($0) }
    case .message:
      guard let message = try whole(&reader) else { return nil }
      state.term = message.term
      state.index = message.entries.last?.index ?? message.index
      return .message(message)
    case nil: throw .unknownFrame(byte)
    }
  }

  private mutating func whole(_ reader: inout ByteReader) throws(PeerFrameError) -> RaftMessage? {
    guard let size = reader.bigEndian(UInt64.self) else { return nil }
    guard let raw = try part(&reader, size) else { return nil }
    do throws(DecodeError) { return try RaftMessage(decoding: raw) } catch { throw .undecodable(error) }
  }

  private mutating func part(
    _ reader: inout ByteReader, _ size: UInt64
  ) throws(PeerFrameError) -> UnsafeRawBufferPointer? {
    guard size <= Limits.Peer.frameBytes else { throw .tooLong(size) }
    if let raw = reader.raw(Int(size)) { return raw }
    wanted = reader.offset + Int(size)
    return nil
  }

  private mutating func entries(_ reader: inout ByteReader) throws(PeerFrameError) -> RaftMessage? {
    guard let count = reader.bigEndian(UInt64.self) else { return nil }
    guard count <= Limits.Peer.frameBytes / 8 else { throw .tooLong(count) }
    // Nothing is decoded until the frame is complete: a long one is tried again with each piece.
    var parts: [UnsafeRawBufferPointer] = []
    for _ in 0..<count {
      guard let size = reader.bigEndian(UInt64.self), let raw = try part(&reader, size) else { return nil }
      parts.append(raw)
    }
    guard let commit = reader.bigEndian(UInt64.self) else { return nil }
    var message: RaftMessage = RaftMessage(
      type: .app, to: local, from: peer, term: state.term, logTerm: state.term, index: state.index,
      commit: commit)
    do throws(DecodeError) { message.entries = try parts.map(Entry.init(decoding:)) } catch {
      throw .undecodable(error)
    }
    state.index &+= count
    return message
  }
}

/// The two streams that a member opens to another, named as in their paths.
enum PeerStreamKind: String, CaseIterable {
  /// Appends of the leader.
  case append = "msgapp"
  /// Everything else.
  case message
}

/// First byte of a frame of the append stream.
private enum AppendFrame: UInt8 {
  case heartbeat = 0
  /// Entries that continue the previous message.
  case entries = 1
  case message = 2
}

/// A stream with such an error cannot be read any further.
enum PeerFrameError: Error, CustomStringConvertible {
  case tooLong(UInt64)
  case unknownFrame(UInt8)
  case undecodable(DecodeError)

  var description: String {
    switch self {
    case .tooLong(let size): "a frame of \(size) bytes is too long"
    case .unknownFrame(let byte): "unknown kind of frame \(byte)"
    case .undecodable(let error): "a message cannot be read: \(error)"
    }
  }
}
