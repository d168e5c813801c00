import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

/// Finds the oldest key below a prefix in slices, while the store changes.
///
/// A key that is created during the search is newer than all others, so the search may miss it. If the oldest key found is
/// deleted before the end, or no key was found and one exists at the end, the search starts over.
final class OldestKeySearch {
  private let store: Store
  private let prefix: Bytes
  private let end: Bytes
  private let done: (KeyValue?) -> Void
  private let wait: DiskWait = DiskWait()
  /// Where the next slice begins.
  private var next: Bytes?
  private var oldest: (key: Bytes, created: Int64)?

  /// `done` runs in the last step and gets the pair as it is then; nil if there is no key.
  init(_ store: Store, _ name: Bytes, _ done: @escaping (KeyValue?) -> Void) {
    self.store = store
    self.done = done
    prefix = LockRecipe.prefix(name)
    end = LockRecipe.prefixEnd(name)
    next = prefix
  }

  /// Scans one slice; true at the end.
  func step() -> Bool {
    guard let from = next else { return true }
    if wait.isPending { return false }
    next = store.forEachKey(from: from, before: end, count: Limits.Lock.keysPerTurn) { key, created in
      if oldest.map({ created < $0.created }) ?? true { oldest = (Bytes(key), created) }
    }
    if next != nil { return false }
    guard let oldest else { return store.count(below: prefix, end) == 0 ? finish(nil) : restart() }
    guard store.createRevision(of: oldest.key) == oldest.created else { return restart() }
    let range: RangeRequest = RangeRequest(key: oldest.key)
    guard !store.isCold || store.hasRows(of: .range(range), wait) else {
      next = end
      return false
    }
    return finish(try? store.range(range).kvs.first)
  }

  private func finish(_ pair: KeyValue?) -> Bool {
    done(pair)
    return true
  }

  private func restart() -> Bool {
    oldest = nil
    next = prefix
    return false
  }
}
