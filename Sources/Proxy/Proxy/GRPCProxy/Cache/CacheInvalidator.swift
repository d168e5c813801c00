import EtcdBase
import EtcdWire

/// Keeps the cache in step with the cluster: it watches the ranges of kept replies and removes the replies that an event outdates.
///
/// The watches require a leader: a member cut off from the others would keep outdated replies alive.
final class CacheInvalidator: WatchOwner {
  private unowned let proxy: GRPCProxy
  private var watchers: [KeyRange: WatchTable.WatcherID] = [:]
  private var ranges: [WatchTable.WatcherID: KeyRange] = [:]
  /// Ranges that were read once. A second read makes them worth a watch.
  private var seenOnce: Set<KeyRange> = []

  init(_ proxy: GRPCProxy) { self.proxy = proxy }

  /// No reply to a serializable read of this range was kept.
  func missed(_ range: KeyRange) {
    if range.key.isEmpty { return }
    guard proxy.cache.isTracked(range) || seenOnce.remove(range) != nil else {
      if seenOnce.count >= Limits.GRPCProxy.rememberedRanges { seenOnce.removeAll() }
      seenOnce.insert(range)
      proxy.cache.countMiss()
      return
    }
    for effect in proxy.cache.missed(range) {
      switch effect {
      case .watch(let range):
        proxy.watches.watch(self, .init(keys: range, requiresLeader: true), start: 0) { id in
          watchers[range] = id
          ranges[id] = range
        }
      case .unwatch(let range):
        guard let id = watchers.removeValue(forKey: range) else { break }
        ranges[id] = nil
        proxy.watches.cancel(id)
      }
    }
  }

  func watchCreated(_ id: WatchTable.WatcherID, _ header: ResponseHeader) {
    if let range = ranges[id] { proxy.cache.watchCreated(range, at: header.revision) }
  }

  func watchEnded(_ id: WatchTable.WatcherID, _ reply: WatchResponse, wasCreated: Bool) {
    guard let range = ranges.removeValue(forKey: id) else { return }
    watchers[range] = nil
    proxy.cache.watchEnded(range)
  }

  func watchDelivered(_ id: WatchTable.WatcherID, _ delivery: SharedEvents, first: Int) {
    guard let range = ranges[id], let last = delivery.reply.events.last?.kv?.modRevision else { return }
    proxy.cache.changed(range, at: last)
  }

  /// Drops all kept replies. The next read of a range starts its watch again.
  func watchInterrupted() {
    watchers = [:]
    for (id, range) in exchange(&ranges, with: [:]) {
      proxy.cache.watchEnded(range)
      proxy.watches.cancel(id)
    }
  }

  func watchStreamFailed(_ status: RPCStatus) { watchInterrupted() }
}
