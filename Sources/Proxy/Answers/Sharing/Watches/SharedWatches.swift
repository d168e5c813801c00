import EtcdBase
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdInternalClient
import EtcdMVCC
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
  private var lastClient: WatchTable.ClientID = 0
  private var streams: [SharedWatchStream.Key: SharedWatchStream] = [:]
  /// The stream of each group that the mirror does not serve.
  private var streamOfGroup: [WatchTable.GroupID: SharedWatchStream] = [:]
  /// Serves the watches that the mirror covers. Nil without a mirror.
  private(set) var mirrored: MirroredWatches?
  /// The newest header of a member, for replies of the proxy's own.
  private var memberHeader = ResponseHeader()
  /// The newest header that is known, or the mirror's while that serves through an outage.
  var header: ResponseHeader {
    guard let mirrored, mirrored.header.revision > memberHeader.revision || mirrored.host.isServingStale else {
      return memberHeader
    }
    return mirrored.header
  }
  private(set) var coalescedEvents: UInt64 = 0
  /// The newest put and the newest deletion of any watch. A deletion alone proves little: the key may never have existed in a fork.
  private var last: (put: KeyValue?, deletion: KeyValue?) = (nil, nil)
  /// No watch is created at a member while it is pending.
  private lazy var resumeCheck: ResumeCheck = ResumeCheck(
    link.unlimitedClient, facts: { [unowned self] in facts },
    onOutcome: { [unowned self] in historyChecked($0) })

  let members: MemberStates
  private var positionTimer: Timer?

  package init(_ link: ClusterLink, mirror: MirrorHost?) {
    self.link = link
    members = MemberStates(link.members, link.client.settings, lane: .calls)
    mirrored = mirror.map { MirroredWatches(self, $0) }
    link.order.onRegression = { [weak self] in if self?.isVerifying == false { self?.verifyHistory() } }
  }

  package func start() {
    positionTimer = Timer(link.loop, every: Limits.GRPCProxy.positionInterval) { [unowned self] in review() }
  }

  /// Advances the positions, and moves watches to where they are best served.
  private func review() {
    if mirrored != nil { for client in clients.values { client.checkPass() } }
    mirrored?.review()
    returnToMirror()
    for stream in streams.values {
      stream.review()
      guard stream.key.client != nil else { continue }
      if link.loop.now >= stream.nextReturn { share(stream) }
      guard !stream.isNeeded else { continue }
      stream.closeStream()
      streams[stream.key] = nil
    }
  }

  private func stream(for range: WatchTable.Range) -> SharedWatchStream {
    let key = SharedWatchStream.Key(range)
    if let known = streams[key] { return known }
    let stream = SharedWatchStream(self, key)
    streams[key] = stream
    return stream
  }

  /// Replies on different streams come in any order.
  func hasOwnStream(_ client: WatchTable.ClientID, besides range: WatchTable.Range) -> Bool {
    var range = range
    range.source = .own(client)
    return streams[SharedWatchStream.Key(range)] != nil
  }

  // MARK: Clients

  package var traceName: String? { "shared_watch" }

  package func serve(_ call: ProxyCall, _ message: ByteSpan) -> Bool {
    let pass: OfflineLogins.Pass? =
      call.head.isAnonymous ? nil : mirrored?.host.outage.logins.pass(for: call.head)
    guard call.head.isAnonymous || pass != nil else { return false }
    // In an outage a gRPC client waits, because it would not repeat a refused watch. An HTTP client expects a status.
    guard call.head.encoding == .grpc || link.members.hasConnected || mirrored?.host.answersDuringOutage == true
    else { return false }
    lastClient += 1
    let client = DownstreamWatch(call, self, id: lastClient, pass: pass)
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

  /// The highest revision that a client or a watch may have reached.
  private var newestRevision: Int64 {
    max(link.order.newest, memberHeader.revision, mirrored?.mirror.store.currentRevision ?? 0)
  }

  /// A client that watches from now on must not get the events of writes that it knows already. During an outage, however, it reads what
  /// the mirror shows, and needs every event after that.
  func revisionOfNow(_ range: WatchTable.Range, start: Int64) -> Int64 {
    guard let mirror = mirrored?.mirror, mirror.isClusterAway, isMirrored(range, start: start) else {
      return newestRevision
    }
    return mirror.shownRevision
  }

  /// Checks that an anonymous client may watch these keys.
  func checkRight(to keys: KeyRange, _ done: @escaping (ReadRights.Verdict) -> Void) {
    guard let mirrored else { return link.askPermission(toWatch: keys, done) }
    mirrored.host.checkRight(to: keys) { [link] isAllowed in
      if isAllowed { done(.allowed) } else { link.askPermission(toWatch: keys, done) }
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
    watch(
      owner, WatchTable.Range(keys: keys, requiresLeader: true), start: start, selection: .previousPair, adopt)
  }

  /// A watcher of this range would share a watch that exists. Then no member judges its client: the caller must check the rights.
  func isJoin(_ range: WatchTable.Range, start: Int64) -> Bool {
    table.isJoin(range, start: start) || isMirrored(range, start: start)
  }

  func watch(
    _ owner: any WatchOwner, _ range: WatchTable.Range, start: Int64, now: Int64 = 0,
    wantsProgress: Bool = false,
    selection: SharedEvents.Selection, _ adopt: (WatchTable.WatcherID) -> Void
  ) {
    // Shared watches of the mirror are then as far as the mirror.
    mirrored?.deliver()
    let (id, effects) = table.add(
      range, start: start, now: now, wantsProgress: wantsProgress, selection: selection)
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
    for stream in streams.values { stream.leaveFormerMember() }
  }

  func pause(_ id: WatchTable.WatcherID) { perform(table.pause(id)) }
  func withdraw(_ id: WatchTable.WatcherID) { perform(table.withdraw(id)) }
  func resume(_ id: WatchTable.WatcherID) { perform(table.resume(id)) }

  // MARK: The history

  private var facts: [ResumeCheck.Fact] {
    func fact(_ pair: KeyValue?, isDeletion: Bool) -> ResumeCheck.Fact? {
      guard let pair, !isDeletion || pair.modRevision >= last.put?.modRevision ?? 0 else { return nil }
      return .change(pair, isDeletion: isDeletion)
    }
    // Every history has revision 1.
    let revision: ResumeCheck.Fact? = newestRevision > 1 ? .revision(newestRevision) : nil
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
    for stream in streams.values { stream.drained() }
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
    for stream in streams.values { stream.restart() }
  }

  // MARK: Progress

  /// Calls `done` once, with a revision up to which one client's watchers have every event, and none beyond it. With nil there is no such
  /// revision now. Sources stand at different revisions, so a client with watchers at several moves to the least shared one.
  ///
  /// - Parameter watchers: the client's; it is called again when the reply is there.
  func requestProgress(
    of watchers: @escaping () -> [WatchTable.WatcherID], _ done: @escaping (ResponseHeader?) -> Void
  ) {
    let all: [WatchTable.WatcherID] = watchers().sorted()
    if all.allSatisfy(mayReturnToMirror) { for id in all { perform(table.move(id, to: .any)) } }
    guard !all.contains(where: table.isPaused),
      let range = all.compactMap(table.range(ofWatcher:)).max(by: { $0.source < $1.source })
    else { return done(nil) }
    let asked: SharedWatchStream? = all.allSatisfy(isAtMirror) ? nil : stream(for: range)
    let check: (ResponseHeader?) -> Void = { [unowned self] header in
      guard let header else { return done(nil) }
      if asked != nil { remember(header) }
      let holds: Bool = watchers().allSatisfy { id in
        guard let group = table.activeGroup(of: id), streamOfGroup[group] === asked else { return false }
        return asked?.isCovered(group, by: header) != false && table.position(of: id) <= header.revision
      }
      done(holds ? header : nil)
    }
    guard let asked else { return mirrored?.requestProgress(check) ?? () }
    for id in all where isAtMirror(id) || range.source > .member {
      perform(table.move(id, to: max(range.source, .member)))
    }
    asked.requestProgress(check)
  }

  private func mayReturnToMirror(_ id: WatchTable.WatcherID) -> Bool {
    guard var range = table.range(ofWatcher: id), range.source <= .member,
      let group = table.activeGroup(of: id),
      table.hasCaughtUp(group)
    else { return false }
    range.source = .any
    return isMirrored(range, start: table.position(of: id) &+ 1)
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
    // A Go member keeps a compacted watch until it is canceled, and answers no progress request meanwhile.
    perform([.close(group)] + table.ended(group, compacted: reply.compactRevision), reply: reply)
  }

  func delivered(_ group: WatchTable.GroupID, _ reply: WatchResponse) {
    remember(reply.header)
    if reply.events.isEmpty {
      return perform(table.progressed(group, to: reply.header?.revision ?? 0), reply: reply)
    }
    if let event = reply.events.last { rememberChange(event) }
    let revisions = reply.events.map { $0.kv?.modRevision ?? 0 }
    // The mirror must not show an older state to a client that has seen this event.
    if mirrored != nil { link.order.saw(revisions.last ?? 0) }
    // A Go member names its current revision even if more events are to follow. The mirror does not.
    let complete: Int64 = mirrored?.serves(group) == true ? reply.header?.revision ?? 0 : 0
    let effects = table.events(group, at: revisions, complete: complete)
    let shared = effects.count { if case .deliver = $0 { true } else { false } }
    if shared > 1 { coalescedEvents += UInt64(shared - 1) }
    perform(effects, delivery: SharedEvents(reply))
  }

  /// A member has replied to a progress request for the stream of these watches.
  func progressed(_ groups: some Sequence<WatchTable.GroupID>, _ header: ResponseHeader) {
    // The next history check must verify this revision, because the watches resume from it.
    remember(header)
    advance(groups, to: header.revision)
  }

  /// These watches have delivered every event up to the revision.
  func advance(_ groups: some Sequence<WatchTable.GroupID>, to revision: Int64) {
    for group in groups { table.advance(group, to: revision) }
  }

  func assumeCaughtUp(_ groups: [WatchTable.GroupID]) { for group in groups { table.assumeCaughtUp(group) } }

  func restartWaiting(_ groups: some Sequence<WatchTable.GroupID>) {
    perform(table.restartWaiting(groups, at: memberHeader.revision))
  }

  func lost(_ groups: some Collection<WatchTable.GroupID>) {
    table.lost(groups)
    for owner in uniqueOwners(of: groups) { owner.watchInterrupted() }
  }

  var informsClients: Bool { owners.values.contains { $0.informsClients } }

  /// Ends every watch that informs clients: they have lost the right to watch.
  func endAll(_ refusal: RPCStatus, ownToo: Bool = false) {
    end(owners.filter { $0.value.informsClients || ownToo }.keys.sorted(), refusal)
  }

  private func end(_ watchers: [WatchTable.WatcherID], _ status: RPCStatus) {
    let reply: WatchResponse = WatchResponse(header: header, canceled: true, cancelReason: status.message)
    for id in watchers {
      guard let owner = owners[id] else { continue }
      let wasCreated = table.wasCreated(id)
      cancel(id)
      owner.watchEnded(id, reply, wasCreated: wasCreated)
    }
  }

  /// The member ended the stream. Its clients receive the status.
  func failed(_ groups: some Collection<WatchTable.GroupID>, _ status: RPCStatus) {
    for owner in uniqueOwners(of: groups) { owner.watchStreamFailed(status) }
  }

  private func uniqueOwners(of groups: some Collection<WatchTable.GroupID>) -> [any WatchOwner] {
    var seen: Set<ObjectIdentifier> = []
    return table.watchers(of: groups).compactMap { owners[$0] }.filter {
      seen.insert(ObjectIdentifier($0)).inserted
    }
  }

  // MARK: Moving watches

  /// These watches cannot advance on their stream. One of them may be the cause, so each client gets a stream of its own, as it would have
  /// without sharing. If it had that already, it gets the error.
  func gaveUp(_ groups: [WatchTable.GroupID], on stream: SharedWatchStream, _ status: RPCStatus) {
    let watchers: [WatchTable.WatcherID] = table.watchers(of: groups)
    guard stream.key.client == nil else {
      failed(groups, status)
      return end(watchers, status)
    }
    guard !watchers.isEmpty else { return }
    link.log.paced()?(
      .warning,
      "\(watchers.count) shared watches cannot advance, and continue on their clients' own streams: \(status.message)"
    )
    for id in watchers { perform(table.move(id, to: .own(owners[id]?.clientID ?? 0))) }
  }

  private func share(_ stream: SharedWatchStream) {
    stream.nextReturn = link.loop.now + Limits.GRPCProxy.ownStreamTime
    for id in table.watchers(of: stream.groups.keys.filter(table.hasCaughtUp))
    where table.range(ofWatcher: id)?.keys.isShareable == true {
      perform(table.move(id, to: .any))
    }
  }

  /// The mirror serves these watches no longer. They go on at a member, where they stand.
  func moveToMembers(_ groups: [WatchTable.GroupID]) {
    table.lost(groups)
    for group in groups { createAtMember(group) }
  }

  private func createAtMember(_ group: WatchTable.GroupID) {
    guard let range = table.range(of: group) else { return }
    let stream: SharedWatchStream = stream(for: range)
    streamOfGroup[group] = stream
    stream.create(group)
  }

  /// A watch that is still catching up may have left the mirror because of its next event, so it stays while members can serve it.
  func returnToMirror() {
    guard let mirrored else { return }
    let isOutage: Bool = !link.members.table.reachesLeader
    let returning: [WatchTable.GroupID] = streamOfGroup.keys.filter { group in
      guard isOutage || table.hasCaughtUp(group), let range = table.range(of: group) else { return false }
      return mirrored.canServe(range, start: table.start(of: group))
    }
    perform(table.reopen(returning))
  }

  private func remember(_ header: ResponseHeader?) {
    guard let header, header.clusterID != 0 else { return }
    let revision = max(header.revision, memberHeader.revision)
    memberHeader = header
    memberHeader.revision = revision
    memberHeader.staleSeconds = 0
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
          createAtMember(group)
        }
      case .close(let group):
        mirrored?.cancel(group)
        streamOfGroup.removeValue(forKey: group)?.cancel(group)
      case .created(let id, var revision):
        // The watcher may have joined a group that was further before the outage.
        if let mirror = mirrored?.mirror, mirror.isClusterAway, isAtMirror(id) {
          revision = min(revision, mirror.shownRevision)
        }
        owners[id]?.watchCreated(id, revision > 0 ? header(at: revision) : header)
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

extension KeyRange {
  /// A member ends the whole stream at a request that is too large, so watches of very long keys stay off the shared one.
  var isShareable: Bool { key.count + rangeEnd.count <= Limits.GRPCProxy.trackedKeyBytes }
}
