import EtcdBase
import EtcdMVCC

/// Decides how much history the tenants still need. It describes the store at the time of its creation.
///
/// A tenant needs the history from its record on, or all history if it has never compacted. A configured tenant needs none if the store
/// has neither keys nor history under its prefix. A tenant that is known only from its record needs none if it has no keys, apart
/// from those of configured tenants: its prefix may have been narrowed or widened.
struct HistoryClaims {
  private let store: Store
  private let configured: Set<Key>
  /// The configured prefixes that lie in no other one, in order.
  private let outermost: [Bytes]
  private let records: [CompactionRecord]

  init(_ store: Store, configured: [Bytes]) {
    (self.store, self.configured, records) = (
      store, Set(configured.map { Key($0) }), CompactionRecord.all(in: store)
    )
    outermost = self.configured.sorted().reduce(into: []) { found, prefix in
      if found.last.map({ prefix.bytes.starts(with: $0) }) != true { found.append(prefix.bytes) }
    }
  }

  private var revisions: [Key: Int64] {
    var revisions = Dictionary(records.map { (Key($0.prefix), $0.revision) }, uniquingKeysWith: max)
    for prefix in configured where revisions[prefix] == nil { revisions[prefix] = 0 }
    return revisions
  }

  /// The tenants that have keys or history, and have not compacted as far as `revision`, in order.
  func prefixes(below revision: Int64) -> [Bytes] {
    revisions.filter { $0.value < revision }.keys.sorted().map(\.bytes)
      .filter { store.hasHistory(in: KeyRange($0, RangeEnd.ofPrefix($0))) }
  }

  /// The tenant that needs the oldest revision; nil if none needs any.
  var oldest: (prefix: Bytes, revision: Int64)? {
    var oldest: (revision: Int64, prefix: Key)?
    for (prefix, revision) in revisions where oldest.map({ (revision, prefix) < $0 }) ?? true {
      if needsHistory(prefix.bytes) { oldest = (revision, prefix) }
    }
    return oldest.map { ($0.prefix.bytes, $0.revision) }
  }

  /// Where to compact the store after a tenant has compacted at `revision`; nil if there is too little to gain.
  func target(after revision: Int64) -> Int64? {
    guard CompactionRecord.count(in: store) <= Limits.Ledger.prefixes else { return nil }
    let (target, compacted) = (min(revision, oldest?.revision ?? revision), max(0, store.compactRevision))
    let leastGain =
      store.keyCount > Limits.Ledger.eagerCompactionKeys ? (store.currentRevision - compacted) / 10 : 0
    return target - compacted > leastGain ? target : nil
  }

  /// Records of removed tenants that the store's own compaction has passed, as many as one entry may delete.
  var obsolete: [CompactionRecord] {
    let all = records.filter {
      $0.revision <= max(0, store.compactRevision) && !configured.contains(Key($0.prefix))
        && !needsHistory($0.prefix)
    }
    return Array(all.prefix(Limits.Ledger.recordsPerEntry))
  }

  private func needsHistory(_ prefix: Bytes) -> Bool {
    if configured.contains(Key(prefix)) {
      return store.hasHistory(in: KeyRange(prefix, RangeEnd.ofPrefix(prefix)))
    }
    let next = outermost.lowerBound { compareBytes($0, prefix) < 0 }
    if next > 0, prefix.starts(with: outermost[next - 1]) { return false }
    return keyCount(prefix) > outermost[next...].prefix { $0.starts(with: prefix) }.map(keyCount).reduce(0, +)
  }

  private func keyCount(_ prefix: Bytes) -> Int { store.count(below: prefix, RangeEnd.ofPrefix(prefix)) }
}
