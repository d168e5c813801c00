import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdMVCC
import EtcdMirror
import EtcdMirroring
import EtcdPolicy
import EtcdServices
import EtcdUpstream
import EtcdWire

/// One client's stream of watches. Its watchers share watches at members with those of other clients. Watch IDs, filters, previous
/// pairs, progress notices and fragments are the client's own.
///
/// The watchers of a client that does not read are paused, and go on later from there. So its window bounds what waits for it, and
/// it holds up nobody else.
final class DownstreamWatch: PendingAnswer, WatchOwner {
  private struct Watch {
    /// Chosen when the watch is created, unless the client chose it: a refused one takes no ID.
    var id: Int64?
    /// The client has seen this revision already, so the reply names no older one.
    let knownRevision: Int64
    /// For a mirrored watch without a start revision, the revision after which events are delivered. The `created` response reports it.
    let chosenRevision: Int64?
    let selection: SharedEvents.Selection
    let wantsFragments: Bool
    /// What the watch adds to `heldBytes`.
    let bytes: Int
    /// The reason of a refusal that waits for the replies to older watches.
    var refusal: String?
  }

  let clientID: Int
  private let call: ProxyCall
  private let hub: SharedWatches
  /// Nil for an anonymous client. Any other is served here only during an outage.
  private let pass: OfflineLogins.Pass?
  /// Set once a watch is created while the mirror shows a past revision. The client's permission is confirmed only up to this one.
  private var permittedRevision: Int64?
  /// By the client's watch ID, and by the hub's.
  private var ids: [Int64: WatchTable.WatcherID] = [:]
  private var watches: [WatchTable.WatcherID: Watch] = [:]
  /// Requests that wait for earlier ones, from `queueHead` on: clients may rely on replies in the order of their requests.
  private var queue: [WatchRequest] = []
  private var queueHead = 0
  /// The memory of the watches and of the queued requests. No flow-control window bounds it, least of all with compression.
  private var heldBytes: Int = 0
  private var isPumping = false
  /// Watches whose requests have no reply yet, oldest first. Members confirm in order, so several may be under way.
  private var unconfirmed: ArraySlice<WatchTable.WatcherID> = []
  /// The memory of the request for which a member is checking the client's permission; nil while none is.
  private var checkedBytes: Int?
  private var checkTimer: Timer?
  /// `Watch.chosenRevision` of the request that is being processed.
  private var chosenRevision: Int64?
  private var nextID: Int64 = 0
  private var paused: [WatchTable.WatcherID] = []
  private var isOver = false
  /// Progress requests without a reply yet, and the revision of the last reply. The next source of the watchers may be behind it.
  private var progress: (owed: Int, reportedRevision: Int64) = (0, 0)
  private lazy var progressTimer: Timer = Timer(hub.link.loop) { [weak self] in self?.requestProgress() }

  init(_ call: ProxyCall, _ hub: SharedWatches, id: Int, pass: OfflineLogins.Pass?) {
    self.pass = pass
    self.call = call
    self.hub = hub
    clientID = id
  }

  private var requiresLeader: Bool { call.head.requiresLeader }

  // MARK: Requests

  /// The end of the requests does not end the stream: as in etcd 3.4, the client still receives events.
  func receive(_ message: ByteSpan, for call: ProxyCall) throws(RPCStatus) {
    let request = try message.decoded(WatchRequest.self)
    guard queue.count - queueHead < Limits.GRPCProxy.watchesPerStream else { return fail(.tooManyRequests) }
    assert(isOver || (heldBytes == 0) == (queue.isEmpty && watches.isEmpty))
    queue.append(request)
    heldBytes += request.heldBytes
    processQueue()
  }

  /// Processes requests until one has to wait.
  private func processQueue() {
    guard !isPumping else { return }
    isPumping = true
    defer { isPumping = false }
    while !isOver, checkedBytes == nil, queueHead < queue.count, begin(queue[queueHead]) {
      // Also frees the request's keys. They count again if a watch or a check of permissions keeps them.
      heldBytes -= exchange(&queue[queueHead], with: WatchRequest()).heldBytes
      queueHead += 1
    }
    if queueHead == queue.count || queueHead > 1_024 {
      queue.removeFirst(min(queueHead, queue.count))
      queueHead = 0
    }
    noteHeldBytes()
  }

  /// May end this stream, if its connection or all connections hold too much.
  private func noteHeldBytes() { call.exchange.noteKept(heldBytes + (checkedBytes ?? 0)) }

