import EtcdBase

/// Why a change of the v2 API's users and roles is refused: an HTTP status and a text. As etcd 3.4:
/// api/v2auth/auth.go, authErr.
package struct V2AuthRefusal: Error, Sendable, Equatable {
  package var status: Int
  package var message: String
  package init(_ status: Int, _ message: String) {
    self.status = status
    self.message = "auth: " + message
  }
}

/// The JSON of a user, role or flag cannot be read.
package struct V2AuthUnreadable: Error, Sendable, Equatable {}

/// Fields of a record, read as Go's encoding/json does: names match in any case, the last one counts, null means
/// missing.
struct V2AuthFields {
  private let members: [JSONValue.Member]

  /// Go reads null as a record without fields.
  init(_ json: JSONValue) throws(V2AuthUnreadable) {
    guard let members: [JSONValue.Member] = json.isNull ? [] : json.members else { throw V2AuthUnreadable() }
    self.members = members
  }

  subscript(name: String) -> JSONValue? {
    let found = members.last { $0.name.utf8.elementsEqual(name.utf8) || $0.name.lowercased() == name }
    return found.flatMap { $0.value.isNull ? nil : $0.value }
  }

  func text(_ name: String) throws(V2AuthUnreadable) -> String {
    guard let value = self[name] else { return "" }
    guard let text = value.string else { throw V2AuthUnreadable() }
    return text
  }

  /// Nil if there is no list. Go distinguishes that from an empty one.
  func texts(_ name: String) throws(V2AuthUnreadable) -> [String]? {
    guard let value = self[name] else { return nil }
    guard let values = value.array else { throw V2AuthUnreadable() }
    return try values.map { value throws(V2AuthUnreadable) in
      guard let text = value.isNull ? "" : value.string else { throw V2AuthUnreadable() }
      return text
    }
  }
}
