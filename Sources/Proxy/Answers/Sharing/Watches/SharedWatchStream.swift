import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdMirror
import EtcdMirroring
import EtcdPolicy
import EtcdUpstream
import EtcdWire

/// The stream to a member that carries the shared watches. After a break each watch goes on where it stood.
final class SharedWatchStream: SharedStream {
  private unowned let hub: SharedWatches
  /// Watches of this stream, and those among them that the member has not confirmed. It confirms them in order.
  private var groups: Set<WatchTable.GroupID> = []
  private var unconfirmed: [WatchTable.GroupID] = []
  /// Watches that wait until the member takes more, oldest first. Their keys stay in the table, where they count for their clients.
  private var unsent: ArraySlice<(group: WatchTable.GroupID, start: Int64)> = []
  /// Callers that wait for the progress reply under way, and for the one after it.
  private var waitingForProgress: [(ResponseHeader?) -> Void] = []
  private var waitingForNextProgress: [(ResponseHeader?) -> Void] = []
  /// Go's gRPC proxy answers no progress request, and logs an error for each.
  private var unansweredRequests: Backoff = Backoff(
    from: Limits.GRPCProxy.positionInterval, upTo: Limits.GRPCProxy.longestPositionInterval)
  /// Go members drop a progress request while a watcher is behind. Its callers then get nil.
  private lazy var progressTimer: Timer = Timer(link.loop) { [weak self] in self?.progressed(nil) }

  init(_ hub: SharedWatches, _ link: ClusterLink, requiresLeader: Bool) {
    self.hub = hub
    super.init(link, "/etcdserverpb.Watch/Watch", requiresLeader: requiresLeader)
  }

  func create(_ group: WatchTable.GroupID, start: Int64) {
    groups.insert(group)
    guard isOpen else { return openStream() }
    unsent.append((group, start))
    drained()
  }

  override func drained() {
    while canSend, !hub.resumeCheck.isPending, let (group, start) = unsent.popFirst() {
      guard groups.contains(group), let request = hub.request(for: group, start: start) else { continue }
      unconfirmed.append(group)
      send(request)
    }
    if unsent.isEmpty { unsent = [] }
  }

  func cancel(_ group: WatchTable.GroupID) {
    guard groups.remove(group) != nil else { return }
    // Drops the cancelled ones now and then, so that the queue is bounded by the watches that exist.
    if unsent.count > 2 * groups.count { unsent.removeAll { !groups.contains($0.group) } }
    send(WatchRequest(requestUnion: .cancelRequest(WatchCancelRequest(watchID: group))))
  }

  func requestProgress(_ done: @escaping (ResponseHeader?) -> Void) {
    waitingForNextProgress.append(done)
    isOpen ? sendProgressRequest() : openStream()
  }

  /// Finds out how far the quiet watches are. Another proxy is not asked, because it would move watches from its mirror to a member.
  func refreshPositions() {
    guard isOpen, !groups.isEmpty, waitingForProgress.isEmpty, trustsProgress,
      route?.connection?.leadsToProxy == false,
      !unansweredRequests.isPausing(at: link.loop.now)
    else { return }
    requestProgress { _ in }
  }

  private var trustsProgress: Bool { route?.pool.map { hub.members.ordersProgress($0.id) } ?? false }

  /// One request at a time: replies to it carry nothing that would tell two apart.
  private func sendProgressRequest() {
    guard waitingForProgress.isEmpty, !waitingForNextProgress.isEmpty else { return }
    swap(&waitingForProgress, &waitingForNextProgress)

    progressTimer.once(after: Limits.GRPCProxy.progressReplyTime)
    send(WatchRequest(requestUnion: .progressRequest(WatchProgressRequest())))
  }

  // MARK: The stream

  override var isNeeded: Bool { !groups.isEmpty || !waitingForNextProgress.isEmpty }

  override func opened() {
    hub.members.start()
    unconfirmed = []
    unsent = hub.table.openings(requiresLeader: requiresLeader)[...]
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

  override func lost(_ loss: Loss) {
    switch loss {
    case .unreachable: if isNeeded { openStreamLater() }
    case .disconnected: broke()
    case .ended(let status):
      broke()
      // Clients learn of a missing leader or a refusal as they would from the member itself.
      if requiresLeader && status.message == RPCStatus.noLeader.message || status.code == .permissionDenied {
        hub.failed(requiresLeader: requiresLeader, status)
      }
    }
  }

  private func broke() {
    progressTimer.cancel()
    waitingForNextProgress = waitingForProgress + waitingForNextProgress
    waitingForProgress = []
    unansweredRequests.reset()
    hub.verifyHistory()
    hub.lost(requiresLeader: requiresLeader)
    if isNeeded { openStreamLater() }
  }

  override func received(_ message: UnsafeRawBufferPointer) {
    guard let reply = try? WatchResponse(decoding: message) else { return }
    if reply.created { return confirmed(reply) }
    if reply.cancelReason == Mirror.historyChangedReason, groups.contains(reply.watchID) {
      return link.members.history.reset(because: "the proxy behind this one has reported it")
    }
    if reply.watchID == -1, !reply.canceled { return progressed(reply.header) }
    guard groups.contains(reply.watchID) else { return }
    if reply.canceled {
      groups.remove(reply.watchID)
      hub.ended(reply.watchID, reply)
    } else {
      if !reply.events.isEmpty { route?.connection?.expectEvents() }
      hub.delivered(reply.watchID, reply)
    }
  }

  private func confirmed(_ reply: WatchResponse) {
    guard !unconfirmed.isEmpty else { return }
    let group = unconfirmed.removeFirst()
    guard groups.contains(group) else { return }
    if reply.watchID == -1 || reply.canceled {
      groups.remove(group)
      return hub.ended(group, reply)
    }
    hub.created(group, reply.header)
  }

  private func progressed(_ header: ResponseHeader?) {
    progressTimer.cancel()
    if header == nil { _ = unansweredRequests.failed(at: link.loop.now) } else { unansweredRequests.reset() }
    if let header, trustsProgress { hub.progressed(groups, header) }
    for done in exchange(&waitingForProgress, with: []) { done(header) }
    sendProgressRequest()
  }
}
