import EtcdBackend
import EtcdBase
import EtcdWire

// Rows of `meta` beside the consistent index: its term, and the members at that place of the log. Etcd 3.5 and 3.6 expect them. A store
// without a term counts as one of 3.4, and 3.6 does not upgrade that. As etcd 3.5: etcdserver/cindex and membership/confstate.go.

extension StateMachine {
  func readTerm() {
    storedTerm = backend.get(.meta, MetaKey.term.bytes).flatMap { $0.withSpan(MetaKey.decode) } ?? 0
  }

  /// Call it for an entry of another term, before the entry raises the consistent index.
  func storeTerm(of entry: Entry) {
    if entry.index > backend.consistentIndex { store(term: entry.term) }
  }

  private func store(term: UInt64) {
    storedTerm = term
    backend.put(.meta, MetaKey.term.bytes, MetaKey.encode(term))
  }

  /// Call it after the change of members at `index` was applied. An entry that is applied again after a start changes nothing here: the
  /// store is ahead of it.
  package func store(_ members: ConfState, at index: UInt64) {
    guard index == backend.consistentIndex else { return }
    backend.put(.meta, MetaKey.confState.bytes, MetaKey.encode(members))
  }

  /// Call it after a leader's snapshot was installed. A leader of 3.4 stores neither.
  package func store(_ place: SnapshotMetadata) {
    guard place.index == backend.consistentIndex else { return }
    if place.term != storedTerm { store(term: place.term) }
    store(place.confState, at: place.index)
  }
}
