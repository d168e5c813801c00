import EtcdBase

/// Parses the parts of a request's head that replies do not have.
enum HTTP1Request {
  /// Parses `METHOD target HTTP/1.x`. Returns true for HTTP/1.0.
  static func line(_ line: ByteSpan, _ exchange: Exchange) throws(HTTP1Fault) -> Bool {
    guard let first = line.firstIndex(of: 0x20), let last = line.lastIndex(of: 0x20), last > first + 1,
      first > 0
    else { throw .badRequest }
    let method = line.extracting(..<first)
    let target = line.extracting((first + 1)..<last)
    guard method.allSatisfy(HTTP1Syntax.isTokenCharacter), target.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
      throw .badRequest
    }
    let isHTTP10 = try version(line.extracting((last + 1)...))
    exchange.method = Method(method)
    exchange.methodText.append(contentsOf: method)
    try split(target, exchange)
    return isHTTP10
  }

  private static func version(_ text: ByteSpan) throws(HTTP1Fault) -> Bool {
    if text.equals("HTTP/1.1") { return false }
    if text.equals("HTTP/1.0") { return true }
    let isVersion =
      text.count == 8 && text.starts(with: "HTTP/") && text[6] == 0x2E
      && (0x30...0x39).contains(text[5]) && (0x30...0x39).contains(text[7])
    throw isVersion ? HTTP1Fault(status: 505, detail: "unsupported protocol version") : .badRequest
  }

  /// Accepts a path, `*`, or an absolute URL, whose host replaces the `Host` field.
  private static func split(_ target: ByteSpan, _ exchange: Exchange) throws(HTTP1Fault) {
    if target.first == 0x2F || target.equals("*") {
      exchange.target.append(contentsOf: target)
      return
    }
    guard target.starts(with: "http://") || target.starts(with: "https://") else { throw .badRequest }
    var rest: ByteSpan = target.extracting(droppingFirst: target[4] == 0x73 ? 8 : 7)
    let hostLength: Int = rest.firstIndex { $0 == 0x2F || $0 == 0x3F } ?? rest.count
    guard hostLength > 0 else { throw .badRequest }
    exchange.authority.append(contentsOf: rest.take(hostLength))
    if rest.first != 0x2F { exchange.target.append(0x2F) }
    exchange.target.append(contentsOf: rest)
  }

  /// HTTP/1.1 requires exactly one `Host` field with valid characters.
  static func checkHost(_ exchange: Exchange, isHTTP10: Bool) throws(HTTP1Fault) {
    guard let index = exchange.headers.index(of: "host") else {
      if isHTTP10 { return }
      throw HTTP1Fault(status: 400, detail: "missing required Host header")
    }
    guard exchange.headers.index(of: "host", from: index + 1) == nil else {
      throw HTTP1Fault(status: 400, detail: "too many Host headers")
    }
    let isHost = exchange.headers.withValue(at: index) { host in
      guard host.allSatisfy(isHostCharacter) else { return false }
      if exchange.authority.isEmpty { exchange.authority.append(contentsOf: host) }
      return true
    }
    guard isHost else { throw HTTP1Fault(status: 400, detail: "malformed Host header") }
  }

  /// As Go: golang.org/x/net/http/httpguts, ValidHostHeader.
  private static func isHostCharacter(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
    // `!`, from `$` to `.`, and `:;=[]_~`.
    case 0x21, 0x24...0x2E, 0x3A, 0x3B, 0x3D, 0x5B, 0x5D, 0x5F, 0x7E: true
    default: false
    }
  }
}