  /// False when the request has to wait for the reply to an earlier one.
  private func begin(_ request: WatchRequest) -> Bool {
    guard checkPass() else { return false }
    if case .createRequest(var create)? = request.requestUnion {
      // As etcd 3.4: etcdserver/api/v3rpc/watch.go, recvLoop.
      if create.key.isEmpty { create.key = [0] }
      return begin(create)
    }
    guard unconfirmed.isEmpty else { return false }
    switch request.requestUnion {
    case .cancelRequest(let cancel)?: self.cancel(cancel.watchID)
    case .progressRequest?:
      progress.owed = min(progress.owed + 1, Limits.GRPCProxy.owedProgressReplies)
      if progress.owed == 1 { requestProgress() }
    case .createRequest?, nil: break
    }
    return true
  }

  private func begin(_ create: WatchCreateRequest) -> Bool {
    var create = create
    var range = WatchTable.Range(
      keys: KeyRange(create.key, create.rangeEnd), requiresLeader: requiresLeader)
    if !range.keys.isShareable { range.source = .own(clientID) }
    // Only a watch without events gets progress notifications, so the upstream has to apply the filters.
    if create.progressNotify { range.selection.formUnion(create.selection) }
    let isMirrored = hub.isMirrored(range, start: create.startRevision)
    chosenRevision = isMirrored && create.startRevision == 0 ? hub.revisionOfNow(range, start: 0) : nil
    if let chosenRevision { create.startRevision = chosenRevision + 1 }
    let isTaken = create.watchID != 0 && ids[create.watchID] != nil
    let isTooMany = watches.count >= Limits.GRPCProxy.watchesPerStream
    let isJoin = hub.isJoin(range, start: create.startRevision)
    // A reply of the proxy's own must not overtake one that a member still owes.
    if !unconfirmed.isEmpty,
      isTaken || isTooMany || create.filterRefusal != nil || isJoin || range.source != .any
        || hub.hasOwnStream(clientID, besides: range)
    {
      return false
    }
    if isTaken {
      refuse("mvcc: duplicate watch ID provided on the WatchStream")
    } else if let refusal = create.filterRefusal {
      refuse(refusal.description)
    } else if isTooMany {
      refuse("etcdserver: too many requests")
    } else if pass?.readable.contains(key: create.key, rangeEnd: create.rangeEnd) == false {
      refuse(RPCStatus.permissionDenied.description)
    } else if pass != nil {
      // Only a member can serve it. Ending the stream before the outage is over would make the client reconnect in a loop.
      guard isMirrored else { return false }
      watch(create, range)
    } else if isJoin, range.source == .any {
      check(create, range)
    } else {
      watch(create, range)
    }
    return true
  }

  /// Checks the client's right to a watch that it would share: no member has judged this client yet.
  private func check(_ create: WatchCreateRequest, _ range: WatchTable.Range, failures: Int = 0) {
    checkedBytes = create.heldBytes
    hub.checkRight(to: range.keys) { [weak self] verdict in
      guard let self, !isOver else { return }
      checkedBytes = nil
      switch verdict {
      case .allowed: watchAllowed(create, range)
      case .refused(let refusal): refuse(refusal.message)
      case .passOn:
        checkAgain(create, range, failures: hub.link.members.table.reachesLeader ? failures + 1 : 0)
      }
      processQueue()
    }
  }

  /// Clients never repeat a refused watch. In an outage this one waits for a member, as the open ones do.
  private func checkAgain(_ create: WatchCreateRequest, _ range: WatchTable.Range, failures: Int) {
    guard failures < Limits.GRPCProxy.permissionChecks else {
      var range = range
      range.source = .own(clientID)
      return watch(create, range)
    }
    checkedBytes = create.heldBytes
    checkTimer = Timer(hub.link.loop, after: Limits.GRPCProxy.streamRetryInterval) { [weak self] in
      self?.check(create, range, failures: failures)
    }
  }

  /// The mirror may have history that the cluster has compacted. Then a member ends the watch.
  private func watchAllowed(_ create: WatchCreateRequest, _ range: WatchTable.Range) {
    guard let host = hub.mirrored?.host, create.startRevision <= host.mirror.header.revision,
      hub.isMirrored(range, start: create.startRevision)
    else { return watch(create, range, joinsNow: true) }
    checkedBytes = create.heldBytes
    host.confirm(create.startRevision) { [weak self] isThere in
      guard let self, !isOver else { return }
      checkedBytes = nil
      var range = range
      if !isThere { range.source = .member }
      watch(create, range)
      processQueue()
    }
  }

  private func nextFreeID() -> Int64 {
    while ids[nextID] != nil { nextID += 1 }
    defer { nextID += 1 }
    return nextID
  }

