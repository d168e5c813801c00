import EtcdBase

/// The code for texts in header fields (RFC 7541, appendix B).
///
/// The code is canonical: codes of the same length follow each other in the order of their bytes, and longer codes come after shorter
/// ones. So the lengths say everything.
enum HPACKHuffman {
  /// The length of each byte's code, in bits.
  // swift-format-ignore
  private static let lengths: [UInt8] = [
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
     6, 10, 10, 12, 13,  6,  8, 11, 10, 10,  8, 11,  8,  6,  6,  6,  5,  5,  5,  6,  6,  6,  6,  6,  6,  6,  7,  8, 15,  6, 12, 10,
    13,  6,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  8,  7,  8, 13, 19, 13, 14,  6,
    15,  5,  6,  5,  6,  5,  6,  6,  6,  5,  7,  7,  6,  6,  6,  5,  6,  7,  6,  5,  5,  6,  7,  7,  7,  7,  7, 15, 11, 14, 13, 28,
    20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
    22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
    26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
    20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
  ]

  /// All codes of one length.
  private struct Group {
    var length: Int
    /// The first 32 bits of the code after the last of this group: a text that begins with less has a code of this length at most.
    var end: UInt64
    /// The first code, and the place of its byte in `symbols`.
    var firstCode: UInt64
    var firstSymbol: Int
  }

  /// Ordered by length and byte.
  private static let symbols: [UInt8] = (0...255).sorted { (lengths[$0], $0) < (lengths[$1], $1) }
    .map { UInt8($0) }

  private static let groups: [Group] = {
    var groups: [Group] = []
    var code: UInt64 = 0
    var previousLength = 0
    for (place, symbol) in symbols.enumerated() {
      let length = Int(lengths[Int(symbol)])
      if length != previousLength {
        code <<= UInt64(length - previousLength)
        groups.append(Group(length: length, end: 0, firstCode: code, firstSymbol: place))
        previousLength = length
      }
      code += 1
      groups[groups.count - 1].end = code << UInt64(32 - length)
    }
    return groups
  }()

  /// Appends the decoded text.
  static func decode(_ bytes: ByteSpan, to text: inout Bytes) throws(HPACK.Failure) {
    var bits: UInt64 = 0
    var bitCount = 0
    var position = 0
    while true {
      while bitCount <= 56, position < bytes.count {
        bits = bits << 8 | UInt64(bytes[position])
        bitCount += 8
        position += 1
      }
      if bitCount == 0 { return }
      // The next 32 bits; ones after the end, as in the padding.
      let window =
        bitCount >= 32
        ? bits >> UInt64(bitCount - 32) & 0xFFFF_FFFF
        : (bits << UInt64(32 - bitCount) | (1 << UInt64(32 - bitCount) - 1)) & 0xFFFF_FFFF
      guard let group = groups.first(where: { window < $0.end }), group.length <= bitCount else {
        // The rest must be padding: fewer than eight bits, all of them ones (section 5.2).
        guard bitCount < 8, position == bytes.count, window == 0xFFFF_FFFF else { throw .malformed }
        return
      }
      text.append(symbols[group.firstSymbol + Int(window >> UInt64(32 - group.length) - group.firstCode)])
      bitCount -= group.length
    }
  }
}
