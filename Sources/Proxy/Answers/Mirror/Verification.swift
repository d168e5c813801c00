import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

/// The keys that changed last in a mirror's copy.
struct RecentChanges {
  struct Change {
    var key: Bytes
    var revision: Int64
    var isDeletion: Bool
  }

  /// Oldest first.
  private(set) var changes: [Change] = []

  init() {}

  /// Finds them in a stored copy.
  init(in store: Store) {
    let newest: Int64 = store.currentRevision
    // Rows of the loaded keys lie at revision 0.
    for start in [max(1, newest - Limits.ProxyHistory.recentRevisions), 0] where changes.isEmpty {
      store.backend.forEachRow(from: Revision(main: start), through: Revision(main: newest, sub: .max)) {
        place, isTombstone, record in
        guard let pair = try? KeyValue(decoding: record) else { return true }
        note(pair.key, at: isTombstone ? place.main : pair.modRevision, isDeletion: isTombstone)
        return true
      }
    }
  }

  /// Changes may come in any order.
  mutating func note(_ key: Bytes, at revision: Int64, isDeletion: Bool = false) {
    if changes.count == Limits.ProxyHistory.recentChanges {
      guard revision > changes[0].revision else { return }
      changes.removeFirst()
    }
    let place: Int = changes.lastIndex { $0.revision <= revision }.map { $0 + 1 } ?? 0
    changes.insert(Change(key: key, revision: revision, isDeletion: isDeletion), at: place)
  }
}

/// Compares a mirror's copy with the cluster, by linearizable reads at the copy's revision. The same reads are made on the copy, and the
/// replies must be equal.
///
/// Fault model: the cluster may have been restored or rolled back to any earlier revision, and may have made any writes since. So it can be
/// behind the copy, at the same revision, or ahead of it. Its identity may be unknown or unchanged.
///
/// - A small copy is compared in full, unless all replies come from the leader of `Lineage.lastMatch`.
/// - If the copy's revision is that of a put, the recently changed keys are compared. A fork would have to repeat all those changes at the
///   same revisions to pass.
/// - Otherwise the last put proves the history only up to its own revision. The fork may lie after it: a deletion leaves nothing to
///   compare, and a mirror of a prefix does not see what the later revisions changed. So every page of keys is also counted, and searched
///   for later changes.
///
/// Example: a mirror of `a/` has its last put at revision 10, and is at revision 50. The cluster is restored to revision 20, puts `a/x`
/// at 21, and goes on to 60. The put of revision 10 matches, but the search finds `a/x`.
struct Verification {
  let revision: Int64
  private var keys: [Bytes] = []
  /// The ranges whose pages are still to be compared. The first one begins at the next page.
  private var ranges: [KeyRange] = []
  /// Pages return only the keys that changed at this revision or later.
  private var since: Int64 = 0

  init(of store: Store, _ coverage: Coverage, _ lineage: Lineage) {
    let recent = lineage.recent
    revision = store.currentRevision
    let comparesAll: Bool =
      lineage.lastMatch == nil && store.keyCount <= Limits.Mirror.pageKeys
      && store.backend.sizeInUseBytes <= Limits.ProxyHistory.fullComparisonBytes
    if !comparesAll {
      keys = Set(recent.changes.map(\.key)).sorted { compareBytes($0, $1) < 0 }
      since = recent.changes.last { !$0.isDeletion }?.revision ?? revision
    }
    if comparesAll || !recent.changes.contains(where: { !$0.isDeletion && $0.revision == revision }) {
      ranges = coverage.ranges
    }
  }

  var isDone: Bool { keys.isEmpty && ranges.isEmpty }

  /// The next read. It stays the same until `advance`.
  func request(_ store: Store) -> RangeRequest {
    if let key = keys.last { return RangeRequest(key: key, revision: revision) }
    var page: RangeRequest = RangeRequest(
      key: ranges[0].key, rangeEnd: nextPage(store) ?? ranges[0].rangeEnd, limit: Limits.Mirror.pageKeys,
      revision: revision)
    page.minModRevision = since
    return page
  }

  /// Whether the cluster's reply to `request` is the copy's own.
  func matches(_ reply: RangeResponse, _ store: Store) -> Bool {
    guard let own = store.wholeCopyRange(request(store)) else { return false }
    return reply.kvs == own.kvs && reply.count == own.count && reply.more == own.more
  }

  mutating func advance(_ store: Store) {
    if keys.popLast() != nil { return }
    if let key = nextPage(store) { ranges[0].key = key } else { ranges.removeFirst() }
  }

  /// The first key of the page after this one; nil if this page ends its range.
  private func nextPage(_ store: Store) -> Bytes? {
    let limit: Int64 = Limits.Mirror.pageKeys + 1
    let request = RangeRequest(
      key: ranges[0].key, rangeEnd: ranges[0].rangeEnd, limit: limit, revision: revision, keysOnly: true)
    guard let found = store.wholeCopyRange(request)?.kvs, found.count == limit else { return nil }
    return found.last?.key
  }
}

extension Store {
  /// The copy is also verified during an outage, when clients may see only an earlier revision.
  fileprivate func wholeCopyRange(_ request: RangeRequest) -> RangeResponse? {
    let limit: Int64 = exchange(&visibleLimit, with: .max)
    defer { visibleLimit = limit }
    return try? range(request)
  }
}
