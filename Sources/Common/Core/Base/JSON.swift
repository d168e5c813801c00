/// A JSON value. Numbers keep their text, so that 64-bit IDs stay exact. Members keep their order.
package enum JSONValue: Hashable, Sendable {
  case null
  case bool(Bool)
  case number(String)
  case string(String)
  case array([JSONValue])
  case object([Member])

  package struct Member: Hashable, Sendable {
    package var name: String
    package var value: JSONValue
    package init(_ name: String, _ value: JSONValue) {
      self.name = name
      self.value = value
    }
  }
}

/// The reason why bytes are not valid JSON; `text` is the error of Go's encoding/json.
package struct JSONError: Error, Hashable, Sendable, CustomStringConvertible {
  package var text: String
  /// The position where parsing failed.
  package var offset: Int
  package var description: String { text }
  /// Go's error if the bytes end inside a value.
  package static let truncatedText = "unexpected end of JSON input"
}

extension JSONValue {
  /// Parses a single value. Throws if anything but white space follows.
  package init(parsing bytes: Bytes) throws(JSONError) {
    self = try bytes.withSpan { buffer throws(JSONError) in
      var parser = JSONParser(buffer)
      guard let value = try parser.next() else {
        throw JSONError(text: JSONError.truncatedText, offset: buffer.count)
      }
      try parser.expectEnd()
      return value
    }
  }

  package init(parsing text: String) throws(JSONError) { try self.init(parsing: Bytes(text.utf8)) }

  /// An object with these members, in their order. Leaves out those that are nil.
  package init(_ members: KeyValuePairs<String, JSONValue?>) {
    self = .object(members.compactMap { name, value in value.map { Member(name, $0) } })
  }

  /// An array of strings. Nil becomes null, as Go's nil slice does.
  package init(strings: [String]?) { self = strings.map { .array($0.map { .string($0) }) } ?? .null }

  package static func integer(_ value: some BinaryInteger) -> JSONValue { .number(String(value)) }

  // MARK: Reading

  /// The value of the last member with this name, as in Go; nil without one, or if this is not an object.
  package subscript(name: String) -> JSONValue? {
    guard case .object(let members) = self else { return nil }
    return members.last { $0.name == name }?.value
  }

  /// The name of the value's type in the errors of Go's encoding/json.
  package var typeName: String {
    switch self {
    case .null: "null"
    case .bool: "bool"
    case .number: "number"
    case .string: "string"
    case .array: "array"
    case .object: "object"
    }
  }

  package var isNull: Bool { self == .null }
  package var bool: Bool? { if case .bool(let value) = self { value } else { nil } }
  package var string: String? { if case .string(let value) = self { value } else { nil } }
  package var array: [JSONValue]? { if case .array(let values) = self { values } else { nil } }
  package var members: [Member]? { if case .object(let members) = self { members } else { nil } }
  /// The number as an integer; nil if it has a fraction or an exponent, or does not fit the type.
  package func integer<T: FixedWidthInteger>(_ type: T.Type = T.self) -> T? {
    if case .number(let text) = self { T(text) } else { nil }
  }
  package var int64: Int64? { integer() }
  package var uint64: UInt64? { integer() }
  package var double: Double? { if case .number(let text) = self { Double(text) } else { nil } }
  /// The elements of an array of strings; nil if any element is not a string.
  package var strings: [String]? {
    guard let values = array else { return nil }
    let texts = values.compactMap(\.string)
    return texts.count == values.count ? texts : nil
  }

  // MARK: Writing

  /// The value as JSON without spaces. `escapesHTML`: escape `<`, `>` and `&`, as Go's encoding/json does by default.
  package func serialized(escapesHTML: Bool = true) -> Bytes {
    var writer = JSONWriter(escapesHTML: escapesHTML)
    writer.value(self)
    return writer.bytes
  }
}
