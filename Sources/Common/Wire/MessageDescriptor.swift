/// What JSON needs to know of a message: the names and types of its fields. wiregen writes one for each message with a JSON form.
package struct MessageDescriptor: Sendable {
  /// The message's oneof as Go names it. No message of etcd has two.
  let oneof: StaticString?
  /// In ascending order of their numbers.
  let fields: [FieldDescriptor]

  init(oneof: StaticString? = nil, _ fields: [FieldDescriptor]) {
    self.oneof = oneof
    self.fields = fields
  }

  /// Reads the tag of the next known field, and skips unknown fields. Nil at the end of the message.
  func nextField(_ reader: inout WireReader) throws(DecodeError) -> FieldDescriptor? {
    while true {
      let tag = try reader.tag()
      if tag == 0 { return nil }
      for index in fields.indices where fields[index].tag == tag { return fields[index] }
      try reader.skip(tag)
    }
  }
}

struct FieldDescriptor: Sendable {
  enum Kind: Sendable {
    case int64, uint64, uint32, bool, string, bytes
    case message(any JSONMessage.Type)
    case enumeration(any JSONEnum.Type)

    var isNumber: Bool {
      switch self {
      case .int64, .uint64, .uint32, .bool, .enumeration: true
      case .string, .bytes, .message: false
      }
    }
  }
  enum Rule: Sendable {
    case single, repeated
    /// One of several fields of which at most one is set. It is written even if its value is zero.
    case oneof
  }

  /// The tag that is written before the field: its number times eight plus the wire type.
  let tag: UInt32
  /// The name in the schema: `prev_kv`.
  let name: StaticString
  /// The other name that protobuf accepts in JSON: `prevKv`.
  let camelName: StaticString
  let kind: Kind
  let rule: Rule
  /// The field is a list of numbers: a length, then the numbers without tags.
  var isPacked: Bool { rule == .repeated && kind.isNumber }

  init(_ number: UInt32, _ name: StaticString, _ camelName: StaticString, _ kind: Kind, _ rule: Rule = .single)
  {
    tag = number << 3 | (kind.isNumber && rule != .repeated ? 0 : 2)
    self.name = name
    self.camelName = camelName
    self.kind = kind
    self.rule = rule
  }
}
