import EtcdBase

/// Finds the locks and elections in the store, whoever made their keys: `NAME/LEASE` with that lease in hex, as the Lock service and etcd's
/// client libraries write them. The oldest key of a name holds the lock, and the others wait.
///
/// It looks at some leases in each step. Writes between the steps may be missed.
package final class LockSearch {
  /// A holder or a waiter.
  package struct Entry {
    package let key: Bytes
    package let lease: LeaseID
    package let created: Int64
  }

  package struct Lock {
    /// With its slash.
    package let prefix: Bytes
    /// The oldest first.
    package let entries: [Entry]
    /// All keys below the prefix. An older one of another kind keeps every entry waiting.
    package let keyCount: Int
  }

  private unowned let store: Store
  private let prefix: Bytes
  private var parts: Range<Int>
  private var found: [Key: [Entry]] = [:]
  private var foundCount: Int = 0
  private var seenCount: Int = 0
  /// False if a limit ended the search, or hid keys of a lease.
  package private(set) var isComplete: Bool = true

  /// - Parameter prefix: of the keys that are wanted.
  package init(_ store: Store, prefix: Bytes) {
    self.store = store
    self.prefix = prefix
    parts = store.leasedKeys.parts.indices
  }

  /// True when the search is over.
  package func step() -> Bool {
    let pause: Int = seenCount + Limits.Page.leasedKeysPerTurn
    while seenCount < pause {
      guard let part: Int = parts.popFirst() else { return true }
      for (lease, keys) in store.leasedKeys.parts[part] {
        guard seenCount < Limits.Page.leasedKeys, foundCount < Limits.Page.foundLockKeys else {
          isComplete = false
          return true
        }
        search(keys, of: lease)
      }
    }
    return false
  }

  private func search(_ keys: LeasedKeys, of lease: LeaseID) {
    if keys.count > Limits.Page.leasedKeysPerTurn { isComplete = false }
    for record in keys.all.prefix(Limits.Page.leasedKeysPerTurn) {
      seenCount += 1
      guard record.key.starts(with: prefix), let length: Int = Self.prefixLength(of: record.key.span, lease),
        let state: KeyState = store.index.current(record.key)
      else { continue }
      foundCount += 1
      found[Key(Bytes(record.key[..<length])), default: []].append(
        Entry(key: Bytes(record.key), lease: lease, created: state.created))
    }
  }

  /// Nil unless the key ends with a slash and its lease, as Go prints it: a negative number has a minus sign.
  package static func prefixLength(of key: ByteSpan, _ lease: LeaseID) -> Int? {
    // Most keys differ in their last byte already, and need no text of the lease.
    let digit: UInt8 = UInt8(lease.rawValue.magnitude % 16)
    guard key.last == (digit < 10 ? 0x30 + digit : 0x57 + digit) else { return nil }
    let suffix: Bytes = ("/" + String(lease.rawValue, radix: 16)).bytes
    return key.pointer.suffix(suffix.count).elementsEqual(suffix) ? key.count - suffix.count + 1 : nil
  }

  package var lockCount: Int { found.count }

  /// The locks with most waiters, and then by name.
  package func mostWanted(_ count: Int) -> [Lock] {
    let sorted: [(key: Key, value: [Entry])] = found.sorted {
      $0.value.count != $1.value.count ? $0.value.count > $1.value.count : $0.key < $1.key
    }
    return sorted.prefix(count).map { prefix, entries in
      Lock(
        prefix: prefix.bytes, entries: entries.sorted { $0.created < $1.created },
        keyCount: store.index.countLive(KeyRange(prefix.bytes, RangeEnd.ofPrefix(prefix.bytes))))
    }
  }
}

extension Store {
  /// A session has few keys.
  private static let keysOfSession: Int = 8

  /// True if one of the lease's first keys holds a lock or waits for one.
  package func hasLock(_ lease: LeaseID) -> Bool {
    leasedKeys[lease]?.all.prefix(Self.keysOfSession).contains {
      LockSearch.prefixLength(of: $0.key.span, lease) != nil
    } ?? false
  }

  /// For a range without keys: a late revision at which it had one, and how many deleted keys the index knows there. It is the last such
  /// revision if they are fewer than `Limits.Page.deletedKeys`. Nil if there never was a key, or a compaction has removed it.
  package func lastLife(in range: KeyRange) -> (revision: Int64, keys: Int)? {
    var found: (revision: Int64, keys: Int) = (0, 0)
    for record in index.records(from: range.key).prefix(Limits.Page.deletedKeys) {
      guard range.isSingle ? record.key.elementsEqual(range.key) : range.holds(record.key.span) else { break }
      // A key of a large deletion gets its tombstone later.
      found = (max(found.revision, record.modified.main - (record.isDead ? 1 : 0)), found.keys + 1)
    }
    return found.keys > 0 ? found : nil
  }
}
