import EtcdBase

/// A value that JSON can hold.
package protocol JSONConvertible {
  /// Nil if `json` has another type.
  static func decoded(_ json: JSONValue) -> Self?
  var json: JSONValue { get }
}

extension JSONConvertible {
  package init?(json: JSONValue) {
    guard let value = Self.decoded(json) else { return nil }
    self = value
  }
}

/// A struct whose JSON form follows from one table of its fields.
package protocol JSONRecord: JSONConvertible {
  /// Every property has a value that means "unknown".
  init()
  static var fields: [JSONField<Self>] { get }
}

/// One property and its name in JSON.
package struct JSONField<Record> {
  let name: String
  let read: (JSONValue, inout Record) -> Void
  /// Nil: left out.
  let write: (Record) -> JSONValue?

  package init<Value: JSONConvertible>(_ name: String, _ path: WritableKeyPath<Record, Value>) {
    self.name = name
    // A value of another type is ignored, as an unknown field is: members of other versions may send either.
    read = { json, record in if let value = Value(json: json) { record[keyPath: path] = value } }
    write = { $0[keyPath: path].json }
  }

  package init<Value: JSONConvertible>(_ name: String, _ path: WritableKeyPath<Record, Value?>) {
    self.name = name
    read = { json, record in record[keyPath: path] = Value(json: json) }
    write = { $0[keyPath: path]?.json }
  }

  /// A field of a nested record that appears at the top level of the JSON.
  package init<Part>(_ field: JSONField<Part>, in path: WritableKeyPath<Record, Part>) {
    name = field.name
    read = { json, record in field.read(json, &record[keyPath: path]) }
    write = { field.write($0[keyPath: path]) }
  }
}

extension JSONRecord {
  package static func decoded(_ json: JSONValue) -> Self? {
    guard json.members != nil else { return nil }
    var record: Self = Self()
    for field in fields { if let value = json[field.name] { field.read(value, &record) } }
    return record
  }

  package var json: JSONValue {
    .object(Self.fields.compactMap { field in field.write(self).map { JSONValue.Member(field.name, $0) } })
  }
}

extension String: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> String? { json.string }
  package var json: JSONValue { .string(self) }
}

/// The text of an enum's case.
extension JSONConvertible where Self: RawRepresentable<String> {
  package static func decoded(_ json: JSONValue) -> Self? { json.string.flatMap { Self(rawValue: $0) } }
  package var json: JSONValue { .string(rawValue) }
}

extension Bool: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> Bool? { json.bool }
  package var json: JSONValue { .bool(self) }
}

extension Int64: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> Int64? { json.int64 }
  package var json: JSONValue { .integer(self) }
}

extension UInt64: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> UInt64? { json.uint64 }
  package var json: JSONValue { .integer(self) }
}

/// In hex, as etcd prints IDs: JavaScript would round the number.
extension MemberID: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> MemberID? { json.string.flatMap { MemberID(hex: $0) } }
  package var json: JSONValue { .string(hex) }
}

/// In seconds.
extension TimeSpan: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> TimeSpan? {
    guard let seconds = json.double else { return nil }
    let nanoseconds = (seconds * 1e9).rounded()
    // A value beyond 292 years, or none at all, is not a time.
    return abs(nanoseconds) < 9e18 ? TimeSpan(nanoseconds: Int64(nanoseconds)) : nil
  }
  package var json: JSONValue { .number("\(seconds)") }
}

extension Array: JSONConvertible where Element: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> Self? { json.array?.compactMap { Element(json: $0) } }
  package var json: JSONValue { .array(map(\.json)) }
}

extension Dictionary: JSONConvertible where Key == String, Value: JSONConvertible {
  package static func decoded(_ json: JSONValue) -> Self? {
    let pairs: [(String, Value)]? = json.members?.compactMap { member in
      Value(json: member.value).map { (member.name, $0) }
    }
    return pairs.map { Dictionary($0) { $1 } }
  }
  package var json: JSONValue {
    .object(sorted { $0.key < $1.key }.map { JSONValue.Member($0.key, $0.value.json) })
  }
}
