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
  /// The histories that `etcdctl cluster recover` or `restore` has replaced with this one, oldest first. Their members set their data aside.
  package var superseded: [String] = []
  /// The takeovers for which this process has stopped, and whose outcome it has not learned.
  package var pledges: [Takeover] = []
  /// Of the takeover that this process has carried out, or whose timeline it is about to join.
  package var ticket: UInt64?
  /// That takeover has left no old quorum.
  package var isUncontested: Bool = false
  package var known: KnownMembership?
  /// The witness and the learners without `--join` that a takeover has left out, until they are added again or the cluster is resized.
  package var dropped: [Seat] = []
  /// A hash of the command that began a timeline on this member. A repetition of that command finds by it that only waiting is left.
  package var receipt: String?
  /// `etcdctl cluster restore` has created this member, and its timeline has no identity yet.
  package var isRestored: Bool = false
  /// The process for which this one has ignored `--force-new-cluster`. It keeps the former members from forming their cluster again.
  package var yieldedTo: String?
  /// The learners that run without `--join`. They are remembered, because that cannot be seen while they are unreachable.
  package var unmanaged: [MemberID] = []
  /// As of when the member last served, for a restore while its store is not open.
  package var security: ClientSecurity?

  package init() {}

  /// Call it before a recovery. It has an effect only once the member has another history.
  package mutating func supersedeOwnHistory(receipt: String? = nil) {
    superseded += [cluster?.history].compactMap(\.self)
    self.receipt = receipt
  }

  /// It keeps the earlier index of an unchanged membership, so that the record is not rewritten after every entry.
  package mutating func note(membershipOf member: Presence) {
    guard let new = KnownMembership(of: member), known?.isOutdated(by: new) != false,
      new.seats != known?.seats || new.history != known?.history
    else { return }
    known = new
  }

  /// Follows the cluster of a running member.
  package mutating func learn(from view: MemberView) {
    (cluster, yieldedTo) = (view.own.cluster, nil)
    pledges = []
    guard let history = cluster?.history else { return }
    isRestored = false
    note(membershipOf: view.own)
    if superseded.contains(history) { ticket = nil }
    if let leader = view.leader, !view.own.leads, leader.cluster == cluster {
      dropped = leader.dropped
    }
    dropped.removeAll { former in view.own.seats.contains { $0.takesPlace(of: former) } }
    let inherited = view.leader.flatMap { $0.cluster == cluster ? $0.superseded : nil } ?? []
    // Its own history is left over from a recovery that did not take place.
    superseded = (inherited + superseded).withoutDuplicates.filter { $0 != history }.suffix(
      Limits.History.ancestors)
  }

  /// The record that stays when the data is set aside.
  package var withoutData: JoinRecord {
    var record = JoinRecord()
    (record.knownCluster, record.addresses) = (cluster?.name ?? knownCluster, addresses)
    record.known = known
    return record
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("id", \.id), JSONField("knownCluster", \.knownCluster), JSONField("addresses", \.addresses),
      JSONField("membership", \.membership), JSONField("cluster", \.cluster), JSONField("peerURLs", \.peerURLs),
      JSONField("size", \.size), JSONField("events", \.events), JSONField("superseded", \.superseded),
      JSONField("yieldedTo", \.yieldedTo), JSONField("unmanaged", \.unmanaged), JSONField("pledges", \.pledges),
      JSONField("ticket", \.ticket), JSONField("isUncontested", \.isUncontested),
      JSONField("known", \.known), JSONField("dropped", \.dropped),
      JSONField("receipt", \.receipt), JSONField("isRestored", \.isRestored), JSONField("security", \.security),
    ]
  }
}
