import EtcdBase

/// Joins two pages in Prometheus' text format. A metric family may appear only once on a page.
package enum MetricsUnion {
  /// All of `preferred`, followed by the families of `other` that it lacks.
  package static func of(_ preferred: Bytes, _ other: Bytes) -> Bytes {
    let taken: Set<ArraySlice<UInt8>> = Set(lines(of: preferred).compactMap(family))
    var page: Bytes = preferred
    if let last = page.last, last != lineEnd { page.append(lineEnd) }
    var isTaken: Bool = false
    for line in lines(of: other) {
      if let name = family(line) { isTaken = taken.contains(name) }
      if !isTaken { page += line + [lineEnd] }
    }
    return page
  }

  private static let lineEnd: UInt8 = UInt8(ascii: "\n")

  private static func lines(of page: Bytes) -> [ArraySlice<UInt8>] { page.split(separator: lineEnd) }

  /// The name in a `# HELP` or `# TYPE` line. The samples that follow belong to that family.
  private static func family(_ line: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard line.starts(with: "# HELP ".utf8) || line.starts(with: "# TYPE ".utf8) else { return nil }
    return line.dropFirst("# HELP ".utf8.count).prefix { $0 != UInt8(ascii: " ") }
  }
}
