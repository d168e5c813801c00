import EtcdBackend
import EtcdBase

/// A checked bbolt file as a frozen view. `MemoryStore` loads a snapshot from it.
package final class BoltView: FrozenView {
  private let reader: BoltReader

  package init(_ reader: BoltReader) throws(BoltError) {
    try reader.check()
    self.reader = reader
  }

  package func scan(
    _ bucket: Bucket, after: Bytes?,
    _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool
  ) {
    guard let place = reader.bucketNames.firstIndex(of: bucket.name.bytes) else { return }
    do throws(BoltError) { try reader.scan(place, after: after, visit) } catch {
      broken("a checked bbolt file changed under its reader: \(error)")
    }
  }
}
