// The names of Swift's properties and cases.

/// `create_revision` → `createRevision`, `ID` → `id`, `cluster_id` → `clusterID`, `PrevValue` → `prevValue`.
func lowerCamel(_ name: String) -> String {
  let words: [String] = name.split(separator: "_").map(String.init)
  let later: [String] = words.dropFirst().map { $0.lowercased() == "id" ? "ID" : upperFirst($0) }
  return lowerFirst(words.first ?? "") + later.joined()
}

func upperFirst(_ word: some StringProtocol) -> String { word.prefix(1).uppercased() + word.dropFirst() }

/// Converts the leading capitals to lower case: `TTL` → `ttl`, `NodeID` → `nodeID`, `PrevIndex` → `prevIndex`.
private func lowerFirst(_ word: String) -> String {
  let capitals = word.prefix { $0.isUppercase }
  if capitals.count == word.count { return word.lowercased() }
  if capitals.count <= 1 { return word.prefix(1).lowercased() + word.dropFirst() }
  return capitals.dropLast().lowercased() + word.dropFirst(capitals.count - 1)
}

/// `NOT_EQUAL` → `notEqual`, `MsgAppResp` without `Msg` → `appResp`.
func caseName(_ name: String, prefix: String) -> String {
  let rest = name.hasPrefix(prefix) ? String(name.dropFirst(prefix.count)) : name
  if rest == rest.uppercased() { return lowerCamel(rest.lowercased()) }
  return lowerFirst(rest)
}
