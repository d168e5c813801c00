import EtcdBase
import EtcdStoreFiles
import EtcdV2Tree
import EtcdWAL
import EtcdWire

// Rebuilds the Raft snapshot of a data directory that Go etcd 3.8 has written.
//
// The store has the members as of its consistent index, which is usually after the recorded snapshot. So the rebuilt snapshot is at
// that index too. At the recorded index, the membership changes in between would be applied twice and refused.
//
// A missing file must not be replaced if it may have held v2 keys. So only the store of a cluster of version 3.6 or later is used,
// since Go members of those versions keep no v2 keys. In any other directory the file stays missing, and reading the WAL fails
// unless it reaches back far enough.

extension UnsavedSnapshot {
  /// The snapshot to start from. Nil if v2 keys could be lost that way. Throws if the members in the store are damaged.
  package func rebuild() throws -> RaftSnapshot? {
    guard !hasV2Data else { return nil }
    let stored: StoredMembers = try StoredMembers(store.image)
    guard let version: SemanticVersion = stored.version, version >= .v36 else { return nil }
    let storeIndex: UInt64 = try store.consistentIndex()
    // A follower may have applied entries that its WAL does not have yet.
    let isLogged: Bool = storeIndex <= log.entries.last?.index ?? 0
    let end: UInt64 = isLogged ? storeIndex : min(storeIndex, log.state.commit)
    let applied: ArraySlice<Entry> = log.entries.prefix { $0.index <= end }
    let place: SnapshotMetadata = SnapshotMetadata(
      confState: confState(recorded.confState, after: applied, stored.confState),
      index: applied.last?.index ?? recorded.index, term: applied.last?.term ?? recorded.term)
    try stored.check(against: place.confState, isAhead: storeIndex > place.index)
    return RaftSnapshot(data: stored.tree(), metadata: place)
  }

  /// Whether an older snapshot or the WAL shows that the v2 API is in use after all.
  private var hasV2Data: Bool {
    let tree: V2Store = V2Store()
    if let data: Bytes = previous?.data { try? tree.recover(data) }
    return tree.hasClientData || log.entries.contains { EntryKind($0) == .v2Keys }
  }

  /// The Raft configuration after `entries`. The WAL does not say whether a membership change was accepted, so the store decides
  /// the role of each member that a change names. All other members keep their recorded roles.
  private func confState(_ recorded: ConfState, after entries: ArraySlice<Entry>, _ stored: ConfState)
    -> ConfState
  {
    if recorded.voters.isEmpty { return stored }
    let changed: Set<UInt64> = Set(
      entries.compactMap { $0.type == .confChange ? (try? ConfChange(decoding: $0.data ?? []))?.nodeID : nil })
    func merge(_ role: KeyPath<ConfState, [UInt64]>) -> [UInt64] {
      Set(recorded[keyPath: role]).subtracting(changed).union(changed.intersection(stored[keyPath: role]))
        .sorted()
    }
    return ConfState(voters: merge(\.voters), learners: merge(\.learners))
  }
}
