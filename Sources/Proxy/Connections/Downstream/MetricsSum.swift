import EtcdBase

/// Adds up the metrics of a proxy's threads. Each has a page of its own, in Prometheus' text form.
enum MetricsSum {
  private struct Family {
    var head: [Substring] = []
    /// In the order of their first appearance.
    var names: [Substring] = []
    var values: [Substring: Double] = [:]
  }

  /// Metrics of the process or the cluster are the same on each page.
  private static func isShared(_ family: Substring) -> Bool {
    family.hasPrefix("process_") || family == "etcd_proxy_endpoints"
  }

  static func of(_ pages: [Bytes]) -> Bytes {
    var order: [Substring] = []
    var families: [Substring: Family] = [:]
    for (index, page) in pages.enumerated() {
      var family: Substring = ""
      for line in String(utf8: page).split(separator: "\n") {
        let words = line.split(separator: " ", maxSplits: 3)
        if line.hasPrefix("#") {
          guard words.count > 2 else { continue }
          family = words[2]
          if families[family] == nil { order.append(family) }
          if families[family, default: Family()].head.count < 2 {
            families[family, default: Family()].head.append(line)
          }
        } else if let space = line.lastIndex(of: " "), let value = Double(line[line.index(after: space)...]),
          index == 0 || !isShared(family)
        {
          let name = line[..<space]
          if families[family]?.values[name] == nil { families[family]?.names.append(name) }
          families[family]?.values[name, default: 0] += value
        }
      }
    }
    var text = ""
    for family in order.compactMap({ families[$0] }) {
      for line in family.head { text += line + "\n" }
      for name in family.names { text += "\(name) \(number(family.values[name] ?? 0))\n" }
    }
    return text.bytes
  }

  private static func number(_ value: Double) -> String { Int(exactly: value).map { "\($0)" } ?? "\(value)" }
}
