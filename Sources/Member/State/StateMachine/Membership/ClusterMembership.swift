import EtcdBackend
import EtcdBase
import EtcdV2Tree
import EtcdWire

/// The members of the cluster, the removed ones, and the version that they agreed on.
///
/// Applied membership changes and v2 requests change it. Each change is written to the v2 tree, from which 3.4
/// members read the membership, and to the buckets `members`, `members_removed` and `cluster`. A removed id never
/// comes back. As etcd 3.4: etcdserver/api/membership/{cluster,store}.go. Owned by the loop thread.
package final class ClusterMembership {
  package private(set) var clusterID: ClusterID
  package private(set) var removed: Set<MemberID> = []
  /// Nil until the first leader has set it.
  package internal(set) var version: SemanticVersion?
  /// The cluster stays at this version, although its members could have a later one: see `setVersion`.
  var heldVersion: SemanticVersion?
  /// The version that an entry 1302 takes the cluster down to.
  var announcedTarget: SemanticVersion?
  /// `--max-learners`. It applies only to additions without a limit of their own, as from Go etcd or in an old log.
  package var maxLearners = Limits.Raft.learners
  private var records: [MemberID: MemberRecord] = [:]
  /// The members in `records` that came from `adopt`, and that the log has not added yet. No entry's effect may depend on them.
  private var announced: Set<MemberID> = []
  let tree: V2Store
  private(set) var backend: (any Backend)?

  /// An empty membership over a tree. Without a backend only the tree is written (tools).
  package init(clusterID: ClusterID, tree: V2Store, backend: (any Backend)?) {
    self.clusterID = clusterID
    self.tree = tree
    self.backend = backend
  }

  /// Changes are written to this store from now on. Its own members are not read.
  package func use(_ backend: any Backend) { self.backend = backend }

  // MARK: Who is there

  /// Ascending by id.
  package var members: [MemberRecord] { records.values.sorted { $0.id < $1.id } }
  package var voters: [MemberRecord] { members.filter { !$0.isLearner } }
  package var ids: [MemberID] { records.keys.sorted() }
  package var count: Int { records.count }
  /// The number of members according to the entries applied so far.
  var loggedCount: Int { records.count - announced.count }
  package var clientURLs: [String] { records.values.flatMap(\.clientURLs).sorted() }
  package subscript(id: MemberID) -> MemberRecord? { records[id] }
  package func isRemoved(_ id: MemberID) -> Bool { removed.contains(id) }

  // MARK: Start

  /// Sets the first members of a new cluster, before any of the log is applied. Nothing is written. Adding them again
  /// from the log is no error, since the tree does not have them yet.
  package func adopt(_ members: [MemberRecord], clusterID: ClusterID) {
    self.clusterID = clusterID
    records = Dictionary(members.map { ($0.id, $0) }, uniquingKeysWith: { $1 })
    announced = Set(records.keys)
  }

  /// Reads members and version from the tree, after it was recovered from a snapshot. Throws if they cannot be read.
  package func recover() throws(V2RecoveryError) {
    (records, removed) = try readTree()
    announced = []
    try recoverVersion()
  }

  func readTree() throws(V2RecoveryError) -> ([MemberID: MemberRecord], Set<MemberID>) {
    var found: [MemberID: MemberRecord] = [:]
    for node in (try? tree.get(MembershipPath.members, recursive: true))?.node.nodes ?? [] {
      let record = try readMember(node)
      found[record.id] = record
    }
    var gone: Set<MemberID> = []
    for node in (try? tree.get(MembershipPath.removed))?.node.nodes ?? [] {
      guard let id = MembershipPath.memberID(node.key) else { throw .malformed("removed member \(node.key)") }
      gone.insert(id)
    }
    return (found, gone)
  }

  private func readMember(_ node: V2NodeView) throws(V2RecoveryError) -> MemberRecord {
    guard let id = MembershipPath.memberID(node.key) else { throw .malformed("member \(node.key)") }
    var record = MemberRecord(id: id, peerURLs: [])
    var hasRaftAttributes = false
    for part in node.nodes {
      guard let json = try? JSONValue(parsing: part.value ?? "") else { throw .malformed(part.key) }
      switch V2Path.split(part.key).name {
      case "raftAttributes":
        hasRaftAttributes = record.readRaftAttributes(json)
      case "attributes":
        guard record.readAttributes(json) else { throw .malformed(part.key) }
      default: throw .malformed("unknown key \(part.key)")
      }
    }
    guard hasRaftAttributes else { throw .malformed("\(node.key) without raftAttributes") }
    return record
  }

  // MARK: Conf changes

  /// Checks an applied membership change. A refused one changes nothing, and its proposer gets the error. Compares
  /// with the tree, not with the members set at start. As etcd 3.4: ValidateConfigurationChange.
  package func validate(_ change: ConfChange) throws(MembershipError) {
    let id = MemberID(change.nodeID)
    guard let (known, gone) = try? readTree() else { throw .unreadableContext }
    if gone.contains(id) { throw .idRemoved }
    switch change.type {
    case .addNode, .addLearnerNode:
      let (member, isPromotion) = try ClusterMembership.context(change)
      let limit: Int? = (try? JSONValue(parsing: change.context ?? []))?["maxLearners"]?.int64.map { Int($0) }
      guard isPromotion else {
        return try validateAddition(of: member, maxLearners: limit ?? maxLearners, known)
      }
      guard let learner: MemberRecord = known[id] else { throw .idNotFound }
      if !learner.isLearner { throw .notLearner }
    case .removeNode:
      if known[id] == nil { throw .idNotFound }
      if known.values.allSatisfy({ $0.isLearner || $0.id == id }) { throw .lastVoter }
    case .updateNode:
      if known[id] == nil { throw .idNotFound }
      let (member, _) = try ClusterMembership.context(change)
      try checkURLs(member, against: known.values.filter { $0.id != id })
    case .unrecognized:
      throw .unreadableContext
    }
  }

  /// The member that a change names, and whether the change promotes it.
  package static func context(
    _ change: ConfChange
  ) throws(MembershipError) -> (member: MemberRecord, isPromotion: Bool) {
    guard let json = try? JSONValue(parsing: change.context ?? []), let member = MemberRecord(json),
      member.id.rawValue == change.nodeID, member.id != .none
    else {
      throw .unreadableContext
    }
    return (member, json["isPromote"]?.bool ?? false)
  }

  private func validateAddition(
    of member: MemberRecord, maxLearners: Int, _ known: [MemberID: MemberRecord]
  ) throws(MembershipError) {
    if known[member.id] != nil { throw .idExists }
    try checkURLs(member, against: Array(known.values))
    if member.isLearner, known.values.count(where: \.isLearner) >= maxLearners {
      throw .tooManyLearners
    }
  }

  private func checkURLs(_ member: MemberRecord, against others: [MemberRecord]) throws(MembershipError) {
    let taken = Set(others.flatMap(\.peerURLs))
    if member.peerURLs.contains(where: taken.contains) { throw .peerURLExists }
  }

  /// Applies a validated change. As etcd 3.4: etcdserver/server.go, applyConfChange.
  package func apply(_ change: ConfChange) throws(MembershipError) {
    let id = MemberID(change.nodeID)
    switch change.type {
    case .addNode, .addLearnerNode:
      let (member, isPromotion) = try ClusterMembership.context(change)
      if isPromotion { promote(id) } else { add(member) }
    case .removeNode: remove(id)
    case .updateNode: updatePeerURLs(of: id, to: try ClusterMembership.context(change).member.peerURLs)
    case .unrecognized: throw .unreadableContext
    }
  }

  package func add(_ member: MemberRecord) {
    records[member.id] = member
    announced.remove(member.id)
    let path = MembershipPath.raftAttributes(member.id)
    if (try? tree.create(path, value: member.raftAttributesJSON)) == nil { updateTree(member) }
    save(member)
  }

  package func remove(_ id: MemberID) {
    records[id] = nil
    announced.remove(id)
    removed.insert(id)
    _ = try? tree.delete(MembershipPath.member(id), isDirectory: true, recursive: true)
    _ = try? tree.create(MembershipPath.removed(id))
    backend?.delete(.members, id.hex.bytes)
    backend?.put(.membersRemoved, id.hex.bytes, "removed".bytes)
  }

  package func promote(_ id: MemberID) { update(id) { $0.isLearner = false } }

  /// Changes only the peer URLs: a learner stays one. 3.4 copies all attributes and so promotes it (fixed in 3.5.31).
  package func updatePeerURLs(of id: MemberID, to urls: [String]) { update(id) { $0.peerURLs = urls } }

  private func update(_ id: MemberID, _ change: (inout MemberRecord) -> Void) {
    guard var member = records[id] else { return }
    change(&member)
    records[id] = member
    updateTree(member)
    save(member)
  }

  // MARK: What arrives through v2 requests

  /// Applies a v2 request: one that a member made about itself, one of the leader about the version, or a client's.
  /// Unreadable ones of members are ignored. Go panics there.
  package func applyToTree(_ request: V2Request) -> V2Outcome {
    guard request.method == "PUT", request.prevExist == nil, request.prevIndex == 0, request.prevValue.isEmpty
    else { return tree.apply(request) }
    if let id: MemberID = MembershipPath.attributesOwner(request.path) {
      var record: MemberRecord = MemberRecord(id: id, peerURLs: [])
      if let json: JSONValue = try? JSONValue(parsing: request.val), record.readAttributes(json) {
        updateAttributes(of: id, name: record.name, clientURLs: record.clientURLs)
      }
      return .done
    }
    guard request.path == MembershipPath.version else { return tree.apply(request) }
    if let version: SemanticVersion = SemanticVersion(request.val) {
      setVersion(version, isHeld: request.quorum)
    }
    return .done
  }

  /// A member publishes its name and client URLs. False if there is no such member: then nothing changes. Go ignores
  /// removed members and panics at unknown ones.
  @discardableResult
  package func updateAttributes(of id: MemberID, name: String, clientURLs: [String]) -> Bool {
    guard var member = records[id], !announced.contains(id) else { return false }
    member.name = name
    member.clientURLs = clientURLs
    records[id] = member
    _ = try? tree.set(MembershipPath.attributes(id), value: member.attributesJSON)
    save(member)
    return true
  }

  // MARK: Parts

  private func updateTree(_ member: MemberRecord) {
    _ = try? tree.update(MembershipPath.raftAttributes(member.id), value: member.raftAttributesJSON)
  }

  private func save(_ member: MemberRecord) { backend?.put(.members, member.id.hex.bytes, member.json) }
}

