import EtcdBackend
import EtcdBase
import EtcdChecksums

/// A file with a store as a backend that is only read: tools compute from it what members compute from theirs.
package final class ImageBackend: DisklessBackend {
  private let image: any StoreImage

  /// Checks the file first, so that later reads cannot fail.
  package init(_ file: SnapshotFile) throws(SnapshotError) {
    image = file.image
    do throws(BoltError) {
      try image.check()
      try image.checkContent()
    } catch { throw .damaged(path: file.path, error) }
  }

  package func scanRows(from: Revision, through: Revision, _ visit: RowVisitor) {
    // A key without its last byte sorts before the whole one.
    scan(.key, after: RevisionKey.encode(from, isTombstone: false).dropLast()) { key, record in
      guard let (revision, isTombstone) = RevisionKey.decode(key), revision <= through else { return false }
      return revision < from || visit(revision, isTombstone, record)
    }
  }

  package func get(_ bucket: Bucket, _ key: Bytes) -> Bytes? { pairs(bucket).first { $0.key == key }?.value }

  package func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] {
    var pairs: [(key: Bytes, value: Bytes)] = []
    scan(bucket, after: nil) { key, value in
      pairs.append((Bytes(key), Bytes(value)))
      return true
    }
    return pairs
  }

  private func scan(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) {
    guard let place = image.bucketNames.firstIndex(of: bucket.name.bytes) else { return }
    do throws(BoltError) { try image.scan(place, after: after, visit) } catch {
      broken("a checked store file changed under its reader: \(error)")
    }
  }

  package var sizeBytes: Int64 { image.sizeBytes }
  package var sizeInUseBytes: Int64 { image.sizeBytes }

  // MARK: Writes

  package func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) { refuse() }
  package func deleteRow(_ revision: Revision, isTombstone: Bool) { refuse() }
  package func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) { refuse() }
  package func delete(_ bucket: Bucket, _ key: Bytes) { refuse() }
  package var consistentIndex: UInt64 {
    get { storedIndex }
    set { refuse() }
  }
  private func refuse() -> Never { broken("a write to a store file that is only read") }

  package func frozenView() -> any FrozenView { broken("a frozen view of a store file: read the file itself") }
}
