import EtcdBase
import EtcdEvent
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
///
/// The output of the mirror's hub is taken in *batches*, each of which is delivered in order, over as many turns as it needs. The next
/// one collects in the hub meanwhile, which bounds it by letting watchers fall behind.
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
  private var groups: Set<WatchTable.GroupID> = []
  /// Groups that members serve, although their keys are mirrored.
  private var atMembers: Set<WatchTable.GroupID> = []
  /// The held groups, the lowest revision that they have reached, and the last batch that has added one.
  private var held: (groups: Set<WatchTable.GroupID>, revision: Int64, batch: Int) = ([], 0, 0)
  private var batch: Batch = Batch()
  private let progress: SourceProgress = SourceProgress()
  /// Requests for progress that the end of the next batch answers.
  private var waitingForProgress: [(ResponseHeader?) -> Void] = []
  private lazy var work: DeferredWork = DeferredWork(hub.link.loop) { [weak self] in self?.step() ?? false }
  private var isDelivering = false
  /// Reviews in a row at which the mirror has not been following, although members could have served its watches.
  private var idleReviews: Int = 0

  private struct Batch {
    var number: Int = 0
    var output: WatchOutput = WatchOutput()
    var next: Int = 0
    /// A fan-out that needs further steps.
    var unfinished: SharedWatches.Delivery?
    /// The batch has all events up to this revision, and none above it. Nil if watchers were behind.
    var complete: Int64?
    var waitingForProgress: [(ResponseHeader?) -> Void] = []
    var isOver: Bool = true
  }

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
  func serves(_ group: WatchTable.GroupID) -> Bool { groups.contains(group) }

  func canServe(_ range: WatchTable.Range, start: Int64) -> Bool {
    range.source == .any && !isAbandoned && mirror.canServe(range.keys.watch(from: start), now: host.now)
  }

  func noteAtMember(_ group: WatchTable.GroupID, _ range: WatchTable.Range) {
    let isCovered: Bool = mirror.options.coverage.contains(
      range.keys.key.isEmpty ? [0] : range.keys.key, range.keys.rangeEnd)
    if range.source == .any, isCovered { atMembers.insert(group) }
  }

  /// The groups that may be able to return from members now.
  var returnCandidates: [WatchTable.GroupID] {
    !atMembers.isEmpty && !isAbandoned && mirror.servesWatches(now: host.now) ? atMembers.sorted() : []
  }

  var header: ResponseHeader { mirror.header }

  func create(_ group: WatchTable.GroupID, _ range: WatchTable.Range, start: Int64) {
    // Earlier events go first: the group is told of the newest revision.
    deliver()
    guard addWatcher(group, range, start: start == 0 ? mirror.shownRevision + 1 : start) else { return }
    groups.insert(group)
    hub.created(group, mirror.header, ProgressSubscription(progress, earlierRequests: batch.number))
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
    atMembers.remove(group)
    guard groups.remove(group) != nil, held.groups.remove(group) == nil else { return }
    removeWatcher(of: group)
  }

  func removeWatcher(of group: WatchTable.GroupID) { _ = mirror.hub.cancel(group, on: stream) }

  /// A stream of the mirror's hub remembers revisions, which mean nothing in another history. It must serve no groups.
  func renewStream() {
    mirror.hub.closeStream(stream)
    stream = mirror.hub.openStream(now: host.now)
    batch.complete = nil
  }

  /// Members go on with these watches.
  func move(_ isMoving: (WatchTable.Range) -> Bool) {
    refreshPositions()
    passOn(groups.filter { hub.table.range(of: $0).map(isMoving) == true }.sorted())
  }

  /// Brings the mirror up to date. Then `done` gets the revision up to which everything has been delivered; nil while watchers are behind.
  func requestProgress(_ done: @escaping (ResponseHeader?) -> Void) {
    host.confirm(0) { [unowned self] _ in
      waitingForProgress.append(done)
      deliver()
    }
  }

  /// Advances all watches to the mirror's revision, as soon as they have its events.
  private func refreshPositions() {
    if waitingForProgress.isEmpty { waitingForProgress.append { _ in } }
    // Watches that move next need this even in a spent turn. An idle mirror takes only this step.
    if !isDelivering, !host.isClosed { deliverNext() }
    deliver()
  }

  // MARK: Delivery

  /// Passes on the events that the mirror has gathered, while the turn has time. Deferred work does the rest.
  func deliver() {
    // A watcher that is told of an event may create another one.
    guard !isDelivering, !host.isClosed else { return }
    while hasDeliveries, !hub.link.loop.isTurnSpent { deliverNext() }
    if hasDeliveries || mirror.canCatchUp { work.wake() }
  }

  /// Each batch gets one step of catching up, so that neither starves the other. Watchers that are created meanwhile share the next scan.
  private func step() -> Bool {
    guard !host.isClosed else { return false }
    if batch.isOver { mirror.catchUp() }
    if hasDeliveries { deliverNext() }
    return hasDeliveries || mirror.canCatchUp
  }

  private var hasDeliveries: Bool {
    !batch.isOver || !mirror.hub.output.isEmpty || !waitingForProgress.isEmpty || mayReleaseHeld
  }

  private var mayReleaseHeld: Bool { !held.groups.isEmpty && mirror.shownRevision > held.revision }

  private func deliverNext() {
    isDelivering = true
    defer { isDelivering = false }
    if batch.isOver { beginBatch() }
    if let unfinished = batch.unfinished.take() {
      batch.unfinished = resume(unfinished)
    } else if batch.next < batch.output.deliveries.count {
      batch.next += 1
      batch.unfinished = begin(batch.output.deliveries[batch.next - 1])
    }
    if batch.unfinished == nil, batch.next == batch.output.deliveries.count { endBatch() }
  }

  private func beginBatch() {
    // The output may still have events for a group that the last batch has held. They follow a gap, and must be skipped.
    if mayReleaseHeld, mirror.hub.output.isEmpty || held.batch < batch.number { releaseHeld() }
    swap(&batch.output, &mirror.hub.output)
    batch.number += 1
    batch.next = 0
    batch.complete = mirror.hub.counters.slowWatchers > 0 ? nil : mirror.shownRevision
    batch.waitingForProgress = exchange(&waitingForProgress, with: [])
    batch.isOver = false
  }

  private func endBatch() {
    batch.output.removeAll()
    batch.isOver = true
    guard !batch.waitingForProgress.isEmpty else { return }
    var header: ResponseHeader?
    if let complete: Int64 = batch.complete {
      // An outage may have begun, or even ended, during the batch.
      let revision: Int64 = min(complete, mirror.shownRevision, held.groups.isEmpty ? .max : held.revision)
      hub.progressed(progress, to: revision, answeredRequests: batch.number, groups)
      header = mirror.header
      header?.revision = revision
    }
    for done in exchange(&batch.waitingForProgress, with: []) { done(header) }
  }

  private func begin(_ delivery: WatchDelivery) -> SharedWatches.Delivery? {
    mirror.hub.eventsSent(batch.output.eventCount(of: delivery))
    guard serves(delivery.watchID), !held.groups.contains(delivery.watchID) else { return nil }
    let encoding = WatchEncoding(delivery, of: batch.output, header: mirror.header) { change in
      // The record is empty if the mirror has dropped its keys since the change.
      mirror.store.previousRecord(of: change).flatMap { $0.isEmpty ? nil : $0 }
    }
    if let reply = encoding.decoded(), !reply.canceled { return deliver(reply, to: delivery.watchID) }
    // The cluster may still have the events that the mirror cannot deliver.
    passOn([delivery.watchID])
    return nil
  }

  /// If an outage has begun since the last step, the remaining watchers get only what may still be shown.
  private func resume(_ delivery: SharedWatches.Delivery) -> SharedWatches.Delivery? {
    guard serves(delivery.group) else { return nil }
    guard isAboveShown(delivery.events.reply) else { return hub.continueDelivery(delivery) }
    hub.abandon(delivery)
    return deliver(delivery.events.reply, to: delivery.group)
  }

  private func isAboveShown(_ reply: WatchResponse) -> Bool {
    mirror.showsPast && reply.header?.revision ?? 0 > mirror.shownRevision
  }

  private func deliver(_ reply: WatchResponse, to group: WatchTable.GroupID) -> SharedWatches.Delivery? {
    guard isAboveShown(reply) else { return hub.delivered(group, reply) }
    let shown: Int64 = mirror.shownRevision
    var visible: WatchResponse = reply
    visible.header?.revision = shown
    visible.events.removeAll { $0.kv?.modRevision ?? 0 > shown }
    if visible.events.count < reply.events.count {
      removeWatcher(of: group)
      held.revision = held.groups.isEmpty ? shown : min(held.revision, shown)
      held.groups.insert(group)
      held.batch = batch.number
      // A reply without events would be a progress notification.
      if visible.events.isEmpty {
        hub.advance(group, to: shown)
        return nil
      }
    }
    return hub.delivered(group, visible)
  }

  private func releaseHeld() {
    for group in exchange(&held.groups, with: []).sorted() {
      if let range = hub.table.range(of: group) { addWatcher(group, range, start: hub.table.start(of: group)) }
    }
  }

  private func passOn(_ moved: [WatchTable.GroupID]) {
    for group in moved {
      groups.remove(group)
      held.groups.remove(group)
    }
    hub.moveToMembers(moved)
  }
}
