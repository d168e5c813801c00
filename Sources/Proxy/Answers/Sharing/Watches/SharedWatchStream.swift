import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdMirror
import EtcdMirroring
import EtcdPolicy
import EtcdUpstream
import EtcdWire

/// A stream to a member that carries watches of the hub. After a break each watch goes on where it stood.
///
/// The other end may be any program that speaks the protocol. If watches make no progress there, the stream does not look for the cause:
/// it gives them back to the hub.
final class SharedWatchStream: SharedStream {
  struct Key: Hashable {
    let requiresLeader: Bool
    /// Nil for the stream that all clients share.
    let client: WatchTable.ClientID?

    init(_ range: WatchTable.Range) {
      requiresLeader = range.requiresLeader
      client = if case .own(let client) = range.source { client } else { nil }
    }
  }

  let key: Key
  /// When a client's own stream may next return its watches to the shared one.
  var nextReturn: Instant
  private unowned let hub: SharedWatches
  /// The watches of this stream, each with the number of progress requests that were sent before it.
  private(set) var groups: [WatchTable.GroupID: Int] = [:]
  /// Watches that wait until the member takes more, oldest first. Their keys stay in the table, where they count for their clients.
  private var unsent: ArraySlice<WatchTable.GroupID> = []
  private var session: Session
  private var failures: StreamFailures = StreamFailures()
  /// Callers that wait for the progress reply under way, and for the one after it.
  private var waitingForProgress: [(ResponseHeader?) -> Void] = []
  private var waitingForNextProgress: [(ResponseHeader?) -> Void] = []
  /// Go members drop a progress request while a watcher is behind. Its callers then get nil.
  private lazy var progressTimer: Timer = Timer(link.loop) { [weak self] in self?.progressed(nil) }

  /// What is known about the present call.
  private struct Session {
    let openedAt: Instant
    var ids: UpstreamWatchIDs = UpstreamWatchIDs()
    var progressRequests: Int = 0
    /// At least this many requests have been answered or dropped.
    var progressReplies: Int = 0
    var lastTimeout: Instant?
    /// Watches that the last review has found created, but without a proof of progress.
    var unproven: [WatchTable.GroupID] = []
    /// Reviews in a row that have found a confirmation missing, and at which nothing at all had arrived since a progress request.
    var reviewsWithoutConfirmation: Int = 0
    var reviewsWithoutReply: Int?
  }

  init(_ hub: SharedWatches, _ key: Key) {
    self.hub = hub
    self.key = key
    nextReturn = hub.link.loop.now + Limits.GRPCProxy.ownStreamTime
    session = Session(openedAt: hub.link.loop.now)
    super.init(hub.link, "/etcdserverpb.Watch/Watch", requiresLeader: key.requiresLeader)
  }

  // MARK: Watches

  func create(_ group: WatchTable.GroupID) {
    groups[group] = .max
    guard isOpen else { return openStream() }
    unsent.append(group)
    drained()
  }

  override func drained() {
    while canSend, session.ids.mayRequest, !hub.isVerifying, let group = unsent.popFirst() {
      guard groups[group] != nil, let range = hub.table.range(of: group) else { continue }
      groups[group] = session.progressRequests
      session.ids.requested(group)
      var create: WatchCreateRequest = range.keys.watch(
        from: hub.table.startsNow(group) ? 0 : hub.table.start(of: group))
      create.watchID = group
      create.progressNotify = true
      create.prevKv = range.selection.contains(.previousPair)
      if range.selection.contains(.noPuts) { create.filters.append(.noput) }
      if range.selection.contains(.noDeletes) { create.filters.append(.nodelete) }
      send(WatchRequest(requestUnion: .createRequest(create)))
    }
    if unsent.isEmpty { unsent = [] }
  }

  /// A watch that is not confirmed yet is canceled when it is.
  func cancel(_ group: WatchTable.GroupID) {
    groups[group] = nil
    // Drops the cancelled ones now and then, so that the queue is bounded by the watches that exist.
    if unsent.count > 2 * groups.count { unsent.removeAll { groups[$0] == nil } }
    guard let id = session.ids.remove(group) else { return }
    send(WatchRequest(requestUnion: .cancelRequest(WatchCancelRequest(watchID: id))))
  }

  // MARK: Progress

  func requestProgress(_ done: @escaping (ResponseHeader?) -> Void) {
    waitingForNextProgress.append(done)
    isOpen ? sendProgressRequest() : openStream()
  }

  /// Finds out how far the quiet watches are, and whether the upstream has stopped serving them. Call it every `positionInterval`.
  func review() {
    guard isOpen, !groups.isEmpty else { return }
    let isDue: Bool = link.members.table.reachesLeader && !hub.isVerifying
    session.reviewsWithoutConfirmation =
      isDue && session.ids.hasUnconfirmed ? session.reviewsWithoutConfirmation + 1 : 0
    session.reviewsWithoutReply = isDue ? session.reviewsWithoutReply.map { $0 + 1 } : nil
    if max(session.reviewsWithoutConfirmation, session.reviewsWithoutReply ?? 0)
      > Limits.GRPCProxy.silentReviews
    {
      let stuck: [WatchTable.GroupID] = laggingGroups
      restart()
      return hub.gaveUp(
        stuck, on: self, RPCStatus(.unavailable, "etcdproxy: the upstream does not serve this watch"))
    }
    guard !trustsProgress else { return waitingForProgress.isEmpty ? requestProgress { _ in } : () }
    // A watch that breaks its stream does so at once. One that has lasted must not be blamed for the next restart of a member.
    hub.assumeCaughtUp(session.unproven)
    session.unproven = laggingGroups.filter(hub.table.isCreated)
  }

