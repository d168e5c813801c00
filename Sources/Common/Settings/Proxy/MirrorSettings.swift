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
  /// `NAME:PASSWORD`, if the cluster has authentication enabled.
  package var user = ""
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
  package func warnings(flagPrefix: String) -> [String] {
    prefixes.filter { $0.contains(where: "*?[".contains) || $0.hasPrefix("^") }.map {
      "--\(flagPrefix)mirror takes key prefixes, not patterns, so \(goQuoted($0)) matches only keys that begin with exactly that text. "
        + "Write 'all' to mirror every key"
    }
  }

  /// Why the settings cannot be used; nil if they can.
  func fault(flagPrefix: String) -> String? {
    if outageStaleness == nil {
      return "invalid value \(goQuoted(stale)) for --\(flagPrefix)stale: "
        + "expected 'never', 'always' or a time such as '10m'"
    }
    if cachesCredentials, !isOn || outageStaleness == .zero {
      return "--\(flagPrefix)cache-credentials requires --\(flagPrefix)mirror and --\(flagPrefix)stale"
    }
    if !user.isEmpty, !user.contains(":") {
      return "--\(flagPrefix)mirror-user must be NAME:PASSWORD"
    }
    return nil
  }
}
