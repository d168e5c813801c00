import EtcdBase
import EtcdMVCC
import EtcdMirror
import EtcdMirroring
import EtcdPolicy
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

/// Serves shared watches from the mirror instead of from a member's stream.
final class MirroredWatches {
  private unowned let hub: SharedWatches
  let host: MirrorHost
  private(set) lazy var clock: ProgressClock = ProgressClock(
    hub.link, key: mirror.options.coverage.ranges[0].key
  ) {
    [unowned self] in notifyProgress()
  }
  private var stream: StreamID
  /// Their numbers are their watch IDs in the mirror.
  private var groups: [WatchTable.GroupID: WatchTable.Range] = [:]
  private var isDelivering = false

  init(_ hub: SharedWatches, _ host: MirrorHost) {
    self.hub = hub
    self.host = host
    stream = host.mirror.hub.openStream(now: host.now)
    host.onWatchEvent = { [weak self] in self?.handle($0) }
  }

  private func handle(_ event: MirrorHost.WatchEvent) {
    switch event {
    case .lostLeader: move(\.requiresLeader)
    case .resumed: hub.returnToMirror()
    case .stoppedServing:
      hub.verifyHistory()
      move { _ in true }
    }
  }

  /// A mirror of some prefixes learns the cluster's revision only by asking.
  private func notifyProgress() {
    host.confirm(0) { [unowned self] _ in
      mirror.hub.notifyProgress(on: stream, now: host.now, into: &mirror.hub.output)
    }
  }

  private var mirror: Mirror { host.mirror }
  func serves(_ group: WatchTable.GroupID) -> Bool { groups[group] != nil }

  func canServe(_ range: WatchTable.Range, start: Int64) -> Bool {
    !range.needsMember && mirror.canServe(range.keys.watch(from: start), now: host.now)
  }

  var header: ResponseHeader { mirror.header }

  func create(_ group: WatchTable.GroupID, _ range: WatchTable.Range, start: Int64) {
    // Earlier events go first: the group is told of the newest revision.
    deliver()
    do throws(WatchRefusal) {
      _ = try mirror.hub.create(
        on: stream, key: range.keys.key, rangeEnd: range.keys.rangeEnd, startRevision: start,
        options: [.progressNotify, .ownerReadsPrevious], requestedID: group)
    } catch { return hub.ended(group, WatchResponse(header: mirror.header, cancelReason: error.reason)) }
    groups[group] = range
    hub.created(group, mirror.header)
  }

  func cancel(_ group: WatchTable.GroupID) {
    guard groups.removeValue(forKey: group) != nil else { return }
    _ = mirror.hub.cancel(group, on: stream)
  }

  /// A stream of the mirror's hub remembers revisions, which mean nothing in another history. It must have no watchers.
  func renewStream() {
    mirror.hub.closeStream(stream)
    stream = mirror.hub.openStream(now: host.now)
  }

  /// Members go on with these watches.
  func move(_ isMoving: (WatchTable.Range) -> Bool) {
    refreshPositions()
    let moved = groups.filter { isMoving($0.value) }.keys.sorted()
    for group in moved { cancel(group) }
    hub.move(moved)
  }

  /// Brings the mirror up to date. Then `done` gets the revision up to which everything has been delivered; nil while watchers are behind.
  func requestProgress(_ done: @escaping (ResponseHeader?) -> Void) {
    host.confirm(0) { [unowned self] _ in
      done(refreshPositions() ? mirror.header : nil)
    }
  }

  /// Advances all watches to the mirror's revision. Returns false if some of them are still behind it.
  @discardableResult
  func refreshPositions() -> Bool {
    deliver()
    guard !isDelivering, !mirror.hub.hasCatchingUp, mirror.hub.output.isEmpty else { return false }
    hub.advance(groups.keys, to: mirror.header.revision)
    return true
  }

  /// Passes on the events that the mirror has gathered.
  func deliver() {
    // A watcher that is told of an event may create another one.
    guard !mirror.hub.output.isEmpty, !isDelivering else { return }
    isDelivering = true
    defer { isDelivering = false }
    var output: WatchOutput = exchange(&mirror.hub.output, with: WatchOutput())
    for delivery in output.deliveries {
      mirror.hub.eventsSent(output.eventCount(of: delivery))
      guard groups[delivery.watchID] != nil else { continue }
      var reply: WatchResponse = WatchResponse(header: mirror.header)
      reply.header?.revision = delivery.revision
      switch delivery.kind {
      case .progress: hub.delivered(delivery.watchID, reply)
      case .compacted, .tooLarge: passOn(delivery.watchID)
      case .events, .history:
        let changes = output.changes(of: delivery)
        reply.events = changes.compactMap(event)
        reply.events.count == changes.count ? hub.delivered(delivery.watchID, reply) : passOn(delivery.watchID)
      }
    }
    if mirror.hub.output.isEmpty {
      output.removeAll()
      mirror.hub.output = output
    }
  }

  /// The mirror has dropped changes that this watch needs. The cluster may still have them, so a member continues it.
  private func passOn(_ group: WatchTable.GroupID) {
    cancel(group)
    hub.move([group])
  }

  /// Nil if the pair before the change is compacted, or if the mirror has dropped its keys since the change.
  private func event(_ change: Change) -> KVEvent? {
    guard let previous = mirror.store.previousRecord(of: change),
      let pair = try? KeyValue(decoding: change.record),
      !previous.isEmpty || !change.isDelete && pair.version == 1
    else { return nil }
    var event: KVEvent = KVEvent(type: change.isDelete ? .delete : .put, kv: pair)
    if !previous.isEmpty { event.prevKv = try? KeyValue(decoding: previous) }
    return event
  }
}
