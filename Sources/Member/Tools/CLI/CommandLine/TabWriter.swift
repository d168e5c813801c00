/// Aligns columns with tabs. As Go's text/tabwriter with a tab width of 8, a padding of 1 and tabs as padding: a tab
/// ends a cell, a column is a run of lines that have a cell there, and the last cell of a line is not aligned.
enum TabWriter {
  static func format(_ text: String) -> String {
    let lines: [[Substring]] = text.split(separator: "\n", omittingEmptySubsequences: false).map {
      $0.split(separator: "\t", omittingEmptySubsequences: false)
    }
    return lines.indices.map { row in
      lines[row].indices.map { column in padded(lines, row, column) }.joined()
    }.joined(separator: "\n")
  }

  /// A cell, with tabs up to the width of its column.
  private static func padded(_ lines: [[Substring]], _ row: Int, _ column: Int) -> String {
    func isAligned(_ line: [Substring]) -> Bool { column < line.count - 1 }
    let cell: String = String(lines[row][column])
    guard isAligned(lines[row]) else { return cell }
    let above: [[Substring]] = lines[..<row].reversed().prefix(while: isAligned)
    let run: [[Substring]] = above + lines[row...].prefix(while: isAligned)
    let widest: Int = run.map { $0[column].unicodeScalars.count }.max() ?? 0
    return cell + String(repeating: "\t", count: widest / 8 + 1 - cell.unicodeScalars.count / 8)
  }
}
