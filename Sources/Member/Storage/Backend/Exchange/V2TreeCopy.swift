import EtcdBase
import EtcdDisk

/// The v2 data of a snapshot file, in a bucket of its own. Go's tools copy it without reading it.
///
/// The v2 tree is not part of the store: members keep it in memory and in their raft snapshots. Without this bucket
/// its keys would be missing after a restore.
package struct V2TreeCopy: Sendable, Equatable {
  /// Number of keys that clients see, without directories.
  package var keyCount: Int
  /// In the format of raft snapshots, including the cluster's members.
  package var tree: Bytes

  package init(keyCount: Int, tree: Bytes) {
    self.keyCount = keyCount
    self.tree = tree
  }

  package static let bucket = "v2".bytes
  private static let countKey = "keys".bytes
  private static let partPrefix = "tree/".bytes
  /// Written from version 2 on.
  private static let versionKey = "version".bytes

  /// The version of the bucket. Nil if it has none.
  package static func version(in image: BoltReader) throws(BoltError) -> UInt64? {
    guard let place = image.bucketNames.firstIndex(of: bucket) else { return nil }
    var version: UInt64?
    // Not through the tree: a key without its last byte sorts right before the whole one.
    try image.scan(place, after: versionKey.dropLast()) { key, value in
      if Bytes(key) == versionKey { version = DiskFormat.parsed(Bytes(value)) }
      return false
    }
    return version
  }

  /// Nil if there is no such bucket, or if the file was changed since: Go's etcd, restored from such a file, keeps
  /// the bucket forever, whatever happens to its v2 keys.
  package init?(in image: BoltReader) throws(BoltError) {
    guard let place = image.bucketNames.firstIndex(of: Self.bucket),
      image.meta.transaction == BoltWriter.transaction
    else { return nil }
    var keyCount: Int?
    var tree = Bytes()
    try image.scan(place) { key, value in
      if Bytes(key) == Self.countKey { keyCount = MetaKey.decode(value.span).map(Int.init(clamping:)) }
      if key.starts(with: Self.partPrefix) { tree.append(contentsOf: value) }
      return true
    }
    guard let keyCount, !tree.isEmpty else {
      throw BoltError(page: 0, "the bucket of the v2 keys is not whole")
    }
    self.init(keyCount: keyCount, tree: tree)
  }

  /// Visits the content of the bucket behind `after`, until `visit` returns false.
  func visit(after: Bytes?, _ visit: PairVisitor) {
    func show(_ key: Bytes, _ value: UnsafeRawBufferPointer) -> Bool {
      if let after, compareBytes(key, after) <= 0 { return true }
      return key.withUnsafeBytes { visit($0, value) }
    }
    guard MetaKey.encode(UInt64(keyCount)).withUnsafeBytes({ show(Self.countKey, $0) }) else { return }
    tree.withUnsafeBytes { bytes in
      for (number, start) in stride(from: 0, to: bytes.count, by: Limits.Snapshot.v2PartBytes).enumerated() {
        let end = min(start + Limits.Snapshot.v2PartBytes, bytes.count)
        let key = Self.partPrefix + hex16(UInt64(number)).bytes
        if !show(key, UnsafeRawBufferPointer(rebasing: bytes[start..<end])) { return }
      }
    }
  }
}

/// A store with its v2 keys and its history, as clients receive it.
/// A scan throws if the store is damaged, before the last pages of an image are written.
package final class ExportSource: BoltSource {
  private var store: VerifiedScan
  private let v2: V2TreeCopy?
  package let history: History?

  package init(_ view: any FrozenView, v2: V2TreeCopy?, history: History? = nil) {
    self.history = history
    store = VerifiedScan(view)
    self.v2 = v2
    // The name of its bucket sorts behind those of the store.
    bucketNames = Bucket.allCases.map { $0.name.bytes } + (v2 == nil ? [] : [V2TreeCopy.bucket])
  }

  package let bucketNames: [Bytes]
  package func scan(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    if bucket < Bucket.allCases.count { return try store.scan(Bucket.allCases[bucket], after: after, visit) }
    v2?.visit(after: after, visit)
  }

  package func scanSizes(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    guard bucket < Bucket.allCases.count else { return try scan(bucket, after: after, visit) }
    try store.scanSizes(Bucket.allCases[bucket], after: after, visit)
  }
}
