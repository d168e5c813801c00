/// Writes JSON without spaces, with the escapes of Go's encoding/json.
package struct JSONWriter {
  /// The JSON written so far.
  package private(set) var bytes = Bytes()
  private let escapesHTML: Bool

  /// `escapesHTML`: write `<`, `>` and `&` as `\u003c`, `\u003e` and `\u0026`, as Go does by default.
  package init(escapesHTML: Bool = true) { self.escapesHTML = escapesHTML }

  package mutating func raw(_ text: StaticString) { bytes.append(contentsOf: text.raw) }
  package mutating func raw(_ text: String) { bytes.append(contentsOf: text.utf8) }
  package mutating func raw(_ more: Bytes) { bytes.append(contentsOf: more) }
  package mutating func raw(_ byte: UInt8) { bytes.append(byte) }

  package mutating func integer(_ value: Int64) { raw(String(value)) }
  package mutating func integer(_ value: UInt64) { raw(String(value)) }
  package mutating func bool(_ value: Bool) {
    value ? raw("true" as StaticString) : raw("false" as StaticString)
  }
  package mutating func null() { raw("null" as StaticString) }

  package mutating func string(_ text: String) {
    raw(0x22)
    text.withSpan { escape($0) }
    raw(0x22)
  }

  private mutating func escape(_ text: ByteSpan) {
    var start = 0
    var index = 0
    while index < text.count {
      let length = escapedLength(text, at: index)
      if length == 0 {
        index += 1
        continue
      }
      bytes.append(contentsOf: text.extracting(start..<index))
      escape(text, at: index, length: length)
      index += length
      start = index
    }
    bytes.append(contentsOf: text.extracting(start..<index))
  }

  /// The number of bytes at `index` that one escape replaces; 0 for none.
  private func escapedLength(_ text: ByteSpan, at index: Int) -> Int {
    switch text[index] {
    case 0..<0x20, 0x22, 0x5c: 1
    case 0x3c, 0x3e, 0x26: escapesHTML ? 1 : 0
    // U+2028 and U+2029 end a line in JavaScript.
    case 0xe2 where index + 2 < text.count && text[index + 1] == 0x80 && text[index + 2] & 0xfe == 0xa8: 3
    default: 0
    }
  }

  private mutating func escape(_ text: ByteSpan, at index: Int, length: Int) {
    if length == 3 {
      return text[index + 2] == 0xa8 ? raw("\\u2028" as StaticString) : raw("\\u2029" as StaticString)
    }
    switch text[index] {
    case 0x22: raw("\\\"" as StaticString)
    case 0x5c: raw("\\\\" as StaticString)
    case 0x0a: raw("\\n" as StaticString)
    case 0x0d: raw("\\r" as StaticString)
    case 0x09: raw("\\t" as StaticString)
    case let byte:
      raw("\\u00" as StaticString)
      raw(hex(CollectionOfOne(byte)))
    }
  }

  package mutating func value(_ value: JSONValue) {
    switch value {
    case .null: null()
    case .bool(let flag): bool(flag)
    case .number(let text): raw(text)
    case .string(let text): string(text)
    case .array(let values): array(values) { $1.value($0) }
    case .object(let members):
      raw(0x7b)
      for (position, member) in members.enumerated() {
        if position > 0 { raw(0x2c) }
        string(member.name)
        raw(0x3a)
        self.value(member.value)
      }
      raw(0x7d)
    }
  }
}

extension JSONWriter {
  /// Starts a member of an object. The first one opens the object.
  package mutating func member(_ name: StaticString, _ isFirst: inout Bool) {
    raw(isFirst ? "{\"" : ",\"")
    raw(name)
    raw("\":")
    isFirst = false
  }

  package mutating func endObject(_ isEmpty: Bool) { raw(isEmpty ? "{}" : "}") }

  package mutating func array<Element>(_ elements: [Element], _ write: (Element, inout JSONWriter) -> Void) {
    raw(0x5b)
    for (place, element) in elements.enumerated() {
      if place > 0 { raw(0x2c) }
      write(element, &self)
    }
    raw(0x5d)
  }
}
