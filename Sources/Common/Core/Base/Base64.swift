/// Base64 with padding and the standard alphabet.
package enum Base64 {
  private static let alphabet: StaticString = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

  package static func encode(_ content: Bytes) -> String {
    var text: Bytes = Bytes(repeating: 0, count: encodedCount(content.count))
    text.withUnsafeMutableBytes { out in content.withUnsafeBytes { encode($0, into: out) } }
    return String(utf8: text)
  }

  /// The number of characters for `count` bytes, including padding.
  package static func encodedCount(_ count: Int) -> Int { (count + 2) / 3 * 4 }

  /// Encodes `content` into `out`, which must have exactly `encodedCount` bytes.
  package static func encode(_ content: UnsafeRawBufferPointer, into out: UnsafeMutableRawBufferPointer) {
    invariant(out.count == encodedCount(content.count), "memory for base64 of another size")
    guard let source = content.baseAddress, let target = out.baseAddress else { return }
    let digits = alphabet.utf8Start
    var place = target.assumingMemoryBound(to: UInt8.self)
    var next = source.assumingMemoryBound(to: UInt8.self)
    for _ in 0..<content.count / 3 {
      let word = UInt32(next[0]) << 16 | UInt32(next[1]) << 8 | UInt32(next[2])
      place[0] = digits[Int(word >> 18)]
      place[1] = digits[Int(word >> 12 & 63)]
      place[2] = digits[Int(word >> 6 & 63)]
      place[3] = digits[Int(word & 63)]
      next += 3
      place += 4
    }
    let left = content.count % 3
    guard left > 0 else { return }
    let word = UInt32(next[0]) << 16 | (left > 1 ? UInt32(next[1]) << 8 : 0)
    place[0] = digits[Int(word >> 18)]
    place[1] = digits[Int(word >> 12 & 63)]
    place[2] = left > 1 ? digits[Int(word >> 6 & 63)] : 0x3d
    place[3] = 0x3d
  }

  /// The position of the first invalid character, counted as in Go's encoding/base64.
  package struct Malformed: Error, Equatable, CustomStringConvertible {
    package var offset: Int
    package var description: String { "illegal base64 data at input byte \(offset)" }
  }

  /// Decodes `text`. As Go's StdEncoding: requires padding, skips line ends, and ignores unused bits.
  package static func decode(_ text: String) throws(Malformed) -> Bytes {
    var copy = text
    let plain = copy.withUTF8 { decodePlain($0) }
    return if let plain { plain } else { try decodeOther(Bytes(text.utf8)) }
  }

  /// Decodes the forms that proto3's JSON mapping allows: the standard or the URL-safe alphabet, with or without padding.
  /// As protobuf-go: encoding/protojson/decode.go, unmarshalBytes, which does not allow mixing the alphabets either.
  package static func decodeAnyForm(_ text: String) throws(Malformed) -> Bytes {
    var copy = text
    if let plain: Bytes = copy.withUTF8(decodePlain) { return plain }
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
  private static func decodePlain(_ text: UnsafeBufferPointer<UInt8>) -> Bytes? {
    guard text.count > 0, text.count % 4 == 0, let source = text.baseAddress else {
      return text.isEmpty ? [] : nil
    }
    let padding = source[text.count - 1] != 0x3d ? 0 : source[text.count - 2] != 0x3d ? 1 : 2
    let whole = text.count / 4 - (padding > 0 ? 1 : 0)
    var isPlain = true
    let bytes = Bytes(unsafeUninitializedCapacity: text.count / 4 * 3) { out, count in
      values.withUnsafeBufferPointer { values in
        // Invalid characters have the high bit, so one check at the end finds them.
        var seen: UInt8 = 0
        func value(_ index: Int) -> UInt32 {
          let value = values[Int(source[index])]
          seen |= value
          return UInt32(value)
        }
        for group in 0..<whole {
          let at = group * 4
          let word = value(at) << 18 | value(at + 1) << 12 | value(at + 2) << 6 | value(at + 3)
          out[count] = UInt8(truncatingIfNeeded: word >> 16)
          out[count + 1] = UInt8(truncatingIfNeeded: word >> 8)
          out[count + 2] = UInt8(truncatingIfNeeded: word)
          count += 3
        }
        if padding > 0 {
          let at = whole * 4
          let word = value(at) << 18 | value(at + 1) << 12 | (padding == 1 ? value(at + 2) << 6 : 0)
          out[count] = UInt8(truncatingIfNeeded: word >> 16)
          if padding == 1 { out[count + 1] = UInt8(truncatingIfNeeded: word >> 8) }
          count += padding == 1 ? 2 : 1
        }
        isPlain = seen < 0x80
      }
    }
    return isPlain ? bytes : nil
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
    guard let bytes = plain.withUnsafeBufferPointer(decodePlain) else {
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
