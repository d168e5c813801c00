import EtcdBase

/// The one description of a member: the JSON of `/status`. It contains no keys, users or secrets, so anybody may read it.
///
/// Nil means unknown. Go etcd reports only some of the facts, and a process that has not opened its data yet reports
/// little more than its phase. A fact is current at the time of the response, unless it has an age of its own.
package struct MemberStatus: Hashable, Sendable {
  package static let path: String = "/status"
  /// The statuses of all members, as one member has collected them.
  package static let clusterPath: String = "/status/cluster"

  package enum Phase: String, CaseIterable, Sendable, JSONConvertible {
    /// The process needs other members, a discovery service or an operator before it can continue.
    case waiting
    /// It is opening its data, or catching up.
    case starting
    /// It is receiving the leader's store.
    case receiving
    /// It is replacing damaged data.
    case repairing
    case serving
    case stopping
  }

  package var name: String = ""
  package var id: MemberID = .none
  package var phase: Phase?
  /// The time since the phase began.
  package var phaseAge: TimeSpan?
  /// What the process is doing or waiting for, while it does not serve.
  package var activity: String?
  /// Set while it receives a store, from the leader or for a repair.
  package var transfer: TransferProgress?
  /// The etcd version that it implements, such as `3.7.1`.
  package var version: String = ""
  /// The release of etcd-swift.
  package var release: String?
  package var protocolLevel: Int64?
  /// `History.name`. Nil while the cluster has no identity.
  package var history: String?
  /// Time since 1970 by the member's own clock.
  package var clock: TimeSpan?

  // Role

  package var isLearner: Bool = false
  package var isWitness: Bool = false
  /// Nil for a witness.
  package var leaderPriority: Int64?
  /// It runs with `--join`, so the cluster manages its membership.
  package var usesJoin: Bool?
  package var leader: MemberID = .none
  /// 0 if it is unknown.
  package var term: UInt64 = 0

  // Fitness

  /// Nil if it is fit to lead, or does not report impairments.
  package var impairment: Impairment?
  /// The time since the disk last completed a write.
  package var diskAge: TimeSpan?
  /// A test write was requested for this response, and has neither completed nor timed out.
  package var isDiskUnverified: Bool = false
  /// It has found damage that no other member can repair.
  package var isStoreDamaged: Bool = false
  /// It is defragmenting its store, or has claimed the next turn.
  package var isDefragmenting: Bool?

  // Replication

  package var committedIndex: UInt64 = 0
  package var appliedIndex: UInt64 = 0
  /// Of the last entry in its log. Voters compare these.
  package var lastTerm: UInt64?
  package var lastIndex: UInt64?
  /// This leader commits with the witness in place of a data member. The witness reports it for a leader that runs Go etcd.
  package var reliesOnWitness: Bool = false
  /// Only on a leader.
  package var followers: [FollowerProgress]?
  /// The peers that it receives messages from.
  package var links: [PeerLink]?

  // Security

  /// Nil unless the join secret protects the peer port.
  package var peerPort: PeerPortState?
  /// Nil unless the client port has its certificate from the join secret, and while the member has not opened its store.
  package var clientTLS: ClientTLSState?

  package init() {}

  /// The process responds, but does not take part in Raft.
  package var isOutsideCluster: Bool { phase != nil && lastIndex == nil }

  /// It is not known to lack a leader.
  package var mayHaveLeader: Bool { leader != .none || term == 0 && phase == nil }

  /// As a voter compares logs. Go etcd reports only what it has committed.
  func isBehind(_ other: MemberStatus) -> Bool {
    guard let lastTerm, let lastIndex else { return committedIndex < other.committedIndex }
    return (lastTerm, lastIndex) < (other.lastTerm ?? 0, other.lastIndex ?? 0)
  }
}

