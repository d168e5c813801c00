import EtcdBase

/// Checks that the fields of one block are well formed (RFC 9113, section 8).
///
/// Where the RFC leaves a choice, this follows Go's server: net/http2, readMetaFrame and newWriterAndRequest. Go clients send a whole URL
/// in `:authority` (`etcdctl --endpoints http://127.0.0.1:2379`), so any visible text is accepted there.
struct H2FieldRules {
  private let kind: FieldBlock.Kind
  private var isMalformed = false
  private var seen = Seen()
  /// The value of `content-length`; -1 without one.
  private(set) var bodyLength = -1

  private struct Seen: OptionSet {
    var rawValue: UInt8
    static let method = Seen(rawValue: 1)
    static let scheme = Seen(rawValue: 2)
    static let path = Seen(rawValue: 4)
    static let authority = Seen(rawValue: 8)
    static let host = Seen(rawValue: 16)
    static let regular = Seen(rawValue: 32)
    static let status = Seen(rawValue: 64)
    static let required: Seen = [.method, .scheme, .path]
  }
  private var isOptions = false
  private var isAsterisk = false

  init(_ kind: FieldBlock.Kind) { self.kind = kind }

  /// Checks the next field. False if the block is malformed.
  mutating func field(_ name: ByteSpan, _ value: ByteSpan) -> Bool {
    if isMalformed { return false }
    let isGood: Bool
    if name.first == 0x3A {
      isGood = !seen.contains(.regular) && pseudo(name, value)
    } else {
      seen.insert(.regular)
      isGood = isName(name) && HTTP1Syntax.isValue(value) && regular(name, value)
    }
    isMalformed = !isGood
    return isGood
  }

  /// The block has all fields that it needs, and none that breaks a rule.
  var isComplete: Bool {
    if isMalformed { return false }
    return switch kind {
    case .request: seen.isSuperset(of: .required) && (!isAsterisk || isOptions)
    case .reply: seen.contains(.status)
    case .trailers: true
    }
  }

  private mutating func pseudo(_ name: ByteSpan, _ value: ByteSpan) -> Bool {
    switch kind {
    case .trailers: return false
    case .reply:
      return name.equals(":status") && seen.insert(.status).inserted && value.count == 3
        && HTTP1Syntax.decimal(value) != nil
    case .request: break
    }
    if name.equals(":path") {
      isAsterisk = value.equals("*")
      return seen.insert(.path).inserted && (value.first == 0x2F || isAsterisk)
        && value.allSatisfy { $0 > 0x20 && $0 != 0x7F }
    }
    if name.equals(":method") {
      isOptions = value.equals("OPTIONS")
      // Tunnels are not supported.
      return seen.insert(.method).inserted && !value.isEmpty && value.allSatisfy(HTTP1Syntax.isTokenCharacter)
        && !value.equals("CONNECT")
    }
    if name.equals(":scheme") { return seen.insert(.scheme).inserted && isScheme(value) }
    if name.equals(":authority") { return seen.insert(.authority).inserted && isVisible(value) }
    return false
  }

  /// True for fields that concern one connection of HTTP/1.1 (RFC 9113, 8.2.2). Our own handlers may set them for that protocol.
  static func forbids(_ name: ByteSpan) -> Bool {
    switch name.count {
    case 7: name.equals("upgrade")
    case 10: name.equals("connection") || name.equals("keep-alive")
    case 16: name.equals("proxy-connection")
    case 17: name.equals("transfer-encoding")
    default: false
    }
  }

  /// Checks fields that have a meaning in HTTP.
  private mutating func regular(_ name: ByteSpan, _ value: ByteSpan) -> Bool {
    switch name.count {
    case 2 where name.equals("te"): HTTP1Syntax.equalsIgnoringCase(value, "trailers")
    case 4 where name.equals("host"): seen.insert(.host).inserted && isVisible(value)
    case 14 where name.equals("content-length"): kind != .trailers && announce(value)
    default: !Self.forbids(name)
    }
  }

  private mutating func announce(_ value: ByteSpan) -> Bool {
    guard bodyLength < 0, let count = HTTP1Syntax.decimal(value) else { return false }
    bodyLength = count
    return true
  }
}

/// A token without capitals.
private func isName(_ text: ByteSpan) -> Bool {
  !text.isEmpty && text.allSatisfy { HTTP1Syntax.isTokenCharacter($0) && $0 &- 0x41 >= 26 }
}

/// True if all characters are visible ASCII. Does not check for a valid host: clients may send any name here.
private func isVisible(_ text: ByteSpan) -> Bool { text.allSatisfy { $0 &- 0x21 <= 0x5D } }

/// A letter followed by letters, digits, `+`, `-` and `.` (RFC 3986, 3.1).
private func isScheme(_ text: ByteSpan) -> Bool {
  guard let first = text.first, (first | 0x20) &- 0x61 < 26 else { return false }
  return text.allSatisfy { $0.isAlphanumeric || $0 == 0x2B || $0 == 0x2D || $0 == 0x2E }
}
