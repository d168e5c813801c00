import EtcdBase
import EtcdDiagnosis

/// A cluster ID and the members with which a new data directory starts.
package struct InitialMembership: Equatable, Sendable, JSONRecord {
  /// Each attempt to bootstrap draws a new one.
  package var cluster: UInt64 = 0
  /// In a bootstrap, the first one coordinates.
  package var seats: [Seat] = []
  /// The seats bootstrap the cluster together. Otherwise it is running already.
  package var isNewCluster: Bool = false
  /// The leader that has admitted this member had closed its peer port. Nil for a new cluster, whose pledges are compared.
  package var isClosed: Bool?

  package init() {}
  package init(cluster: UInt64, seats: [Seat], isNewCluster: Bool) {
    (self.cluster, self.seats, self.isNewCluster) = (cluster, seats, isNewCluster)
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("cluster", \.cluster), JSONField("members", \.seats), JSONField("isNewCluster", \.isNewCluster),
      JSONField("isClosed", \.isClosed),
    ]
  }
}

/// One entry of the membership.
package struct Seat: Equatable, Sendable, JSONRecord {
  package var id: MemberID = .none
  package var name: String = ""
  package var peerURLs: [String] = []
  package var isLearner: Bool = false
  package var isWitness: Bool = false
  /// A learner that runs without `--join`, such as a standby in another region. The autopilot neither promotes nor removes it.
  package var isUnmanaged: Bool = false
  /// It has published its client URLs, so it has had data.
  package var hasServed: Bool = false
  /// Only from the leader, and only while the member is fit: the `Presence.process` to which it replicates.
  package var holder: UInt64?

  package init() {}
  package init(id: MemberID, name: String, peerURLs: [String]) {
    (self.id, self.name, self.peerURLs) = (id, name, peerURLs)
  }

  init(_ presence: Presence) { self.init(id: presence.id, name: presence.name, peerURLs: presence.peerURLs) }

  package var title: String { name.isEmpty ? id.hex : name }
  package var isDataVoter: Bool { !isLearner && !isWitness }

  /// Whether this member is the successor of a witness or a standby.
  func takesPlace(of former: Seat) -> Bool {
    former.isWitness ? isWitness : name == former.name || peerURLs == former.peerURLs
  }

  /// Stands in for a peer URL that another process has taken over. A member needs a URL, and no two members may have the same one.
  var placeholderURL: String { "\(Self.placeholderPrefix)\(id.hex):0" }
  static let placeholderPrefix: String = "unix://address-unknown-"

  package static var fields: [JSONField<Self>] {
    [
      JSONField("id", \.id), JSONField("name", \.name), JSONField("peerURLs", \.peerURLs),
      JSONField("isLearner", \.isLearner), JSONField("isWitness", \.isWitness),
      JSONField("hasServed", \.hasServed), JSONField("holder", \.holder),
      JSONField("isUnmanaged", \.isUnmanaged),
    ]
  }
}
