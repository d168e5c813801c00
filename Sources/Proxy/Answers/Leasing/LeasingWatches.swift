import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdSharing
import EtcdWire

/// The watches of the leasing protocol.
///
/// One watches all leasing keys: it shows which of the proxy's keys others want, and which keys others have given back. One more for each
/// owned key shows writes that bypassed the protocol, which 3.4 never notices. All of them require a leader: through a member cut off from the
/// others nobody could ask for the proxy's keys.
final class LeasingWatches: WatchOwner {
  private unowned let shared: SharedWatches
  private unowned let hub: LeasingHub
  private var all: WatchTable.WatcherID?
  private var watchers: [Key: WatchTable.WatcherID] = [:]
  private var keys: [WatchTable.WatcherID: Key] = [:]
  private var timer: Timer?
  private var backoff: Backoff = Backoff(every: Limits.Leasing.retryInterval)
  private var isOver = false
  /// These watches go on when anonymous clients are refused: keys must still be given back.
  var informsClients: Bool { false }

  init(_ shared: SharedWatches, _ hub: LeasingHub) {
    self.shared = shared
    self.hub = hub
  }

  func follow() {
    guard all == nil, !isOver else { return }
    shared.watch(self, keys: hub.keys.all, start: 0) { all = $0 }
  }

  func stop() {
    isOver = true
    timer = nil
  }

  func watch(_ key: Key, from revision: Int64) {
    guard watchers[key] == nil else { return }
    shared.watch(self, keys: KeyRange(key.bytes, []), start: revision) {
      id in
      watchers[key] = id
      keys[id] = key
    }
  }

  func unwatch(_ key: Key) {
    guard let id = watchers.removeValue(forKey: key) else { return }
    keys[id] = nil
    shared.cancel(id)
  }

  func watchCreated(_ id: WatchTable.WatcherID, _ header: ResponseHeader) {
    if id == all { backoff.reset() }
    if id == all, !isOver { hub.session.start() }
  }

  func watchEnded(_ id: WatchTable.WatcherID, _ reply: WatchResponse, wasCreated: Bool) {
    if id == all {
      all = nil
      hub.session.stop(reply.cancelReason.isEmpty ? "the watch of the leasing keys ended" : reply.cancelReason)
      let pause = backoff.failed(at: hub.link.loop.now, isRefusal: RPCStatus.needsOperator(reply.cancelReason))
      timer = Timer(hub.link.loop, after: pause) { [weak self] in self?.follow() }
    } else if let key = keys.removeValue(forKey: id) {
      watchers[key] = nil
      hub.unwatched(key)
    }
  }

  func watchDelivered(_ id: WatchTable.WatcherID, _ delivery: SharedEvents, first: Int) {
    for event in delivery.reply.events[first...] {
      guard let pair = event.kv else { continue }
      if id != all {
        if let key = keys[id] {
          hub.changed(key, event.type == .delete ? nil : pair, at: pair.modRevision)
        }
      } else if let key = hub.keys.owned(by: pair.key) {
        if event.type == .delete {
          hub.deleted(key, at: pair.modRevision)
        } else if pair.value == LeasingKeys.revoke {
          hub.revoked(key, born: pair.createRevision, lease: pair.lease)
        }
      }
    }
  }

  /// Missed events come later. Others wait for that, or for the end of the lease.
  func watchInterrupted() {}

  /// The member knows no leader. The hub opens the watches again at another one.
  func watchStreamFailed(_ status: RPCStatus) {}
}
