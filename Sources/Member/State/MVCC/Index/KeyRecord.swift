import EtcdBase

/// The state of one key at one revision.
package struct KeyState: Equatable, Sendable {
  /// Revision of the newest change at that point.
  package var modified: Revision
  /// Main revision of the put that created the key, or created it again after a deletion.
  package var created: Int64
  /// Number of puts since then, from 1.
  package var version: Int64

  package init(modified: Revision, created: Int64, version: Int64) {
    self.modified = modified
    self.created = created
    self.version = version
  }
}

/// One key of the index: a block of unsafe memory with a fixed head, and the key's bytes behind it.
///
/// Most keys have one revision and no second allocation: 40 bytes and the key. Older revisions are in a `KeyHistory`.
/// The block belongs to the leaf that points to it. `free` is called exactly once. Behaviour as etcd 3.4.45:
/// mvcc/key_index.go.
package struct KeyRecord: Hashable {
  struct Head {
    /// Main revision of the newest change.
    var modifiedMain: Int64
    /// Created revision and version of the newest life, or of the ended life while the key is deleted.
    var created: Int64
    var version: Int64
    var history: UnsafeMutableRawPointer?
    /// Sub revision of the newest change. The top bit marks a tombstone.
    var modifiedSub: UInt32
    /// Length of the key. The top bit marks that the newest record has a lease.
    var length: UInt32
  }

  static let headBytes = MemoryLayout<Head>.stride
  private static let topBit: UInt32 = 1 << 31

  let head: UnsafeMutablePointer<Head>

  init(_ pointer: UnsafeMutableRawPointer) { head = pointer.assumingMemoryBound(to: Head.self) }

  /// A record with one change.
  init(
    key: UnsafeRawBufferPointer, modified: Revision, created: Int64, version: Int64, isTombstone: Bool,
    isLeased: Bool
  ) {
    invariant(key.count < Int(Self.topBit), "a key of \(key.count) bytes")
    let block = UnsafeMutableRawPointer.allocate(
      byteCount: Self.headBytes + key.count, alignment: MemoryLayout<Head>.alignment)
    head = block.bindMemory(to: Head.self, capacity: 1)
    head.initialize(
      to: Head(
        modifiedMain: modified.main, created: created, version: version, history: nil,
        modifiedSub: Self.narrow(modified.sub) | (isTombstone ? Self.topBit : 0),
        length: UInt32(key.count) | (isLeased ? Self.topBit : 0)))
    if let source = key.baseAddress, key.count > 0 {
      (block + Self.headBytes).copyMemory(from: source, byteCount: key.count)
    }
  }

  func free() {
    if let block = head.pointee.history { KeyHistory(block).free() }
    UnsafeMutableRawPointer(head).deallocate()
  }

  var pointer: UnsafeMutableRawPointer { UnsafeMutableRawPointer(head) }
  var keyLength: Int { Int(head.pointee.length & ~Self.topBit) }
  var key: UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(start: UnsafeRawPointer(head) + Self.headBytes, count: keyLength)
  }
  /// True if the newest change is a tombstone.
  var isDead: Bool { head.pointee.modifiedSub & Self.topBit != 0 }
  var isLeased: Bool { head.pointee.length & Self.topBit != 0 }
  var modified: Revision {
    Revision(main: head.pointee.modifiedMain, sub: Int64(head.pointee.modifiedSub & ~Self.topBit))
  }
  /// The newest state. Only for a key that exists.
  var current: KeyState {
    KeyState(modified: modified, created: head.pointee.created, version: head.pointee.version)
  }

  /// Records a put. Starts a new life if the key is deleted.
  func put(at revision: Revision, isLeased: Bool) {
    if modified >= revision { damaged("put at \(revision) behind \(modified)") }
    if isDead {
      pushHistory(.revision(modified, isTombstone: true))
      pushHistory(.life(created: head.pointee.created, version: head.pointee.version))
      head.pointee.created = revision.main
      head.pointee.version = 1
    } else {
      pushHistory(.revision(modified, isTombstone: false))
      head.pointee.version += 1
    }
    setModified(revision, isTombstone: false, isLeased: isLeased)
  }

  /// Records a deletion. Only for a key that exists.
  func tombstone(at revision: Revision) {
    invariant(!isDead, "tombstone of a dead key at \(revision)")
    if modified >= revision { damaged("tombstone at \(revision) behind \(modified)") }
    pushHistory(.revision(modified, isTombstone: false))
    // The tombstone counts in the version of the life that it ends, so that versions of older revisions can be
    // derived.
    head.pointee.version += 1
    setModified(revision, isTombstone: true, isLeased: false)
  }

  /// Moves an older tombstone within its main revision. False if there is none at `old`.
  func renumberTombstone(at old: Revision, to new: Revision) -> Bool {
    head.pointee.history.map { KeyHistory($0).renumberTombstone(at: old, to: new) } ?? false
  }

  /// The state at main revision `at`. Nil if the key did not exist then.
  func state(at: Int64) -> KeyState? {
    if head.pointee.modifiedMain <= at { return isDead ? nil : current }
    guard let block = head.pointee.history else { return nil }
    return KeyHistory(block).state(at: at, created: head.pointee.created, version: head.pointee.version)
  }

  /// Drops the changes that a compaction at main revision `at` makes unreachable. Reports each, ascending. Returns
  /// true if nothing is left of the key.
  ///
  /// The newest change not above `at` stays, unless it is a tombstone below `at`. A tombstone exactly at the
  /// compacted revision stays, because a watcher may start there. As etcd 3.4.34: mvcc/key_index.go, compact.
  func compact(at: Int64, dropped: (Revision, _ isTombstone: Bool) -> Void) -> Bool {
    if head.pointee.modifiedMain > at {
      guard let block = head.pointee.history else { return false }
      head.pointee.history = KeyHistory(block).compact(at: at, dropped: dropped)
      return false
    }
    if let block = head.pointee.history {
      KeyHistory(block).forEachRevision(dropped)
      KeyHistory(block).free()
      head.pointee.history = nil
    }
    guard isDead, head.pointee.modifiedMain < at else { return false }
    dropped(modified, true)
    return true
  }

  private func setModified(_ revision: Revision, isTombstone: Bool, isLeased: Bool) {
    head.pointee.modifiedMain = revision.main
    head.pointee.modifiedSub = Self.narrow(revision.sub) | (isTombstone ? Self.topBit : 0)
    head.pointee.length = UInt32(keyLength) | (isLeased ? Self.topBit : 0)
  }

  private func pushHistory(_ slot: KeyHistory.Slot) {
    head.pointee.history = KeyHistory.push(slot, to: head.pointee.history)
  }

  private static func narrow(_ sub: Int64) -> UInt32 {
    if sub < 0 || sub >= Int64(topBit) { damaged("sub revision \(sub)") }
    return UInt32(truncatingIfNeeded: sub)
  }
}
