/// Builds indented Swift source.
struct SourceText {
  private(set) var text = ""
  private var depth = 0

  mutating func line(_ content: String = "") {
    if !content.isEmpty { text += String(repeating: "  ", count: depth) + content }
    text += "\n"
  }

  /// Writes `head {`, the indented lines of `body`, and `}`.
  mutating func block(_ head: String, _ body: (inout SourceText) -> Void) {
    line(head + " {")
    indented(body)
    line("}")
  }

  mutating func indented(_ body: (inout SourceText) -> Void) {
    depth += 1
    body(&self)
    depth -= 1
  }

  static func header(of proto: String) -> SourceText {
    var text = SourceText()
    text.line("// Written by wiregen from \(proto). Do not edit.")
    text.line("// swift-format-ignore-file")
    text.line()
    return text
  }
}
