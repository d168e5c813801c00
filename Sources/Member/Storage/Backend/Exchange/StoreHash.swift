import EtcdBase
import EtcdChecksums

/// Hashes over the content of a store, equal in every implementation and file layout.
package enum StoreHash {
  /// The Hash of the Maintenance service: everything except the rows of `meta` that differ between members. As etcd
  /// 3.6: storage/schema/bucket.go, DefaultIgnores.
  package static func maintenance(_ view: any FrozenView) -> UInt32 {
    let ignored: [Key] = [MetaKey.consistentIndex, MetaKey.term, MetaKey.storageVersion]
    var crc = CRC32C()
    for bucket in Bucket.allCases {
      crc.update(bucket.name.bytes)
      view.scan(bucket) { key, value in
        if bucket == .meta, ignored.contains(Key(Bytes(key))) { return true }
        crc.update(key)
        crc.update(value)
        return true
      }
    }
    return crc.value
  }
}

/// The result of `etcdctl snapshot status`.
package struct SnapshotStatus: Equatable, Sendable {
  package var hash: UInt32 = 0
  /// Main revision of the newest row. 0 if there is none.
  package var revision: Int64 = 0
  /// Pairs of all buckets.
  package var totalKeys: Int = 0
  /// Size of the image in bytes, without the digest.
  package var totalBytes: Int64
  /// Only clusters of version 3.6 or later store one.
  package var storageVersion: String?

  /// Reads everything in the image, including its consistent index. As etcd 3.4: clientv3/snapshot/v3_snapshot.go,
  /// Status.
  package init(of image: any StoreImage) throws(BoltError) {
    totalBytes = image.sizeBytes
    var crc = CRC32C()
    for (place, name) in image.bucketNames.enumerated() {
      crc.update(name)
      let isRows = name == Bucket.key.name.bytes
      try image.scan(place, after: nil) { key, value in
        crc.update(key)
        crc.update(value)
        totalKeys += 1
        if isRows, let decoded = RevisionKey.decode(key) { revision = decoded.revision.main }
        return true
      }
    }
    hash = crc.value
    storageVersion = try image.value(.meta, MetaKey.storageVersion).map { String(utf8: $0) }
  }
}
