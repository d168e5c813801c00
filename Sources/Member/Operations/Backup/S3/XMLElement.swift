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
    self = try XMLTreeBuilder.parse(bytes)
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

extension UInt8 {
  var isXMLSpace: Bool { self == 0x20 || self == 0x09 || self == 0x0A || self == 0x0D }
}
