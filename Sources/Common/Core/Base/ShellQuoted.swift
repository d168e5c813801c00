/// Quotes one word of a printed command, so that a shell reads back the same bytes. No argument can contain a zero byte.
///
/// Invalid UTF-8 and characters that are not printable go through `printf`, because dash would read `$'\xe9'` as other bytes.
package func shellQuoted(_ word: Bytes) -> String {
  func isPlain(_ byte: UInt8) -> Bool { byte.isAlphanumeric || "-_=/.,:@%+".utf8.contains(byte) }
  let text: String = String(utf8: word)
  // zsh replaces `=name` with the path of that program.
  if !word.isEmpty, word.first != UInt8(ascii: "="), word.allSatisfy(isPlain) { return text }
  if text.bytes == word, text.unicodeScalars.allSatisfy({ goEscape(of: $0) == nil }) {
    // By bytes: a quote with a combining mark is another Character, but a quote for the shell.
    return "'" + String(utf8: word.flatMap { $0 == UInt8(ascii: "'") ? "'\\''".bytes : [$0] }) + "'"
  }
  // A command substitution drops trailing newlines.
  if word.last == UInt8(ascii: "\n") {
    let newlines: Int = word.reversed().prefix { $0 == word.last }.count
    return shellQuoted(Bytes(word.dropLast(newlines))) + "$'" + String(repeating: "\\n", count: newlines) + "'"
  }
  let escaped: [String] = word.map { byte in
    byte.isAlphanumeric || "/._".utf8.contains(byte)
      ? String(Unicode.Scalar(byte)) : "\\\(byte >> 6)\(byte >> 3 & 7)\(byte & 7)"
  }
  return "\"$(printf '" + escaped.joined() + "')\""
}

package func shellQuoted(_ word: String) -> String { shellQuoted(word.bytes) }