/// Paths of the membership in the v2 tree. As etcd 3.4: membership/store.go.
package enum MembershipPath {
  static let members = "/0/members"
  static let removed = "/0/removed_members"
  package static let version = "/0/version"

  static func member(_ id: MemberID) -> String { members + "/" + id.hex }
  static func raftAttributes(_ id: MemberID) -> String { member(id) + "/raftAttributes" }
  /// A member publishes its name and client URLs here.
  package static func attributes(_ id: MemberID) -> String { member(id) + "/attributes" }
  static func removed(_ id: MemberID) -> String { removed + "/" + id.hex }

  /// The id that a path ends with.
  static func memberID(_ path: String) -> MemberID? { MemberID(hex: V2Path.split(path).name) }

  /// The member whose attributes a request sets, if its path is one of `attributes`. Go does not anchor its pattern,
  /// so a user's key below `/1` with the same end would change a member. Here it is an ordinary key.
  static func attributesOwner(_ path: String) -> MemberID? {
    guard path.hasPrefix(members + "/"), path.hasSuffix("/attributes") else { return nil }
    let digits = path.dropFirst(members.utf8.count + 1).dropLast("/attributes".utf8.count)
    guard (1...16).contains(digits.utf8.count), digits.utf8.allSatisfy({ hexValue($0) != nil }) else {
      return nil
    }
    return MemberID(hex: digits)
  }
}
