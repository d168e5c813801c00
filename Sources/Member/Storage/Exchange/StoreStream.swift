import EtcdBase
import EtcdChecksums
import EtcdWire

// The form in which one member sends its store to another of protocol level 4 or later. Unlike a bbolt image, it needs no counting pass at
// the sender, and the receiver writes it directly into a new store.
//
// A stream is a sequence of parts. A part begins with the number of a bucket, and has pairs of that bucket in order, each key and each value
// preceded by its length as a varint. The last part begins with 255, and has the checksum of the Raft snapshot that belongs to the store
// (4 bytes) and the `CommitChecksums` of the store. The receiver computes those from what it has written, so they cover the sender's disk, the
// network and both memories.

/// Turns a frozen view into the parts of a store stream. Used by one thread at a time.
package final class StoreStreamWriter {
  private var scan: VerifiedScan
  private let view: any FrozenView
  private let snapshotChecksum: UInt32
  private let partBytes: Int
  private var buckets: ArraySlice<Bucket> = Bucket.allCases[...]
  private var lastKey: Bytes?
  private var isFinished: Bool = false

  static let endMark: UInt8 = 255

  package init(
    _ view: any FrozenView, sentWith snapshot: RaftSnapshot, partBytes: Int = Limits.Snapshot.partBytes
  ) {
    (self.view, self.partBytes) = (view, partBytes)
    scan = VerifiedScan(view)
    snapshotChecksum = TransferStamp.checksum(of: snapshot)
  }

  package static func isLast(_ part: Bytes) -> Bool { part.first == endMark }

  /// Nil after the last part. Throws if the store is damaged.
  package func nextPart() throws(BoltError) -> Bytes? {
    while let bucket: Bucket = buckets.first {
      let part: Bytes = try nextPart(of: bucket)
      if lastKey == nil { buckets.removeFirst() }
      if part.count > 1 { return part }
    }
    guard !exchange(&isFinished, with: true) else { return nil }
    var end: Bytes = [Self.endMark]
    end.append(u32: snapshotChecksum)
    return end + CommitChecksums(transaction: 0, sums: view.checksums ?? view.computeChecksums()).bytes
  }

  private func nextPart(of bucket: Bucket) throws(BoltError) -> Bytes {
    var part: ByteWriter = ByteWriter()
    if bucket == .key { part.reserve(partBytes + partBytes / 8) }
    part.append(bucket.rawValue)
    try scan.scan(bucket, after: lastKey.take()) { key, value in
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

/// A store that is being written from a store stream. If it is dropped before its last part, its files are removed.
package protocol IncomingStore: AnyObject {
  /// Writes the next part. Returns true after the last one: the file is then verified, durable and closed, and `StoreEngine.stage` accepts
  /// it under its final name. Throws if the part cannot be written, or is not what a member sends.
  func add(_ part: Bytes) throws(BackendError) -> Bool
}
