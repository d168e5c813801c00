import EtcdBase

/// The fields of a request to the v2 API, from its query or a form body.
///
/// Read as Go reads them: net/url, parseQuery. Of a field given twice the first one counts, and the body comes before
/// the query. Unknown fields are not stored, so that a form of any size only costs its length.
package struct V2Form: Sendable {
  package enum Field: String, Sendable, CaseIterable {
    case prevIndex, waitIndex, recursive, sorted, wait, dir, quorum, stream, prevValue, noValueOnSuccess, ttl,
      prevExist,
      refresh, value
  }

  /// The fields that were given: a handful at most.
  private var values: [(field: Field, value: String)] = []
  /// Error of the first unreadable field, in Go's words. Nil if all could be read.
  package private(set) var fault: String?

  package init() {}

  /// The first value of a field. Nil if it was not given.
  package subscript(field: Field) -> String? { values.first { $0.field == field }?.value }

  /// Adds the fields of a query or body.
  package mutating func read(_ text: Bytes) {
    var mine: String?
    for part in text.split(separator: UInt8(ascii: "&")) {
      if part.contains(UInt8(ascii: ";")) {
        mine = "invalid semicolon separator in query"
        continue
      }
      let mark = part.firstIndex(of: UInt8(ascii: "=")) ?? part.endIndex
      if let error = add(part[..<mark], part[mark...].dropFirst()) { mine = mine ?? error }
    }
    fault = fault ?? mine
  }

  /// The body could not be read at all.
  package mutating func refuse(_ reason: String) { fault = fault ?? reason }

  private mutating func add(_ name: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) -> String? {
    guard let decodedName = PercentEncoding.decoded(name, plusIsSpace: true) else {
      return Self.fault(in: name)
    }
    guard let decoded = PercentEncoding.decoded(value, plusIsSpace: true) else { return Self.fault(in: value) }
    if let field = Field(rawValue: String(utf8: decodedName)), self[field] == nil {
      values.append((field, String(utf8: decoded)))
    }
    return nil
  }

  /// As Go: net/url, EscapeError.
  private static func fault(in text: ArraySlice<UInt8>) -> String {
    var rest = text[...]
    while let percent = rest.firstIndex(of: UInt8(ascii: "%")) {
      let escape = rest[percent...].prefix(3)
      if PercentEncoding.decoded(escape) == nil {
        return "invalid URL escape \(goQuoted(String(utf8: escape)))"
      }
      rest = rest[percent...].dropFirst(3)
    }
    return "invalid URL escape"
  }
}
