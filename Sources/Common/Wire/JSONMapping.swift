import EtcdBase

/// Encodes a JSON value as a message, by the rules of etcd 3.4's gateway and of proto3's JSON mapping, which later releases follow.
///
/// Names may be `snake_case` or `lowerCamel`, integers may be strings and may have a fraction or an exponent, enums may be numbers, and
/// Base64 may be URL-safe or unpadded. The last of several equal members counts, unknown members are ignored, and `null` sets nothing.
///
/// An unknown enum name is refused, as in 3.4. Later releases use the default value instead, so a typo changes what a transaction compares.
struct JSONMapping {
  /// The encoded message from its last byte to its first. So the length of a nested message is known when it is written, and deep
  /// nesting copies nothing twice.
  private var reversed = Bytes()
  private var refusesUnknownMembers: Bool = false

  /// Encodes the first JSON value in `bytes`. As in etcd 3.4's gateway, an empty body gives an empty message, and anything after
  /// the first value is ignored.
  static func encode(
    _ bytes: ByteSpan, as type: MessageDescriptor, refusesUnknownMembers: Bool = false
  ) throws(JSONMappingError) -> Bytes {
    let value: JSONValue?
    do throws(JSONError) {
      var parser = JSONParser(bytes)
      value = try parser.next()
    } catch {
      // Go's decoder has another error text for the end of a stream than for the end of a string.
      throw JSONMappingError(error.text == JSONError.truncatedText ? JSONSplitter.endText : error.text)
    }
    var mapping = JSONMapping()
    mapping.refusesUnknownMembers = refusesUnknownMembers
    try mapping.message(value ?? .null, type)
    mapping.reversed.reverse()
    return mapping.reversed
  }

  private mutating func message(_ value: JSONValue, _ type: MessageDescriptor) throws(JSONMappingError) {
    switch value {
    case .null: return
    case .object(let members):
      if refusesUnknownMembers { try Self.requireKnown(members, in: type) }
      for field in type.fields.reversed() {
        if let value = Self.value(of: field, in: members) { try self.field(field, value) }
      }
    default: throw mismatch(value, "map[string]json.RawMessage")
    }
  }

  private static func requireKnown(_ members: [JSONValue.Member], in type: MessageDescriptor)
    throws(JSONMappingError)
  {
    for member in members
    where !type.fields.contains(where: { isSame(member.name, $0.name) || isSame(member.name, $0.camelName) }) {
      let known: String = type.fields.map { "\($0.name)" }.joined(separator: ", ")
      throw JSONMappingError("unknown field \(goQuoted(member.name)); the fields here are \(known)")
    }
  }

  /// The value of a field by either of its names. Prefers the camel-case name, then the last member.
  private static func value(of field: FieldDescriptor, in members: [JSONValue.Member]) -> JSONValue? {
    let member =
      members.last { isSame($0.name, field.camelName) } ?? members.last { isSame($0.name, field.name) }
    return member?.value
  }

  private static func isSame(_ text: String, _ name: StaticString) -> Bool {
    text.utf8.count == name.utf8CodeUnitCount && text.withSpan { $0.equals(name) }
  }

  private mutating func field(_ field: FieldDescriptor, _ value: JSONValue) throws(JSONMappingError) {
    if field.rule == .repeated { return try list(field, value) }
    let isMessage = if case .message = field.kind { true } else { false }
    // Also in a oneof, where a zero would replace the alternative that is set.
    if value.isNull { return }
    let end = reversed.count
    try element(field.kind, value)
    // Zeros and empty values are left out: those are the only ones that take a single 0. A oneof and a message are always written.
    if field.rule == .single, !isMessage, reversed.count == end + 1, reversed[end] == 0 {
      reversed.removeLast()
    } else {
      varint(UInt64(field.tag))
    }
  }

