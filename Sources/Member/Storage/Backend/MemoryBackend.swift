import EtcdBase
import EtcdChecksums

/// A backend without a disk, for state that need not outlive the process. Nothing ever waits for a commit.
///
/// It shares no code with the durable one, so that tests can compare the two.
package final class MemoryBackend: DisklessBackend {
  private var content: Content = Content()
  private var deletedCount: Int = 0
  private var lastRevision: Revision = Revision(main: -1)
  package private(set) var sizeInUseBytes: Int64 = 4 * 4096
  package var sizeBytes: Int64 { sizeInUseBytes }

  private struct Row {
    let revision: Revision
    let isTombstone: Bool
    /// Nil if the row is deleted. It stays in place until half of all rows are, so that a compaction is not quadratic.
    var record: Bytes?
    var sizeBytes: Int64 { record.map { Int64($0.count + 28) } ?? 0 }
  }

  private struct Content {
    var rows: [Row] = []
    var tables: [Bucket: [Key: Bytes]] = [:]

    func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] {
      tables[bucket, default: [:]].sorted { $0.key < $1.key }.map { ($0.key.bytes, $0.value) }
    }

    func scanRows(from: Revision, through: Revision, _ visit: RowVisitor) {
      for row in rows[rows.lowerBound { $0.revision < from }...] {
        if row.revision > through { return }
        if row.record?.withUnsafeBytes({ visit(row.revision, row.isTombstone, $0) }) == false { return }
      }
    }
  }

  package init() {}

  package func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) {
    invariant(revision > lastRevision, "row \(revision) appended after \(lastRevision)")
    lastRevision = revision
    let row: Row = Row(revision: revision, isTombstone: isTombstone, record: record)
    content.rows.append(row)
    sizeInUseBytes += row.sizeBytes
  }

  package func scanRows(from: Revision, through: Revision, _ visit: RowVisitor) {
    content.scanRows(from: from, through: through, visit)
  }

  package func deleteRow(_ revision: Revision, isTombstone: Bool) {
    let place: Int = content.rows.lowerBound { $0.revision < revision }
    guard place < content.rows.count, content.rows[place].revision == revision else { return }
    sizeInUseBytes -= content.rows[place].sizeBytes
    content.rows[place].record = nil
    deletedCount += 1
    guard deletedCount > content.rows.count / 2 else { return }
    content.rows.removeAll { $0.record == nil }
    deletedCount = 0
  }

  package func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) { set(bucket, key, value) }
  package func delete(_ bucket: Bucket, _ key: Bytes) { set(bucket, key, nil) }
  package func get(_ bucket: Bucket, _ key: Bytes) -> Bytes? { content.tables[bucket]?[Key(key)] }
  package func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] { content.pairs(bucket) }

  private func set(_ bucket: Bucket, _ key: Bytes, _ value: Bytes?) {
    sizeInUseBytes += Int64((value?.count ?? 0) - (get(bucket, key)?.count ?? 0))
    content.tables[bucket, default: [:]][Key(key)] = value
  }

  package var consistentIndex: UInt64 {
    get { storedIndex }
    set {
      invariant(newValue >= storedIndex, "consistent index \(newValue) below \(storedIndex)")
      if newValue > 0 { put(.meta, MetaKey.consistentIndex.bytes, MetaKey.encode(newValue)) }
    }
  }

  package func frozenView() -> any FrozenView { View(content) }

  private final class View: FrozenView {
    private let content: Content
    init(_ content: Content) { self.content = content }

    func scan(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) {
      guard bucket == .key else { return visitInOrder(content.pairs(bucket), after: after, visit) }
      let last: Revision = after?.withSpan(RevisionKey.decode)?.revision ?? Revision(main: -1)
      content.scanRows(from: last, through: Revision(main: .max, sub: .max)) { revision, isTombstone, record in
        revision == last
          || RevisionKey.encode(revision, isTombstone: isTombstone).withUnsafeBytes { visit($0, record) }
      }
    }
  }
}
