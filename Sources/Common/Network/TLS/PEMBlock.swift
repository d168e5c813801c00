import EtcdBase

/// A block of a PEM file. As Go: encoding/pem. Ignores text between blocks, and malformed blocks.
struct PEMBlock {
  /// `CERTIFICATE`, `RSA PRIVATE KEY`...
  var label: String
  var bytes: Bytes
  /// The block is marked as encrypted. Go does not check this.
  var isEncrypted: Bool

  static func all(in file: Bytes) -> [PEMBlock] { PEMFile(file).blocks }
}

/// The blocks of a PEM file, and whether any had to be skipped.
struct PEMFile {
  private(set) var blocks: [PEMBlock] = []
  /// The file ends inside a block, as it does while it is being written.
  private(set) var isTruncated: Bool = false
  /// A block lacks its first or last line, or its content is not Base64.
  private(set) var hasMalformedBlock: Bool = false

  init(_ content: Bytes) {
    let file = ByteOrderMark.decode(content)
    var label: String?
    var isEncrypted = false
    var isInHeaders = false
    var text = ""
    var endsInMarker = false
    for line in file.split(whereSeparator: { $0 == UInt8(ascii: "\n") }) {
      let line = String(utf8: line).trimmed
      endsInMarker = !line.isEmpty && ("-----BEGIN".hasPrefix(line) || line.hasPrefix("-----BEGIN"))
      if let begun = line.between("-----BEGIN ", "-----") {
        if label != nil { hasMalformedBlock = true }
        (label, isEncrypted, isInHeaders, text) = (begun, false, true, "")
      } else if let current = label, line.between("-----END ", "-----") == current {
        add(current, text, isEncrypted: isEncrypted || current == "ENCRYPTED PRIVATE KEY")
        label = nil
      } else if label == nil {
        if line.hasPrefix("-----END ") { hasMalformedBlock = true }
      } else if isInHeaders, line.contains(":") {
        isEncrypted = isEncrypted || line.hasPrefix("Proc-Type:") && line.contains("ENCRYPTED")
      } else {
        isInHeaders = false
        text += line.filter { $0 != " " && $0 != "\t" }
      }
    }
    // A complete line of dashes may be a separator.
    isTruncated = label != nil || endsInMarker && file.last != UInt8(ascii: "\n")
  }

  private mutating func add(_ label: String, _ base64: String, isEncrypted: Bool) {
    guard let bytes = try? Base64.decode(base64) else {
      hasMalformedBlock = true
      return
    }
    blocks.append(PEMBlock(label: label, bytes: bytes, isEncrypted: isEncrypted))
  }
}

extension TLSError {
  static func truncated(file: String) -> TLSError {
    TLSError("the file ends inside a PEM block", file: file, explanation: "it may be only partly written")
  }
}

extension String {
  /// The string without trailing white space, including carriage returns.
  fileprivate var trimmed: String {
    var end = self[...]
    while end.last?.isWhitespace == true { end.removeLast() }
    return String(end)
  }

  fileprivate func between(_ start: String, _ end: String) -> String? {
    guard hasPrefix(start), hasSuffix(end), utf8.count >= start.utf8.count + end.utf8.count else { return nil }
    return String(dropFirst(start.count).dropLast(end.count))
  }
}
