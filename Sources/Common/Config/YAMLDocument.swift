import EtcdBase

/// A YAML document with the line numbers of its values, for error messages.
package struct YAMLDocument {
  package var root: JSONValue = .null
  var lines: [[String]: Int] = [:]
  /// The first key that appears twice in one map.
  var repeatedKey: (name: String, line: Int)?

  /// Unlike a member's configuration file, the text may have neither repeated keys nor further documents, which would be ignored.
  package static func read(strictly bytes: Bytes) throws(YAMLFailure) -> YAMLDocument {
    let document = try YAMLReader.readDocument(bytes)
    if let (name, line) = document.repeatedKey {
      throw YAMLFailure(text: "line \(line): \(goQuoted(name)) appears twice")
    }
    if hasSecondDocument(bytes) {
      throw YAMLFailure(text: "there is more than one YAML document; remove the separator")
    }
    return document
  }

  /// The line of the value that these map keys and list indices lead to. Inside an alias, it is the line of the alias.
  package func line(at path: [String]) -> Int { path.isEmpty ? 1 : lines[path] ?? line(at: path.dropLast()) }

  /// `YAMLReader` ignores all documents but the first, as Go etcd does.
  static func hasSecondDocument(_ bytes: Bytes) -> Bool {
    let lines = String(utf8: bytes).trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline)
    let content = lines.filter { line in line.first { !$0.isWhitespace }.map { !"#%".contains($0) } ?? false }
    return content.split { $0.hasPrefix("---") || $0.hasPrefix("...") }.count > 1
  }
}
