import EtcdBase
import EtcdForwarding
import EtcdPolicy

/// Replies to serializable ranges. Each is valid until something in its range changes.
///
/// A watch at a member tracks each range. Replies are kept only while that watch exists. Each event of the watch, and each write
/// through this proxy, removes the replies that it outdates. A reply older than the newest known change of its range comes from a member
/// that lags behind, and is not kept. The cache does no I/O: `CachedReads` makes the watches.
struct RangeCache {
  enum Effect: Equatable {
    case watch(KeyRange)
    case unwatch(KeyRange)
  }

  private struct Tracked {
    /// The watch exists: it reports every change after `floor`.
    var isWatched = false
    /// Replies with a lower revision are not kept.
    var floor: Int64 = 0
    var replies: Set<Key> = []
    var lastUse: UInt64 = 0
  }
  private struct Reply {
    var message: Bytes
    var range: KeyRange
    var revision: Int64
    var until: Instant
    var lastUse: UInt64
  }

  private var tracked: [KeyRange: Tracked] = [:]
  /// Ranges of more than one key. Every change is compared with each of them.
  private var wide: Set<KeyRange> = []
  private var replies: [Key: Reply] = [:]
  private var byteCount = 0
  private var clock: UInt64 = 0
  private(set) var hits: UInt64 = 0
  private(set) var misses: UInt64 = 0

  var count: Int { replies.count }
  var rangeCount: Int { tracked.count }

  /// The kept reply to a request, found by the request's bytes; nil where none is valid. `floor` is the lowest revision that the reply
  /// may have.
  mutating func reply(to request: Key, at now: Instant, floor: Int64 = 0) -> Bytes? {
    clock += 1
    guard let index = replies.index(forKey: request) else { return nil }
    let reply = replies.values[index]
    guard reply.until > now, reply.revision >= floor else { return nil }
    hits += 1
    replies.values[index].lastUse = clock
    tracked[reply.range]?.lastUse = clock
    return reply.message
  }

  func isTracked(_ range: KeyRange) -> Bool { tracked[range] != nil }

  mutating func countMiss() { misses += 1 }

  /// No reply to a request of this range was kept: starts to track the range.
  mutating func missed(_ range: KeyRange) -> [Effect] {
    misses += 1
    clock += 1
    if tracked[range] != nil {
      tracked[range]?.lastUse = clock
      return []
    }
    var effects: [Effect] = []
    if tracked.count >= Limits.GRPCProxy.cachedRanges,
      let oldest = tracked.min(by: { $0.value.lastUse < $1.value.lastUse })
    {
      watchEnded(oldest.key)
      effects.append(.unwatch(oldest.key))
    }
    tracked[range] = Tracked(lastUse: clock)
    if !range.isSingle { wide.insert(range) }
    return effects + [.watch(range)]
  }

  private mutating func drop(_ request: Key) {
    guard let reply = replies.removeValue(forKey: request) else { return }
    byteCount -= reply.message.count + request.bytes.count
    assert(replies.isEmpty ? byteCount == 0 : byteCount >= 0)
  }

  // MARK: Events of the watches

  /// The watch of a range reports every change after `revision`.
  mutating func watchCreated(_ range: KeyRange, at revision: Int64) {
    tracked[range]?.isWatched = true
    raise(range, to: revision)
  }

  private mutating func raise(_ range: KeyRange, to revision: Int64) {
    let floor = tracked[range]?.floor ?? 0
    tracked[range]?.floor = max(floor, revision)
  }

  /// Something in the range changed, at `revision`.
  mutating func changed(_ range: KeyRange, at revision: Int64) {
    guard let known = tracked[range] else { return }
    raise(range, to: revision)
    let old = known.replies.filter { (replies[$0]?.revision ?? 0) < revision }
    for request in old { drop(request) }
    tracked[range]?.replies.subtract(old)
  }

  /// The watch of a range was refused or has ended.
  mutating func watchEnded(_ range: KeyRange) {
    for request in tracked.removeValue(forKey: range)?.replies ?? [] { drop(request) }
    wide.remove(range)
  }

  /// A write through this proxy changed these keys at `revision`. The client that wrote must not read older data.
  mutating func wrote(_ keys: KeyRange, at revision: Int64) {
    guard !tracked.isEmpty else { return }
    if keys.isSingle {
      changed(keys, at: revision)
      for range in wide where range.overlaps(keys) { changed(range, at: revision) }
    } else {
      for range in Array(tracked.keys) where range.overlaps(keys) { changed(range, at: revision) }
    }
  }

  /// Removes every reply. Ranges stay tracked.
  mutating func clear() {
    replies = [:]
    byteCount = 0
    for range in Array(tracked.keys) { tracked[range]?.replies = [] }
  }

  // MARK: Keeping

  /// Keeps a reply of `revision`, unless a later change of its range is known.
  mutating func keep(_ message: Bytes, to request: Key, _ range: KeyRange, revision: Int64, at now: Instant) {
    guard let known = tracked[range], known.isWatched, revision >= known.floor,
      message.count <= Limits.GRPCProxy.cachedReplyBytes
    else { return }
    clock += 1
    drop(request)
    replies[request] = Reply(
      message: message, range: range, revision: revision, until: now + Limits.GRPCProxy.cacheTime,
      lastUse: clock)
    tracked[range]?.replies.insert(request)
    byteCount += message.count + request.bytes.count
    if replies.count > Limits.GRPCProxy.cachedReplies || byteCount > Limits.GRPCProxy.cachedBytes { evict() }
  }

  /// Frees an eighth at once, so that the search for the least used replies is rare.
  private mutating func evict() {
    let byUse = replies.sorted { $0.value.lastUse < $1.value.lastUse }
    for (request, reply) in byUse {
      if replies.count <= Limits.GRPCProxy.cachedReplies / 8 * 7,
        byteCount <= Limits.GRPCProxy.cachedBytes / 8 * 7
      {
        return
      }
      tracked[reply.range]?.replies.remove(request)
      drop(request)
    }
  }
}
