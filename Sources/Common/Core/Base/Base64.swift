/// Base64 with padding and the standard alphabet.
package enum Base64 {
  private static var alphabet: StaticString {
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
  }

  package static func encode(_ content: Bytes) -> String {
    FixedWriter.withTemporary(count: encodedCount(content.count)) {
      encode(content.span, to: &$0)
    } use: {
      String(utf8: $0)
    }
  }

  /// The number of characters for `count` bytes, including padding.
  package static func encodedCount(_ count: Int) -> Int { (count + 2) / 3 * 4 }

  /// Writes `encodedCount` bytes.
  package static func encode(_ content: ByteSpan, to output: inout FixedWriter) {
    @inline(__always) func characters(_ word: UInt32) -> UInt32 {
      let digits: ByteSpan = alphabet.raw
      let first: UInt32 =
        UInt32(digits[Int(word >> 18 & 63)]) << 24 | UInt32(digits[Int(word >> 12 & 63)]) << 16
      return first | UInt32(digits[Int(word >> 6 & 63)]) << 8 | UInt32(digits[Int(word & 63)])
    }
    var rest: ByteSpan = content
    // One load gets a group of three bytes and the byte after it.
    while rest.count >= 4 {
      output.bigEndian(characters(rest.bigEndian(UInt32.self, at: 0) >> 8))
      rest.take(3)
    }
    guard !rest.isEmpty else { return }
    let missingBits: Int = 8 * (3 - rest.count)
    let last: UInt32 = characters(rest.reduce(0) { $0 << 8 | UInt32($1) } << missingBits)
    output.bigEndian((last >> missingBits) << missingBits | 0x3d3d >> (16 - missingBits))
  }

  /// The position of the first invalid character, counted as in Go's encoding/base64.
  package struct Malformed: Error, Equatable, CustomStringConvertible {
    package var offset: Int
    package var description: String { "illegal base64 data at input byte \(offset)" }
  }

  /// Decodes `text`. As Go's StdEncoding: requires padding, skips line ends, and ignores unused bits.
  package static func decode(_ text: String) throws(Malformed) -> Bytes {
    let plain = text.withSpan { decodePlain($0) }
    return if let plain { plain } else { try decodeOther(Bytes(text.utf8)) }
  }

  /// Decodes the forms that proto3's JSON mapping allows: the standard or the URL-safe alphabet, with or without padding.
  /// As protobuf-go: encoding/protojson/decode.go, unmarshalBytes, which does not allow mixing the alphabets either.
  package static func decodeAnyForm(_ text: String) throws(Malformed) -> Bytes {
    if let plain: Bytes = text.withSpan(decodePlain) { return plain }
    var source = Bytes(text.utf8)
    let (plus, slash, padding) = (UInt8(ascii: "+"), UInt8(ascii: "/"), UInt8(ascii: "="))
    if !source.contains(plus), !source.contains(slash) {
      source = source.map { $0 == UInt8(ascii: "-") ? plus : $0 == UInt8(ascii: "_") ? slash : $0 }
    }
    let lastGroup: Int = source.count { $0 != 0x0a && $0 != 0x0d } % 4
    if lastGroup >= 2, !source.contains(padding) { source += repeatElement(padding, count: 4 - lastGroup) }
    return try decodeOther(source)
  }

  /// The fast path for text without line ends, which is all of it in practice; nil for anything else.
  private static func decodePlain(_ text: ByteSpan) -> Bytes? {
    guard text.count > 0, text.count % 4 == 0 else { return text.isEmpty ? [] : nil }
    let padding: Int = text[text.count - 1] != 0x3d ? 0 : text[text.count - 2] != 0x3d ? 1 : 2
    // Invalid characters have the high bit, so one check at the end finds them.
    var seen: UInt8 = 0
    let bytes = Bytes(encoding: text.count / 4 * 3 - padding) { output in
      seen = values.withSpan { decode(text, padding: padding, $0, to: &output) }
    }
    return seen < 0x80 ? bytes : nil
  }

  /// Returns the union of the values of all characters.
  private static func decode(_ text: ByteSpan, padding: Int, _ table: ByteSpan, to output: inout FixedWriter)
    -> UInt8
  {
    // With a constant length, the lookups need no checks.
    let values: ByteSpan = table.extracting(0..<256)
    var seen: UInt8 = 0
    @inline(__always) func word(_ group: UInt32) -> UInt32 {
      let a = values[Int(group >> 24)]
      let b = values[Int(group >> 16 & 0xFF)]
      let c = values[Int(group >> 8 & 0xFF)]
      let d = values[Int(group & 0xFF)]
      seen |= a | b | c | d
      return UInt32(a) << 18 | UInt32(b) << 12 | UInt32(c) << 6 | UInt32(d)
    }
    var rest: ByteSpan = text
    while rest.count > 4 {
      let decoded: UInt32 = word(rest.take(4).bigEndian(UInt32.self, at: 0))
      output.bigEndian(UInt16(truncatingIfNeeded: decoded >> 8))
      output.byte(UInt8(truncatingIfNeeded: decoded))
    }
    // `A` has the value zero.
    let paddingBits: Int = 8 * padding
    let last: UInt32 = word(
      (rest.bigEndian(UInt32.self, at: 0) >> paddingBits) << paddingBits | 0x4141 >> (16 - paddingBits))
    for place in 0..<3 - padding { output.byte(UInt8(truncatingIfNeeded: last >> (16 - 8 * place))) }
    return seen
  }

  /// The value of each character; 0xff if it is not in the alphabet.
  private static let values: [UInt8] = (0...255).map { digit(UInt8($0)) ?? 0xff }

  /// Finds the first invalid character, or decodes the text without its line ends.
  private static func decodeOther(_ source: Bytes) throws(Malformed) -> Bytes {
    var plain: Bytes = []
    plain.reserveCapacity(source.count)
    for (index, character) in source.enumerated() where character != 0x0a && character != 0x0d {
      if character == 0x3d {
        try finish(source, padding: index, digits: plain.count % 4)
        while plain.count % 4 != 0 { plain.append(0x3d) }
        break
      }
      guard digit(character) != nil else { throw Malformed(offset: index) }
      plain.append(character)
    }
    // Only a last group that is too short can fail here.
    guard let bytes = plain.withSpan(decodePlain) else {
      throw Malformed(offset: source.count - plain.count % 4)
    }
    return bytes
  }

  /// Checks the padding, from the first `=` to the end.
  private static func finish(_ source: Bytes, padding: Int, digits: Int) throws(Malformed) {
    guard digits >= 2 else { throw Malformed(offset: padding) }
    var index = padding + 1
    func passLineEnds() {
      while index < source.count, source[index] == 0x0a || source[index] == 0x0d { index += 1 }
    }
    if digits == 2 {
      passLineEnds()
      guard index < source.count else { throw Malformed(offset: source.count) }
      guard source[index] == 0x3d else { throw Malformed(offset: index - 1) }
      index += 1
    }
    passLineEnds()
    guard index == source.count else { throw Malformed(offset: index) }
  }

  private static func digit(_ character: UInt8) -> UInt8? {
    switch character {
    case 0x41...0x5a: character - 0x41
    case 0x61...0x7a: character - 0x61 + 26
    case 0x30...0x39: character - 0x30 + 52
    case 0x2b: 62
    case 0x2f: 63
    default: nil
    }
  }
}
