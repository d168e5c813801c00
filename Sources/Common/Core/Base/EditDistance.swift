/// The Levenshtein distance: the number of characters to change, insert or remove to turn `a` into `b`.
package func editDistance(_ a: String, _ b: String) -> Int {
  let (a, b) = (Array(a), Array(b))
  var row = Array(0...b.count)
  for i in 0..<a.count {
    var diagonal = row[0]
    row[0] = i + 1
    for j in 0..<b.count {
      let change = diagonal + (a[i] == b[j] ? 0 : 1)
      diagonal = row[j + 1]
      row[j + 1] = min(change, row[j] + 1, diagonal + 1)
    }
  }
  return row[b.count]
}

/// " (did you mean NAME?)" for the end of an error, or nothing if no name is similar to the unknown word.
///
/// - Parameter prefix: is printed before the name.
package func didYouMean(_ word: String, _ names: [String], prefix: String = "") -> String {
  likelyMeant(word, names).map { " (did you mean \(prefix)\($0)?)" } ?? ""
}

/// The name that differs from the word by a typing mistake, or else the shortest one that contains the word. Case does not count, and `_`
/// is the same as `-`.
private func likelyMeant(_ word: String, _ names: [String]) -> String? {
  // Names are short: do not spend time on longer words.
  guard word.utf8.count <= 100, !names.contains(word) else { return nil }
  func plain(_ text: String) -> String { String(text.lowercased().map { $0 == "_" ? "-" : $0 }) }
  let typed: String = plain(word)
  let ranked: [(distance: Int, name: String)] = names.map { (editDistance(typed, plain($0)), $0) }.sorted(by: <)
  // Two changes turn any very short word into some name.
  if let nearest: (distance: Int, name: String) = ranked.first, nearest.distance <= min(2, typed.count / 2) {
    return nearest.name
  }
  return ranked.first { "-\(plain($0.name))-".contains("-\(typed)-") }?.name
}
