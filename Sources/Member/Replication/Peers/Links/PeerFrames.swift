import EtcdBase
import EtcdRaft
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
    // Covers the framing, so that a long message grows the buffer only once.
    output.reserve(message.entries.reduce(128) { $0 + ($1.data?.count ?? 0) + 48 })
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
  /// The start of an incomplete unit. A unit is a frame, except that the head, each entry and the end of an `entries` frame are units of
  /// their own. Only a unit that spans two pieces is copied.
  private let held: OutputBuffer = OutputBuffer()
  /// The incomplete unit has at least this many bytes.
  private var wanted = 0
  /// The entries so far of an incomplete `entries` frame, and the number that it will have. That is nil between frames.
  private var entries: [Entry] = []
  private var entryCount: Int?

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
    _ bytes: ByteSpan, _ body: (RaftMessage) -> Void
  ) throws(PeerFrameError) {
    var rest: ByteSpan = bytes
    while !held.isEmpty {
      held.append(rest.take(min(rest.count, wanted - held.count)))
      guard held.count == wanted else { return }
      let buffer: OutputBuffer = held
      buffer.consume(try buffer.withUnsent { frames throws(PeerFrameError) in try decode(frames, body) })
    }
    rest = rest.extracting(droppingFirst: try decode(rest, body))
    if rest.isEmpty { return }
    held.writer.reserve(min(wanted, 2 * Limits.Raft.messageBytes))
    held.append(rest)
  }

  /// Decodes all complete units. Returns their length in bytes.
  private mutating func decode(
    _ bytes: ByteSpan, _ body: (RaftMessage) -> Void
  ) throws(PeerFrameError) -> Int {
    var used = 0
    while used < bytes.count {
      var reader = ByteReader(bytes.extracting(used...))
      guard let outcome = try unit(&reader) else { break }
      used += reader.offset
      if case .message(let message) = outcome { body(message) }
    }
    return used
  }

  private enum Outcome { case nothing, message(RaftMessage) }

  /// Decodes one unit; nil if it is incomplete.
  private mutating func unit(_ reader: inout ByteReader) throws(PeerFrameError) -> Outcome? {
    if let entryCount { return try entries.count < entryCount ? entry(&reader) : endOfEntries(&reader) }
    if kind == .message {
      guard let message = try whole(&reader) else { return nil }
      let isHeartbeat = message.type == .heartbeat && message.from == 0 && message.to == 0
      return isHeartbeat ? .nothing : .message(message)
    }
    guard let byte = reader.byte() else { return nil }
    switch AppendFrame(rawValue: byte) {
    case .heartbeat: return .nothing
    case .entries:
      guard let count = number(&reader) else { return nil }
      guard count <= Limits.Peer.frameBytes / 8 else { throw .tooLong(count) }
      entryCount = Int(count)
      return .nothing
    case .message:
      guard let message = try whole(&reader) else { return nil }
      state.term = message.term
      state.index = message.entries.last?.index ?? message.index
      return .message(message)
    case nil: throw .unknownFrame(byte)
    }
  }

  private mutating func whole(_ reader: inout ByteReader) throws(PeerFrameError) -> RaftMessage? {
    guard let size = number(&reader) else { return nil }
    guard let raw = try part(&reader, size) else { return nil }
    do throws(DecodeError) { return try RaftMessage(decoding: raw) } catch { throw .undecodable(error) }
  }

  @_lifetime(copy reader)
  private mutating func part(
    _ reader: inout ByteReader, _ size: UInt64
  ) throws(PeerFrameError) -> ByteSpan? {
    guard size <= Limits.Peer.frameBytes else { throw .tooLong(size) }
    if let raw = reader.raw(Int(size)) { return raw }
    wanted = reader.offset + Int(size)
    return nil
  }

  private mutating func number(_ reader: inout ByteReader) -> UInt64? {
    wanted = reader.offset + 8
    return reader.bigEndian(UInt64.self)
  }

  private mutating func entry(_ reader: inout ByteReader) throws(PeerFrameError) -> Outcome? {
    guard let size = number(&reader), let raw = try part(&reader, size) else { return nil }
    do throws(DecodeError) { entries.append(try Entry(decoding: raw)) } catch { throw .undecodable(error) }
    return .nothing
  }

  private mutating func endOfEntries(_ reader: inout ByteReader) -> Outcome? {
    guard let commit = number(&reader) else { return nil }
    let message = RaftMessage(
      type: .app, to: local, from: peer, term: state.term, logTerm: state.term, index: state.index,
      entries: exchange(&entries, with: []), commit: commit)
    state.index &+= UInt64(message.entries.count)
    entryCount = nil
    return .message(message)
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
