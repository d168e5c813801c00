import EtcdBase
import EtcdDiagnosis

/// What a process with `--join` reports about itself on its peer port: its status, and what the decisions of `--join` need
/// beyond that.
@dynamicMemberLookup
package struct Presence: Equatable, Sendable {
  package enum Stage: String, Sendable, JSONConvertible {
    /// It has no data.
    case empty
    /// It has data, and is checking whether it may start.
    case starting
    /// It has data with which it will not start. Also stands for a stage of a later release.
    case sidelined
    /// It takes part in Raft.
    case member
  }

  /// What an operator has allowed with `etcdctl cluster init`.
  package enum Consent: String, Sendable, JSONConvertible { case given, forced }

  /// The ID of a candidate is the one that it will have as a member.
  package var status: MemberStatus = MemberStatus()
  package var stage: Stage = .sidelined
  package var peerURLs: [String] = []
  /// A random number for each start. It tells two holders of a cloned volume apart.
  package var process: UInt64 = 0
  /// The addresses that this process has found under the name or has reached.
  package var addresses: [String] = []
  /// Nil without `--join`.
  package var answer: NameAnswer?
  package var clientURLs: [String] = []
  /// How the advice of this process calls `etcdctl`. It is not sent to others.
  package var etcdctl: EtcdctlCall = EtcdctlCall()
  /// Of a candidate: the cluster that it asks to join.
  package var cluster: ClusterKey?
  /// Of a candidate: its `--cluster-size`.
  package var size: ClusterSize?

  // Candidates
  package var pledge: InitialMembership?
  package var needsConsent: Bool = false
  package var consent: Consent?
  /// The name of a cluster that this candidate has seen at any time.
  package var knownCluster: String?
  /// Why it must not bootstrap, whatever the operator allows.
  package var veto: String?

  // Takeovers
  /// False without `--join`, and for data whose history is unknown.
  package var canPledge: Bool = false
  /// The takeover that this process announces.
  package var takeover: Takeover?
  /// It has withdrawn its takeover, and is about to restart with another `process`.
  var hasWithdrawn: Bool = false
  /// Its stored pledges. It reports them only while they keep it out of Raft.
  package var pledges: [Takeover] = []
  /// See `JoinRecord.ticket`.
  package var ticket: UInt64?
  package var known: KnownMembership?
  /// See `JoinRecord.dropped`.
  package var dropped: [Seat] = []

  // Processes with data
  package var seats: [Seat] = []
  /// Its peer URLs are not those that the cluster has recorded.
  package var hasMoved: Bool = false
  package var hasLeader: Bool = false
  /// It is the leader, and a quorum is responding to it.
  package var leads: Bool = false
  /// The ID of the process that asked, if that member was removed.
  package var removed: MemberID?
  /// Nil while the store is not open.
  package var revision: Int64?
  package var keys: Int64?
  /// Nil unless its client port uses the join secret.
  package var security: ClientSecurity?
  /// It was started with `--force-new-cluster`, and has not decided yet whether to obey.
  package var isForcing: Bool = false
  /// See `JoinRecord.superseded`.
  package var superseded: [String] = []
  /// See `JoinRecord.receipt`.
  package var receipt: String?
  /// Of a member: its encoded `LogLineage`, which shows whether two committed logs of one history have forked.
  package var lineage: String?
  /// Of the leader: what the autopilot is waiting for.
  package var plan: [Finding] = []

  package init() {}

  package init(name: String, peerURLs: [String], process: UInt64) {
    (status.name, self.peerURLs, self.process) = (name, peerURLs, process)
  }

  package subscript<Value>(dynamicMember path: WritableKeyPath<MemberStatus, Value>) -> Value {
    get { status[keyPath: path] }
    set { status[keyPath: path] = newValue }
  }

  /// Makes this the presence of a member that takes part in Raft.
  package mutating func adopt(_ status: MemberStatus, clusterID: UInt64?) {
    (self.status, stage, hasLeader) = (status, .member, status.leader != .none)
    cluster = clusterID.map { ClusterKey(id: $0, history: status.history) }
  }

  /// Zeros if it has no log, or has not read it.
  package var endOfLog: (term: UInt64, index: UInt64) { (status.lastTerm ?? 0, status.lastIndex ?? 0) }
  package var title: String { "\(status.name) (\(peerURLs.joined(separator: ",")))" }
  package func seat(_ id: MemberID) -> Seat? { seats.first { $0.id == id } }

  /// Whether this member has the other process in its membership, at its current address.
  func records(_ other: Presence) -> Bool { belongs(with: other) && seat(other.id)?.peerURLs == other.peerURLs }

  /// Whether this member has moved, and an answer that has its new address lists the other one at the recorded address.
  func hasMoved(beside other: Presence, _ answer: NameAnswer?) -> Bool {
    hasMoved && records(other) && answer?.lists(self) == true && answer?.lists(other) == true
  }

  /// Whether both have data of one cluster. A recovery may have given them different histories since.
  func sharesOrigin(with other: Presence) -> Bool {
    stage != .empty && other.stage != .empty && cluster != nil && cluster?.id == other.cluster?.id
  }

  /// Whether an operator has replaced the history of the other process with that of this one.
  func supersedes(_ other: Presence) -> Bool {
    // A new learner knows its history only from the leader that has admitted it.
    let admittedTo = other.stage == .empty || !other.superseded.isEmpty ? nil : other.known?.history
    guard let history = cluster?.history, let theirs = other.cluster?.history ?? admittedTo else {
      return false
    }
    return history != theirs && superseded.contains(theirs)
  }

  /// Whether a takeover shows that this process must join the timeline of the other, whatever the name resolves to.
  func isBound(to successor: Presence) -> Bool {
    guard successor.stage == .member, let theirs = successor.ticket else { return false }
    if stage == .empty, ticket == theirs || pledges.contains(where: { $0.ticket == theirs }) { return true }
    return successor.supersedes(self)
      && known?.seats.contains { $0.name == successor.name && $0.peerURLs == successor.peerURLs } == true
  }

  /// It leads, or follows a leader. A learner never campaigns, so it may name a leader that is long gone.
  package var provesQuorum: Bool { leads || hasLeader && seat(status.id)?.isLearner != true }

  /// As a voter compares logs. The name and the process break a tie.
  func isBehind(_ other: Presence) -> Bool {
    endOfLog == other.endOfLog
      ? (status.name, process) < (other.name, other.process) : endOfLog < other.endOfLog
  }

  /// A reason for waiting, with commands that reach this process.
  package func finding(_ condition: JoinCondition, _ remedies: Remedy...) -> Finding {
    Finding(join: condition, remedies: remedies, etcdctl: etcdctl)
  }

  /// What the members of another cluster report about this leader.
  var asRival: Finding {
    Finding(join: .rival(leader: title), remedies: [.chooseHistory, .discardOtherCluster])
  }

  /// What the members report whose committed logs contradict that of this member.
  var asFork: Finding {
    Finding(join: .fork(member: title), remedies: [.chooseHistory, .forceNewCluster(nil)])
  }

  /// Whether both have data, and nothing shows that it belongs to different histories.
  package func belongs(with other: Presence) -> Bool {
    guard stage != .empty, other.stage != .empty, let cluster, let theirs = other.cluster else { return false }
    return cluster.id == theirs.id && (cluster.history == nil || theirs.history == nil || cluster == theirs)
  }
}

