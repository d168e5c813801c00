/// Percent-encoding for `grpc-message` and URLs.
package enum PercentEncoding {
  private static let upperDigits: Bytes = "0123456789ABCDEF".bytes

  /// Encodes a gRPC status message: all but printable ASCII, and `%`. As grpc-go 1.33: internal/transport/http_util.go,
  /// encodeGrpcMessage.
  package static func grpcMessage(_ text: String) -> Bytes {
    encoded(text.utf8) { $0 >= 0x20 && $0 <= 0x7E && $0 != 0x25 }
  }

  /// Encodes a path segment or query value: all but letters, digits and `-_.~`.
  package static func component(_ bytes: some Sequence<UInt8>) -> String {
    String(utf8: encoded(bytes, keeping: isUnreserved))
  }

  /// Encodes a path and keeps its slashes. As Go: net/url, shouldEscape.
  package static func path(_ bytes: some Sequence<UInt8>) -> String {
    String(utf8: encoded(bytes) { isUnreserved($0) || "$&+,/:;=@".utf8.contains($0) })
  }

  /// Decodes valid escapes and keeps invalid ones as they are, as grpc-go does for `grpc-message`.
  package static func lenientlyDecoded(_ text: some Collection<UInt8>) -> Bytes {
    text.withContiguousSpan { decode($0, plusIsSpace: false, strict: false) } ?? Bytes(text)
  }

  /// Decodes all escapes; nil if one is invalid. `plusIsSpace`: for queries.
  package static func decoded(_ text: some Collection<UInt8>, plusIsSpace: Bool = false) -> Bytes? {
    text.withContiguousSpan { decode($0, plusIsSpace: plusIsSpace, strict: true) }
  }

  private static func decode(_ text: ByteSpan, plusIsSpace: Bool, strict: Bool) -> Bytes? {
    guard text.firstIndex(where: { $0 == 0x25 || $0 == 0x2B && plusIsSpace }) != nil else { return Bytes(text) }
    var out = Bytes()
    out.reserveCapacity(text.count)
    var place = 0
    while place < text.count {
      let byte = text[place]
      place += 1
      if byte == 0x25, place + 1 < text.count, let high = hexValue(text[place]),
        let low = hexValue(text[place + 1])
      {
        out.append(high << 4 | low)
        place += 2
      } else {
        if byte == 0x25, strict { return nil }
        out.append(byte == 0x2B && plusIsSpace ? 0x20 : byte)
      }
    }
    return out
  }

  private static func isUnreserved(_ byte: UInt8) -> Bool { byte.isAlphanumeric || "-_.~".utf8.contains(byte) }

  private static func encoded(_ bytes: some Sequence<UInt8>, keeping isKept: (UInt8) -> Bool) -> Bytes {
    var out: Bytes = []
    out.reserveCapacity(bytes.underestimatedCount)
    for byte in bytes {
      if isKept(byte) {
        out.append(byte)
      } else {
        out.append(0x25)
        out.append(upperDigits[Int(byte >> 4)])
        out.append(upperDigits[Int(byte & 15)])
      }
    }
    return out
  }
}
