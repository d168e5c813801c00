import EtcdBase
import EtcdEvent
import EtcdMVCC
import EtcdServices

/// The wait queues of all contested prefixes, kept in step with the store. The first call that has to wait below a prefix opens
/// its queue, the last one closes it.
final class WaitQueues {
  private final class OpenQueue {
    let prefix: Bytes
    let end: Bytes
    var queue: WaitQueue
    var watch: Int64 = 0

    init(prefix: Bytes, end: Bytes) {
      self.prefix = prefix
      self.end = end
      queue = WaitQueue(from: prefix)
    }
  }

  private let store: Store
  private let internalWatches: InternalWatches
  private let loop: EventLoop
  /// By prefix.
  private var open: [Key: OpenQueue] = [:]
  /// Prefixes whose queue has changed since the last `settle`.
  private var changed: [Key] = []
  /// Prefixes whose keys are being scanned.
  private var scanning: [Key] = []
  /// Keys in all queues. Bounded by `Limits.Lock.queuedKeys` whenever a queue opens.
  private var keyCount = 0

  init(_ store: Store, _ internalWatches: InternalWatches, _ loop: EventLoop) {
    self.store = store
    self.internalWatches = internalWatches
    self.loop = loop
  }

  /// Adds a waiter, whose key must exist in the store. Returns false if the prefix has too many keys.
  func enqueue(_ token: Int, prefix: Bytes, key: Bytes, created: Int64) -> Bool {
    let name = Key(prefix)
    if open[name] == nil {
      let end: Bytes = prefix.dropLast() + [0x30]
      let count = store.count(below: prefix, end)
      guard keyCount + count <= Limits.Lock.queuedKeys else { return false }
      let opened = OpenQueue(prefix: prefix, end: end)
      open[name] = opened
      scanning.append(name)
      watch(name, opened)
    }
    open[name]?.queue.enqueue(token, key: key, created: created)
    changed.append(name)
    return true
  }

  func leave(_ token: Int, prefix: Bytes, created: Int64) {
    let name = Key(prefix)
    open[name]?.queue.leave(token, created: created)
    closeIfEmpty(name)
  }

  private func watch(_ name: Key, _ opened: OpenQueue) {
    let next = store.currentRevision + 1
    opened.watch = internalWatches.watch(opened.prefix, opened.end, from: next) { [unowned self] event in
      received(event, name)
    }
  }

  private func received(_ event: InternalWatches.Event, _ name: Key) {
    guard let opened = open[name] else { return }
    changed.append(name)
    switch event {
    case .changes(let changes, _):
      update(opened) { queue in for change in changes { queue.changed(change) } }
    case .lost:
      update(opened) { $0.restart(from: opened.prefix) }
      if !scanning.contains(name) { scanning.append(name) }
      watch(name, opened)
    }
  }

  /// Changes a queue and keeps `keyCount` right.
  private func update(_ opened: OpenQueue, _ change: (inout WaitQueue) -> Void) {
    keyCount -= opened.queue.keyCount
    change(&opened.queue)
    keyCount += opened.queue.keyCount
  }

  /// Scans a slice of keys, then gives `notify` the waiters whose turn has come or whose key is lost. Call it after the events of
  /// a turn were delivered.
  func settle(_ notify: (WaitQueue.Notice) -> Void) {
    if !scanning.isEmpty { scan() }
    guard !changed.isEmpty else { return }
    for name in exchange(&changed, with: []) {
      guard let opened = open[name] else { continue }
      for notice in opened.queue.takeNotices() { notify(notice) }
      closeIfEmpty(name)
    }
  }

  /// Scans queues one after the other, up to the number of keys that a turn may scan.
  private func scan() {
    let last = keyCount + Limits.Lock.keysPerTurn
    var done = 0
    while done < scanning.count, keyCount < last, let opened = open[scanning[done]] {
      if scan(opened) { break }
      changed.append(scanning[done])
      done += 1
    }
    // This queue was closed before its scan ended.
    if done < scanning.count, open[scanning[done]] == nil { done += 1 }
    scanning.removeFirst(done)
    if !scanning.isEmpty { loop.post {} }
  }

  /// Scans one slice; true if there is more.
  private func scan(_ opened: OpenQueue) -> Bool {
    guard let from = opened.queue.unscanned else { return false }
    var next: Bytes?
    update(opened) { queue in
      next = store.forEachKey(from: from.bytes, before: opened.end, count: Limits.Lock.keysPerTurn) {
        queue.found(Bytes($0), created: $1)
      }
      queue.scanned(to: next)
    }
    return next != nil
  }

  private func closeIfEmpty(_ name: Key) {
    guard let opened = open[name], opened.queue.waiterCount == 0 else { return }
    internalWatches.cancel(opened.watch)
    keyCount -= opened.queue.keyCount
    open[name] = nil
  }
}
