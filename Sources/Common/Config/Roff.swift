import EtcdBase

/// Builds a manual page for `man`.
package struct Roff: Sendable {
  package private(set) var text: String

  package init(name: String, purpose: String) {
    text = """
      .TH \(name.uppercased()) 1 "" "etcd-swift \(projectVersion)" "etcd"
      .SH NAME
      \(name) \\- \(Self.escaped(purpose))

      """
  }

  package mutating func section(_ title: String) { text += ".SH \(Self.escaped(title))\n" }

  package mutating func subsection(_ title: String) { text += ".SS \(Self.escaped(title))\n" }

  package mutating func paragraph(_ words: String) { text += ".PP\n\(Self.escaped(words))\n" }

  /// Lines that are not joined.
  package mutating func lines(_ lines: [String]) {
    text += ".nf\n" + lines.map { "\(Self.escaped($0))\n" }.joined() + ".fi\n"
  }

  /// A flag, command or signal with its default, which may be empty, and its meaning.
  package mutating func entry(_ name: String, _ defaultText: String, _ meaning: String) {
    let shown = defaultText.isEmpty ? "" : " (default: \(Self.escaped(defaultText)))"
    text += ".TP\n.B \(Self.escaped(name))\n\(Self.escaped(meaning))\(shown)\n"
  }

  /// A dot or quote at the beginning of a line would start a request, and a plain hyphen could not be copied.
  private static func escaped(_ words: String) -> String {
    words.replacing("\\", with: "\\e").replacing("-", with: "\\-").split(
      separator: "\n", omittingEmptySubsequences: false
    )
    .map { $0.hasPrefix(".") || $0.hasPrefix("'") ? "\\&" + $0 : String($0) }.joined(separator: "\n")
  }
}
