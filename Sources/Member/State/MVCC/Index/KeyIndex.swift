import EtcdBase

/// Every key of the store in order, with the revisions of its changes: a B+tree of wide nodes in unsafe memory.
///
/// It maps a key and a revision to the revision of a row. The backend has the rows. Deleted keys stay until a
/// compaction passes their tombstone. Every inner node counts the existing keys below each child, so that counting a
/// range at the current revision, and finding the n-th key, cost one descent.
///
/// One owner, one thread. Keys are passed as borrowed bytes and copied once, when they are new. Behaviour as etcd
/// 3.4.45: mvcc/{index,key_index}.go.
package struct KeyIndex: ~Copyable {
  // Invariants, checked by `checkStructure` in tests:
  // - keys of leaves ascend along `next`; every leaf but a lone root holds a record;
  // - counts[i] of an inner node is the number of set live bits below child i;
  // - a live bit is set exactly where the record is not dead, and not hidden by a deferred deletion.

  var root: KeyNode
  /// Inner nodes above the leaves.
  var height = 0
  /// The path of the last descent: nodes from the root, and the child taken in each.
  let path: UnsafeMutablePointer<Step>
  /// All keys, existing and deleted.
  package internal(set) var keyCount = 0
  /// Keys that exist now.
  package internal(set) var liveCount = 0
  /// Oldest first. No record may be freed while there is one.
  var deferred: [DeferredDeletion] = []

  struct Step {
    var node: KeyNode
    var index: Int
  }
  /// 64-wide nodes that are joined below a quarter cannot get this deep.
  static let maxHeight = 24

  package init() {
    root = .allocate(isLeaf: true)
    path = .allocate(capacity: Self.maxHeight + 1)
    path.initialize(repeating: Step(node: root, index: 0), count: Self.maxHeight + 1)
  }

  deinit {
    Self.freeTree(root)
    path.deallocate()
  }

  /// Drops every key.
  package mutating func removeAll() {
    Self.freeTree(root)
    root = .allocate(isLeaf: true)
    height = 0
    keyCount = 0
    liveCount = 0
    deferred = []
  }

  /// The result of a put.
  package struct PutOutcome: Equatable, Sendable {
    package var created: Int64
    package var version: Int64
    /// The put that was replaced, if it had no tombstone yet, and whether it had a lease.
    package var previous: Revision?
    package var wasLeased: Bool
  }

  /// Records a put of `key`. `revision` must be above every revision of the key.
  package mutating func put(_ key: UnsafeRawBufferPointer, at revision: Revision, isLeased: Bool) -> PutOutcome
  {
    let (leaf, position, isFound) = descend(to: key)
    guard isFound else {
      let record = KeyRecord(
        key: key, modified: revision, created: revision.main, version: 1, isTombstone: false,
        isLeased: isLeased)
      insert(record, at: leaf, position, isLive: true)
      return PutOutcome(created: revision.main, version: 1, previous: nil, wasLeased: false)
    }
    let record = leaf.record(position)
    let previous = record.isDead ? nil : record.modified
    let wasLeased = record.isLeased
    if !leaf.isLive(position) {
      if !record.isDead { record.tombstone(at: deletion(of: record)) }
      setLive(leaf, position, true)
    }
    record.put(at: revision, isLeased: isLeased)
    return PutOutcome(
      created: record.head.pointee.created, version: record.head.pointee.version, previous: previous,
      wasLeased: wasLeased)
  }

  /// Records a deletion. Nil if the key does not exist now.
  package mutating func tombstone(_ key: UnsafeRawBufferPointer, at revision: Revision)
    -> (previous: Revision, wasLeased: Bool)?
  {
    let (leaf, position, isFound) = descend(to: key)
    guard isFound, leaf.isLive(position) else { return nil }
    let record = leaf.record(position)
    let result = (previous: record.modified, wasLeased: record.isLeased)
    record.tombstone(at: revision)
    setLive(leaf, position, false)
    return result
  }

  /// Adds a row read at start. Rows come in ascending order of revision. `created` and `version` matter only for the
  /// first row of a key, whose older rows were compacted. A tombstone may come first. As etcd 3.4.36:
  /// mvcc/kvstore.go, restoreIntoIndex.
  @discardableResult
  package mutating func restore(
    _ key: UnsafeRawBufferPointer, at revision: Revision, created: Int64, version: Int64, isTombstone: Bool,
    isLeased: Bool
  ) -> KeyRecord {
    let (leaf, position, isFound) = descend(to: key)
    guard isFound else {
      let record = KeyRecord(
        key: key, modified: revision, created: isTombstone ? 0 : created, version: isTombstone ? 1 : version,
        isTombstone: isTombstone, isLeased: isLeased)
      insert(record, at: leaf, position, isLive: !isTombstone)
      return record
    }
    let record = leaf.record(position)
    let wasDead = record.isDead
    if isTombstone {
      if wasDead { return record }
      record.tombstone(at: revision)
    } else {
      record.put(at: revision, isLeased: isLeased)
    }
    if wasDead != isTombstone { setLive(leaf, position, !isTombstone) }
    return record
  }

  /// The newest state. Nil if the key does not exist now.
  package func current(_ key: UnsafeRawBufferPointer) -> KeyState? {
    place(of: key).flatMap { state($0, at: nil) }
  }

  /// The state at main revision `at`. Nil if the key did not exist then.
  package func state(_ key: UnsafeRawBufferPointer, at: Int64) -> KeyState? {
    place(of: key).flatMap { state($0, at: at) }
  }

  /// - Parameter at: nil for now.
  @inline(__always)
  func state(_ place: Place, at: Int64?) -> KeyState? {
    let isLive: Bool = place.leaf.isLive(place.position)
    guard let at else { return isLive ? place.record.current : nil }
    let record: KeyRecord = place.record
    if !isLive, !record.isDead, deferred[0].revision.main <= at, deletion(of: record).main <= at { return nil }
    return record.state(at: at)
  }

  func find(_ key: UnsafeRawBufferPointer) -> KeyRecord? { place(of: key)?.record }

  func place(of key: UnsafeRawBufferPointer) -> Place? {
    var node = root
    for _ in 0..<height { node = node.child(node.childIndex(for: key)) }
    let (position, isEqual) = node.lowerBound(key)
    return isEqual ? Place(leaf: node, position: position) : nil
  }

  /// Inserts a new record at the position of the last descent.
  private mutating func insert(_ record: KeyRecord, at leaf: KeyNode, _ position: Int, isLive: Bool) {
    var place = (leaf: leaf, position: position, isFound: false)
    while place.leaf.isFull {
      splitLowestFull()
      place = descend(to: record.key)
    }
    place.leaf.insert(record, at: place.position, isLive: isLive)
    keyCount += 1
    if isLive {
      liveCount += 1
      countPath(1)
    }
  }

  private mutating func setLive(_ leaf: KeyNode, _ position: Int, _ isLive: Bool) {
    leaf.setLive(position, isLive)
    liveCount += isLive ? 1 : -1
    countPath(isLive ? 1 : -1)
  }

  /// Adds `difference` to the counts along the path of the last descent.
  func countPath(_ difference: Int) {
    for depth in 0..<height { path[depth].node.counts[path[depth].index] += difference }
  }
}
