import EtcdBase
import EtcdV2Tree

/// Knows the release of each member, and decides what may enter the log: nothing that a member cannot read.
///
/// The releases are not replicated. Each member hears them from its peers, so they must never change how an entry is applied.
package final class ClusterReleases {
  /// What the other members told last, also before this process started.
  package private(set) var told: [MemberID: MemberRelease]
  private let own: MemberID
  private let ownRole: MemberRole
  private let membership: ClusterMembership
  private let tree: V2Store

  package init(
    own: MemberID, role: MemberRole = .usual, _ state: StateMachine, told: [MemberID: MemberRelease] = [:]
  ) {
    self.own = own
    ownRole = role
    membership = state.membership
    tree = state.v2
    self.told = told
  }

  /// Notes a member's release. Returns true if that is news.
  @discardableResult
  package func note(_ release: MemberRelease, of id: MemberID) -> Bool {
    guard told[id] != release else { return false }
    told = told.filter { !membership.isRemoved($0.key) }
    told[id] = release
    return true
  }

  private var others: [MemberRecord] { membership.members.filter { $0.id != own } }

  /// Whether a peer is known to run etcd-swift. If it has not reported its release yet, both this and `runsGo` are false.
  package func runsSwift(_ id: MemberID) -> Bool { told[id]?.isGo == false }

  package func runsGo(_ id: MemberID) -> Bool { told[id]?.isGo == true }

  package var allRunSwift: Bool { others.allSatisfy { runsSwift($0.id) } }

  // MARK: Roles

  package func role(of id: MemberID) -> MemberRole {
    if membership[id]?.isWitness == true { return .witness }
    return id == own ? ownRole : told[id]?.role ?? .usual
  }

  /// The members, ascending by ID, with each witness marked as one.
  package var members: [MemberRecord] {
    membership.members.map { record in
      var record: MemberRecord = record
      record.isWitness = role(of: record.id) == .witness
      return record
    }
  }

  package var witness: MemberID? { membership.ids.first { role(of: $0) == .witness } }

  /// The voters that hold the data.
  package var dataVoters: [MemberID] { members.filter { !$0.isLearner && !$0.isWitness }.map(\.id) }

  /// Whether a member compares digests, repairs itself, and sends its state to one that does.
  package func repairs(_ id: MemberID) -> Bool {
    role(of: id) != .witness && (id == own || runsSwift(id))
  }

  // MARK: Decisions

  /// Why such an entry may not be proposed, and the way out. Nil if it may.
  package func refusal(of kind: EntryKind) -> String? {
    if kind == .common { return nil }
    if let refusal = refusalByMember(of: kind) { return refusal }
    return kind == .v2Keys && tree.clientKeyCount == nil ? refusalOfFirstV2Key : nil
  }

  /// The same, but only for a member that is known not to read it.
  package func refusalByMember(of kind: EntryKind) -> String? {
    if kind == .common { return nil }
    return others.lazy.compactMap { self.refusal(of: kind, by: $0.id) }.first
  }

  /// Why a member must not get such an entry. Nil if it may, or if its release is unknown.
  package func refusal(of kind: EntryKind, by id: MemberID) -> String? {
    guard let release = told[id], !kind.isRead(by: release) else { return nil }
    let name: String = membership[id]?.shownName ?? id.hex
    return "member \(name) (\(id.hex)) runs etcd \(release.version.text), which cannot read \(kind.name): "
      + (kind == .v2Keys ? "use the v3 API, or " : "") + "replace that member"
  }

  /// The first v2 key shuts out members of 3.6: they do not start with it. So it needs certainty that none is there or expected.
  private var refusalOfFirstV2Key: String? {
    if let version = membership.version, version >= .v36 {
      return "the cluster version is \(version.text), and members of that version cannot read "
        + "\(EntryKind.v2Keys.name): use the v3 API, or run `etcdctl downgrade enable 3.5`"
    }
    guard !membership.isBefore35,
      let silent = others.first(where: { told[$0.id] == nil && !$0.clientURLs.isEmpty })
    else { return nil }
    return "member \(silent.shownName) (\(silent.id.hex)) has not told its version, and may not read "
      + "\(EntryKind.v2Keys.name): start or remove that member"
  }

  /// Why a member must not get a snapshot of the present state. Go's 3.6 ends at v2 keys in one; 3.7 does not look at them.
  package func refusalOfSnapshot(by id: MemberID) -> String? {
    guard told[id]?.version.clusterVersion == .v36, tree.hasClientKeys else { return nil }
    return refusal(of: .v2Keys, by: id)
  }

  /// Whether a member's snapshots lack the v2 data even if the cluster has some. Go's 3.6 does not run with such data at all.
  package func dropsV2Data(_ id: MemberID) -> Bool {
    told[id].map { $0.isGo && $0.version.clusterVersion >= .v37 } ?? false
  }

  /// How a member tells its attributes, and a leader the cluster version. Members of 3.6 read both forms, but they read their log again
  /// after an upgrade to 3.7.
  package var membershipKind: EntryKind {
    let goMembers: [MemberRelease] = others.compactMap { told[$0.id] }.filter(\.isGo)
    let versions: [SemanticVersion?] = [membership.version] + goMembers.map(\.version)
    let hasLater: Bool = versions.contains { ($0 ?? .v34) >= .v36 }
    return hasLater && refusal(of: .since35) == nil ? .since35 : .v2Membership
  }

  /// Whether a new password is written as its hash alone. Otherwise the entry has the plaintext too, because Go etcd 3.4 ignores the hash.
  package var logsOnlyPasswordHash: Bool {
    // A member of 3.4 may join a cluster of that version at any time.
    others.isEmpty || !membership.isBefore35 && refusal(of: .passwordHash) == nil
  }

  package var hasGo34: Bool {
    others.compactMap { told[$0.id] }.contains { $0.isGo && $0.version.clusterVersion == .v34 }
  }
}
