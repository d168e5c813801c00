import CEtcdExpat
import EtcdBase

/// Builds an `XMLElement` from expat's events.
///
/// A document type declaration is refused: no object store sends one, every HTML page does, and its entities could expand without bound.
final class XMLTreeBuilder {
  private let parser: XML_Parser
  /// The elements whose end tags are still to come, outermost first.
  private var unclosed: [XMLElement] = []
  private var root: XMLElement?
  /// What a handler has found when it stopped the parser.
  private var refusal: String?

  static func parse(_ bytes: Bytes) throws(BackupError) -> XMLElement {
    guard bytes.count <= Limits.Backup.replyBytes else { throw BackupError("the XML is too long") }
    // A store that keeps a slow reply alive may send blanks even before the declaration.
    let document = bytes.trimmingPrefix("\u{FEFF}".utf8).drop(while: \.isXMLSpace)
    guard let parser = encodingOverride(for: document).map({ XML_ParserCreate($0) }) ?? XML_ParserCreate(nil)
    else {
      throw BackupError("there is no memory for an XML parser")
    }
    defer { XML_ParserFree(parser) }
    return try XMLTreeBuilder(parser).read(document)
  }

  /// The standard name of a declared encoding whose alias expat does not accept.
  private static func encodingOverride(for document: ArraySlice<UInt8>) -> String? {
    guard document.starts(with: "<?xml ".utf8) else { return nil }
    let declaration = String(utf8: document.prefix { $0 != UInt8(ascii: ">") }).lowercased()
    return declaration.contains("utf8") ? "UTF-8" : declaration.contains("latin1") ? "ISO-8859-1" : nil
  }

  private init(_ parser: XML_Parser) {
    self.parser = parser
    XML_SetUserData(parser, Unmanaged.passUnretained(self).toOpaque())
    XML_SetStartElementHandler(parser) { data, name, _ in
      builder(data)?.begin(name.map { String(cString: $0) } ?? "")
    }
    XML_SetEndElementHandler(parser) { data, _ in builder(data)?.end() }
    XML_SetCharacterDataHandler(parser) { data, text, count in
      builder(data)?.add(UnsafeRawBufferPointer(start: text, count: Int(count)))
    }
    XML_SetStartDoctypeDeclHandler(parser) { data, _, _, _, _ in
      builder(data)?.refuse("a document type declaration")
    }
  }

  private func read(_ document: ArraySlice<UInt8>) throws(BackupError) -> XMLElement {
    let status = document.withUnsafeBytes {
      XML_Parse(parser, $0.baseAddress?.assumingMemoryBound(to: CChar.self), Int32($0.count), 1)
    }
    if status == XML_STATUS_OK, let root { return root }
    let code = XML_GetErrorCode(parser)
    if code == XML_ERROR_NO_ELEMENTS || code == XML_ERROR_UNCLOSED_TOKEN {
      throw BackupError("the XML ends early")
    }
    let found = refusal ?? "an error (\(XML_ErrorString(code).map { String(cString: $0) } ?? "unknown"))"
    throw BackupError("the XML has \(found) at byte \(document.startIndex + XML_GetCurrentByteIndex(parser))")
  }

  private func begin(_ tag: String) {
    unclosed.append(XMLElement(name: String(tag.split(separator: ":").last ?? "")))
    if unclosed.count > Limits.Backup.xmlDepth { refuse("elements that are nested too deeply") }
  }

  private func add(_ text: UnsafeRawBufferPointer) {
    if let last = unclosed.indices.last { unclosed[last].content += text }
  }

  private func end() {
    guard let element = unclosed.popLast() else { return }
    if let parent = unclosed.indices.last { unclosed[parent].children.append(element) } else { root = element }
  }

  private func refuse(_ found: String) {
    refusal = found
    XML_StopParser(parser, 0)
  }
}

private func builder(_ userData: UnsafeMutableRawPointer?) -> XMLTreeBuilder? {
  userData.map { Unmanaged.fromOpaque($0).takeUnretainedValue() }
}
