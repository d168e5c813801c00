import EtcdBase
import EtcdChecksums

extension StoreChecksums {
  /// Adds a `term` to the sum of a bucket other than `Bucket.key`.
  package mutating func add(_ term: UInt64, to bucket: Bucket) { self[table: bucket.rawValue] &+= term }

  /// Adds a pair as `FrozenView.scan` returns it.
  package mutating func add(_ bucket: Bucket, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
    if bucket == .key, let (revision, isTombstone) = RevisionKey.decode(key) {
      return add(RowChecksum(value, isTombstone: isTombstone), at: revision)
    }
    guard key.count > Limits.Store.keyBytes else { return add(Self.term(key, value), to: bucket) }
    let (name, packed): (Bytes, Bytes) = (
      LongKey.name(bucket, Bytes(key)), LongKey.pack(Bytes(key), Bytes(value))
    )
    add(name.withUnsafeBytes { name in packed.withUnsafeBytes { Self.term(name, $0) } }, to: bucket)
  }

  package func agrees(with other: StoreChecksums, in bucket: Bucket) -> Bool {
    self[table: bucket.rawValue] == other[table: bucket.rawValue]
      && (bucket != .key || agreesInRows(with: other))
  }

  /// Names the buckets that differ. Nil if none does.
  package func difference(from other: StoreChecksums) -> String? {
    let differing: [Bucket] = Bucket.allCases.filter { !agrees(with: other, in: $0) }
    return differing.isEmpty ? nil : Self.mismatch(in: differing)
  }

  package static func mismatch(in buckets: [Bucket]) -> String {
    "checksum mismatch in its " + buckets.map(\.contentName).joined(separator: ", ")
  }
}

extension Bucket {
  /// What an operator would call the content.
  fileprivate var contentName: String {
    switch self {
    case .alarm: "alarms"
    case .auth: "authentication settings"
    case .authRoles: "roles"
    case .authUsers: "users"
    case .cluster: "cluster version"
    case .key: "keys"
    case .lease: "leases"
    case .members: "members"
    case .membersRemoved: "removed members"
    case .meta: "metadata"
    }
  }
}