  private func watch(_ create: WatchCreateRequest, _ range: WatchTable.Range, joinsNow: Bool = false) {
    var create = create
    let now: Int64 = hub.revisionOfNow(range, start: create.startRevision)
    // An outage may have begun during the permission check.
    if let chosen = chosenRevision, chosen > now {
      chosenRevision = now
      create.startRevision = now + 1
    }
    if let mirror = hub.mirrored?.mirror, mirror.showsPast, hub.isMirrored(range, start: create.startRevision) {
      permittedRevision = permittedRevision ?? now
    }
    let id = create.watchID == 0 ? nil : create.watchID
    let watch = Watch(
      id: id, knownRevision: create.startRevision == now + 1 ? now : 0,
      chosenRevision: chosenRevision, selection: create.selection, wantsFragments: create.fragment,
      bytes: create.heldBytes)
    heldBytes += watch.bytes
    hub.watch(
      self, range, start: create.startRevision, now: joinsNow ? now : 0, wantsProgress: create.progressNotify,
      selection: watch.selection
    ) {
      watcher in
      if let id { ids[id] = watcher }
      watches[watcher] = watch
      unconfirmed.append(watcher)
    }
  }

  private func refuse(_ reason: String) {
    send(
      WatchResponse(
        header: hub.header, watchID: -1, created: true, canceled: true, cancelReason: reason))
  }

  private func cancel(_ id: Int64) {
    guard let watcher = ids[id] else { return }
    remove(watcher)
    paused.removeAll { $0 == watcher }
    hub.cancel(watcher)
    send(WatchResponse(header: hub.header, watchID: id, canceled: true))
  }

  private func requestProgress() {
    // As etcd 3.5: a stream without watchers has no progress.
    guard !watches.isEmpty else {
      progress.owed = 0
      return
    }
    let count: Int = progress.owed
    let watchers: () -> [WatchTable.WatcherID] = { [weak self] in self.map { Array($0.watches.keys) } ?? [] }
    hub.requestProgress(of: watchers) { [weak self] header in
      guard let self else { return }
      guard let header, header.revision >= progress.reportedRevision else {
        return progressTimer.once(after: Limits.GRPCProxy.streamRetryInterval)
      }
      progress.reportedRevision = header.revision
      for _ in 0..<count { send(WatchResponse(header: header, watchID: -1)) }
      progress.owed -= count
      if progress.owed > 0 { progressTimer.once(after: .zero) }
    }
  }

  // MARK: The stream

  func ended(_ call: ProxyCall) {
    isOver = true
    let watchers = watches.keys.sorted()
    watches = [:]
    ids = [:]
    paused = []
    for watcher in watchers { hub.cancel(watcher) }
    hub.left(self)
  }

  private func fail(_ status: RPCStatus) { call.server.fail(status) }

  /// Clients resume their watches after this code, and a member then checks their permissions.
  private static let needsMember: RPCStatus = RPCStatus(
    .unavailable, "etcdproxy: only a member can serve this user's watch")

  /// Ends a stream that was permitted only for the outage once that is over, and then returns false.
  @discardableResult
  func checkPass() -> Bool {
    let isPermitted: Bool = permittedRevision == nil || permittedRevision == hub.mirrored?.mirror.shownRevision
    if !isPermitted || pass?.isValid() == false { fail(Self.needsMember) }
    return !isOver
  }

  /// The watches cannot go on in another history. After any other end, clients would resume them at their old revisions, as they do at a
  /// restored member, and miss events. A compaction is the one error after which they read the keys again.
  func historyChanged() {
    progress.reportedRevision = 0
    // Watches that are not confirmed yet have shown nothing. Their client sends them again on a new stream.
    let hasUnconfirmed: Bool = !unconfirmed.isEmpty || checkedBytes != nil
    for watcher in watches.keys.sorted() where hub.table.wasCreated(watcher) {
      hub.cancel(watcher)
      let reply = WatchResponse(
        header: hub.header, compactRevision: 1, cancelReason: Mirror.historyChangedReason)
      watchEnded(watcher, reply, wasCreated: true)
    }
    if hasUnconfirmed { fail(RPCStatus(.unavailable, Mirror.historyChangedReason)) }
  }

  func drained(_ call: ProxyCall) {
    let waiting: [WatchTable.WatcherID] = exchange(&paused, with: [])
    for watcher in waiting where watches[watcher] != nil { hub.resume(watcher) }
  }

  /// Only for a reply without events, which has no keys to restore. A tenant's watches are counted from these replies.
  private func send(_ reply: WatchResponse) {
    guard checkPass() else { return }
    call.head.tenantUser == nil ? call.server.send(reply) : call.send(reply.encoded())
  }

