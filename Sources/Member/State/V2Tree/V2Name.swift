import EtcdBase

/// Text that compares byte for byte. To Go, "é" as one scalar and as two are different keys. To `String` they are
/// equal, and members would diverge.
struct V2Name: Hashable, Comparable, Sendable {
  let text: String
  init(_ text: String) { self.text = text }
  init(_ text: Substring) { self.text = String(text) }

  static func == (a: V2Name, b: V2Name) -> Bool { a.text.hasBytes(of: b.text) }

  static func < (a: V2Name, b: V2Name) -> Bool { a.text.precedesBytes(of: b.text) }

  func hash(into hasher: inout Hasher) { text.withSpan { hasher.combine(bytes: $0) } }
}

extension String {
  /// True if both are the same bytes.
  func hasBytes(of other: String) -> Bool {
    utf8.count == other.utf8.count && utf8.elementsEqual(other.utf8)
  }

  /// Bytewise order. Directories with very many keys are sorted by it.
  func precedesBytes(of other: String) -> Bool {
    withSpan { own in other.withSpan { compareBytes(own, $0) < 0 } }
  }

  /// True if the bytes of `prefix` come first, even if they end inside a character.
  package func startsWithBytes(of prefix: String) -> Bool { utf8.starts(with: prefix.utf8) }
}

// Go members accept invalid UTF-8. Their snapshots replace each invalid byte with U+FFFD, but Swift, when it decodes the same text from the
// log, replaces each truncated sequence with a single one.
extension String {
  var hasReplacementCharacter: Bool { utf8.contains(0xEF) && unicodeScalars.contains("\u{FFFD}") }

  /// The bytes with each run of U+FFFD reduced to one, which are the same however invalid UTF-8 was replaced.
  package var comparableBytes: Bytes {
    guard hasReplacementCharacter else { return bytes }
    var reduced: UnicodeScalarView = UnicodeScalarView()
    for scalar in unicodeScalars where scalar != "\u{FFFD}" || reduced.last != scalar { reduced.append(scalar) }
    return String(reduced).bytes
  }
}
