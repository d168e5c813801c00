import EtcdBase
import EtcdChecksums
import EtcdWire
import Glibc

/// Writes a store stream into a new file.
final class StreamedStore: IncomingStore {
  private let path: String
  private let finalPath: String
  private let snapshotChecksum: UInt32
  /// Nil once the file is complete.
  private var loader: StoreLoader?
  private var rules: [BucketContent] = Bucket.allCases.map(BucketContent.init)

  init(path: String, finalPath: String, snapshot: RaftSnapshot, unsafeNoSync: Bool) throws(BackendError) {
    (self.path, self.finalPath) = (path, finalPath)
    snapshotChecksum = TransferStamp.checksum(of: snapshot)
    loader = StoreLoader(try LMDBFile.create(path, unsafeNoSync: unsafeNoSync), for: .replacement)
  }

  deinit { if loader != nil { LMDBFile.remove(path) } }

  func add(_ part: Bytes) throws(BackendError) -> Bool {
    guard let loader else { throw invalid("a part follows the last one") }
    let isLast: Bool = StoreStreamWriter.isLast(part)
    try part.withUnsafeBufferPointer { bytes throws(BackendError) in
      var reader: ByteReader = ByteReader(UnsafeRawBufferPointer(bytes))
      let bucket: Bucket? = reader.byte().flatMap(Bucket.init)
      if isLast { return try finish(loader, &reader) }
      guard let bucket else { throw invalid("a part of no bucket") }
      while !reader.isAtEnd {
        _ = try loader.loadSlice(bucket) { (visit) throws(BackendError) in try read(&reader, of: bucket, visit)
        }
      }
    }
    return isLast
  }

  private func read(_ reader: inout ByteReader, of bucket: Bucket, _ visit: PairVisitor) throws(BackendError) {
    func field() -> UnsafeRawBufferPointer? {
      reader.varint().flatMap { $0 <= reader.remaining ? reader.raw(Int($0)) : nil }
    }
    repeat {
      guard let key: UnsafeRawBufferPointer = field(), let value: UnsafeRawBufferPointer = field() else {
        throw invalid("a pair is longer than its part")
      }
      guard rules[Int(bucket.rawValue)].isReadable(key, value) else {
        throw invalid("the pair \(hex(Bytes(key.prefix(64)))) of bucket \(bucket.name) cannot be read")
      }
      guard visit(key, value) else { return }
    } while !reader.isAtEnd
  }

  private func finish(_ loader: StoreLoader, _ reader: inout ByteReader) throws(BackendError) {
    guard reader.raw(4)?.u32(0) == snapshotChecksum else {
      throw invalid("checksum mismatch: it is not the raft snapshot that was sent")
    }
    guard try reader.raw(reader.remaining).flatMap(CommitChecksums.init)?.sums == loader.checksums() else {
      throw invalid("checksum mismatch: it is not the store that was sent")
    }
    try loader.noteImport()
    try loader.finish()
    self.loader = nil
    unlink(path + "-lock")
    rename(path + RowIndex.suffix, finalPath + RowIndex.suffix)
  }

  private func invalid(_ rule: String) -> BackendError { .damaged(path: path, rule: rule) }
}