extension Presence: JSONRecord {
  package static var fields: [JSONField<Self>] {
    MemberStatus.fields.map { JSONField($0, in: \.status) } + ownFields
  }

  private static var ownFields: [JSONField<Self>] {
    [
      JSONField("stage", \.stage), JSONField("peerURLs", \.peerURLs),
      JSONField("process", \.process), JSONField("addresses", \.addresses),
      JSONField("cluster", \.cluster), JSONField("size", \.size), JSONField("pledge", \.pledge),
      JSONField("needsConsent", \.needsConsent), JSONField("consent", \.consent),
      JSONField("knownCluster", \.knownCluster), JSONField("veto", \.veto), JSONField("members", \.seats),
      JSONField("hasMoved", \.hasMoved), JSONField("hasLeader", \.hasLeader), JSONField("leads", \.leads),
      JSONField("removed", \.removed),
      JSONField("plan", \.plan), JSONField("lineage", \.lineage), JSONField("answer", \.answer),
      JSONField("clientURLs", \.clientURLs),
      JSONField("revision", \.revision),
      JSONField("isForcing", \.isForcing),
      JSONField("superseded", \.superseded), JSONField("receipt", \.receipt),
      JSONField("keys", \.keys), JSONField("canPledge", \.canPledge), JSONField("takeover", \.takeover),
      JSONField("pledges", \.pledges), JSONField("ticket", \.ticket), JSONField("known", \.known),
      JSONField("dropped", \.dropped), JSONField("security", \.security),
      JSONField("hasWithdrawn", \.hasWithdrawn),
    ]
  }
}

/// Identifies a cluster. The ID alone does not, because a forced or restored cluster may keep it.
package struct ClusterKey: Hashable, Sendable, JSONRecord {
  package var id: UInt64 = 0
  /// `History.name`. Nil until a new member has learned it.
  package var history: String?

  package init() {}
  package init(id: UInt64, history: String?) { (self.id, self.history) = (id, history) }

  package var name: String { ClusterID(id).hex }
  package static var fields: [JSONField<Self>] { [JSONField("id", \.id), JSONField("history", \.history)] }
}
