import EtcdBase

/// An element of an XML document, as far as the replies of object stores need it: attributes are checked and dropped.
struct XMLElement: Equatable {
  /// Without a namespace prefix.
  var name: String
  /// The character data directly in this element, with references and CDATA sections resolved.
  var content: Bytes = []
  var children: [XMLElement] = []

  /// Throws unless the bytes are one complete, well-formed document.
  init(parsing bytes: Bytes) throws(BackupError) {
    var parser: XMLParser = XMLParser(bytes)
    self = try parser.document()
  }

  init(name: String) { self.name = name }

  var text: String { String(utf8: content) }
  /// The text without the white space around it, for numbers and other values where that has no meaning.
  var word: String {
    guard let last: Int = content.lastIndex(where: { !$0.isXMLSpace }) else { return "" }
    return String(utf8: content[...last].drop(while: \.isXMLSpace))
  }

  /// The first child with this name.
  subscript(name: String) -> XMLElement? { children.first { $0.name == name } }

  /// This element or the first one below it with this name.
  func find(_ name: String) -> XMLElement? {
    if self.name == name { return self }
    for child in children { if let found: XMLElement = child.find(name) { return found } }
    return nil
  }

  /// The text as the content of an element.
  static func escaped(_ text: String) -> String {
    text.replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
  }
}

/// Reads XML 1.0 in UTF-8, ASCII or Latin-1, in one pass. A document type declaration is refused: no object store sends one, every HTML
/// page does, and its entities could expand without bound.
private struct XMLParser {
  private var bytes: Bytes
  private var place: Int = 0

  init(_ bytes: Bytes) { self.bytes = bytes }

  mutating func document() throws(BackupError) -> XMLElement {
    _ = take("\u{FEFF}")
    // A store that keeps a slow reply alive may send blanks even before the declaration.
    skipSpace()
    if take("<?xml ") { try readDeclaration() }
    try skipMiscellany()
    if take("<!") { throw fault("a document type declaration") }
    guard take("<") else { throw fault("text instead of an element") }
    let root: XMLElement = try element(depth: 1)
    try skipMiscellany()
    guard place == bytes.count else { throw fault("more after the end of the document") }
    return root
  }

  private mutating func readDeclaration() throws(BackupError) {
    let words: [Substring] = String(utf8: try skip(through: "?>")).lowercased().split {
      $0.isWhitespace || "=\"'".contains($0)
    }
    switch words.drop(while: { $0 != "encoding" }).dropFirst().first ?? "utf-8" {
    case "utf-8", "utf8", "us-ascii": break
    case "iso-8859-1", "latin1":
      bytes = bytes[..<place] + bytes[place...].flatMap { Unicode.Scalar($0).utf8 }
    case let other: throw fault("the unsupported encoding \(goQuoted(String(other)))")
    }
  }

  /// Reads an element whose `<` has been taken.
  private mutating func element(depth: Int) throws(BackupError) -> XMLElement {
    guard depth <= Limits.Backup.xmlDepth else { throw fault("elements that are nested too deeply") }
    let tag: Range<Int> = try name()
    let local: Int = bytes[tag].lastIndex(of: UInt8(ascii: ":")).map { $0 + 1 } ?? tag.lowerBound
    var element: XMLElement = XMLElement(name: String(utf8: bytes[local..<tag.upperBound]))
    try skipAttributes()
    if take("/>") { return element }
    try expect(">")
    while true {
      try readText(into: &element.content)
      if take("</") { break }
      if take("<![CDATA[") {
        element.content += try skip(through: "]]>")
      } else if try !skipCommentOrInstruction() {
        try expect("<")
        element.children.append(try self.element(depth: depth + 1))
      }
    }
    let end: Range<Int> = try name()
    guard bytes[end] == bytes[tag] else { throw fault("an end tag that does not match <\(element.name)>") }
    skipSpace()
    try expect(">")
    return element
  }

