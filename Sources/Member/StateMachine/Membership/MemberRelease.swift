/// The release that a member runs, as it tells its peers.
package struct MemberRelease: Hashable, Sendable {
  /// The version of etcd that it calls itself.
  package var version: SemanticVersion
  package var level: ProtocolLevel

  package init(_ version: SemanticVersion, level: ProtocolLevel = .none) {
    self.version = version
    self.level = level
  }

  /// Nil if `version` is none. A level that is missing or unreadable promises nothing.
  package init?(version: String?, level: String?) {
    guard let version = version.flatMap({ SemanticVersion($0) }) else { return nil }
    self.init(version, level: ProtocolLevel(number: level.flatMap { UInt32($0) } ?? 0))
  }
}

/// Counts what members of ours understand beyond the version of etcd that they call themselves. A new kind of entry or of peer request
/// gets the next level, and a row in `ARCHITECTURE.md`.
package struct ProtocolLevel: Hashable, Comparable, Sendable {
  package let number: UInt32

  /// Go's etcd, and releases of ours that tell no level.
  package static let none: ProtocolLevel = ProtocolLevel(number: 0)
  /// Reads the entries of etcd 3.4 to 3.7, and renews many leases in one request.
  package static let first: ProtocolLevel = ProtocolLevel(number: 1)
  package static let current: ProtocolLevel = .first

  package static func < (a: ProtocolLevel, b: ProtocolLevel) -> Bool { a.number < b.number }
}
