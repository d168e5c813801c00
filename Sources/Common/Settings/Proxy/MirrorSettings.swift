import EtcdBase

/// Settings of a proxy's mirror: the copy of the cluster's keys from which it answers reads and watches itself.
package struct MirrorSettings: Sendable, Equatable {
  /// Prefixes of the mirrored keys. `all` stands for every key. Empty: there is no mirror.
  package var prefixes: [String] = []
  /// Disk space for the keys and their history.
  package var maxBytes = 0
  /// `never`, `always`, or a time: how old a reply may be while the cluster cannot be reached.
  package var stale = ""
  /// How old a reply to a serializable read may be.
  package var maxStaleness = TimeSpan.zero
  /// `NAME:PASSWORD`, or `NAME` with a password file, if the cluster has authentication enabled.
  package var user = ""
  package var passwordFile: String = ""
  /// The proxy authenticates its known users during an outage.
  package var cachesCredentials: Bool = false

  package var isOn: Bool { !prefixes.isEmpty }
  package var mirrorsAll: Bool { prefixes.contains("all") }

  /// How old a reply may be while the cluster cannot be reached. Nil if `stale` is neither a word nor a time.
  package var outageStaleness: TimeSpan? {
    switch stale {
    case "", "never": return .zero
    case "always": return TimeSpan(nanoseconds: .max)
    default:
      guard let time = try? GoDuration.parse(stale), time > .zero else { return nil }
      return time
    }
  }

  /// About prefixes that are valid, but probably not what was meant.
  package var warnings: [String] {
    prefixes.compactMap { prefix in
      Self.apparentMeaning(of: prefix).map {
        "--mirror takes key prefixes, not \($0), so \(goQuoted(prefix)) matches only keys that begin with exactly that text. "
          + "Write 'all' to mirror every key, and separate prefixes with commas"
      }
    }
  }

  private static func apparentMeaning(of prefix: String) -> String? {
    if prefix.contains(where: "*?[".contains) || prefix.hasPrefix("^") { return "patterns" }
    if prefix.contains(where: { $0.isWhitespace || ",;|".contains($0) }) { return "nested lists" }
    if prefix.contains(where: "'\"".contains) { return "quoted text" }
    let switches: [String] = ["true", "false", "on", "off", "yes", "no", "none", "0", "1"]
    return switches.contains(prefix.lowercased()) ? "a boolean" : nil
  }

  /// Refuses what is almost certainly no prefix, because such a mirror would look healthy and have no keys during an outage. A shorter prefix
  /// covers keys that really begin with such a text.
  private var faultOfPrefixes: String? {
    for prefix in prefixes {
      let invalid = "invalid value \(goQuoted(prefix)) for --mirror: "
      if prefix != "all", prefix.lowercased() == "all" {
        return invalid + "write 'all' in lowercase to mirror every key"
      }
      let words: [Substring] = prefix.split(whereSeparator: \.isWhitespace)
      let isList: Bool = zip(words, words.dropFirst()).contains { $0.hasSuffix("/") || $1.hasPrefix("/") }
      if isList {
        return invalid + "separate prefixes with commas. If this is one prefix, end it before the space"
      }
    }
    return nil
  }

  /// Why the settings cannot be used; nil if they can.
  var fault: String? {
    if outageStaleness == nil {
      return "invalid value \(goQuoted(stale)) for --stale: expected 'never', 'always' or a time such as '10m'"
    }
    if cachesCredentials, !isOn || outageStaleness == .zero {
      return "--cache-credentials requires --mirror and --stale"
    }
    if !passwordFile.isEmpty, user.isEmpty || user.contains(":") {
      return "--mirror-password-file needs --mirror-user with a name and no password"
    }
    if passwordFile.isEmpty, !user.isEmpty, !user.contains(":") {
      return "--mirror-user must be NAME:PASSWORD, or NAME with --mirror-password-file"
    }
    return faultOfPrefixes
  }
}