  // MARK: Events of the hub

  func watchCreated(_ id: WatchTable.WatcherID, _ header: ResponseHeader) {
    guard let watch = watches[id] else { return }
    // An older watch has moved to another group or stream before it was confirmed.
    guard id == unconfirmed.first else { return hub.withdraw(id) }
    let watchID = watch.id ?? nextFreeID()
    watches[id]?.id = watchID
    ids[watchID] = id
    var reply: WatchResponse = WatchResponse(header: header, watchID: watchID, created: true)
    reply.header?.revision = watch.chosenRevision ?? max(header.revision, watch.knownRevision)
    send(reply)
    confirmed()
  }

  /// The oldest request has its reply, so it is the turn of the next one.
  private func confirmed() {
    unconfirmed.removeFirst()
    while let id = unconfirmed.first, let reason = watches[id]?.refusal {
      remove(id)
      refuse(reason)
      unconfirmed.removeFirst()
    }
    if let id = unconfirmed.first { hub.resume(id) } else { unconfirmed = [] }
    processQueue()
  }

  private func remove(_ id: WatchTable.WatcherID) {
    guard let watch = watches.removeValue(forKey: id) else { return }
    heldBytes -= watch.bytes
    if let watchID = watch.id { ids[watchID] = nil }
  }

  func watchEnded(_ id: WatchTable.WatcherID, _ reply: WatchResponse, wasCreated: Bool) {
    // The refusal is meant for anonymous clients, and this one would never repeat a canceled watch.
    if pass != nil, reply.compactRevision == 0 { return fail(Self.needsMember) }
    guard let watch = watches[id] else { return }
    guard wasCreated || id == unconfirmed.first else {
      watches[id]?.refusal = reply.cancelReason
      return
    }
    remove(id)
    defer { noteHeldBytes() }
    guard wasCreated, let watchID = watch.id else {
      refuse(reply.cancelReason)
      return confirmed()
    }
    send(
      WatchResponse(
        header: reply.header ?? hub.header, watchID: watchID, canceled: true,
        compactRevision: reply.compactRevision, cancelReason: reply.cancelReason))
  }

  func watchDelivered(_ id: WatchTable.WatcherID, _ delivery: SharedEvents, first: Int) {
    guard checkPass(), let watch = watches[id] else { return }
    let events = delivery.encoded(watch.selection, from: first, in: call.namespace)
    if !events.ends.isEmpty { send(events, of: delivery, to: watch) }
    if !isOver, !call.server.canSend {
      paused.append(id)
      hub.pause(id)
    }
  }

  private func send(_ events: SharedEvents.Encoded, of delivery: SharedEvents, to watch: Watch) {
    var head: WatchResponse = WatchResponse(header: delivery.reply.header, watchID: watch.id ?? 0)
    let fragments =
      watch.wantsFragments ? events.fragments(limit: Limits.GRPCProxy.fragmentBytes) : [0..<events.bytes.count]
    for (number, fragment) in fragments.enumerated() {
      head.fragment = number + 1 < fragments.count
      let count = head.encodedSize + fragment.count
      if count > hub.link.limits.reply, hub.mirrored == nil {
        return fail(.messageTooLarge(count, limit: hub.link.limits.reply))
      }
      call.server.send(byteCount: count) { writer in
        head.encode(to: &writer)
        events.bytes.withSpan { writer.raw($0.extracting(fragment)) }
      }
    }
  }

  func watchProgressed(_ id: WatchTable.WatcherID, _ header: ResponseHeader) {
    guard let watchID = watches[id]?.id, header.revision >= progress.reportedRevision else { return }
    send(WatchResponse(header: header, watchID: watchID))
  }

  func watchStreamFailed(_ status: RPCStatus) { fail(status) }
}

extension WatchCreateRequest {
  fileprivate var selection: SharedEvents.Selection {
    var selection: SharedEvents.Selection = prevKv ? .previousPair : []
    if filters.contains(.noput) { selection.insert(.noPuts) }
    if filters.contains(.nodelete) { selection.insert(.noDeletes) }
    return selection
  }
  fileprivate var heldBytes: Int {
    Limits.GRPCProxy.watchOverheadBytes + Limits.GRPCProxy.watchKeyCopies * (key.count + rangeEnd.count)
      + filters.count * MemoryLayout<FilterType>.stride
  }
}

extension WatchRequest {
  fileprivate var heldBytes: Int {
    if case .createRequest(let create)? = requestUnion { create.heldBytes } else { MemoryLayout<Self>.stride }
  }
}
