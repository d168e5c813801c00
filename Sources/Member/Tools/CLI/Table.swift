import EtcdBase

/// Draws a table with borders. The header is centred and in capitals, cells are aligned to the right, and cells wider
/// than 30 characters are wrapped. As olekukonko/tablewriter with etcd's settings. The tables of 3.7 have
/// box-drawing characters, and do not wrap.
package enum Table {
  private static let widest = 30

  package static func text(_ header: [String], _ rows: [[String]], version: OutputVersion = .standard) -> String
  {
    let isBoxed: Bool = version == .v37
    func cell(_ text: String) -> [String] { isBoxed ? [trimmed(text)] : wrapped(text) }
    let head = header.map { cell($0.replacing("_", with: " ").uppercased()) }
    let body = rows.map { $0.map(cell) }
    let widths = header.indices.map { column in
      (body.map { $0[column] } + [head[column]]).flatMap { $0 }.map(\.count).max() ?? 0
    }
    func rule(_ left: String, _ joint: String, _ right: String) -> String {
      let parts: [String] = widths.map { String(repeating: isBoxed ? "─" : "-", count: $0 + 2) }
      return isBoxed
        ? "\(left)\(parts.joined(separator: joint))\(right)\n" : "+\(parts.joined(separator: "+"))+\n"
    }
    let bar: String = isBoxed ? "│" : "|"
    var text = rule("┌", "┬", "┐") + lines(head, widths, bar, centred)
    if !rows.isEmpty { text += rule("├", "┼", "┤") }
    for row in body { text += lines(row, widths, bar, pushedRight) }
    return text + rule("└", "┴", "┘")
  }

  private static func lines(_ row: [[String]], _ widths: [Int], _ bar: String, _ place: (String, Int) -> String)
    -> String
  {
    let height = row.map(\.count).max() ?? 0
    return (0..<height).map { line in
      let cells = zip(row, widths).map { cell, width in
        " \(place(line < cell.count ? cell[line] : "", width)) \(bar)"
      }
      return bar + cells.joined() + "\n"
    }.joined()
  }

  private static func centred(_ text: String, _ width: Int) -> String {
    let gap = width - text.count
    return blanks(gap / 2) + text + blanks(gap - gap / 2)
  }

  private static func pushedRight(_ text: String, _ width: Int) -> String { blanks(width - text.count) + text }

  private static func blanks(_ count: Int) -> String { String(repeating: " ", count: max(0, count)) }

  /// Wraps at blanks into lines of similar length: minimises the sum of the squared unused widths. Never splits a word.
  private static func wrapped(_ text: String) -> [String] {
    let words = text.split(separator: " ").map { String($0) }
    guard text.count > widest, words.count > 1 else { return [text] }
    let limit = max(widest, words.map(\.count).max() ?? 0)
    let penalty = 100_000
    var cost = [Int](repeating: Int(Int32.max), count: words.count + 1)
    var breaks = [Int](repeating: words.count, count: words.count)
    cost[words.count] = 0
    for start in words.indices.reversed() {
      if length(words[start...]) <= limit {
        cost[start] = 0
        continue
      }
      for end in (start + 1)..<max(start + 1, words.count) {
        let used = length(words[start..<end])
        let candidate = (limit - used) * (limit - used) + cost[end] + (used > limit ? penalty : 0)
        if candidate < cost[start] {
          cost[start] = candidate
          breaks[start] = end
        }
      }
    }
    var lines: [String] = []
    var start = 0
    while start < words.count {
      lines.append(words[start..<breaks[start]].joined(separator: " "))
      start = breaks[start]
    }
    return lines
  }

  private static func length(_ words: ArraySlice<String>) -> Int {
    words.map(\.count).reduce(0, +) + words.count - 1
  }
}
