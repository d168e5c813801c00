import EtcdBackend
import EtcdBase
import EtcdChecksums
import Glibc

/// Writes the pairs of another member into a new file, together with its row index.
final class LMDBNewStore: NewStore {
  private let path: String
  private let finalPath: String
  private let loader: StoreLoader
  private var rules: [BucketContent] = Bucket.allCases.map(BucketContent.init)
  private var isFinished: Bool = false

  init(path: String, finalPath: String, unsafeNoSync: Bool) throws(BackendError) {
    (self.path, self.finalPath) = (path, finalPath)
    loader = StoreLoader(try LMDBFile.create(path, unsafeNoSync: unsafeNoSync), for: .replacement)
  }

  deinit { if !isFinished { LMDBFile.remove(path) } }

  func load(_ bucket: Bucket, _ scan: @escaping (PairVisitor) throws(BackendError) -> Void) throws(BackendError)
    -> Bytes?
  {
    var unreadable: Bytes?
    let slice = try loader.loadSlice(bucket) { (visit) throws(BackendError) in
      try scan { key, value in
        if rules[Int(bucket.rawValue)].isReadable(key, value) { return visit(key, value) }
        unreadable = Bytes(key.prefix(64))
        return false
      }
    }
    if let unreadable {
      throw .damaged(path: path, rule: "the pair \(hex(unreadable)) of bucket \(bucket.name) cannot be read")
    }
    return slice.isFull ? slice.lastKey : nil
  }

  func checksums() throws(BackendError) -> StoreChecksums { try loader.checksums() }

  func finish() throws(BackendError) {
    try loader.noteImport()
    try loader.finish()
    isFinished = true
    unlink(path + "-lock")
    rename(path + RowIndex.suffix, finalPath + RowIndex.suffix)
  }
}
