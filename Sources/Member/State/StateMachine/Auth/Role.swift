import EtcdBase
import EtcdMVCC
import EtcdWire

/// A role, and what is derived from its permissions. All its users share that.
final class Role {
  private(set) var record: AuthRole
  /// The permissions are ordered by their first keys, as every release of etcd stores them. Nothing guarantees that for a snapshot file.
  private let isSorted: Bool
  /// An upper bound on the auth revision of its last change. Not replicated.
  var changedAt: UInt64
  /// The auth revision at which this member saw it lose a permission; 0 if it has not. Not replicated.
  var restrictedAt: UInt64 = 0
  private var merged: [AuthStore.Access: KeyIntervals] = [:]
  /// The encoded record, and where each permission begins in it, followed by its length. Both are empty until first needed. A change
  /// then encodes only the permission that it concerns.
  private var encoding: Bytes = []
  private var offsets: [Int] = []

  init(_ record: AuthRole, changedAt: UInt64) {
    self.record = record
    isSorted = zip(record.keyPermission, record.keyPermission.dropFirst()).allSatisfy {
      compareBytes($0.key, $1.key) <= 0
    }
    self.changedAt = changedAt
  }

  /// Equal to `record.encoded()`.
  var row: Bytes {
    encodeIfNeeded()
    return encoding
  }

  /// As etcd 3.4: auth/range_perm_cache.go, getMergedPerms.
  func intervals(for access: AuthStore.Access) -> KeyIntervals {
    if let known = merged[access] { return known }
    let intervals = KeyIntervals(
      record.keyPermission.compactMap {
        access.isAllowed(by: $0) ? KeyIntervals.Interval(key: $0.key, rangeEnd: $0.rangeEnd) : nil
      })
    merged[access] = intervals
    return intervals
  }

  /// The positions of the permissions with this first key.
  func places(ofKey key: Bytes) -> [Int] {
    let all: [Permission] = record.keyPermission
    guard isSorted else { return all.indices.filter { all[$0].key == key } }
    return Array(all.lowerBound { compareBytes($0.key, key) < 0 }..<place(behindKey: key))
  }

  /// The position of the first permission with a larger first key, or the end.
  func place(behindKey key: Bytes) -> Int {
    let all: [Permission] = record.keyPermission
    guard isSorted else { return all.firstIndex { compareBytes($0.key, key) > 0 } ?? all.count }
    return all.lowerBound { compareBytes($0.key, key) <= 0 }
  }

  /// Replaces the permissions at these positions by one or none.
  func replace(_ places: Range<Int>, with permission: Permission?) {
    encodeIfNeeded()
    let added: [Permission] = permission.map { [$0] } ?? []
    let field: Bytes = AuthRole(keyPermission: added).encoded()
    let old: Range<Int> = offsets[places.lowerBound]..<offsets[places.upperBound]
    encoding.replaceSubrange(old, with: field)
    let growth: Int = field.count - old.count
    for place in places.upperBound..<offsets.count { offsets[place] += growth }
    offsets.replaceSubrange(places, with: repeatElement(old.lowerBound, count: added.count))
    record.keyPermission.replaceSubrange(places, with: added)
    merged = [:]
  }

  private func encodeIfNeeded() {
    guard offsets.isEmpty else { return }
    encoding = AuthRole(name: record.name).encoded()
    offsets = [encoding.count]
    for permission in record.keyPermission {
      encoding += AuthRole(keyPermission: [permission]).encoded()
      offsets.append(encoding.count)
    }
  }
}
