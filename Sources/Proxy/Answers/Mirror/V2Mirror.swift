import EtcdBase
import EtcdV2Tree
import EtcdWire

/// A copy of the cluster's v2 keys in a proxy, which answers reads and watches itself.
///
/// One recursive read loads it, and one recursive watch brings the changes. Some changes have no event, such as refreshed times to live
/// and writes to hidden keys. They only raise the store's index. So the copy is exact while no index is missing; otherwise members answer
/// reads until it is loaded anew. Watchers do not depend on that: they need only events.
///
/// The owner calls one function for each event, then carries out `removeEffects()`. It calls `tick` every 50 ms and at
/// `confirmationDue`.
package final class V2Mirror {
  package let tree = V2Store()
  /// The newest that members said. The index is that of `tree`.
  package private(set) var head = V2ReplyHead(clusterID: ClusterID(0), index: 0)

  private struct Stream {
    let number: UInt64
    /// A member has begun the watch.
    var isOpen = false
  }

  private struct Load {
    let number: UInt64
    let since: Instant
    /// The tree's index at that time. The cluster cannot have a lower one.
    let shownIndex: UInt64
    /// What the watch has brought meanwhile.
    var events: [V2Event] = []
  }

  private let options: Mirror.Options
  private var effects: [V2MirrorEffect] = []
  private var lastNumber: UInt64 = 0
  private var reads = WaitingReads()
  private var stream: Stream?
  private var nextStream = Instant(nanoseconds: .min)
  private var load: Load?
  private var nextLoad = Instant(nanoseconds: .min)
  /// The tree shows a state of the cluster. It may lack changes without events.
  package private(set) var isLoaded = false
  /// The tree shows the state at its index, and no other.
  private var isExact = false
  /// The watch broke since the last load. The cluster may have been restored meanwhile, even to the same index, so the tree is loaded again.
  private var isDoubted = false
  /// A confirmed index that has not come in time. Either its event is late, or it has none.
  private var missingIndex: UInt64 = 0
  /// The time from which the tree was certainly the newest.
  private var freshSince: Instant?
  /// The watchers' position: the index of the last event, or from which on there are all events. A load can put `tree` ahead of it, but
  /// says nothing about the events in between.
  private var lastEvent: UInt64 = 0
  /// The last load has shown a change at this index or later that must have an event.
  private var owedEvent: (index: UInt64, since: Instant)?
  /// Watches that begin behind this index miss nothing.
  private var historyStart: UInt64 = 0

  package init(_ options: Mirror.Options) { self.options = options }

  package func removeEffects() -> [V2MirrorEffect] { exchange(&effects, with: []) }

  /// The state is not older than this. `TimeSpan.always` if nobody knows.
  package func age(now: Instant) -> TimeSpan { freshSince.map { now - $0 } ?? .always }

  private func nextNumber() -> UInt64 {
    lastNumber += 1
    return lastNumber
  }

  package func tick(now: Instant) {
    closeSilentWatch(now: now)
    if stream == nil, now >= nextStream { openWatch() }
    loadIfNeeded(now: now)
    reads.passOnLate(now: now)
    confirmIfDue(now: now)
    settleReads(now: now)
  }

  // MARK: Reads

  /// How a GET or HEAD of `/v2/keys` can be answered.
  ///
  /// - Parameter served: the highest index that the proxy's clients have seen.
  package func access(to request: V2Request, served: UInt64 = 0, isOutage: Bool = false, now: Instant)
    -> MirrorAccess
  {
    let isWatch = request.wait && !request.quorum
    guard isLoaded, Self.holds(request.path), !isWatch || remembers(request.since) else { return .passOn }
    let age = age(now: now)
    if isOutage {
      let longest = max(request.quorum ? .zero : options.maxStaleness, options.outageStaleness)
      return longest > .zero && age <= longest ? .now(isOld: true) : .passOn
    }
    guard isCurrent, !isWatch || stream?.isOpen == true else { return .passOn }
    // A watch from now on must not get the event of a write that its client has made before.
    let needsNewest = request.quorum || (isWatch ? request.since == 0 : tree.index < served) || isDoubted
    // Old knowledge may hide that authentication was enabled.
    return needsNewest || age > Limits.Mirror.rightTime ? .afterConfirmation(revision: 0) : .now(isOld: false)
  }

  /// As far as is known, nothing is missing.
  private var isCurrent: Bool { isExact && tree.index >= missingIndex }

  /// Hidden keys are neither in a recursive read nor in the events of a watch.
  private static func holds(_ path: String) -> Bool {
    let root = V2KeyRequest.root
    return path == root || path.hasPrefix(root + "/") && !V2Path.isHidden(path, from: root)
  }

  /// The mirror has had every event from this index on. Zero means from now on.
  private func remembers(_ index: UInt64) -> Bool {
    index == 0 || index > historyStart && index >= tree.firstEventIndex ?? 0
  }

  /// Adds a read that needs a confirmation. `reader` hears when it may be answered.
  package func wait(_ reader: any MirrorReader, now: Instant) {
    reads.add(reader, revision: 0, now: now)
    confirmIfDue(now: now)
  }

  /// Call `tick` at this time. Nil if no read waits for it.
  package var confirmationDue: Instant? { reads.confirmationDue }

  private func confirmIfDue(now: Instant) {
    if let due = reads.hasGathered ? reads.due : idleDue, now < due { return }
    // An empty tree is not worth a log entry.
    if reads.hasGathered || tree.hasClientKeys { confirm(now: now) }
  }

  /// Asks a member for the newest index, for all reads that wait.
  private func confirm(now: Instant) {
    guard isLoaded, !reads.isBusy else { return }
    let number = nextNumber()
    _ = reads.begin(number, shownRevision: Int64(clamping: tree.index), now: now)
    effects.append(.confirm(number: number))
  }

  private var idleDue: Instant? { reads.requestedAt.map { $0 + Limits.Mirror.idleTreeInterval } }

  package func confirmed(_ new: V2ReplyHead, number: UInt64, now: Instant) {
    guard reads.number == number else { return }
    guard isSameCluster(new), Int64(clamping: new.index) >= reads.shownRevision else {
      return discardState(now: now)
    }
    note(new)
    reads.confirmed(Int64(clamping: new.index))
    settleReads(now: now)
  }

  private func settleReads(now: Instant) {
    if let target = reads.target, let since = reads.requestedAt {
      if isDoubted {
        reads.failed()
      } else if isExact, Int64(clamping: tree.index) >= target {
        freshSince = since
        reads.reached()
      } else if !isExact || now - since > Limits.Mirror.eventWaitTime {
        missingIndex = UInt64(max(0, target))
        reads.failed()
      }
    }
    var settled: [WaitingReads.Settled] = []
    reads.removeSettled(into: &settled)
    for read in settled { read.reader.mirrorReplied(read.outcome) }
  }

  // MARK: Following

  private func openWatch() {
    let number = nextNumber()
    stream = Stream(number: number)
    effects.append(.openWatch(number: number))
  }

  /// The member may be cut off from the others, or gone without a word.
  private func closeSilentWatch(now: Instant) {
    guard let stream, let owedEvent, lastEvent < owedEvent.index,
      now - owedEvent.since > Limits.Mirror.silentWatchTime
    else { return }
    effects.append(.closeWatch(number: stream.number))
    self.stream = nil
    (isDoubted, load) = (true, nil)
  }

  /// A member has begun the watch, at the index of `new`.
  package func watchBegan(_ new: V2ReplyHead, stream number: UInt64, now: Instant) {
    guard stream?.number == number else { return }
    guard isSameCluster(new) else { return discardState(now: now) }
    stream?.isOpen = true
    note(new)
    if isDoubted { nextLoad = now }
    if new.index > lastEvent {
      // There may have been events since the last watch.
      tree.breakHistory()
      (lastEvent, historyStart) = (new.index, new.index)
      isExact = false
      nextLoad = now
    }
    loadIfNeeded(now: now)
  }

  package func receive(_ event: V2Event, stream number: UInt64, now: Instant) {
    // A member that is behind repeats events after a cut.
    guard stream?.number == number, event.index > lastEvent else { return }
    lastEvent = event.index
    load?.events.append(event)
    if !tree.follow(event) { isExact = false }
    settleReads(now: now)
  }

  package func watchEnded(_ failure: V2MirrorFailure, stream number: UInt64, now: Instant) {
    guard stream?.number == number else { return }
    stream = nil
    (isDoubted, load) = (true, nil)
    nextStream = now + (failure == .refused ? Limits.Mirror.refusalPause : Limits.Mirror.treePause)
    if failure == .refused { forgetTree(now: now) }
  }

  // MARK: Loading

  private func loadIfNeeded(now: Instant) {
    if let load, now - load.since > Limits.Mirror.pageTimeout || load.events.count > Limits.V2.historyEvents {
      self.load = nil
      nextLoad = now + Limits.Mirror.treeInterval
    }
    guard stream?.isOpen == true, !isCurrent || isDoubted, load == nil, now >= nextLoad else { return }
    let number = nextNumber()
    load = Load(number: number, since: now, shownIndex: isLoaded ? tree.index : 0)
    effects.append(.load(number: number))
  }

  /// The reply to `load`. The index of `new` is that of `reply`.
  package func loaded(_ reply: V2Event, _ new: V2ReplyHead, number: UInt64, now: Instant) {
    guard let load, load.number == number else { return }
    self.load = nil
    nextLoad = now + Limits.Mirror.treeInterval
    guard isSameCluster(new), new.index >= load.shownIndex else { return discardState(now: now) }
    guard reply.node.isDirectory, reply.etcdIndex <= Limits.Raft.index else { return }
    note(new)
    let before: (index: UInt64, content: Int?) = (tree.index, isLoaded ? tree.contentHash : nil)
    isExact = tree.install(reply, followedBy: load.events)
    let hasChanged: Bool = tree.index > before.index && before.content.map { $0 != tree.contentHash } == true
    owedEvent = (max(reply.node.newestFile, hasChanged ? before.index + 1 : 0), now)
    (isLoaded, isDoubted) = (true, false)
    freshSince = load.since
  }

  /// The call of `load` or `confirm` has failed.
  package func callFailed(_ failure: V2MirrorFailure, number: UInt64, now: Instant) {
    if load?.number == number {
      load = nil
      nextLoad = now + Limits.Mirror.treePause
    } else if reads.number == number {
      reads.failed()
    } else {
      return
    }
    if failure == .refused { forgetTree(now: now) }
    settleReads(now: now)
  }

  /// Members refuse what the mirror might show. Its watchers end, and their clients watch again at a member.
  private func forgetTree(now: Instant) {
    tree.breakHistory()
    historyStart = lastEvent
    (isLoaded, isExact) = (false, false)
    nextLoad = now + Limits.Mirror.refusalPause
  }

  // MARK: The cluster

  private func isSameCluster(_ new: V2ReplyHead) -> Bool {
    head.clusterID == ClusterID(0) || head.clusterID == new.clusterID
  }

  private func note(_ new: V2ReplyHead) {
    head.clusterID = new.clusterID
    head.raftIndex = max(head.raftIndex, new.raftIndex)
    head.raftTerm = max(head.raftTerm, new.raftTerm)
  }

  /// This is another cluster, or it was restored from a backup. Nothing of the state may be shown.
  package func discardState(now: Instant) {
    if let stream { effects.append(.closeWatch(number: stream.number)) }
    tree.breakHistory()
    (stream, load, freshSince) = (nil, nil, nil)
    (isLoaded, isExact) = (false, false)
    (lastEvent, historyStart, missingIndex) = (0, 0, 0)
    owedEvent = nil
    head = V2ReplyHead(clusterID: ClusterID(0), index: 0)
    (nextStream, nextLoad) = (now, now)
    reads.passAllOn()
    settleReads(now: now)
  }
}
