/// The release that a member runs, as it tells its peers.
package struct MemberRelease: Hashable, Sendable {
  /// The version of etcd that it calls itself.
  package var version: SemanticVersion
  package var level: ProtocolLevel
  package var role: MemberRole

  package init(_ version: SemanticVersion, level: ProtocolLevel = .none, role: MemberRole = .usual) {
    self.version = version
    self.level = level
    self.role = role
  }

  /// Nil if `version` is none. A level that is missing or unreadable promises nothing.
  package init?(version: String?, level: String?, role: String? = nil) {
    guard let version = version.flatMap({ SemanticVersion($0) }) else { return nil }
    self.init(
      version, level: ProtocolLevel(number: level.flatMap { UInt32($0) } ?? 0),
      role: role.flatMap { MemberRole($0) } ?? .usual)
  }

  /// False for every etcd-swift level. `member/releases` may still have an unsupported one, but that peer gets a link only once it is upgraded.
  package var isGo: Bool { level == .none }
}

/// What a member was started as.
package enum MemberRole: Hashable, Sendable, LosslessStringConvertible {
  case witness
  /// It holds the data, and has this `--leader-priority`.
  case data(priority: Int)

  /// Also of members that tell no role.
  package static let usual: MemberRole = .data(priority: 1)

  /// A member with 0 should not lead, and one with less cannot.
  package var leaderPriority: Int { if case .data(let priority) = self { priority } else { -1 } }

  package var description: String { self == .witness ? "witness" : "priority=\(leaderPriority)" }

  package init?(_ text: String) {
    if text == "witness" {
      self = .witness
    } else if text.hasPrefix("priority="), let priority = Int(text.dropFirst("priority=".count)), priority >= 0
    {
      self = .data(priority: priority)
    } else {
      return nil
    }
  }
}

/// Counts what members of ours understand beyond the version of etcd that they call themselves. A new kind of entry or of peer request
/// gets the next level, and a row in `docs/internals/mixed-versions.md`.
package struct ProtocolLevel: Hashable, Comparable, Sendable {
  package let number: UInt32

  /// Go etcd, which reports no level.
  package static let none: ProtocolLevel = ProtocolLevel(number: 0)
  /// The level of release 0.6.0.
  package static let oldestSupported: ProtocolLevel = ProtocolLevel(number: 5)
  package static let current: ProtocolLevel = ProtocolLevel(number: 5)

  /// Whether a peer that reports this level on a link may take part.
  package var isSupported: Bool { self == .none || self >= .oldestSupported }

  package static func < (a: ProtocolLevel, b: ProtocolLevel) -> Bool { a.number < b.number }
}

/// Why a cluster whose witness has this name takes no other.
package func secondWitnessRefusal(beside name: String) -> String {
  "\(name) is the witness of this cluster, and a cluster has only one"
}
