import CEtcdLibyaml
import EtcdBase

/// A syntax error, worded as in the Go library, which uses libyaml's texts.
package struct YAMLFailure: Error {
  package let text: String
}

/// Parses the first document of a YAML text from libyaml's events, and reduces it to JSON's types. Numbers get their
/// spelling in JSON. Maps keep the order of the file.
struct YAMLReader {
  private var parser: UnsafeMutablePointer<yaml_parser_t>
  private var anchors: [String: JSONValue] = [:]
  /// Anchors of lists and maps that are not complete yet; empty for one without an anchor.
  private var open: [String] = []
  /// The keys and indices that lead to the value being read.
  private var path: [String] = []
  /// The line on which the last value began.
  private var line: Int = 1
  private var document: YAMLDocument = YAMLDocument()
  private static let tags = "tag:yaml.org,2002:"

  static func read(_ bytes: Bytes) throws(YAMLFailure) -> JSONValue { try readDocument(bytes).root }

  static func readDocument(_ bytes: Bytes) throws(YAMLFailure) -> YAMLDocument {
    guard bytes.count <= Limits.Input.configFileBytes else {
      throw YAMLFailure(text: "yaml: file is larger than \(Limits.Input.configFileBytes) bytes")
    }
    let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    defer { parser.deallocate() }
    guard yaml_parser_initialize(parser) == 1 else { throw YAMLFailure(text: "yaml: out of memory") }
    defer { yaml_parser_delete(parser) }
    // libyaml keeps the pointer until the parser is deleted, so the input must not move.
    let input = UnsafeMutablePointer<UInt8>.allocate(capacity: max(1, bytes.count))
    defer { input.deallocate() }
    input.initialize(from: bytes, count: bytes.count)
    yaml_parser_set_input_string(parser, input, bytes.count)
    var reader = YAMLReader(parser: parser)
    let root = try reader.next() ?? .null
    reader.document.root = root
    return reader.document
  }

  /// The next value. Nil at the end of a list, a map or the document.
  private mutating func next() throws(YAMLFailure) -> JSONValue? {
    var event = yaml_event_t()
    guard yaml_parser_parse(parser, &event) == 1 else { throw failure() }
    defer { yaml_event_delete(&event) }
    defer { line = Int(event.start_mark.line) + 1 }
    switch event.type {
    case YAML_STREAM_START_EVENT, YAML_DOCUMENT_START_EVENT: return try next()
    case YAML_SCALAR_EVENT:
      let scalar = event.data.scalar
      let text = Self.text(scalar.value, count: scalar.length)
      let isPlain = scalar.style == YAML_PLAIN_SCALAR_STYLE
      let tag = Self.text(scalar.tag)
      let value = isPlain && tag != Self.tags + "str" ? YAMLScalar.resolve(text) : .string(text)
      try check(value, text, tag)
      return named(value, Self.text(scalar.anchor))
    case YAML_ALIAS_EVENT:
      let name = Self.text(event.data.alias.anchor)
      if open.contains(name) { throw YAMLFailure(text: "yaml: anchor '\(name)' value contains itself") }
      guard let value = anchors[name] else {
        throw YAMLFailure(text: "yaml: unknown anchor '\(name)' referenced")
      }
      return value
    case YAML_SEQUENCE_START_EVENT:
      return try collection(isMap: false, Self.text(event.data.sequence_start.anchor))
    case YAML_MAPPING_START_EVENT:
      return try collection(isMap: true, Self.text(event.data.mapping_start.anchor))
    default: return nil
    }
  }

  /// Reads a list or map to its end.
  private mutating func collection(isMap: Bool, _ anchor: String) throws(YAMLFailure) -> JSONValue {
    guard open.count < Limits.Input.configFileDepth else {
      throw YAMLFailure(text: "yaml: exceeded max depth of \(Limits.Input.configFileDepth)")
    }
    open.append(anchor)
    defer { open.removeLast() }
    let value: JSONValue = isMap ? .object(try map()) : .array(try list())
    return named(value, anchor)
  }

  private mutating func list() throws(YAMLFailure) -> [JSONValue] {
    var values: [JSONValue] = []
    while let value = try next(under: String(values.count)) {
      document.lines[path + [String(values.count)]] = line
      values.append(value)
    }
    return values
  }

  private mutating func next(under name: String) throws(YAMLFailure) -> JSONValue? {
    path.append(name)
    defer { path.removeLast() }
    return try next()
  }

