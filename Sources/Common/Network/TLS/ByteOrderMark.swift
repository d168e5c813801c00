import EtcdBase

/// The mark with which Windows tools start a text file. It is invisible in editors, so every reader of credentials deals with it here:
/// files in a text format, such as PEM, through `decode`, and single secrets through `Secret`.
package enum ByteOrderMark: CaseIterable, Sendable {
  case utf8, utf16LittleEndian, utf16BigEndian

  /// Nil if `content` does not start with a mark.
  package init?(startOf content: Bytes) {
    guard let found = Self.allCases.first(where: { content.starts(with: $0.bytes) }) else { return nil }
    self = found
  }

  /// The text of a file in UTF-8, without marks at the start of any line, where concatenating files leaves them.
  package static func decode(_ content: Bytes) -> Bytes {
    let text = ByteOrderMark(startOf: content)?.transcode(content) ?? content
    let lines = text.split(separator: 0x0A, omittingEmptySubsequences: false)
    let mark = utf8.bytes
    return Bytes(lines.map { $0.starts(with: mark) ? $0.dropFirst(mark.count) : $0 }.joined(separator: [0x0A]))
  }

  /// - Parameter secret: what starts with this mark, such as `the JWT secret in FILE`.
  package func warning(about secret: String) -> String {
    "\(secret) starts with a \(self == .utf8 ? "UTF-8" : "UTF-16") byte order mark, which counts as part of it. "
      + "It will not match a copy that lacks the mark"
  }

  private var bytes: Bytes {
    switch self {
    case .utf8: [0xEF, 0xBB, 0xBF]
    case .utf16LittleEndian: [0xFF, 0xFE]
    case .utf16BigEndian: [0xFE, 0xFF]
    }
  }

  private func transcode(_ content: Bytes) -> Bytes {
    if self == .utf8 { return content }
    let units = stride(from: 0, to: content.count - 1, by: 2).map { index -> UInt16 in
      let unit = UInt16(content[index]) << 8 | UInt16(content[index + 1])
      return self == .utf16BigEndian ? unit : unit.byteSwapped
    }
    return String(decoding: units, as: UTF16.self).bytes
  }
}
