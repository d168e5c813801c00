import EtcdBackend
import EtcdBase

/// Estimates what fills the store, by what the keys begin with. Reads a sample only: keys at even distances in the index, and changes
/// at even distances in the history since the last compaction.
///
/// It reads a few rows at a time, as a client would. Writes between the steps do little harm to an estimate.
package final class SpaceEstimate {
  /// What one prefix takes. The figures are estimates, so they are no integers.
  package struct Share: Equatable, Sendable {
    package var keys = 0.0
    /// Current keys and values.
    package var bytes = 0.0
    /// Changes that were replaced or deleted since, which a compaction removes.
    package var oldBytes = 0.0
    var total: Double { bytes + oldBytes }

    mutating func add(_ other: Share) {
      keys += other.keys
      bytes += other.bytes
      oldBytes += other.oldBytes
    }
  }

  /// More parts of a key than this make no prefix of their own.
  private static let depth = 2
  private unowned let store: Store
  private let keyCount: Int
  private let sampledKeys: Int
  private let firstChange: Int64
  private let changeCount: Int64
  private let sampledChanges: Int
  private var step = 0
  /// Pending while the next sample is fetched from the disk.
  package let wait: DiskWait = DiskWait()
  private var shares: [Key: Share] = [:]
  private var measured = (rows: 0.0, bytes: 0.0)

  /// - Parameter samples: of each kind. It bounds the prefixes too.
  package init(_ store: Store, samples: Int) {
    self.store = store
    keyCount = store.keyCount
    sampledKeys = min(samples, keyCount)
    firstChange = max(1, store.compactRevision) + 1
    changeCount = max(0, store.currentRevision - firstChange + 1)
    sampledChanges = Int(min(Int64(samples), changeCount))
  }

  /// Reads about `rows` more rows. True when all are read.
  package func read(rows: Int) -> Bool {
    for _ in 0..<rows {
      if step < sampledKeys {
        sampleKey(step * keyCount / sampledKeys)
      } else if step < sampledKeys + sampledChanges {
        let place = Int64(step - sampledKeys)
        sampleChange(firstChange + Int64(Double(place) * Double(changeCount) / Double(sampledChanges)))
      } else {
        return true
      }
      if wait.isPending { return false }
      step += 1
    }
    return false
  }

  private func sampleKey(_ rank: Int) {
    guard let key = store.index.liveKey(rank: rank),
      let state = key.withUnsafeBytes({ store.index.current($0) }),
      !store.isCold || store.isInMemory(state.modified, wait)
    else { return }
    let weight = Double(keyCount) / Double(sampledKeys)
    _ = store.backend.row(at: state.modified) { record, _ in
      measured.rows += 1
      measured.bytes += Double(record.count)
      let prefix: Key = key.withUnsafeBytes { share(of: $0) }
      shares[prefix, default: Share()].keys += weight
      shares[prefix, default: Share()].bytes += weight * Double(record.count)
    }
  }

  /// A change of an older key leaves one old row, which is about as large as the new one.
  private func sampleChange(_ revision: Int64) {
    let weight = Double(changeCount) / Double(sampledChanges)
    let last = Revision(main: revision, sub: Self.changesOfTransaction - 1)
    if store.isCold,
      store.backend.scanRows(
        from: Revision(main: revision), through: last, orFetchFor: wait, { _, _, _ in true }) != nil
    {
      return
    }
    store.backend.scanRows(from: Revision(main: revision), through: last) { _, isTombstone, record in
      let row = StoredRecord(record).summary
      guard isTombstone || row.version > 1 else { return true }
      // The tombstone itself is small, and has no value to judge the deleted one by.
      let average = measured.rows > 0 ? measured.bytes / measured.rows : 0
      let bytes: Double = isTombstone ? average : Double(record.count)
      shares[share(of: row.key), default: Share()].oldBytes += weight * bytes
      return true
    }
  }
  /// Rows that are read of one large transaction.
  private static let changesOfTransaction: Int64 = 16

  private func share(of key: UnsafeRawBufferPointer) -> Key {
    Key(Bytes(key[..<min(Key.folderLength(key.span, depth: Self.depth), Limits.Page.prefixBytes)]))
  }

  /// The prefixes that take most, the largest first.
  package func largest(_ count: Int) -> [(prefix: Bytes, share: Share)] {
    let sorted = merged(moreThan: count).sorted {
      $0.value.total != $1.value.total
        ? $0.value.total > $1.value.total : compareBytes($0.key.bytes, $1.key.bytes) < 0
    }
    return sorted.prefix(count).map { ($0.key.bytes, $0.value) }
  }

  /// Counts the folders with less than a hundredth of the store for their parent, if it has more than `count` of them. Thousands of small
  /// folders may fill the store together.
  private func merged(moreThan count: Int) -> [Key: Share] {
    let small: Double = total.total / 100
    let parents: [Key: [Key]] = Dictionary(grouping: shares.filter { $0.value.total < small }.keys) { folder in
      folder.bytes.withUnsafeBytes { Key(Bytes($0[..<Key.folderLength($0.span, depth: 1)])) }
    }
    var merged: [Key: Share] = shares
    for (parent, folders) in parents where folders.count > count {
      for folder in folders where folder != parent {
        let share: Share = merged.removeValue(forKey: folder) ?? Share()
        merged[parent, default: Share()].add(share)
      }
    }
    return merged
  }

  /// The sum of all prefixes.
  package var total: Share { shares.values.reduce(into: Share()) { $0.add($1) } }
}
