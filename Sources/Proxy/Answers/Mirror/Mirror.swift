import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWatchers
import EtcdWire

// Mirror: a copy of a cluster's keys in a proxy, which answers reads and watches itself.
//
// `Mirror` loads the keys in pages at one revision and follows with one watch stream. It keeps them in a `Store` and a
// `WatchHub`, so that the services of a member can answer from it. The module is pure: it takes events and the time, and its
// owner carries out its `effects`.

/// A copy of the mirrored keys, and what it needs of the cluster to stay true.
///
/// The owner calls one function for each event, then carries out `effects`. It calls `tick` every 50 ms and at
/// `confirmationDue`, and `endTurn` after each turn of the loop.
///
/// Rules:
/// - `store` and `hub` always show one revision of the cluster, never a part of one.
/// - A linearizable read is answered when the mirror has reached a revision that a member named after the read came.
/// - Whenever the mirror resumes, it verifies its copy against the cluster before it confirms a read or applies a change.
/// - Replies have the number of their request. A late one is ignored.
package final class Mirror {
  package struct Options: Sendable {
    /// The mirrored keys.
    package var coverage = Coverage([.everything])
    /// As the operator has written them, with their keys in the store. Only for reports.
    package var prefixes: [(text: String, keys: KeyRange)] = []
    /// Each revision of the cluster changes a mirrored key.
    package var hasAllRevisions: Bool { coverage.isEverything }
    /// Bytes that the mirror may take in its store. If the keys need more, it stops (`--mirror-max-bytes`).
    package var maxBytes: Int64 = .max
    /// A serializable read gets a state that is at most this old (`--max-staleness`).
    package var maxStaleness = TimeSpan.seconds(10)
    /// While the cluster cannot be reached, all reads get a state that is at most this old (`--stale`): zero for
    /// `never`, `TimeSpan.always` for `always`.
    package var outageStaleness = TimeSpan.zero
    package var historyTime = Limits.Mirror.historyTime
    /// Seeds the watch index's hash and the intervals of progress reports.
    package var seed: UInt64
    package init(seed: UInt64) { self.seed = seed }

    /// A state of this age may be shown while the cluster cannot be reached.
    package func allowsDuringOutage(age: TimeSpan) -> Bool { outageStaleness > .zero && age <= outageStaleness }
  }

  package enum State: Equatable, Sendable {
    /// There is no state yet, or the old one is shown while a new one is loaded.
    case loading
    case following
    /// The mirrored keys need too much space. Everything is passed on from now on.
    case stopped
  }

  /// What the upstream's replies to progress requests are worth.
  package enum ProgressReplies: Sendable {
    case unknown
    /// They follow the events that the upstream owes.
    case reliable
    /// Go members before 3.4.25 and 3.5.8 send them too early, and Go's gRPC proxy sends none.
    case useless
  }

  package let options: Options
  package let store: Store
  /// The owner encodes and empties its `output`.
  package let hub: WatchHub
  /// What the owner has to do. See `removeEffects`.
  var effects: [MirrorEffect] = []
  package private(set) var state = State.loading
  /// Cluster, member and term of the last reply, for replies of the mirror. The revision is that of `store`.
  var lastHeader = ResponseHeader()

  var copy: CopyInProgress?
  var upstream: UpstreamWatch?
  var reads = WaitingReads()
  /// Limits what is shown during an outage. Nil means no limit. Its revision may be above the copy's, and is 0 if nothing is confirmed.
  package var permitted: Permitted? { didSet { limitStore() } }
  var upkeep = Upkeep()
  /// The time from which the present state was certainly the newest. Nil if that is not known.
  var freshSince: Instant?
  /// The store holds changes that do not belong together.
  var isContradicted = false
  /// The proxy is in an outage. See `verdictChanged`.
  package internal(set) var isClusterAway: Bool = false { didSet { limitStore() } }
  /// The owner sets this when it learns more about the upstream.
  package var progressReplies: ProgressReplies = .reliable
  var trustsProgress: Bool { progressReplies == .reliable }
  var stall: WatchStall = WatchStall()
  /// For the one thing that is under way at a time: a watch, a page or a new copy.
  var retries: Backoff = Backoff(from: Limits.Mirror.shortestPause, upTo: Limits.Mirror.longestPause)
  var refusedConfirmations: Backoff = Backoff()
  var lineage = Lineage()
  /// Numbers of requests and streams.
  private var lastNumber: UInt64 = 0

  /// - Parameters:
  ///   - backend: what an earlier process kept, if anything. It is used if it has a finished copy of the same keys.
  ///   - age: how long ago that process ended.
  package init(_ options: Options, backend: (any Backend)? = nil, age: TimeSpan = .always, now: Instant) {
    self.options = options
    let kept = backend.flatMap { MirrorRecord(in: $0) }
    let isUsable = kept?.coverage == options.coverage
    store = Store(backend: isUsable ? backend ?? MemoryBackend() : MemoryBackend(), leases: NoLeases())
    hub = WatchHub(
      revision: store.currentRevision, compactedRevision: store.compactRevision + 1, seed: options.seed)
    store.hub = hub
    if isUsable, let kept {
      lineage = Lineage(history: kept.history, recent: RecentChanges(in: store), isDoubted: true)
      lastHeader = kept.header
      freshSince = age == .always ? nil : now - age
      follow(now: now)
    } else {
      if let backend { effects.append(.discard(backend)) }
      beginCopy(now: now)
    }
  }

  /// True if the backend holds a finished copy of any keys.
  package static func holdsCopy(_ backend: any Backend) -> Bool { MirrorRecord(in: backend) != nil }

  /// Where the copy in the backend comes from; nil without a finished copy.
  package static func origin(of backend: any Backend) -> (cluster: UInt64, history: History?)? {
    MirrorRecord(in: backend).map { ($0.header.clusterID, $0.history) }
  }

  /// The header for replies of the mirror.
  package var header: ResponseHeader {
    var header = lastHeader
    header.revision = shownRevision
    return header
  }

  /// The shown state is not older than this. `TimeSpan.always` if nobody knows.
  package func age(now: Instant) -> TimeSpan {
    showsPast ? permitted?.freshSince.map { now - $0 } ?? .always : copyAge(now: now)
  }

  /// The same for the copy's newest revision.
  package func copyAge(now: Instant) -> TimeSpan { (assumed?.at ?? freshSince).map { now - $0 } ?? .always }

  /// The cluster has recently confirmed that the copy is current.
  package func isFollowing(now: Instant) -> Bool {
    state == .following && isReadable && !isClusterAway && !isStalled(now: now)
      && age(now: now) <= Limits.Mirror.followingAge
  }

  /// What the owner has to do now, in this order.
  package func removeEffects() -> [MirrorEffect] { effects.isEmpty ? [] : exchange(&effects, with: []) }

  func nextNumber() -> UInt64 {
    lastNumber += 1
    return lastNumber
  }

  // MARK: Time

  /// The owner calls this every 50 ms, and at `confirmationDue`.
  package func tick(now: Instant) {
    guard state != .stopped else { return }
    defer { settleReads(now: now) }
    if let due = retries.retryAt, now >= due { retry(now: now) }
    checkConfirmation(now: now)
    confirmIfDue(now: now)
    requestProgressIfNeeded(now: now)
    hub.tick(now: now, into: &hub.output)
  }

  /// Does a slice of the long work: watchers that are behind, the history's end, writes to disk. True if there is more to do at
  /// once.
  package func endTurn(now: Instant) -> Bool {
    store.backend.reapReads()
    let hasApplied: Bool = applyFetched(now: now)
    if hub.hasCatchingUp { hub.catchUp(from: store, into: &hub.output) }
    // An outage may show a past revision for hours.
    let isCutting = upkeep.run(store, hub, historyTime: isClusterAway ? nil : options.historyTime, now: now)
    if let copy {
      upkeep.commit(copy.store.backend, now: now)
      copy.store.backend.endTurn()
    }
    fetchNextPage()
    stopIfTooLarge(now: now)
    if store.damagedReads > 0, !isContradicted, state != .stopped {
      discardState(because: "the mirror's file is damaged", now: now)
    }
    store.backend.endTurn()
    return hasApplied || isCutting || hub.hasCatchingUp && !store.isHistoryWaitingForDisk
  }

  // MARK: States

  /// Begins the watch behind the last revision of the store.
  func follow(now: Instant) {
    state = .following
    upkeep.began(at: store.currentRevision, now: now)
    resume(now: now)
  }

  /// Loads all keys anew, after a pause if it has just failed. Until that is done, the old state is shown as far as its age
  /// allows.
  func beginCopy(now: Instant, pauses: Bool = false) {
    state = .loading
    closeWatch()
    dropCopy()
    reads.passAllOn()
    if pauses { return pause(now: now) }
    retries.endPause()
    effects.append(.openBackend)
  }

  private func dropCopy() {
    if let old = copy.take() { effects.append(.discard(old.store.backend, keys: old.store)) }
  }

  /// A change does not fit the state, as when the mirror continued at a revision of which a compaction has left only a part. Nothing of
  /// the state may be shown.
  func discardState(because reason: String, now: Instant) {
    effects.append(.endWatchers(because: reason))
    isContradicted = true
    freshSince = nil
    lineage.assumed = nil
    MirrorRecord.remove(from: store.backend)
    beginCopy(now: now)
  }

  private func stopIfTooLarge(now: Instant) {
    let used = (copy?.store ?? store).backend.sizeInUseBytes
    guard state != .stopped, !isClusterAway, used > options.maxBytes else { return }
    if copy == nil {
      // The history goes first. Its space is free a moment later.
      guard let dropped = upkeep.droppedAt, !store.isCompacting else {
        return upkeep.dropHistory(store, hub, now: now)
      }
      if now - dropped < Limits.Mirror.historyDropTime { return }
      if now - dropped > Limits.Mirror.historyStep { return upkeep.dropHistory(store, hub, now: now) }
    }
    stop(usedBytes: used, now: now)
  }

  /// `new` then has the old keys.
  func replaceContent(with new: Store, setsAside: Bool = false) {
    let old = store.backend
    store.install(new)
    effects.append(.discard(old, keys: new, setsAside: setsAside))
  }

  private func stop(usedBytes: Int64, now: Instant) {
    state = .stopped
    closeWatch()
    reads.passAllOn()
    dropCopy()
    effects += [.endWatchers(because: "the mirror stops"), .stopped(usedBytes: usedBytes)]
    replaceContent(with: Store(backend: MemoryBackend(), leases: NoLeases()))
    settleReads(now: now)
  }
}

extension TimeSpan {
  /// Longer than any other.
  package static let always = TimeSpan(nanoseconds: .max)
}