extension MemberStatus: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("name", \.name), JSONField("id", \.id), JSONField("phase", \.phase),
      JSONField("phaseAgeSeconds", \.phaseAge), JSONField("activity", \.activity),
      JSONField("transfer", \.transfer),
      JSONField("version", \.version), JSONField("release", \.release),
      JSONField("protocolLevel", \.protocolLevel),
      JSONField("history", \.history), JSONField("clockSeconds", \.clock), JSONField("isLearner", \.isLearner),
      JSONField("isWitness", \.isWitness), JSONField("leaderPriority", \.leaderPriority),
      JSONField("leader", \.leader),
      JSONField("usesJoin", \.usesJoin), JSONField("term", \.term), JSONField("impairment", \.impairment),
      JSONField("diskAgeSeconds", \.diskAge),
      JSONField("isDiskUnverified", \.isDiskUnverified), JSONField("isStoreDamaged", \.isStoreDamaged),
      JSONField("isDefragmenting", \.isDefragmenting), JSONField("committedIndex", \.committedIndex),
      JSONField("appliedIndex", \.appliedIndex), JSONField("lastTerm", \.lastTerm),
      JSONField("lastIndex", \.lastIndex),
      JSONField("reliesOnWitness", \.reliesOnWitness), JSONField("followers", \.followers),
      JSONField("links", \.links), JSONField("peerPort", \.peerPort), JSONField("clientTLS", \.clientTLS),
    ]
  }
}

extension Impairment: JSONConvertible {}

/// Whether a peer port serves callers that do not prove the join secret.
package enum PeerPortState: String, Sendable, JSONConvertible {
  /// It does, until every member has proved the secret.
  case open
  /// It does, until an operator closes it.
  case heldOpen
  case closed
}

/// Whether a client port requires TLS, or accepts plain text too.
package enum ClientTLSState: String, Sendable, JSONConvertible {
  case optional
  case required
}

/// How much of a store has arrived.
package struct TransferProgress: Hashable, Sendable, JSONRecord {
  package var receivedBytes: Int64 = 0
  /// The sender's estimate, if it has given one.
  package var totalBytes: Int64?
  /// The time since bytes last arrived.
  package var age: TimeSpan?

  package init() {}

  package static var fields: [JSONField<Self>] {
    [
      JSONField("receivedBytes", \.receivedBytes), JSONField("totalBytes", \.totalBytes),
      JSONField("ageSeconds", \.age),
    ]
  }
}

/// What replication shows the leader about another member.
package struct FollowerProgress: Hashable, Sendable, JSONRecord {
  package var id: MemberID = .none
  /// The last entry that is known to be durable there.
  package var matchIndex: UInt64?
  /// It has all entries, or has recently acknowledged new ones.
  package var keepsUp: Bool = false
  /// It needs entries that the leader no longer has.
  package var needsStore: Bool = false
  /// Its last heartbeat response to this leader reported no impairment.
  package var reportsFit: Bool = true
  /// The time since its last message.
  package var age: TimeSpan?

  package init() {}

  package init(_ id: MemberID, keepsUp: Bool) { (self.id, self.keepsUp) = (id, keepsUp) }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("id", \.id), JSONField("matchIndex", \.matchIndex), JSONField("keepsUp", \.keepsUp),
      JSONField("needsStore", \.needsStore), JSONField("reportsFit", \.reportsFit),
      JSONField("ageSeconds", \.age),
    ]
  }
}

/// A stream that a member has opened to a peer, and on which it receives the messages of that peer.
package struct PeerLink: Hashable, Sendable, JSONRecord {
  package var id: MemberID = .none
  /// The time since the last message. An idle stream carries heartbeats.
  package var age: TimeSpan?
  /// The peer has opened no stream in return, so this member posts its messages. Its own connections then carry both directions.
  package var isOneSided: Bool = false

  package init() {}

  package init(to id: MemberID) { self.id = id }

  package static var fields: [JSONField<Self>] {
    [JSONField("id", \.id), JSONField("ageSeconds", \.age), JSONField("isOneSided", \.isOneSided)]
  }
}