  private mutating func list(_ field: FieldDescriptor, _ value: JSONValue) throws(JSONMappingError) {
    if value.isNull { return }
    guard case .array(let values) = value else { throw mismatch(value, "[]json.RawMessage") }
    let end = reversed.count
    for value in values.reversed() {
      // Go accepts null here and fails later. We refuse it at once.
      if value.isNull { throw JSONMappingError("null is no element of \(field.name)") }
      try element(field.kind, value)
      if !field.isPacked { varint(UInt64(field.tag)) }
    }
    guard field.isPacked, !values.isEmpty else { return }
    varint(UInt64(reversed.count - end))
    varint(UInt64(field.tag))
  }

  /// Writes a value without its tag.
  private mutating func element(_ kind: FieldDescriptor.Kind, _ value: JSONValue) throws(JSONMappingError) {
    switch kind {
    case .int64: varint(UInt64(bitPattern: try integer(value, Int64.self)))
    case .uint64: varint(try integer(value, UInt64.self))
    case .uint32: varint(UInt64(try integer(value, UInt32.self)))
    case .bool: varint(try flag(value) ? 1 : 0)
    case .string: delimited(Bytes(try text(value).utf8))
    case .bytes: delimited(try bytes(value))
    case .enumeration(let type): varint(UInt64(bitPattern: Int64(try enumeration(value, type))))
    case .message(let type):
      let end = reversed.count
      try message(value, type.descriptor)
      varint(UInt64(reversed.count - end))
    }
  }

  // MARK: Writing backwards

  private mutating func delimited(_ content: Bytes) {
    reversed.append(contentsOf: content.reversed())
    varint(UInt64(content.count))
  }

  private mutating func varint(_ value: UInt64) {
    let last = WireSize.varint(value) - 1
    for position in (0...last).reversed() {
      let group = UInt8(truncatingIfNeeded: value >> UInt64(7 * position)) & 0x7f
      reversed.append(position == last ? group : group | 0x80)
    }
  }
}

// These convert single values as Go's encoding/json does.

private func mismatch(_ value: JSONValue, _ type: String, literal: Bool = false) -> JSONMappingError {
  let kind: String = if literal, case .number(let text) = value { "number " + text } else { value.typeName }
  return JSONMappingError("json: cannot unmarshal \(kind) into Go value of type \(type)")
}

/// Converts a number, or a string that holds one.
private func integer<T: FixedWidthInteger>(_ value: JSONValue, _ type: T.Type) throws(JSONMappingError) -> T {
  var value = value
  if case .string(let text) = value {
    do throws(JSONError) { value = try JSONValue(parsing: text) } catch { throw JSONMappingError(error.text) }
  }
  return try number(value, type)
}

/// Converts a number, but no string.
private func number<T: FixedWidthInteger>(_ value: JSONValue, _ type: T.Type) throws(JSONMappingError) -> T {
  if value.isNull { return 0 }
  guard let number = value.wholeNumber(type) else {
    throw mismatch(value, "\(type)".lowercased(), literal: true)
  }
  return number
}

private func flag(_ value: JSONValue) throws(JSONMappingError) -> Bool {
  guard let flag = value.bool else { throw mismatch(value, "bool") }
  return flag
}

private func text(_ value: JSONValue) throws(JSONMappingError) -> String {
  guard let text = value.string else { throw mismatch(value, "string") }
  return text
}

private func bytes(_ value: JSONValue) throws(JSONMappingError) -> Bytes {
  switch value {
  case .string(let text):
    do throws(Base64.Malformed) { return try Base64.decodeAnyForm(text) } catch {
      throw JSONMappingError(error.description)
    }
  case .array(let numbers):
    return try numbers.map { value throws(JSONMappingError) in try number(value, UInt8.self) }
  default: throw mismatch(value, "[]uint8")
  }
}

private func enumeration(_ value: JSONValue, _ type: any JSONEnum.Type) throws(JSONMappingError) -> Int32 {
  switch value {
  case .string(let name):
    guard let found = type.jsonNames.first(where: { $0.name == name }) else {
      throw JSONMappingError("unknown value \"\(name)\" for enum \(type.jsonName)")
    }
    return found.number
  default:
    guard let number = value.wholeNumber(Int32.self) else {
      throw mismatch(value, type.jsonName, literal: true)
    }
    return number
  }
}
