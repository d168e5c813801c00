import EtcdBase
import EtcdForwarding
import EtcdMVCC
import EtcdMirror
import EtcdMirroring
import EtcdPolicy
import EtcdStateMachine
import EtcdUpstream
import EtcdWatchers
import EtcdWire

/// Serves shared watches from the mirror instead of from a member's stream.
///
/// During an outage, nothing above `Mirror.shownRevision` is delivered. A watch that reaches a later event is *held*: it leaves the
/// mirror's hub, and is created there again, where it stands, once the mirror shows more.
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
  /// The held groups, and the revision that they have reached.
  private var held: (groups: Set<WatchTable.GroupID>, revision: Int64) = ([], 0)
  private var isDelivering = false
  /// Reviews in a row at which the mirror has not been following, although members could have served its watches.
  private var idleReviews: Int = 0

  init(_ hub: SharedWatches, _ host: MirrorHost) {
    self.hub = hub
    self.host = host
    stream = host.mirror.hub.openStream(now: host.now)
    host.onWatchEvent = { [weak self] in self?.handle($0) }
  }

  private func handle(_ event: MirrorHost.WatchEvent) {
    switch event {
    case .lostLeader: move(\.requiresLeader)
    case .resumed:
      idleReviews = 0
      hub.returnToMirror()
    case .stoppedServing:
      hub.verifyHistory()
      move { _ in true }
    }
  }

  /// Advances the positions, and leaves the watches to members if the mirror has stopped following, whatever the reason.
  func review() {
    refreshPositions()
    idleReviews = host.isReceivingChanges || !hub.link.members.table.reachesLeader ? 0 : idleReviews + 1
    if isAbandoned, !groups.isEmpty { handle(.stoppedServing) }
  }

  /// One review is not enough: after an outage, the mirror needs a moment to find that it is current.
  private var isAbandoned: Bool { idleReviews > 1 }

  /// A mirror of some prefixes learns the cluster's revision only by asking.
  private func notifyProgress() {
    host.confirm(0) { [unowned self] _ in
      mirror.hub.notifyProgress(on: stream, now: host.now, into: &mirror.hub.output)
    }
  }

  var mirror: Mirror { host.mirror }
  func serves(_ group: WatchTable.GroupID) -> Bool { groups[group] != nil }

  func canServe(_ range: WatchTable.Range, start: Int64) -> Bool {
    range.source == .any && !isAbandoned && mirror.canServe(range.keys.watch(from: start), now: host.now)
  }

  var header: ResponseHeader { mirror.header }

  func create(_ group: WatchTable.GroupID, _ range: WatchTable.Range, start: Int64) {
    // Earlier events go first: the group is told of the newest revision.
    deliver()
    guard addWatcher(group, range, start: start == 0 ? mirror.shownRevision + 1 : start) else { return }
    groups[group] = range
    hub.created(group, mirror.header)
  }

  /// Ends the group and returns false if the mirror's hub refuses it.
  @discardableResult
  private func addWatcher(_ group: WatchTable.GroupID, _ range: WatchTable.Range, start: Int64) -> Bool {
    var options: WatchOptions = .progressNotify
    if range.selection.contains(.previousPair) { options.insert(.previousPair) }
    if range.selection.contains(.noPuts) { options.insert(.noPuts) }
    if range.selection.contains(.noDeletes) { options.insert(.noDeletes) }
    do throws(WatchRefusal) {
      _ = try mirror.hub.create(
        on: stream, key: range.keys.key, rangeEnd: range.keys.rangeEnd, startRevision: start,
        options: options, requestedID: group)
      return true
    } catch {
      hub.ended(group, WatchResponse(header: mirror.header, cancelReason: error.reason))
      return false
    }
  }

  func cancel(_ group: WatchTable.GroupID) {
    guard groups.removeValue(forKey: group) != nil, held.groups.remove(group) == nil else { return }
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
    hub.moveToMembers(moved)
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
    guard !isDelivering else { return }
    if !held.groups.isEmpty, mirror.shownRevision > held.revision { releaseHeld() }
    guard !mirror.hub.output.isEmpty else { return }
    isDelivering = true
    defer { isDelivering = false }
    var output: WatchOutput = exchange(&mirror.hub.output, with: WatchOutput())
    for delivery in output.deliveries {
      mirror.hub.eventsSent(output.eventCount(of: delivery))
      guard groups[delivery.watchID] != nil, !held.groups.contains(delivery.watchID) else { continue }
      let encoding = WatchEncoding(delivery, of: output, header: mirror.header) { change in
        // The record is empty if the mirror has dropped its keys since the change.
        mirror.store.previousRecord(of: change).flatMap { $0.isEmpty ? nil : $0 }
      }
      if let reply = encoding.decoded(), !reply.canceled {
        deliver(reply, to: delivery.watchID)
      } else {
        passOn(delivery.watchID)
      }
    }
    if mirror.hub.output.isEmpty {
      output.removeAll()
      mirror.hub.output = output
    }
  }

  private func deliver(_ reply: WatchResponse, to group: WatchTable.GroupID) {
    let shown: Int64 = mirror.shownRevision
    guard mirror.showsPast, reply.header?.revision ?? 0 > shown else { return hub.delivered(group, reply) }
    var visible: WatchResponse = reply
    visible.header?.revision = shown
    visible.events.removeAll { $0.kv?.modRevision ?? 0 > shown }
    if visible.events.count < reply.events.count {
      _ = mirror.hub.cancel(group, on: stream)
      held.groups.insert(group)
      held.revision = shown
      // A reply without events would be a progress notification.
      if visible.events.isEmpty { return hub.advance([group], to: shown) }
    }
    hub.delivered(group, visible)
  }

  private func releaseHeld() {
    for group in exchange(&held.groups, with: []).sorted() {
      if let range = groups[group] { addWatcher(group, range, start: hub.table.start(of: group)) }
    }
  }

  /// The mirror cannot deliver the next events of this watch. The cluster may still have them, so a member continues it.
  private func passOn(_ group: WatchTable.GroupID) {
    cancel(group)
    hub.moveToMembers([group])
  }
}