  private mutating func skipAttributes() throws(BackupError) {
    skipSpace()
    while place < bytes.count, bytes[place] != UInt8(ascii: ">"), bytes[place] != UInt8(ascii: "/") {
      _ = try name()
      skipSpace()
      try expect("=")
      skipSpace()
      if take("'") {
        _ = try skip(through: "'")
      } else {
        try expect("\"")
        _ = try skip(through: "\"")
      }
      skipSpace()
    }
  }

  /// Reads up to the next `<`.
  private mutating func readText(into content: inout Bytes) throws(BackupError) {
    while true {
      let start: Int = place
      while place < bytes.count, !bytes[place].endsXMLText { place += 1 }
      content += bytes[start..<place]
      if take("&") {
        content += try reference().utf8
      } else if take("\r\n") || take("\r") {
        content.append(0x0A)
      } else {
        return
      }
    }
  }

  private mutating func reference() throws(BackupError) -> Unicode.Scalar {
    let name: String = String(utf8: try skip(through: ";"))
    switch name {
    case "amp": return "&"
    case "lt": return "<"
    case "gt": return ">"
    case "quot": return "\""
    case "apos": return "'"
    default:
      let isHex: Bool = name.hasPrefix("#x")
      let digits: Substring = name.dropFirst(isHex ? 2 : 1)
      guard name.hasPrefix("#"), digits.allSatisfy(\.isHexDigit),
        let code: UInt32 = UInt32(digits, radix: isHex ? 16 : 10), let scalar = Unicode.Scalar(code)
      else { throw fault("an unknown reference") }
      return scalar
    }
  }

  // MARK: Tokens

  private mutating func name() throws(BackupError) -> Range<Int> {
    let start: Int = place
    while place < bytes.count, bytes[place].isInXMLName { place += 1 }
    guard place > start else { throw fault("markup without a name") }
    return start..<place
  }

  private mutating func skipMiscellany() throws(BackupError) {
    repeat { skipSpace() } while try skipCommentOrInstruction()
  }

  private mutating func skipCommentOrInstruction() throws(BackupError) -> Bool {
    if take("<!--") {
      _ = try skip(through: "-->")
    } else if take("<?") {
      _ = try skip(through: "?>")
    } else {
      return false
    }
    return true
  }

  private mutating func skipSpace() {
    while place < bytes.count, bytes[place].isXMLSpace { place += 1 }
  }

  /// Returns the bytes before `end`.
  private mutating func skip(through end: StaticString) throws(BackupError) -> Bytes {
    let start: Int = place
    while place < bytes.count {
      if take(end) { return Bytes(bytes[start..<place - end.utf8CodeUnitCount]) }
      place += 1
    }
    throw fault("unfinished markup")
  }

  private mutating func expect(_ text: StaticString) throws(BackupError) {
    if !take(text) { throw fault("something else where \(text) is expected") }
  }

  private mutating func take(_ text: StaticString) -> Bool {
    let count: Int = text.utf8CodeUnitCount
    var matched: Int = 0
    while matched < count, place + matched < bytes.count, bytes[place + matched] == text.utf8Start[matched] {
      matched += 1
    }
    if matched == count { place += count }
    return matched == count
  }

  private func fault(_ found: String) -> BackupError {
    BackupError(place >= bytes.count ? "the XML ends early" : "the XML has \(found) at byte \(place)")
  }
}

extension UInt8 {
  fileprivate var isXMLSpace: Bool { self == 0x20 || self == 0x09 || self == 0x0A || self == 0x0D }
  fileprivate var endsXMLText: Bool { self == UInt8(ascii: "<") || self == UInt8(ascii: "&") || self == 0x0D }
  fileprivate var isInXMLName: Bool {
    isAlphanumeric || self >= 0x80 || self == UInt8(ascii: ":") || self == UInt8(ascii: "_")
      || self == UInt8(ascii: "-") || self == UInt8(ascii: ".")
  }
}
