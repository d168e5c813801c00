import EtcdBase

/// Prints encoded messages as JSON, without decoding them to structs. So a stored record reaches a client of the gateway with a
/// single copy.
///
/// Only for messages as etcd encodes them: fields in ascending order, elements of a list together, zeros left out. After an error,
/// discard the output.
package struct JSONPrinter {
  package enum Style: Sendable {
    /// As etcd 3.4's gateway: 64-bit numbers as strings, enums by name, a oneof's field in place.
    case gateway
    /// As `etcdctl -w json`, which uses Go's encoding/json on the generated structs: numbers and enums as numbers, a oneof as an
    /// object.
    case go
  }

  private let style: Style

  package init(_ style: Style = .gateway) { self.style = style }

  /// Appends the message as one JSON object without spaces.
  package func append(
    _ encoded: ByteSpan, as type: MessageDescriptor, to output: inout ByteWriter
  ) throws(DecodeError) {
    var reader = WireReader(encoded)
    try object(type, &reader, to: &output)
  }

  func object(
    _ type: MessageDescriptor, _ reader: inout WireReader, to output: inout ByteWriter
  ) throws(DecodeError) {
    output.append(0x7b)
    var hasOneof = false
    while let field = try type.nextField(&reader) {
      if field.rule == .oneof { hasOneof = true }
      try member(field, of: type, &reader, to: &output)
    }
    // Go's style has a oneof without a value too.
    if style == .go, !hasOneof, let oneof = type.oneof {
      output.key(oneof)
      output.append("null" as StaticString)
    }
    output.append(0x7d)
  }

  /// Appends the name and the value of a field whose tag has been read.
  func member(
    _ field: FieldDescriptor, of type: MessageDescriptor, _ reader: inout WireReader,
    to output: inout ByteWriter
  ) throws(DecodeError) {
    guard field.rule == .oneof, style == .go, let oneof = type.oneof else {
      output.key(field.name)
      guard field.rule == .repeated else { return try value(field.kind, &reader, to: &output) }
      return try list(field, &reader, to: &output)
    }
    output.key(oneof)
    output.append(0x7b)
    // `etcdctl txn` of 3.4 names a response as `ResponsePut`, later ones as `response_put`. Nested transactions would double again and again.
    if oneof.description == "Response", field.name.description != "response_txn" {
      var again: WireReader = reader
      output.key(field.name)
      try value(field.kind, &again, to: &output)
      output.append(0x2c)
    }
    output.key(goName: field.camelName)
    try value(field.kind, &reader, to: &output)
    output.append(0x7d)
  }

  private func list(
    _ field: FieldDescriptor, _ reader: inout WireReader, to output: inout ByteWriter
  ) throws(DecodeError) {
    output.append(0x5b)
    if field.isPacked {
      var numbers = WireReader(try reader.raw())
      while numbers.remaining > 0 {
        try value(field.kind, &numbers, to: &output)
        if numbers.remaining > 0 { output.append(0x2c) }
      }
    } else {
      while true {
        try value(field.kind, &reader, to: &output)
        var ahead = reader
        guard try ahead.tag() == field.tag else { break }
        reader = ahead
        output.append(0x2c)
      }
    }
    output.append(0x5d)
  }

  func value(
    _ kind: FieldDescriptor.Kind, _ reader: inout WireReader, to output: inout ByteWriter
  ) throws(DecodeError) {
    switch kind {
    case .int64:
      let number = try reader.int64()
      quoteLongNumber(to: &output) { $0.append(decimal: number) }
    case .uint64:
      let number = try reader.varint()
      quoteLongNumber(to: &output) { $0.append(decimal: number) }
    case .uint32: output.append(decimal: UInt64(try reader.uint32()))
    case .bool: output.append(try reader.bool() ? "true" : "false" as StaticString)
    case .string:
      var writer = JSONWriter()
      writer.string(String(utf8: try reader.raw()))
      output.append(writer.bytes)
    case .bytes:
      let content = try reader.raw()
      output.append(0x22)
      output.append(count: Base64.encodedCount(content.count)) { Base64.encode(content, to: &$0) }
      output.append(0x22)
    case .message(let type):
      var inner = try reader.inner()
      try object(type.descriptor, &inner, to: &output)
    case .enumeration(let type):
      let number = try reader.int32()
      guard style == .gateway, let name = type.jsonNames.first(where: { $0.number == number })?.name else {
        return output.append(decimal: Int64(number))
      }
      output.append(0x22)
      output.append(name)
      output.append(0x22)
    }
  }

  private func quoteLongNumber(to output: inout ByteWriter, _ number: (inout ByteWriter) -> Void) {
    if style == .gateway { output.append(0x22) }
    number(&output)
    if style == .gateway { output.append(0x22) }
  }
}

extension ByteWriter {
  /// Appends a member's name, after a comma unless it is the first of its object.
  mutating func key(_ name: StaticString) {
    if last != 0x7b { append(0x2c) }
    append(0x22)
    append(name)
    append("\":" as StaticString)
  }

  /// Appends the name of a field of Go's generated code: `ResponsePut` for `responsePut`.
  fileprivate mutating func key(goName camelName: StaticString) {
    append(0x22)
    append(camelName.raw[0] & ~0x20)
    append(camelName.raw.extracting(droppingFirst: 1))
    append("\":" as StaticString)
  }
}
