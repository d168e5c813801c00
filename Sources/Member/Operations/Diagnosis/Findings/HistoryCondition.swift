import EtcdBase

/// A conflict between the data of two members, as one of them sees it.
package enum HistoryCondition: Hashable, Sendable {
  /// The data that a member has.
  package struct Copy: Hashable, Sendable {
    package enum Identity: Hashable, Sendable {
      case known(History)
      case branching(History.Origin, revision: Int64)
      case bootstrapping, unknown
    }

    var member: String
    var identity: Identity
    /// Nil for a witness.
    var revision: Int64?

    package init(of member: String, _ identity: Identity, revision: Int64?) {
      (self.member, self.identity, self.revision) = (member, identity, revision)
    }
  }

  // The member stops.
  case startedEmpty(directory: String, reporter: String)
  case outnumbered(own: Copy, others: [Copy], directory: String, isFork: Bool)
  case removedByForce(own: Copy, other: Copy, directory: String)

  // The member keeps running.
  case emptyWitness(directory: String, candidate: String)
  case emptyPeer(String)
  case unrestoredPeer(String, own: Copy)
  case otherBump(String, own: Copy)
  case foreignPeer(Copy, own: Copy, isFork: Bool)
  case foreignLeader(String, own: Copy, isFork: Bool)
}
