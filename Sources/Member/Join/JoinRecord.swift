import EtcdBase
import EtcdDiagnosis

/// What a data directory stores for `--join`. The owner makes a change durable before it replies to anybody.
package struct JoinRecord: Equatable, Sendable, JSONRecord {
  package var id: MemberID = .none
  /// The name of the last cluster that this directory has seen. Such a directory never bootstraps another.
  package var knownCluster: String?
  /// The peer URLs of that cluster, which are polled even if DNS does not list them.
  package var addresses: [String] = []
  /// The bootstrap that a candidate has agreed to, or the cluster that has admitted it. Kept until the member first serves.
  package var membership: InitialMembership?
  /// Set once the directory has a WAL.
  package var cluster: ClusterKey?
  /// This member's peer URLs, as the cluster has recorded them.
  package var peerURLs: [String] = []
  package var size: ClusterSize?
  /// Decisions made while there was no cluster to record them as events.
  package var events: [String] = []

  package init() {}

  /// The record that stays when the data is set aside.
  package var withoutData: JoinRecord {
    var record = JoinRecord()
    (record.knownCluster, record.addresses) = (cluster?.name ?? knownCluster, addresses)
    return record
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("id", \.id), JSONField("knownCluster", \.knownCluster), JSONField("addresses", \.addresses),
      JSONField("membership", \.membership), JSONField("cluster", \.cluster), JSONField("peerURLs", \.peerURLs),
      JSONField("size", \.size), JSONField("events", \.events),
    ]
  }
}
