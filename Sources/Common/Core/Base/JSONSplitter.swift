/// Splits a stream of bytes into JSON values: `{…} {…}`, with or without space between them.
///
/// Checks the syntax byte by byte. So a value is passed on with its last byte, and invalid input is refused at once. A value that
/// arrives in one piece is not copied.
package struct JSONSplitter {
  package enum Fault: Error, Equatable, Sendable {
    /// With the error text of Go's encoding/json.
    case malformed(String)
    /// A value is longer than the limit. Holds the number of bytes received.
    case tooLong(Int)
  }

  /// The maximum length of a value in bytes.
  package let limit: Int
  private var partial = Bytes()
  private var scanner = JSONScanner()

  package init(limit: Int) { self.limit = limit }

  /// The number of bytes kept of an incomplete value.
  package var gatheredCount: Int { partial.count }

  /// Calls `each` with every complete value, until it returns false; the rest of `bytes` is then ignored. The value's bytes are
  /// valid during the call only.
  package mutating func receive(
    _ bytes: ByteSpan, _ each: (ByteSpan) -> Bool
  ) throws(Fault) {
    var rest = bytes
    while rest.count > 0 {
      switch scanner.scan(rest) {
      case .none(let spaces): rest = rest.extracting(spaces...)
      case .complete(let count):
        if partial.count + count > limit { throw .tooLong(partial.count + count) }
        let value = rest.extracting(..<count)
        rest = rest.extracting(count...)
        guard deliver(value, each) else { return }
      case .incomplete:
        if partial.count + rest.count > limit { throw .tooLong(partial.count + rest.count) }
        partial.append(contentsOf: rest)
        return
      case .malformed:
        partial.append(contentsOf: rest)
        throw .malformed(explanation())
      }
    }
  }

  /// Ends the input. Passes on a number, whose end only this shows. Throws if a value is incomplete.
  package mutating func end(_ each: (ByteSpan) -> Bool) throws(Fault) {
    guard !partial.isEmpty else { return }
    guard scanner.isNumberWhole else { throw .malformed(Self.endText) }
    _ = deliver(ByteSpan(), each)
  }

  /// The error of Go's decoder for a stream that ends inside a value.
  package static let endText = "unexpected EOF"

  private mutating func deliver(
    _ value: ByteSpan, _ each: (ByteSpan) -> Bool
  ) -> Bool {
    scanner = JSONScanner()
    if partial.isEmpty { return each(value) }
    // Reset the state before the callback runs. Do not keep a large value's memory.
    var whole: Bytes = exchange(&partial, with: [])
    whole.append(contentsOf: value)
    return whole.withSpan(each)
  }

  /// The parser's error text. The parser stops at the same byte as the scanner.
  private func explanation() -> String {
    partial.withSpan { bytes in
      var parser = JSONParser(bytes)
      do throws(JSONError) {
        _ = try parser.next()
        broken("the scanner refuses what the parser reads")
      } catch { return error.text }
    }
  }
}

/// Checks JSON syntax over several pieces, without creating values.
struct JSONScanner {
  enum Outcome {
    /// White space before a value, with its length.
    case none(Int)
    case incomplete
    /// The value ends after this number of bytes.
    case complete(Int)
    case malformed
  }

  private enum State {
    case start, value, valueOrEnd, keyOrEnd, key, colon, commaOrEnd
    case string, escape
    case hex(UInt8)
    case word(StaticString, Int)
    case minus, zero, digits, point, fraction, exponent, exponentSign, exponentDigits
  }

  private var state = State.start
  /// The open arrays (false) and objects (true), the innermost last.
  private var open: [Bool] = []
  /// The current string is a member's name.
  private var isKey = false

  /// True if the input so far ends with a complete number.
  var isNumberWhole: Bool {
    guard open.isEmpty else { return false }
    switch state {
    case .zero, .digits, .fraction, .exponentDigits: return true
    default: return false
    }
  }

