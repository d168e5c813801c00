import EtcdBase
import EtcdV2Tree
import EtcdWire

// What a witness keeps of entries and snapshots: the members and the cluster version.

extension Entry {
  /// Index and term alone, unless the entry is about the members.
  package var forWitness: Entry {
    guard type == .normal, data != nil else { return self }
    let kind: EntryKind = EntryKind(self)
    return kind == .v2Membership || kind == .since35 ? self : Entry(term: term, index: index)
  }
}

extension ClusterMembership {
  /// The data of a raft snapshot that has nothing else.
  package var treeForWitness: Bytes { stored.tree() }

  /// The members as a snapshot holds them. They come from the tree, because a member that has just joined also knows members
  /// whose addition is still to come.
  package var stored: StoredMembers {
    StoredMembers(members: Array(((try? readTree())?.0 ?? [:]).values), removed: removed, version: version)
  }

  /// The same of another member's snapshot.
  package static func treeForWitness(_ data: Bytes) throws(V2RecoveryError) -> Bytes {
    let whole: ClusterMembership = ClusterMembership(clusterID: ClusterID(0), tree: V2Store(), backend: nil)
    try whole.tree.recover(data)
    try whole.recover()
    return whole.treeForWitness
  }
}
