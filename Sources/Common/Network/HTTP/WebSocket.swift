import EtcdBase

/// The server side of WebSocket (RFC 6455), without sockets: the handshake, and frames to write.
package enum WebSocket {
  /// The result of checking a request for a WebSocket handshake.
  package enum Handshake {
    /// The request is not a WebSocket handshake.
    case notRequested
    case accepted(HeaderList)
    /// The HTTP status to reply with.
    case refused(Int)
  }

  package enum Opcode: UInt8, Sendable {
    case continuation = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10
  }

  /// The status code of a close frame.
  package struct CloseCode: RawRepresentable, Equatable, Sendable {
    package var rawValue: UInt16
    package init(rawValue: UInt16) { self.rawValue = rawValue }
    package static let normal = CloseCode(rawValue: 1000)
    package static let protocolError = CloseCode(rawValue: 1002)
    package static let unexpected = CloseCode(rawValue: 1011)
  }

  private static let guid = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11".bytes

  /// Checks a request for a handshake. As gorilla/websocket: server.go, Upgrade. Accepts any origin, as etcd 3.4 does.
  package static func handshake(_ exchange: Exchange) -> Handshake {
    let headers = exchange.headers
    guard !exchange.isHTTP2, holds(headers, "connection", "upgrade"), holds(headers, "upgrade", "websocket")
    else {
      return .notRequested
    }
    guard exchange.method == .get else { return .refused(405) }
    guard headers.has("sec-websocket-version", "13"), let key = headers["sec-websocket-key"], isKey(key),
      exchange.didReceiveAll
    else { return .refused(400) }
    return .accepted([
      "upgrade": "websocket", "connection": "Upgrade", "sec-websocket-accept": acceptKey(for: key),
    ])
  }

  /// True for sixteen bytes in base64.
  private static func isKey(_ key: String) -> Bool {
    guard key.utf8.count == 24, let bytes = try? Base64.decode(key) else { return false }
    return bytes.count == 16
  }

  static func acceptKey(for key: String) -> String { Base64.encode(SHA1.digest(key.bytes + guid)) }

  private static func holds(_ headers: HeaderList, _ name: String, _ token: StaticString) -> Bool {
    var found = false
    HTTP1Syntax.eachToken(of: name, in: headers) {
      if HTTP1Syntax.equalsIgnoringCase($0, token) { found = true }
    }
    return found
  }

  /// Writes one frame, unmasked as a server's frames are. To split a message, send continuation frames after the first one and
  /// set `isFinal` on the last.
  package static func append(
    _ opcode: Opcode, _ payload: ByteSpan, isFinal: Bool = true, to output: inout ByteWriter
  ) {
    output.append((isFinal ? 0x80 : 0) | opcode.rawValue)
    switch payload.count {
    case ..<126: output.append(UInt8(payload.count))
    case ...0xffff:
      output.append(126 as UInt8)
      output.append(bigEndian: UInt16(payload.count))
    default:
      output.append(127 as UInt8)
      output.append(bigEndian: UInt64(payload.count))
    }
    output.append(payload)
  }

  package static func appendClose(_ code: CloseCode, to output: inout ByteWriter) {
    Bytes(bigEndian: code.rawValue).withSpan { append(.close, $0, to: &output) }
  }
}

