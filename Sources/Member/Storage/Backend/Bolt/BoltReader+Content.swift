import EtcdBase
import EtcdChecksums
import EtcdWire

extension StoreImage {
  /// Checks the pairs of etcd's buckets for everything that a member reads at start, after `check` has checked the
  /// pages. A member can run on a file that passes. Another file would stop it halfway.
  package func checkContent() throws(BoltError) {
    for (place, name) in bucketNames.enumerated() {
      guard let bucket = Bucket.allCases.first(where: { $0.name.bytes == name }) else { continue }
      var content = BucketContent(bucket)
      var unreadable: Bytes?
      try scan(place, after: nil) { key, value in
        if !content.isReadable(key, value) { unreadable = Bytes(key.prefix(64)) }
        return unreadable == nil
      }
      if let unreadable {
        throw BoltError(page: 0, "the pair \(hex(unreadable)) of bucket \(bucket.name) cannot be read")
      }
    }
  }
}

/// The rules for the pairs of one bucket, which come in order.
package struct BucketContent {
  private let bucket: Bucket
  private var last = Revision(main: 0)

  package init(_ bucket: Bucket) { self.bucket = bucket }

  /// False if a member could not read the pair.
  package mutating func isReadable(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool {
    switch bucket {
    case .key: isReadableRow(key, value)
    case .lease: (try? LeaseRecord(decoding: value.span)) != nil
    case .alarm: (try? AlarmMember(decoding: key.span)) != nil
    case .authUsers: (try? AuthUser(decoding: value.span)) != nil
    case .authRoles: (try? AuthRole(decoding: value.span)) != nil
    case .auth: !isNamed(key, "authRevision") || isCounter(value)
    case .meta: isKnownNumber(key, value)
    case .cluster, .members, .membersRemoved: true
    }
  }

  private mutating func isReadableRow(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool {
    guard let (revision, isTombstone) = RevisionKey.decode(key), revision > last, isValid(revision),
      let record = try? KeyValue(decoding: value.span)
    else { return false }
    last = revision
    return isTombstone || record.version <= revision.main && record.createRevision <= revision.main
  }

  /// True if later writes can continue from these numbers.
  private func isValid(_ revision: Revision) -> Bool {
    revision.main >= 0 && revision.main <= Int64(Limits.Raft.index) && revision.sub >= 0
      && revision.sub < Int32.max
  }

  private func isKnownNumber(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool {
    if isNamed(key, "consistent_index") { return isCounter(value) }
    guard isNamed(key, "scheduledCompactRev") || isNamed(key, "finishedCompactRev") else { return true }
    return RevisionKey.decode(value).map { isValid($0.revision) } ?? false
  }

  private func isNamed(_ key: UnsafeRawBufferPointer, _ name: StaticString) -> Bool {
    key.span.equals(name)
  }

  private func isCounter(_ value: UnsafeRawBufferPointer) -> Bool {
    (MetaKey.decode(value.span) ?? .max) <= Limits.Raft.index
  }
}