  private var trustsProgress: Bool {
    session.ids.areHonored == true && route?.pool.map { hub.members.ordersProgress($0.id) } == true
  }

  /// One request at a time: replies to it carry nothing that would tell two apart.
  private func sendProgressRequest() {
    guard waitingForProgress.isEmpty, !waitingForNextProgress.isEmpty else { return }
    swap(&waitingForProgress, &waitingForNextProgress)
    progressTimer.once(after: Limits.GRPCProxy.progressReplyTime)
    // Go's gRPC proxy would only log an error.
    guard session.ids.areHonored != false else { return }
    session.progressRequests += 1
    // An upstream that has never replied may be unable to.
    if session.progressReplies > 0 { session.reviewsWithoutReply = session.reviewsWithoutReply ?? 0 }
    send(WatchRequest(requestUnion: .progressRequest(WatchProgressRequest())))
  }

  /// Whether the latest progress reply speaks for this watch. Go members confirm new watches ahead of the replies that they have queued.
  func isCovered(_ group: WatchTable.GroupID, by header: ResponseHeader) -> Bool {
    groups[group] ?? .max < session.progressReplies || hub.table.wasCreated(group, before: header.revision)
  }

  private func progressed(_ header: ResponseHeader?) {
    progressTimer.cancel()
    if let header {
      let mayBeLate: Bool =
        session.lastTimeout.map { link.loop.now - $0 < Limits.GRPCProxy.lateProgressTime } ?? false
      session.progressReplies = mayBeLate ? session.progressReplies + 1 : session.progressRequests
      if trustsProgress { hub.progressed(groups.keys.filter { isCovered($0, by: header) }, header) }
    } else if session.ids.areHonored == true {
      session.lastTimeout = link.loop.now
      hub.restartWaiting(groups.keys)
    }
    for done in exchange(&waitingForProgress, with: []) { done(header) }
    sendProgressRequest()
  }

  // MARK: The stream

  override var isNeeded: Bool { !groups.isEmpty || !waitingForNextProgress.isEmpty }

  override func opened() {
    if key.client == nil || !hub.members.isStarted { hub.members.start() }
    session = Session(openedAt: link.loop.now)
    groups = groups.mapValues { _ in .max }
    unsent = groups.keys.sorted()[...]
    drained()
    sendProgressRequest()
  }

  override var expectedReply: ExpectedReply? { .events }
  override var mitigation: Mitigation? { .move(.lastingStall) }
  override func move() { restart() }

  /// Drops the replies that are under way, which may belong to a former history.
  func restart() {
    closeStream()
    broke()
  }

  /// One of these may be the cause of a failure.
  private var laggingGroups: [WatchTable.GroupID] { groups.keys.filter { !hub.table.hasCaughtUp($0) } }

  override func lost(_ loss: Loss) {
    switch loss {
    case .unreachable: if isNeeded { openStreamLater() }
    case .disconnected(let status): failed(status, isFinal: false)
    case .ended(let status) where requiresLeader && status.message == RPCStatus.noLeader.message:
      broke()
      // Clients learn of a missing leader as they would from the member itself.
      hub.failed(groups.keys, status)
    case .ended(let status):
      failed(status, isFinal: key.client != nil && status.code != .ok && !status.isOutage)
    }
  }

  private func failed(_ status: RPCStatus, isFinal: Bool) {
    let lagging: [WatchTable.GroupID] = laggingGroups
    let isExcused: Bool = lagging.isEmpty || !link.members.table.hasAvailable
    let isLasting: Bool = failures.note(openedAt: session.openedAt, isExcused: isExcused, at: link.loop.now)
    broke()
    guard isFinal || isLasting else { return }
    hub.gaveUp(
      isFinal ? Array(groups.keys) : lagging, on: self, status.code == .ok ? RPCStatus(.connectionLost) : status
    )
  }

  private func broke() {
    progressTimer.cancel()
    waitingForNextProgress = waitingForProgress + waitingForNextProgress
    waitingForProgress = []
    session.ids = UpstreamWatchIDs()
    // Many clients' own streams must not keep restarting the check.
    if key.client == nil || !hub.isVerifying { hub.verifyHistory() }
    hub.lost(groups.keys)
    if isNeeded { openStreamLater() }
  }

  // MARK: Replies

  override func received(_ message: ByteSpan) {
    guard isOpen, var reply = try? WatchResponse(decoding: message) else { return }
    session.reviewsWithoutReply = nil
    // Go's gRPC proxy makes up such headers, with a revision that may not exist yet.
    if reply.created, reply.header?.clusterID == 0 { reply.header = nil }
    if reply.created { return confirmed(reply) }
    if reply.watchID == -1, !reply.canceled { return progressed(reply.header) }
    guard let group = session.ids.group(of: reply.watchID) else { return }
    if reply.cancelReason == Mirror.historyChangedReason {
      link.members.history.reset(because: "the proxy behind this one has reported it")
    } else if reply.canceled || reply.compactRevision != 0 {
      hub.ended(group, reply)
    } else {
      if !reply.events.isEmpty { route?.connection?.expectEvents() }
      hub.delivered(group, reply)
      // After old events a watch stands at the last of them, so even an old compaction would end it in a failover.
      if groups[group] != nil, !hub.table.hasCaughtUp(group), trustsProgress, waitingForNextProgress.isEmpty {
        requestProgress { _ in }
      }
    }
  }

  private func confirmed(_ reply: WatchResponse) {
    guard let group = session.ids.confirmed(reply) else { return }
    session.reviewsWithoutConfirmation = 0
    if groups[group] == nil {
      cancel(group)
    } else if reply.watchID == -1 || reply.canceled {
      hub.ended(group, reply)
    } else {
      hub.created(group, reply.header)
    }
    drained()
  }
}
