import EtcdBackend
import EtcdBase
import EtcdV2Tree
import EtcdWire

/// The members, the removed members and the cluster version: everything that a Raft snapshot says about its cluster.
///
/// These are stored twice, in the v2 tree and in buckets of the store. Members of ours read the tree. Go etcd reads the buckets
/// since 3.6, and has no tree since 3.8, so this type converts the buckets into a tree.
/// As etcd 3.7: etcdserver/cluster_util.go, GetMembershipInfoInV2Format.
package struct StoredMembers {
  var members: [MemberRecord] = []
  var removed: Set<MemberID> = []
  var version: SemanticVersion?

  /// The data of a Raft snapshot with these members and nothing else.
  package func tree(alsoWritingTo backend: (any Backend)? = nil) -> Bytes {
    write(to: V2Store(), backend)
  }

  fileprivate func write(to tree: V2Store, _ backend: (any Backend)?) -> Bytes {
    let membership: ClusterMembership = ClusterMembership(clusterID: ClusterID(0), tree: tree, backend: backend)
    for member in members.sorted(by: { $0.id < $1.id }) {
      membership.add(member)
      membership.updateAttributes(of: member.id, name: member.name, clientURLs: member.clientURLs)
    }
    for id in removed.sorted() { membership.remove(id) }
    if let version { membership.setVersion(version) }
    return tree.save()
  }
}

/// The members in a store are damaged, or are not those that Raft expects.
package struct StoredMembersError: Error, CustomStringConvertible {
  package let description: String
}

// MARK: Reading a store

extension StoredMembers {
  /// The v2 tree for a leader's snapshot that came without one, from the store that came with it.
  package static func tree(for snapshot: SnapshotMetadata, in image: any StoreImage) throws -> Bytes {
    let stored: StoredMembers = try StoredMembers(image)
    try stored.check(against: snapshot.confState, isAhead: try image.consistentIndex() > snapshot.index)
    return stored.tree()
  }

  /// Throws `StoredMembersError` or `BoltError`.
  init(_ image: any StoreImage) throws {
    for (key, value) in try image.pairs(.members) {
      guard let json: JSONValue = try? JSONValue(parsing: value), let member: MemberRecord = MemberRecord(json),
        member.id.hex.bytes == key
      else { throw Self.unreadable("member", key) }
      members.append(member)
    }
    for (key, _) in try image.pairs(.membersRemoved) {
      guard let id: UInt64 = UInt64(String(utf8: key), radix: 16) else {
        throw Self.unreadable("removed member", key)
      }
      removed.insert(MemberID(id))
    }
    members.removeAll { [removed] in removed.contains($0.id) }
    if let text: Bytes = try image.value(.cluster, Key(ClusterMembership.Row.version)) {
      version = SemanticVersion(String(utf8: text))
      if version == nil { throw Self.unreadable("cluster version", text) }
    }
  }

  private static func unreadable(_ what: String, _ name: Bytes) -> StoredMembersError {
    StoredMembersError(
      description: "the \(what) \(goQuoted(String(utf8: Bytes(name.prefix(64))))) in the store cannot be read")
  }

  /// The Raft configuration that has exactly these members.
  var confState: ConfState {
    ConfState(
      voters: members.filter { !$0.isLearner }.map(\.id.rawValue).sorted(),
      learners: members.filter(\.isLearner).map(\.id.rawValue).sorted())
  }

  /// Throws unless the store has every member of a Raft configuration, in the same role.
  ///
  /// Further members are leftovers of etcd 3.4 and 3.5, which Go members keep too. But if the store is ahead of the configuration,
  /// a later entry may have added them. That entry would be refused here as a duplicate, and Raft would never count the member.
  func check(against expected: ConfState, isAhead: Bool) throws(StoredMembersError) {
    let found: ConfState = confState
    let isComplete: Bool =
      !expected.voters.isEmpty && Set(expected.voters).isSubset(of: found.voters)
      && Set(expected.learners).isSubset(of: found.learners)
    if isComplete, !isAhead || members.count == expected.voters.count + expected.learners.count { return }
    func list(_ ids: [UInt64]) -> String { "[\(ids.sorted().map { MemberID($0).hex }.joined(separator: " "))]" }
    throw StoredMembersError(
      description:
        "the store has the voters \(list(found.voters)) and the learners \(list(found.learners)), but the Raft "
        + "configuration has \(list(expected.voters)) and \(list(expected.learners))")
  }
}

// MARK: Keeping v2 data

extension ClusterMembership {
  /// Combines the members in the v2 tree of another member's snapshot with this member's v2 keys, users and roles. Nil if this
  /// member has none, or if the snapshot has its own.
  package func addingClientData(to data: Bytes) -> Bytes? {
    guard tree.hasClientData else { return nil }
    let other: ClusterMembership = ClusterMembership(clusterID: clusterID, tree: V2Store(), backend: nil)
    let combined: V2Store = V2Store()
    do throws(V2RecoveryError) {
      try other.tree.recover(data)
      try other.recover()
      if other.tree.hasClientData { return nil }
      try combined.adoptClientData(of: tree.save())
    } catch { return nil }
    return other.stored.write(to: combined, nil)
  }
}
