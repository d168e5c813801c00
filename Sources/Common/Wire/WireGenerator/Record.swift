import EtcdBase

/// A message from protoc, read by field numbers: wiregen cannot use the code that it generates. The numbers are those of
/// google/protobuf/compiler/plugin.proto and google/protobuf/descriptor.proto.
struct Record {
  private var numbers: [UInt64: [Int]] = [:]
  private var contents: [UInt64: [Bytes]] = [:]

  init(_ bytes: Bytes) {
    bytes.withSpan { buffer in
      var reader = ByteReader(buffer)
      while !reader.isAtEnd {
        guard let tag = reader.varint(), let value = reader.varint() else {
          broken("protoc sent half a message")
        }
        switch tag & 7 {
        case 0: numbers[tag >> 3, default: []].append(Int(truncatingIfNeeded: value))
        case 2:
          guard let content = reader.bytes(Int(value)) else { broken("protoc sent half a field") }
          contents[tag >> 3, default: []].append(content)
        default: broken("protoc sent a field of an unexpected type")
        }
      }
    }
  }

  func has(_ field: UInt64) -> Bool { numbers[field] != nil || contents[field] != nil }
  func number(_ field: UInt64) -> Int { numbers[field]?.last ?? 0 }
  func flag(_ field: UInt64) -> Bool { number(field) != 0 }
  func text(_ field: UInt64) -> String { String(utf8: contents[field]?.last ?? []) }
  func records(_ field: UInt64) -> [Record] { (contents[field] ?? []).map(Record.init) }

  /// A packed list of numbers.
  func packed(_ field: UInt64) -> [Int] {
    var values: [Int] = []
    for content in contents[field] ?? [] {
      content.withSpan { buffer in
        var reader = ByteReader(buffer)
        while let value = reader.varint() { values.append(Int(truncatingIfNeeded: value)) }
      }
    }
    return values
  }
}
