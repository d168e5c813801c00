import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdWire

// The form in which one member sends its store to another etcd-swift member. Unlike a bbolt image, it needs no counting pass at
// the sender, and the receiver writes it directly into a new store.
//
// A stream is a sequence of parts. A part begins with the number of a bucket, and has pairs of that bucket in order, each key and each value
// preceded by its length as a varint. The last part begins with 255, and has the checksum of the Raft snapshot that belongs to the store
// (4 bytes) and the `CommitChecksums` of the store. The receiver computes those from what it has written, so they cover the sender's disk, the
// network and both memories.

/// Turns a frozen view into the parts of a store stream. Used by one thread at a time.
final class StoreStreamWriter {
  private var scan: VerifiedScan
  private let view: any FrozenView
  private let snapshot: RaftSnapshot
  private var buckets: ArraySlice<Bucket> = Bucket.allCases[...]
  private var lastKey: Bytes?
  private var isFinished: Bool = false

  static let endMark: UInt8 = 255

  init(
    _ view: any FrozenView, sentWith snapshot: RaftSnapshot
  ) {
    self.view = view
    scan = VerifiedScan(view)
    self.snapshot = snapshot
  }

  static func isLast(_ part: Bytes) -> Bool { part.first == endMark }

  static func headOfLastPart(for snapshot: RaftSnapshot) -> Bytes {
    [endMark] + Bytes(littleEndian: TransferStamp.checksum(of: snapshot))
  }

  /// Nil after the last part. Throws if the store is damaged.
  func nextPart(bytes: Int) throws(BoltError) -> Bytes? {
    while let bucket: Bucket = buckets.first {
      let part: Bytes = try nextPart(of: bucket, partBytes: bytes)
      if lastKey == nil { buckets.removeFirst() }
      if part.count > 1 { return part }
    }
    guard !exchange(&isFinished, with: true) else { return nil }
    return Self.headOfLastPart(for: snapshot)
      + CommitChecksums(transaction: 0, sums: view.checksums ?? view.computeChecksums()).bytes
  }

  private func nextPart(of bucket: Bucket, partBytes: Int) throws(BoltError) -> Bytes {
    var part: ByteWriter = ByteWriter()
    if bucket == .key { part.reserve(partBytes + partBytes / 8) }
    part.append(bucket.rawValue)
    try scan.forEachPair(in: bucket, after: lastKey.take()) { key, value in
      part.append(varint: UInt64(key.count))
      part.append(key)
      part.append(varint: UInt64(value.count))
      part.append(value)
      if part.count >= partBytes { lastKey = Bytes(key) }
      return lastKey == nil
    }
    return part.bytes
  }
}
