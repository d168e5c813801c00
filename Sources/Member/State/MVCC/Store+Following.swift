import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdWatchers
import EtcdWire

// A store that follows another one, as the mirror of a proxy does. It begins with a copy: all pairs of one revision. Then it
// gets the changes of each later revision. Revisions and versions are those of the other store.
//
// Copied pairs come in the order of their keys, but rows must be appended in ascending order. So their rows lie below all
// others: at main revision 0, numbered as they came. The index has their true revision and this number as its sub revision.
// `place(of:)` translates.

/// Names no leases: the other store takes care of them.
package final class NoLeases: KnownLeases {
  package init() {}
  package func exists(_ id: LeaseID) -> Bool { false }
}

enum CopyKey {
  /// The revision of a finished copy.
  static let revision = "copiedRev".bytes
}

extension Store {
  /// True if the store holds a finished copy of another one, and follows it.
  package var isCopy: Bool { copiedRevision > 0 }

  /// Where the row of a change lies.
  @inline(__always)
  func place(of revision: Revision) -> Revision {
    revision.main > copiedRevision ? revision : Revision(main: 0, sub: revision.sub)
  }

  // MARK: Copying

  /// Begins a copy of the state at `revision`. The store must be empty.
  package func beginCopy(at revision: Int64) {
    invariant(index.keyCount == 0 && revision > 0, "a copy of revision \(revision) into a store with keys")
    copiedRevision = revision
    currentRevision = revision
    compactRevision = revision
  }

  /// Adds a pair. Keys come in ascending order. False if this is no pair of that revision.
  package func copy(_ pair: KeyValue) -> Bool {
    guard pair.modRevision > 0, pair.modRevision <= copiedRevision, pair.createRevision > 0,
      pair.createRevision <= pair.modRevision, pair.version > 0,
      pair.version <= pair.modRevision - pair.createRevision + 1, index.keyCount < Limits.Mirror.copiedKeys
    else { return false }
    let number = Int64(index.keyCount)
    _ = pair.key.withUnsafeBytes {
      index.restore(
        $0, at: Revision(main: pair.modRevision, sub: number), created: pair.createRevision,
        version: pair.version, isTombstone: false, isLeased: pair.lease != 0)
    }
    guard index.keyCount > number else { return false }
    backend.appendRow(Revision(main: 0, sub: number), isTombstone: false, record: pair.encoded())
    return true
  }

  /// All pairs are there. A restart before this finds an empty store.
  package func finishCopy() {
    let revision = RevisionKey.encode(Revision(main: copiedRevision), isTombstone: false)
    backend.put(.meta, CopyKey.revision, revision)
    backend.put(.meta, CompactionKey.finished, revision)
    backend.consistentIndex = UInt64(copiedRevision)
  }

  /// Writes a finished copy of the current keys, each behind `prefix`, to an empty store. It commits whenever `batchBytes` are waiting,
  /// and the caller commits the last rows.
  package func copyKeys(into target: any DurableStore, prefix: Bytes, pageKeys: Int64, batchBytes: Int) throws {
    let new = Store(backend: target, leases: NoLeases())
    new.beginCopy(at: currentRevision)
    var request = RangeRequest(key: [0], rangeEnd: [0], limit: pageKeys)
    while true {
      let page = try range(request)
      for var pair in page.kvs {
        request.key = pair.key + [0]
        pair.key = prefix + pair.key
        guard damagedReads == 0, new.copy(pair) else { throw BoltError(content: "the store is damaged") }
      }
      guard page.more else { return new.finishCopy() }
      if target.pendingBytes >= batchBytes { try target.commitUnlessFull() }
    }
  }

  // MARK: Following

  /// Applies the changes that another store made in one revision, in their order. False if they do not fit to what is here:
  /// something is missing, or the other store was replaced by an older one. This store is of no use then.
  package func follow(_ events: ArraySlice<KVEvent>, into changes: inout [Change]) -> Bool {
    guard let main = events.first?.kv?.modRevision, main > currentRevision else { return false }
    for (place, event) in events.enumerated() {
      guard let pair = event.kv, pair.modRevision == main, !pair.key.isEmpty else { return false }
      let revision = Revision(main: main, sub: Int64(place))
      let isApplied =
        event.type == .delete
        ? followDeletion(of: pair.key, at: revision, into: &changes)
        : followPut(pair, at: revision, into: &changes)
      if !isApplied { return false }
    }
    follow(to: main)
    return true
  }

  /// Nothing changed up to `revision`.
  package func follow(to revision: Int64) {
    currentRevision = revision
    backend.consistentIndex = UInt64(revision)
  }

  private func followPut(_ pair: KeyValue, at revision: Revision, into changes: inout [Change]) -> Bool {
    let outcome = pair.key.withUnsafeBytes { index.put($0, at: revision, isLeased: pair.lease != 0) }
    guard outcome.created == pair.createRevision, outcome.version == pair.version else { return false }
    let record = pair.encoded()
    backend.appendRow(revision, isTombstone: false, record: record)
    changes.append(
      Change(
        revision: revision, isDelete: false, isCreate: outcome.created == revision.main, key: pair.key,
        record: record))
    return true
  }

  private func followDeletion(of key: Bytes, at revision: Revision, into changes: inout [Change]) -> Bool {
    guard key.withUnsafeBytes({ index.tombstone($0, at: revision) }) != nil else { return false }
    backend.appendRow(revision, isTombstone: true, record: KeyValue(key: key).encoded())
    changes.append(Change(deleting: key, at: revision))
    return true
  }
}
