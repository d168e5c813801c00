import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMonitoring
import EtcdStateMachine
import EtcdStoreFiles
import EtcdWire

/// Collects a bbolt image in a temporary file, since its pages come in no useful order, and then converts it to a new store.
final class ImageDecoder: StoreDecoder {
  private(set) var sizeBytes: Int64?
  private let path: String
  private let file: any DiskFile
  /// Nil on a witness.
  private let store: (any NewStore)?
  private let destination: Destination
  /// The beginning of the first meta page.
  private var head: Bytes = []
  private var writtenBytes: Int = 0

  private static let headBytes: Int = 128

  init(at path: String, into store: (any NewStore)?, _ destination: Destination) throws(DiskError) {
    (self.path, self.store, self.destination) = (path, store, destination)
    file = try destination.disk.open(path, .create)
    try file.truncate(to: 0)
  }

  deinit {
    file.close()
    try? destination.disk.remove(path)
  }

  var copies: Int64 { store == nil ? 1 : 2 }

  func add(_ piece: Bytes) throws {
    if head.count < Self.headBytes {
      head += piece.prefix(Self.headBytes)
      sizeBytes = BoltReader.sizeBytes(ofImageBeginningWith: head)
    }
    try file.write(piece, at: writtenBytes)
    writtenBytes += piece.count
  }

  /// Go etcd 3.8 sends no v2 tree. It is rebuilt from the members in the store, so that the `.snap` file and everything else that follows
  /// are the same as for any other snapshot.
  func finish(_ snapshot: inout RaftSnapshot) throws {
    // An image of Go etcd has no checksums, so only an fsync shows that a write has failed.
    if !destination.skipsSync { try file.syncData() }
    let image = try BoltReader(BoltFile(path: path))
    if !snapshot.hasTree { snapshot.data = try StoredMembers.tree(for: snapshot.metadata, in: image) }
    try image.checkStamp(of: snapshot)
    try image.check()
    guard let store else { return }
    for bucket in Bucket.allCases { try convert(bucket, of: image, into: store) }
  }

  private func convert(_ bucket: Bucket, of image: BoltReader, into store: any NewStore) throws {
    guard let place = image.bucketNames.firstIndex(of: bucket.name.bytes) else { return }
    var last: Bytes?
    repeat {
      try destination.checkSpace(beforeWriting: last == nil ? 0 : Limits.Store.bytesPerLoadTransaction)
      last = try store.loadPairs(into: bucket) { [path, last] (visit) throws(BackendError) in
        do throws(BoltError) { try image.forEachPair(in: place, after: last, visit) } catch {
          throw .damaged(path: path, rule: error.description)
        }
      }
      // No bytes arrive any more, but the transfer is not stuck.
      destination.phases.received(bytes: 0)
    } while last != nil
  }
}