  private mutating func map() throws(YAMLFailure) -> [JSONValue.Member] {
    var pairs: [JSONValue.Member] = []
    // By precedence: an earlier map overrides a later one, and within one map the last of equal keys counts.
    var merged: [JSONValue.Member] = []
    while let key = try next() {
      if let name = key.string, document.lines.updateValue(line, forKey: path + [name]) != nil {
        document.repeatedKey = document.repeatedKey ?? (name, line)
      }
      guard let value = try next(under: key.string ?? "") else { break }
      switch key {
      case .string("<<"):
        for source in value.array ?? [value] {
          guard let members = source.members else {
            throw YAMLFailure(text: "yaml: map merge requires map or sequence of maps as the value")
          }
          merged += members.reversed()
          guard merged.count <= Limits.Input.configFileKeys else {
            throw YAMLFailure(text: "yaml: a map has more than \(Limits.Input.configFileKeys) keys")
          }
        }
      case .string(let name), .number(let name): pairs.append(.init(name, value))
      case .bool(let flag): pairs.append(.init(String(flag), value))
      case .null, .array, .object:
        throw YAMLFailure(text: "unsupported map key of type: \(key.typeName)")
      }
    }
    guard !merged.isEmpty else { return pairs }
    // The map's own keys override merged ones.
    var names: Set<String> = Set(pairs.map(\.name))
    return merged.filter { names.insert($0.name).inserted }.reversed() + pairs
  }

  /// A value must match its tag if the tag names a number, a boolean or null.
  private func check(_ value: JSONValue, _ text: String, _ tag: String) throws(YAMLFailure) {
    let word = tag.hasPrefix(Self.tags) ? String(tag.dropFirst(Self.tags.count)) : ""
    let isKept =
      switch (word, value) {
      case ("int", .number), ("float", .number), ("bool", .bool), ("null", .null): true
      case ("int", _), ("float", _), ("bool", _), ("null", _): false
      default: true
      }
    if !isKept { throw YAMLFailure(text: "yaml: cannot decode !!str `\(text)` as a !!\(word)") }
  }

  private mutating func named(_ value: JSONValue, _ anchor: String) -> JSONValue {
    if !anchor.isEmpty { anchors[anchor] = value }
    return value
  }

  /// Counts lines as the Go library does: from one in scanner errors, from zero in others.
  private func failure() -> YAMLFailure {
    let isScanner = parser.pointee.error == YAML_SCANNER_ERROR
    var line = Int(parser.pointee.context_mark.line)
    if line == 0 { line = Int(parser.pointee.problem_mark.line) }
    if line != 0, isScanner { line += 1 }
    let problem = parser.pointee.problem.map { String(cString: $0) } ?? "unknown problem parsing YAML content"
    return YAMLFailure(text: "yaml: " + (line == 0 ? "" : "line \(line): ") + problem)
  }

  private static func text(_ pointer: UnsafeMutablePointer<yaml_char_t>?, count: Int? = nil) -> String {
    guard let pointer else { return "" }
    guard let count else { return String(cString: pointer) }
    return String(utf8: UnsafeBufferPointer(start: pointer, count: count))
  }
}

/// Reads and writes single values.
enum YAMLScalar {
  /// Resolves the type of an unquoted word. As gopkg.in/yaml.v2: resolve.go.
  static func resolve(_ text: String) -> JSONValue {
    switch text {
    case "", "~", "null", "Null", "NULL": return .null
    case "y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON": return .bool(true)
    case "n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF": return .bool(false)
    default: break
    }
    guard let first = text.utf8.first, "+-.0123456789".utf8.contains(first) else { return .string(text) }
    let plain = text.filter { $0 != "_" }
    if let number = try? GoNumber.int64(plain) { return .number(String(number)) }
    if let number = try? GoNumber.uint64(plain) { return .number(String(number)) }
    // `Double` alone would also read hex digits.
    guard plain.utf8.allSatisfy({ "+-.0123456789eE".utf8.contains($0) }), let number = Double(plain),
      number.isFinite
    else { return .string(text) }
    return .number(jsonText(number))
  }

  /// A string as in JSON, which YAML reads too, except for the characters that it refuses or takes for a line break.
  static func quoted(_ text: String) -> String {
    String(utf8: JSONValue.string(text).serialized()).unicodeScalars.map { scalar in
      switch scalar.value {
      case 0x7f...0x9f: "\\x" + String(scalar.value, radix: 16)
      case 0xfeff, 0xfffe, 0xffff: "\\u" + String(scalar.value, radix: 16)
      default: String(scalar)
      }
    }.joined()
  }

  /// Whole numbers below 1e21 have no exponent, as in Go's JSON encoder.
  private static func jsonText(_ number: Double) -> String {
    guard number == number.rounded(), abs(number) < 1e21 else { return String(number) }
    return Int64(exactly: number).map { String($0) } ?? GoNumber.json(number)
  }
}
