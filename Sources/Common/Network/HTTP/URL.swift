import EtcdBase

/// A parsed request target: a decoded path and its query.
package struct RequestTarget: Sendable {
  /// The path with its escapes decoded.
  package var path: Bytes
  /// The part after `?`, as it was sent; empty without one.
  package var rawQuery: Bytes

  /// Nil if the path has a malformed escape. Go's server replies 400 to that.
  package init?(_ target: Bytes) {
    let mark = target.firstIndex(of: 0x3F)
    guard let decoded = PercentEncoding.decoded(target[..<(mark ?? target.count)]) else { return nil }
    path = decoded
    rawQuery = mark.map { Bytes(target[($0 + 1)...]) } ?? []
  }

  package var text: String { String(utf8: path) }
}

/// The fields of a query or a form body. As Go: net/url, ParseQuery.
package struct Query: Sendable {
  /// Fields in order; names may repeat. A field with a malformed escape or a semicolon is left out.
  package private(set) var fields: [(name: String, value: String)] = []

  package init(_ text: Bytes) {
    for field in text.split(separator: 0x26) {
      let parts = field.split(separator: 0x3D, maxSplits: 1, omittingEmptySubsequences: false)
      guard !field.contains(0x3B), let name = parts.first,
        let decodedName = PercentEncoding.decoded(name, plusIsSpace: true),
        let value = PercentEncoding.decoded(parts.count > 1 ? parts[1] : [], plusIsSpace: true)
      else { continue }
      fields.append((String(utf8: decodedName), String(utf8: value)))
    }
  }

  /// The first value of this name; nil when there is none.
  package subscript(name: String) -> String? { fields.first { $0.name == name }?.value }
  package func values(_ name: String) -> [String] { fields.filter { $0.name == name }.map(\.value) }
  package func contains(_ name: String) -> Bool { self[name] != nil }
}
