import EtcdBase

/// A value in a YAML document. Its accessors check the type, and their errors name the line.
package struct YAMLNode {
  package let value: JSONValue
  /// The keys and indices that lead to the value.
  private let path: [String]
  private let document: YAMLDocument

  /// See `YAMLDocument.read(strictly:)`.
  package static func root(of bytes: Bytes) throws(YAMLFailure) -> YAMLNode {
    let document = try YAMLDocument.read(strictly: bytes)
    return YAMLNode(value: document.root, path: [], document: document)
  }

  package var line: Int { document.line(at: path) }

  package func problem(_ reason: String) -> YAMLFailure { YAMLFailure(text: "line \(line): \(reason)") }

  /// Also names the key, because a line can have many values.
  package func invalid(_ reason: String) -> YAMLFailure {
    problem(reason + (path.last { Int($0) == nil }.map { " (\($0))" } ?? ""))
  }

  /// The entries of a map that has only `known` keys.
  package func fields(_ known: [String]) throws(YAMLFailure) -> [String: YAMLNode] {
    var expected: String { known.joined(separator: ", ") }
    guard let members = value.members, !members.isEmpty else {
      throw problem("expected a map with the keys \(expected)")
    }
    var fields: [String: YAMLNode] = [:]
    for member in members {
      let field = YAMLNode(value: member.value, path: path + [member.name], document: document)
      guard known.contains(member.name) else {
        throw field.problem("unknown key \(goQuoted(member.name)); the keys are \(expected)")
      }
      fields[member.name] = field
    }
    return fields
  }

  /// A key without a value is an empty list, except at the top level: a file that ends there was probably truncated.
  package func items() throws(YAMLFailure) -> [YAMLNode] {
    if value.isNull, path.count > 1 { return [] }
    guard let values = value.array else { throw invalid("expected a list") }
    return values.enumerated().map { YAMLNode(value: $1, path: path + [String($0)], document: document) }
  }

  package func text(mayBeEmpty: Bool = false) throws(YAMLFailure) -> String {
    guard case .string(let text) = value else { throw invalid("expected a string; put the value in quotes") }
    guard mayBeEmpty || !text.isEmpty else { throw invalid("the value must not be empty") }
    return text
  }

  package func flag() throws(YAMLFailure) -> Bool {
    guard let flag = value.bool else { throw invalid("expected true or false") }
    return flag
  }
}
