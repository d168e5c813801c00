/// Aligns columns with tabs. As Go's text/tabwriter with a tab width of 8, a padding of 1 and tabs as padding: a tab
/// ends a cell, a column is a run of lines that have a cell there, and the last cell of a line is not aligned.
enum TabWriter {
  static func format(_ text: String) -> String {
    var out = ""
    let lines: [[Substring]] = text.split(separator: "\n", omittingEmptySubsequences: false).map {
      $0.split(separator: "\t", omittingEmptySubsequences: false)
    }
    layOut(lines[...], [], &out)
    return String(out.dropLast())
  }

  private static func layOut(_ lines: ArraySlice<[Substring]>, _ widths: [Int], _ out: inout String) {
    let column = widths.count
    var start = lines.startIndex
    var index = start
    while index < lines.endIndex {
      guard column < lines[index].count - 1 else {
        index += 1
        continue
      }
      write(lines[start..<index], widths, &out)
      start = index
      var width = 0
      while index < lines.endIndex, column < lines[index].count - 1 {
        width = max(width, lines[index][column].unicodeScalars.count + 1)
        index += 1
      }
      layOut(lines[start..<index], widths + [(width + 7) / 8 * 8], &out)
      start = index
    }
    write(lines[start...], widths, &out)
  }

  private static func write(_ lines: ArraySlice<[Substring]>, _ widths: [Int], _ out: inout String) {
    for line in lines {
      for (column, cell) in line.enumerated() {
        out += cell
        guard column < widths.count, column < line.count - 1 else { continue }
        out += String(repeating: "\t", count: (widths[column] - cell.unicodeScalars.count + 7) / 8)
      }
      out += "\n"
    }
  }
}