/// Reads a client's frames, which may arrive in pieces of any size. Payloads are unmasked and passed on in pieces, so a frame of
/// any length needs no more memory than one read.
///
/// Whatever RFC 6455 forbids ends the connection. Callers must check that text is valid UTF-8.
package struct WebSocketReader {
  package enum Event: ~Escapable {
    /// A piece of a message.
    case data(ByteSpan)
    /// The current message is complete.
    case messageEnd
    /// Reply with a pong that holds the same bytes.
    case ping(Bytes)
    /// The client ends the connection. Ignore all further input. Nil: the client gave no reason.
    case close(WebSocket.CloseCode?)
  }
  package struct Violation: Error, Equatable, Sendable {}

  private enum State: Equatable { case head, payload, closed }

  private var state = State.head
  /// The start of a frame's head (at most 14 bytes), or a control frame's payload (at most 125 bytes).
  private var held = Bytes()
  private var opcode = WebSocket.Opcode.continuation
  private var isFinal = false
  /// Payload bytes still to come, the frame's mask, and the position in it.
  private var left: UInt64 = 0
  private var mask: (UInt8, UInt8, UInt8, UInt8) = (0, 0, 0, 0)
  private var maskIndex = 0
  /// The current message has more frames to come.
  private var isInMessage = false

  package init() {}

  package mutating func receive(
    _ bytes: ByteSpan, _ each: (Event) -> Void
  ) throws(Violation) {
    var rest = bytes
    while state != .closed {
      if state == .head {
        guard try readHead(&rest) else { return }
      }
      guard left == 0 || rest.count > 0 else { return }
      let count = Int(min(left, UInt64(rest.count)))
      left -= UInt64(count)
      receivePayload(rest.take(count), each)
      if left == 0 {
        state = .head
        try frameEnds(each)
      }
    }
  }

  /// True if a frame's head is complete.
  private mutating func readHead(_ rest: inout ByteSpan) throws(Violation) -> Bool {
    if held.count < 2 {
      guard held.fill(to: 2, from: &rest) else { return false }
      try checkStart()
    }
    let short = held[1] & 0x7f
    let lengthBytes = short == 126 ? 2 : short == 127 ? 8 : 0
    guard held.fill(to: 2 + lengthBytes + 4, from: &rest) else { return false }
    left = held[2..<2 + lengthBytes].reduce(0) { $0 << 8 | UInt64($1) }
    if lengthBytes == 0 { left = UInt64(short) }
    // Only the shortest encoding is valid, and at most 63 bits.
    if lengthBytes == 2, left < 126 { throw Violation() }
    if lengthBytes == 8, left <= 0xffff || left >> 63 != 0 { throw Violation() }
    let at = 2 + lengthBytes
    mask = (held[at], held[at + 1], held[at + 2], held[at + 3])
    maskIndex = 0
    held.removeAll(keepingCapacity: true)
    state = .payload
    return true
  }

  /// Checks the first two bytes: flags, opcode, mask, length.
  private mutating func checkStart() throws(Violation) {
    guard held[0] & 0x70 == 0, held[1] & 0x80 != 0, let opcode = WebSocket.Opcode(rawValue: held[0] & 0x0f)
    else {
      throw Violation()
    }
    isFinal = held[0] & 0x80 != 0
    self.opcode = opcode
    switch opcode {
    case .close, .ping, .pong: guard isFinal, held[1] & 0x7f <= 125 else { throw Violation() }
    case .continuation: guard isInMessage else { throw Violation() }
    case .text, .binary: guard !isInMessage else { throw Violation() }
    }
  }

  private mutating func receivePayload(_ piece: ByteSpan, _ each: (Event) -> Void) {
    guard piece.count > 0 else { return }
    let place = maskIndex
    maskIndex = (place + piece.count) & 3
    let key: UInt32 = UInt32(mask.0) | UInt32(mask.1) << 8 | UInt32(mask.2) << 16 | UInt32(mask.3) << 24
    FixedWriter.withTemporary(count: piece.count) { plain in
      plain.raw(piece) {
        $1 ^ UInt8(truncatingIfNeeded: key &>> UInt32(truncatingIfNeeded: 8 &* (place &+ $0)))
      }
    } use: { plain in
      switch opcode {
      case .close, .ping, .pong: held.append(contentsOf: plain)
      case .text, .binary, .continuation: each(.data(plain))
      }
    }
  }

  private mutating func frameEnds(_ each: (Event) -> Void) throws(Violation) {
    let content: Bytes = exchange(&held, with: [])
    switch opcode {
    case .text, .binary, .continuation:
      isInMessage = !isFinal
      if isFinal { each(.messageEnd) }
    case .ping: each(.ping(content))
    case .pong: break
    case .close:
      let code = try Self.closeCode(content)
      state = .closed
      each(.close(code))
    }
  }

  /// Accepts the codes that RFC 6455, 7.4 allows on the wire, and a reason in valid UTF-8.
  private static func closeCode(_ content: Bytes) throws(Violation) -> WebSocket.CloseCode? {
    if content.isEmpty { return nil }
    guard content.count >= 2 else { throw Violation() }
    let code = UInt16(content[0]) << 8 | UInt16(content[1])
    switch code {
    case 1000...1003, 1007...1014, 3000...4999: break
    default: throw Violation()
    }
    guard String(validating: content[2...], as: UTF8.self) != nil else { throw Violation() }
    return WebSocket.CloseCode(rawValue: code)
  }
}
