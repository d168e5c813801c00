import EtcdBase

/// An error in HTTP/1.1 input: the status to reply with, and the text that Go's server adds.
struct HTTP1Fault: Error, Equatable {
  var status: Int
  var detail: String = ""

  static let badRequest = HTTP1Fault(status: 400)
  static let headTooLarge = HTTP1Fault(status: 431)
}

/// A strict HTTP/1.1 parser (RFC 9112). It refuses whatever two parsers could read differently.
enum HTTP1Syntax {
  /// The position of the search for a head's end, so that no byte is searched twice.
  struct Scan {
    var lineStart = 0
    var position = 0
  }

  /// Removes a head from `bytes`, with its empty line; nil if it is incomplete. Lines end in CR LF or in LF (RFC 9112, 2.2).
  @_lifetime(copy bytes)
  static func takeHead(_ bytes: inout ByteSpan, _ scan: inout Scan) throws(HTTP1Fault)
    -> ByteSpan?
  {
    while scan.position < bytes.count, let end = bytes.firstIndex(of: 0x0A, from: scan.position) {
      if end == scan.lineStart || end == scan.lineStart + 1 && bytes[end - 1] == 0x0D {
        scan = Scan()
        return bytes.take(end + 1)
      }
      scan.lineStart = end + 1
      scan.position = end + 1
    }
    scan.position = bytes.count
    // Another protocol, such as TLS, would never complete a head.
    if let first = bytes.first, first != 0x0D, !isTokenCharacter(first) { throw .badRequest }
    if bytes.count > Limits.Request.headerBytes { throw .headTooLarge }
    return nil
  }

  /// Passes a head's first line to `firstLine`, without its end, and adds the fields to `stream`.
  static func parse(
    _ head: ByteSpan, into stream: MessageStream,
    firstLine: (ByteSpan) throws(HTTP1Fault) -> Void
  ) throws(HTTP1Fault) {
    // An empty line alone.
    if head.count <= 2 { throw .badRequest }
    var start: Int = 0
    while start < head.count - 2 {
      guard let end = head.firstIndex(of: 0x0A, from: start), end > start else { throw .badRequest }
      let line: ByteSpan = head.extracting(start..<(head[end - 1] == 0x0D ? end - 1 : end))
      if start == 0 { try firstLine(line) } else { try field(line, into: &stream.headers) }
      start = end + 1
    }
  }

  /// Parses a field line. Refuses a space before the colon, folded lines and control characters.
  static func field(_ line: ByteSpan, into list: inout HeaderList) throws(HTTP1Fault) {
    guard let colon = line.firstIndex(of: 0x3A), colon > 0 else { throw .badRequest }
    let name = line.extracting(..<colon)
    guard name.allSatisfy(isTokenCharacter) else {
      throw HTTP1Fault(status: 400, detail: "invalid header name")
    }
    let value = trimmed(line.extracting((colon + 1)...))
    guard isValue(value) else { throw HTTP1Fault(status: 400, detail: "invalid header value") }
    list.add(lowercasing: name, value: value)
    if list.listBytes > Limits.Request.headerBytes { throw .headTooLarge }
  }

  @_lifetime(copy text)
  static func trimmed(_ text: ByteSpan) -> ByteSpan {
    var start = 0
    var end = text.count
    while start < end, text[start] == 0x20 || text[start] == 0x09 { start += 1 }
    while end > start, text[end - 1] == 0x20 || text[end - 1] == 0x09 { end -= 1 }
    return text.extracting(start..<end)
  }

  /// True without control characters, except tabs.
  static func isValue(_ text: ByteSpan) -> Bool {
    text.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == 0x09 }
  }

  static func isTokenCharacter(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
    case 0x21, 0x23, 0x24, 0x25, 0x26, 0x27, 0x2A, 0x2B, 0x2D, 0x2E, 0x5E, 0x5F, 0x60, 0x7C, 0x7E: true
    default: false
    }
  }

  /// The framing of a message's body, and whether the connection can be reused.
  struct Framing: Equatable {
    /// `untilClose`: the end of the connection delimits the body.
    enum Body: Equatable { case none, length(Int), chunked, untilClose }
    var body = Body.none
    var hasLength = false
    var closes = false
  }

  /// Derives the framing from the header fields. Refuses a length together with a transfer encoding, two lengths, and a length
  /// that is not a plain number: all allow request smuggling.
  static func framing(of headers: HeaderList, isHTTP10: Bool) throws(HTTP1Fault) -> Framing {
    var result = Framing()
    let lengths = headers.index(of: "content-length")
    if let encoding = headers.index(of: "transfer-encoding") {
      guard lengths == nil, headers.index(of: "transfer-encoding", from: encoding + 1) == nil, !isHTTP10 else {
        throw .badRequest
      }
      guard headers.withValue(at: encoding, { equalsIgnoringCase($0, "chunked") }) else {
        throw HTTP1Fault(status: 501, detail: "Unsupported transfer encoding")
      }
      result.body = .chunked
    } else if let lengths {
      guard headers.index(of: "content-length", from: lengths + 1) == nil,
        let count = headers.withValue(at: lengths, { decimal($0) })
      else { throw .badRequest }
      result.hasLength = true
      if count > 0 { result.body = .length(count) }
    }
    var keepsAlive: Bool = false
    eachToken(of: "connection", in: headers) { token in
      if equalsIgnoringCase(token, "close") { result.closes = true }
      if equalsIgnoringCase(token, "keep-alive") { keepsAlive = true }
    }
    if isHTTP10, !keepsAlive { result.closes = true }
    return result
  }

  /// Calls `body` with each element of a comma-separated field.
  static func eachToken(of name: String, in headers: HeaderList, _ body: (ByteSpan) -> Void) {
    var from = 0
    while let index = headers.index(of: name, from: from) {
      headers.withValue(at: index) { value in
        var start: Int = 0
        while start < value.count {
          let end: Int = value.firstIndex(of: 0x2C, from: start) ?? value.count
          if end > start { body(trimmed(value.extracting(start..<end))) }
          start = end + 1
        }
      }
      from = index + 1
    }
  }

  static func equalsIgnoringCase(_ bytes: ByteSpan, _ lowercase: StaticString) -> Bool {
    guard bytes.count == lowercase.utf8CodeUnitCount else { return false }
    for index in 0..<bytes.count {
      let byte = bytes[index]
      let lowered = byte &- 0x41 < 26 ? byte | 0x20 : byte
      if lowered != lowercase.raw[index] { return false }
    }
    return true
  }

  /// Parses at most 18 digits and nothing else.
  static func decimal(_ text: ByteSpan) -> Int? {
    guard text.count > 0, text.count <= 18 else { return nil }
    var number = 0
    for index in text.indices {
      let byte: UInt8 = text[index]
      guard byte >= 0x30, byte <= 0x39 else { return nil }
      number = number * 10 + Int(byte - 0x30)
    }
    return number
  }
}
