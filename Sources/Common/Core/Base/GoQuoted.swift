/// Quotes as Go's `%q`: printable characters stay, others are escaped, invalid UTF-8 becomes `\xNN`. As Go: strconv.Quote.
package func goQuoted(_ bytes: Bytes) -> String {
  var out = "\""
  var rest = bytes[...]
  while let first = rest.first {
    var parser = Unicode.UTF8.ForwardParser()
    var input = rest.makeIterator()
    guard case .valid(let encoded) = parser.parseScalar(from: &input) else {
      out += "\\x" + hex([first])
      rest = rest.dropFirst()
      continue
    }
    let scalar = Unicode.UTF8.decode(encoded)
    if scalar == "\"" || scalar == "\\" { out += "\\" }
    out += goEscape(of: scalar) ?? String(scalar)
    rest = rest.dropFirst(encoded.count)
  }
  return out + "\""
}

package func goQuoted(_ text: String) -> String { goQuoted(text.bytes) }

/// Quotes a list as Go's `%q` prints a slice of strings: `["a" "b"]`.
package func goQuoted(_ texts: [String]) -> String {
  "[" + texts.map { goQuoted($0) }.joined(separator: " ") + "]"
}

/// The escape that Go's `%q` writes for a character that is not printable; nil for all others. As Go: unicode.IsPrint.
func goEscape(of scalar: Unicode.Scalar) -> String? {
  if (0x20..<0x7F).contains(scalar.value) { return nil }
  if (7...13).contains(scalar.value) {
    return ["\\a", "\\b", "\\t", "\\n", "\\v", "\\f", "\\r"][Int(scalar.value) - 7]
  }
  switch scalar.properties.generalCategory {
  case .control, .format, .privateUse, .unassigned, .lineSeparator, .paragraphSeparator, .spaceSeparator:
    let (start, digits) = scalar.isASCII ? ("\\x", 2) : scalar.value < 0x10000 ? ("\\u", 4) : ("\\U", 8)
    return start + hex16(UInt64(scalar.value)).suffix(digits)
  default: return nil
  }
}
