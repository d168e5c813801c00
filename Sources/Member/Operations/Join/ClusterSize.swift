import EtcdBase
import EtcdDiagnosis

/// The number of voters with data that the cluster should have.
///
/// It is kept outside the store, so that Go etcd can still replay the log with the same result. Each member stores the
/// latest edition that it has seen. A resize is acknowledged when a majority has stored it, and the leader acts only on an edition that a
/// majority reports, so it never acts on one that an acknowledged resize has replaced.
package struct ClusterSize: Comparable, Sendable, JSONRecord {
  package var voters: Int64 = 0
  /// The index of a log entry that was committed during the resize; 0 for the initial size.
  package var edition: UInt64 = 0

  package init() {}
  package init(_ voters: Int, edition: UInt64 = 0) { (self.voters, self.edition) = (Int64(voters), edition) }

  package static func < (a: Self, b: Self) -> Bool { (a.edition, a.voters) < (b.edition, b.voters) }
  package static var fields: [JSONField<Self>] {
    [JSONField("voters", \.voters), JSONField("edition", \.edition)]
  }
}