  /// Checks the next bytes of a value.
  mutating func scan(_ bytes: ByteSpan) -> Outcome {
    var index = 0
    if case .start = state {
      while index < bytes.count, isSpace(bytes[index]) { index += 1 }
      if index > 0 { return .none(index) }
    }
    while index < bytes.count {
      let byte = bytes[index]
      switch state {
      case .string:
        // Fast path: most bytes of a request are inside strings.
        index = JSONParser.endOfPlainText(in: bytes, from: index)
        guard index < bytes.count else { return .incomplete }
        guard textPart(bytes[index]) else { return .malformed }
      case .escape, .hex: guard escaped(byte) else { return .malformed }
      case .word(let text, let place):
        guard byte == text.raw[place] else { return .malformed }
        if place + 1 < text.utf8CodeUnitCount { state = .word(text, place + 1) } else { ended() }
      case .minus, .zero, .digits, .point, .fraction, .exponent, .exponentSign, .exponentDigits:
        switch number(byte) {
        case .more: break
        case .bad: return .malformed
        case .over:
          ended()
          if open.isEmpty { return .complete(index) }
          continue  // the byte after a number is not part of it
        }
      default: if !isSpace(byte) { guard structure(byte) else { return .malformed } }
      }
      index += 1
      if open.isEmpty, case .commaOrEnd = state { return .complete(index) }
    }
    return .incomplete
  }

  private func isSpace(_ byte: UInt8) -> Bool {
    byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09
  }

  /// A value is complete. After the outermost one, `open` is empty.
  private mutating func ended() { state = .commaOrEnd }

  private mutating func structure(_ byte: UInt8) -> Bool {
    switch state {
    case .start, .value: return begin(byte)
    case .valueOrEnd: return byte == 0x5d ? close() : begin(byte)
    case .keyOrEnd where byte == 0x7d: return close()
    case .keyOrEnd, .key:
      guard byte == 0x22 else { return false }
      isKey = true
      state = .string
    case .colon:
      guard byte == 0x3a else { return false }
      state = .value
    case .commaOrEnd:
      let isObject = open.last ?? false
      guard byte == 0x2c else { return byte == (isObject ? 0x7d : 0x5d) && close() }
      state = isObject ? .key : .value
    default: return false
    }
    return true
  }

  private mutating func begin(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x7b, 0x5b:
      guard open.count < Limits.Input.jsonNesting else { return false }
      open.append(byte == 0x7b)
      state = byte == 0x7b ? .keyOrEnd : .valueOrEnd
    case 0x22:
      isKey = false
      state = .string
    case 0x74: state = .word("true", 1)
    case 0x66: state = .word("false", 1)
    case 0x6e: state = .word("null", 1)
    case 0x2d: state = .minus
    case 0x30: state = .zero
    case 0x31...0x39: state = .digits
    default: return false
    }
    return true
  }

  private mutating func close() -> Bool {
    open.removeLast()
    ended()
    return true
  }

  private mutating func textPart(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x22: if isKey { state = .colon } else { ended() }
    case 0x5c: state = .escape
    default: return false
    }
    return true
  }

  private mutating func escaped(_ byte: UInt8) -> Bool {
    if case .hex(let left) = state {
      state = left > 1 ? .hex(left - 1) : .string
      return hexValue(byte) != nil
    }
    switch byte {
    case 0x22, 0x5c, 0x2f, 0x62, 0x66, 0x6e, 0x72, 0x74: state = .string
    case 0x75: state = .hex(4)
    default: return false
    }
    return true
  }

  private enum Step { case more, over, bad }

  private mutating func number(_ byte: UInt8) -> Step {
    let isDigit = byte >= 0x30 && byte <= 0x39
    switch state {
    case .minus:
      guard isDigit else { return .bad }
      state = byte == 0x30 ? .zero : .digits
    case .zero, .digits:
      if isDigit, case .digits = state { return .more }
      if byte == 0x2e { state = .point } else if byte | 0x20 == 0x65 { state = .exponent } else { return .over }
    case .point, .exponentSign:
      guard isDigit else { return .bad }
      if case .point = state { state = .fraction } else { state = .exponentDigits }
    case .fraction:
      if isDigit { return .more }
      guard byte | 0x20 == 0x65 else { return .over }
      state = .exponent
    case .exponent:
      guard isDigit || byte == 0x2b || byte == 0x2d else { return .bad }
      state = isDigit ? .exponentDigits : .exponentSign
    default: if !isDigit { return .over }
    }
    return .more
  }
}
