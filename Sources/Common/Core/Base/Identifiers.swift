/// A member's ID: a hash of its peer URLs and the cluster token. Printed in hex everywhere.
package struct MemberID: Hashable, Comparable, Sendable {
  package var rawValue: UInt64
  package init(_ rawValue: UInt64) { self.rawValue = rawValue }
  package init?(hex: some StringProtocol) {
    guard let value = UInt64(hex, radix: 16) else { return nil }
    rawValue = value
  }
  /// No member; Raft's "none".
  package static let none = MemberID(0)
  /// Lower-case hex without leading zeros, as etcd prints ids.
  package var hex: String { String(rawValue, radix: 16) }
  package static func < (a: MemberID, b: MemberID) -> Bool { a.rawValue < b.rawValue }
}

/// A cluster's ID: a hash of the IDs of its first members. It never changes.
package struct ClusterID: Hashable, Sendable {
  package var rawValue: UInt64
  package init(_ rawValue: UInt64) { self.rawValue = rawValue }
  package var hex: String { String(rawValue, radix: 16) }
}

/// A lease's ID: positive, chosen by the client or by the proposing member.
package struct LeaseID: Hashable, Comparable, Sendable {
  package var rawValue: Int64
  package init(_ rawValue: Int64) { self.rawValue = rawValue }
  /// No lease attached.
  package static let none = LeaseID(0)
  package static func < (a: LeaseID, b: LeaseID) -> Bool { a.rawValue < b.rawValue }
}

/// A revision of the key space: `main` counts write transactions, `sub` the changes inside one.
@usableFromInline package struct Revision: Hashable, Comparable, Sendable {
  @usableFromInline package var main: Int64
  @usableFromInline package var sub: Int64
  @inlinable package init(main: Int64, sub: Int64 = 0) {
    self.main = main
    self.sub = sub
  }
  @inlinable package static func == (a: Revision, b: Revision) -> Bool { a.main == b.main && a.sub == b.sub }
  @inlinable package static func < (a: Revision, b: Revision) -> Bool {
    a.main != b.main ? a.main < b.main : a.sub < b.sub
  }
}
