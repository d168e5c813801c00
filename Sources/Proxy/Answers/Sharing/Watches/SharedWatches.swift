import EtcdBase
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdInternalClient
import EtcdMirror
import EtcdMirroring
import EtcdPolicy
import EtcdTelemetry
import EtcdUpstream
import EtcdWire

/// The watches that clients, the cache and leasing share. `WatchTable` decides, the hub carries it out.
package final class SharedWatches: AnswerSource {
  let link: ClusterLink
  /// Called when the last changes could not be compared with the cluster. Watches go on, as they would at a member.
  package var onUnverifiable: () -> Void = {}
  private var clients: ObjectTable<DownstreamWatch> = ObjectTable()
  private(set) var table = WatchTable()
  private var owners: [WatchTable.WatcherID: any WatchOwner] = [:]
  /// One stream for watches that require a leader, one for the others.
  private lazy var streams = [
    SharedWatchStream(self, link, requiresLeader: false),
    SharedWatchStream(self, link, requiresLeader: true),
  ]
  /// Serves the watches that the mirror covers. Nil without a mirror.
  private(set) var mirrored: MirroredWatches?
  /// The newest header of a member, for replies of the proxy's own.
  private var memberHeader = ResponseHeader()
  /// The newest header that is known.
  var header: ResponseHeader {
    guard let mirrored, mirrored.header.revision > memberHeader.revision else { return memberHeader }
    return mirrored.header
  }
  private(set) var coalescedEvents: UInt64 = 0
  /// The newest put and the newest deletion of any watch. A deletion alone proves little: the key may never have existed in a fork.
  private var last: (put: KeyValue?, deletion: KeyValue?) = (nil, nil)
  /// No watch is created at a member while it is pending.
  private(set) lazy var resumeCheck: ResumeCheck = ResumeCheck(
    link.client, facts: { [unowned self] in facts }, onOutcome: { [unowned self] in historyChecked($0) })

  let members: MemberStates
  private var positionTimer: Timer?

  package init(_ link: ClusterLink, mirror: MirrorHost?) {
    self.link = link
    members = MemberStates(link.members, link.client.settings, lane: .calls)
    mirrored = mirror.map { MirroredWatches(self, $0) }
    link.order.onRegression = { [weak self] in if self?.isVerifying == false { self?.verifyHistory() } }
  }

  package func start() {
    positionTimer = Timer(link.loop, every: Limits.GRPCProxy.positionInterval) { [unowned self] in
      mirrored?.refreshPositions()
      for stream in streams { stream.refreshPositions() }
    }
  }

  private func stream(_ requiresLeader: Bool) -> SharedWatchStream { streams[requiresLeader ? 1 : 0] }

  // MARK: Clients

  package var traceName: String? { "shared_watch" }

  package func serve(_ call: ProxyCall, _ message: UnsafeRawBufferPointer) -> Bool {
    guard call.head.isAnonymous else { return false }
    // In an outage a gRPC client waits, because it would not repeat a refused watch. An HTTP client expects a status.
    guard call.head.encoding == .grpc || link.members.hasConnected || mirrored?.host.answersDuringOutage == true
    else { return false }
    let client = DownstreamWatch(call, self)
    (clients[ObjectIdentifier(client)], call.answer) = (client, client)
    return true
  }

  func left(_ client: DownstreamWatch) {
    clients[ObjectIdentifier(client)] = nil
    if clients.isEmpty { mirrored?.clock.stop() }
  }

  package func drain(_ done: @escaping () -> Void) {
    for client in clients.values { client.watchStreamFailed(.stopped) }
    done()
  }

  /// Call it at the end of each turn of the loop.
  package func endTurn() { mirrored?.deliver() }

  /// A client that watches from now on must not get the events of writes that it knows already.
  var revisionOfNow: Int64 { max(link.order.newest, header.revision) }

  /// Checks that an anonymous client may watch these keys.
  func checkRight(to keys: KeyRange, _ done: @escaping (ReadRights.Verdict) -> Void) {
    guard let mirrored else { return link.askPermission(toWatch: keys, done) }
    mirrored.host.checkRight(keys.key, keys.rangeEnd) { [link] verdict in
      if verdict == .allowed { done(verdict) } else { link.askPermission(toWatch: keys, done) }
    }
  }

  /// The first two are as etcd 3.4: proxy/grpcproxy/metrics.go.
  package func appendMetrics(to text: inout MetricsText) {
    text.counter(
      "etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing", coalescedEvents)
    text.gauge(
      "etcd_grpc_proxy_watchers_coalescing_total", "Total number of current watchers coalescing",
      table.watcherCount - table.groupCount)
    text.gauge(
      "etcd_grpc_proxy_watchers", "Number of client watches, plus internal watches on cached ranges.",
      table.watcherCount)
    text.gauge(
      "etcd_grpc_proxy_member_watches", "Number of upstream watches after coalescing.", table.groupCount)
  }

  // MARK: Watchers

  /// A watcher of the proxy itself. It requires a leader.
  package func watch(
    _ owner: any WatchOwner, keys: KeyRange, start: Int64, _ adopt: (WatchTable.WatcherID) -> Void
  ) {
    watch(owner, WatchTable.Range(keys: keys, requiresLeader: true), start: start, adopt)
  }

  /// A watcher of this range would share a watch that exists. Then no member judges its client: the caller must check the rights.
  func isJoin(_ range: WatchTable.Range, start: Int64) -> Bool {
    table.isJoin(range, start: start) || isMirrored(range, start: start)
  }

  func watch(
    _ owner: any WatchOwner, _ range: WatchTable.Range, start: Int64, wantsProgress: Bool = false,
    needsPreviousPairs: Bool = true, _ adopt: (WatchTable.WatcherID) -> Void
  ) {
    // Shared watches of the mirror are then as far as the mirror.
    mirrored?.deliver()
    let (id, effects) = table.add(
      range, start: start, wantsProgress: wantsProgress, needsPreviousPairs: needsPreviousPairs)
    if wantsProgress { mirrored?.clock.start() }
    owners[id] = owner
    adopt(id)
    perform(effects)
  }

  package func cancel(_ id: WatchTable.WatcherID) {
    owners[id] = nil
    perform(table.remove(id))
  }

  /// A member got connected, or the members have changed. Streams at members that have left the cluster move to another one.
  package func memberConnected() {
    members.check()
    verifyHistory()
    for stream in streams { stream.leaveFormerMember() }
  }

  func pause(_ id: WatchTable.WatcherID) { perform(table.pause(id)) }
  func resume(_ id: WatchTable.WatcherID) { perform(table.resume(id)) }

  // MARK: The history

  private var facts: [ResumeCheck.Fact] {
    func fact(_ pair: KeyValue?, isDeletion: Bool) -> ResumeCheck.Fact? {
      guard let pair, !isDeletion || pair.modRevision >= last.put?.modRevision ?? 0 else { return nil }
      return .change(pair, isDeletion: isDeletion)
    }
    // Every history has revision 1.
    let revision: ResumeCheck.Fact? = revisionOfNow > 1 ? .revision(revisionOfNow) : nil
    return [revision, fact(last.put, isDeletion: false), fact(last.deletion, isDeletion: true)].compactMap {
      $0
    }
  }

  private func rememberChange(_ event: KVEvent) {
    guard let pair = event.kv,
      pair.modRevision > max(last.put?.modRevision ?? 0, last.deletion?.modRevision ?? 0)
    else { return }
    if event.type == .delete { last.deletion = pair } else { last.put = pair }
  }

  func verifyHistory() { resumeCheck.start() }
  /// Members that have come back may have another history, and the proxy has not found out yet.
  package var isVerifying: Bool { resumeCheck.isPending }

  private func historyChecked(_ outcome: ResumeCheck.Outcome) {
    switch outcome {
    case .verified: link.order.historyVerified()
    case .unverifiable: onUnverifiable()
    case .contradicted(let reason): return link.members.history.reset(because: reason)
    }
    for stream in streams { stream.drained() }
  }

  package func dropState(_ reason: StateLoss) {
    if case .anonymousRefused(let refusal) = reason {
      mirrored?.clock.stop()
      endAll(refusal)
    }
    guard reason == .historyChanged else { return }
    for client in clients.values { client.historyChanged() }
    (memberHeader, last) = (ResponseHeader(), (nil, nil))
    endAll(RPCStatus(.unavailable, Mirror.historyChangedReason), ownToo: true)
    mirrored?.renewStream()
    for stream in streams { stream.restart() }
  }

  // MARK: Progress

  /// Calls `done` once, with a revision up to which one client's watchers have every event, and none beyond it. With nil there is no such
  /// revision now. The mirror and a member stand at different revisions, so a client with watchers at both moves to the member.
  ///
  /// - Parameter watchers: the client's; it is called again when the reply is there.
  func requestProgress(
    of watchers: @escaping () -> [WatchTable.WatcherID], requiresLeader: Bool,
    _ done: @escaping (ResponseHeader?) -> Void
  ) {
    let all: [WatchTable.WatcherID] = watchers()
    let atMirror: [WatchTable.WatcherID] = all.filter(isAtMirror)
    let asksMirror: Bool = !all.isEmpty && atMirror.count == all.count
    let check: (ResponseHeader?) -> Void = { [unowned self] header in
      guard let header else { return done(nil) }
      if !asksMirror { remember(header) }
      let holds: Bool = watchers().allSatisfy {
        table.activeGroup(of: $0) != nil && isAtMirror($0) == asksMirror
          && table.position(of: $0) <= header.revision
      }
      done(holds ? header : nil)
    }
    if asksMirror, let mirrored { return mirrored.requestProgress(check) }
    for id in atMirror { perform(table.moveToMember(id)) }
    stream(requiresLeader).requestProgress(check)
  }

  private func isAtMirror(_ id: WatchTable.WatcherID) -> Bool {
    table.activeGroup(of: id).flatMap { mirrored?.serves($0) } ?? false
  }

  // MARK: Events of members

  func created(_ group: WatchTable.GroupID, _ header: ResponseHeader?) {
    remember(header)
    perform(table.created(group, at: header?.revision ?? 0))
  }

  func ended(_ group: WatchTable.GroupID, _ reply: WatchResponse) {
    remember(reply.header)
    perform(table.ended(group, compacted: reply.compactRevision), reply: reply)
  }

  func delivered(_ group: WatchTable.GroupID, _ reply: WatchResponse) {
    remember(reply.header)
    if reply.events.isEmpty {
      return perform(table.progressed(group, to: reply.header?.revision ?? 0), reply: reply)
    }
    if let event = reply.events.last { rememberChange(event) }
    let revisions = reply.events.map { $0.kv?.modRevision ?? 0 }
    let effects = table.events(group, at: revisions)
    let shared = effects.count { if case .deliver = $0 { true } else { false } }
    if shared > 1 { coalescedEvents += UInt64(shared - 1) }
    perform(effects, delivery: SharedEvents(reply))
  }

  /// A member has replied to a progress request for the stream of these watches.
  func progressed(_ groups: Set<WatchTable.GroupID>, _ header: ResponseHeader) {
    // The next history check must verify this revision, because the watches resume from it.
    remember(header)
    // A reply can be older than a watch: Go members confirm new watches ahead of the replies that they have queued.
    advance(groups.filter { table.wasCreated($0, before: header.revision) }, to: header.revision)
  }

  /// These watches have delivered every event up to the revision.
  func advance(_ groups: some Sequence<WatchTable.GroupID>, to revision: Int64) {
    for group in groups { table.advance(group, to: revision) }
  }

  func lost(requiresLeader: Bool) {
    table.lost(requiresLeader: requiresLeader) { [mirrored] in mirrored?.serves($0) ?? false }
    for owner in uniqueOwners(requiresLeader) { owner.watchInterrupted() }
  }

  var informsClients: Bool { owners.values.contains { $0.informsClients } }

  /// Ends every watch that informs clients: they have lost the right to watch.
  func endAll(_ refusal: RPCStatus, ownToo: Bool = false) {
    let reply: WatchResponse = WatchResponse(header: header, canceled: true, cancelReason: refusal.message)
    for id in owners.keys.sorted() {
      guard let owner = owners[id], owner.informsClients || ownToo else { continue }
      let wasCreated = table.wasCreated(id)
      cancel(id)
      owner.watchEnded(id, reply, wasCreated: wasCreated)
    }
  }

  /// The mirror serves these watches no longer. They go on at a member, where they stand.
  func move(_ groups: [WatchTable.GroupID]) { for group in groups { perform(table.move(group)) } }

  /// The watches that members served during an outage return to the mirror.
  func returnToMirror() {
    guard let mirrored else { return }
    perform(
      table.reopen { group, range, start in !mirrored.serves(group) && mirrored.canServe(range, start: start) })
  }

  /// The member ended the stream. Its clients receive the status.
  func failed(requiresLeader: Bool, _ status: RPCStatus) {
    for owner in uniqueOwners(requiresLeader) { owner.watchStreamFailed(status) }
  }

  private func uniqueOwners(_ requiresLeader: Bool) -> [any WatchOwner] {
    var seen: Set<ObjectIdentifier> = []
    return table.watchers(requiresLeader: requiresLeader).compactMap { owners[$0] }.filter {
      seen.insert(ObjectIdentifier($0)).inserted
    }
  }

  func request(for group: WatchTable.GroupID, start: Int64) -> WatchRequest? {
    guard let range = table.range(of: group) else { return nil }
    var create: WatchCreateRequest = range.keys.watch(from: start)
    create.progressNotify = true
    create.prevKv = range.hasPreviousPairs
    // The group's own number, so that replies need no second table.
    create.watchID = group
    return WatchRequest(requestUnion: .createRequest(create))
  }

  private func remember(_ header: ResponseHeader?) {
    guard let header else { return }
    let revision = max(header.revision, memberHeader.revision)
    memberHeader = header
    memberHeader.revision = revision
  }

  private func header(at revision: Int64) -> ResponseHeader {
    var header = header
    header.revision = revision
    return header
  }

  /// The mirror would serve a watch of this range.
  func isMirrored(_ range: WatchTable.Range, start: Int64) -> Bool {
    mirrored?.canServe(range, start: start) ?? false
  }

  private func perform(
    _ effects: [WatchTable.Effect], reply: WatchResponse? = nil, delivery: SharedEvents? = nil
  ) {
    for effect in effects {
      switch effect {
      case .open(let group, let start):
        guard let range = table.range(of: group) else { break }
        if let mirrored, mirrored.canServe(range, start: start) {
          mirrored.create(group, range, start: start)
        } else {
          stream(range.requiresLeader).create(group, start: start)
        }
      case .close(let group):
        mirrored?.cancel(group)
        for stream in streams { stream.cancel(group) }
      case .created(let id, let revision): owners[id]?.watchCreated(id, header(at: revision))
      case .refused(let id), .ended(let id):
        owners.removeValue(forKey: id)?.watchEnded(
          id, reply ?? WatchResponse(), wasCreated: effect == .ended(id))
      case .deliver(let id, let first):
        if let delivery { owners[id]?.watchDelivered(id, delivery, first: first) }
      case .progress(let id): owners[id]?.watchProgressed(id, header(at: reply?.header?.revision ?? 0))
      }
    }
  }
}
