/// " (valid values: off, readonly, on)". It follows etcd's own error text, which scripts may match and which names no values.
func choiceHint(_ words: [String]) -> String {
  " (valid values: \(words.filter { !$0.isEmpty }.joined(separator: ", ")))"
}

extension Flag {
  /// The hint for a refused value; empty unless the flag takes one of a few words.
  var valueHint: String {
    if case .choice(_, let words) = kind { choiceHint(words) } else { "" }
  }
}
