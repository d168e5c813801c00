import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdWire

/// Writes the parts of a store stream directly into a new store. `StoreStreamWriter` describes the format.
final class StreamDecoder: StoreDecoder {
  let sizeBytes: Int64?
  let copies: Int64 = 1
  private let store: any NewStore
  private var lastPart: Bytes?

  init(into store: any NewStore, sizeBytes: Int64?) { (self.store, self.sizeBytes) = (store, sizeBytes) }

  func add(_ part: Bytes) throws {
    guard lastPart == nil else { throw Self.invalid("a part follows the last one") }
    if StoreStreamWriter.isLast(part) { return lastPart = part }
    guard let bucket = part.first.flatMap(Bucket.init) else { throw Self.invalid("a part of no bucket") }
    var (offset, isWhole) = (1, true)
    while offset < part.count {
      _ = try store.loadPairs(into: bucket) { visit in
        isWhole = part.withSpan { Self.read($0, from: &offset, visit) }
      }
      guard isWhole else { throw Self.invalid("a pair is longer than its part") }
    }
  }

  /// Returns false if a pair is cut off.
  private static func read(_ part: ByteSpan, from offset: inout Int, _ visit: SpanVisitor) -> Bool {
    var reader = ByteReader(part.extracting(offset...))
    while !reader.isAtEnd {
      guard let key = reader.delimited(), let value = reader.delimited() else { return false }
      if !visit(key, value) { break }
    }
    offset = part.count - reader.remaining
    return true
  }

  func finish(_ snapshot: inout RaftSnapshot) throws {
    guard let lastPart else { throw Self.invalid("the store is incomplete") }
    let head = StoreStreamWriter.headOfLastPart(for: snapshot)
    guard lastPart.starts(with: head) else {
      throw Self.invalid("checksum mismatch: it is not the raft snapshot that was sent")
    }
    guard try lastPart.dropFirst(head.count).withSpan(CommitChecksums.init)?.sums == store.checksums()
    else {
      throw Self.invalid("checksum mismatch: it is not the store that was sent")
    }
  }

  private static func invalid(_ rule: String) -> TransferFailure {
    TransferFailure("it cannot be used: \(rule)")
  }
}
