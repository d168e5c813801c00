import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdMVCC
import EtcdMirror
import EtcdPolicy
import EtcdProxyHistory
import EtcdSettings
import EtcdStateMachine
import EtcdStoreFiles
import EtcdTelemetry
import EtcdUpstream
import EtcdWire

/// Runs a proxy's `Mirror`: calls the members for it, keeps its store on disk, and gives it the time.
///
/// It has connections of its own in the members' pools, so that large replies to clients never delay it.
package final class MirrorHost {
  package let mirror: Mirror
  let rights = ReadRights()
  /// Reads that the mirror has answered.
  var answered: UInt64 = 0
  /// What concerns the watches that the mirror serves.
  package enum WatchEvent {
    /// The mirror knows no leader, and does not serve through outages.
    case lostLeader
    case stoppedServing
    case resumed
  }
  package var onWatchEvent: (WatchEvent) -> Void = { _ in }
  /// The mirror's state at the previous tick. Watches move when it changes.
  private var previous: (isFollowing: Bool, isStalled: Bool) = (false, false)
  /// Lasting problems that the log has named: the watch stream broke and no other one is open, and why members refuse the mirror's reads.
  /// It has also named the contents of the present copy. `interruptedAt` is the watch's last failure, until its recovery is logged.
  private var logged: (isInterrupted: Bool, interruptedAt: Instant?, refusal: RPCStatus?, contents: Bool) = (
    false, nil, nil, false
  )
  /// Why the last read or watch of the mirror failed; nil once the cluster has confirmed the copy again.
  package private(set) var lastError: String?
  private(set) var isClosed = false
  let loop: EventLoop
  /// For calls that may outlive the host. Weak references to it would slow each read.
  private(set) lazy var unownedSelf: UnownedReference<MirrorHost> = UnownedReference(self)
  /// With the mirror's own user.
  let client: Client
  /// For the rights of clients, which are checked with their own tokens.
  let judging: Client
  private let files: MirrorFiles
  private let members: MemberStates
  var verdict: OutageMonitor { members.members.outage }
  let log: Log
  /// The watch stream, and its number in the mirror. `rpc` is nil while the mirror signs in.
  private var stream: (number: UInt64, rpc: RPC?, route: MemberRoute?)?
  private var ticker: Timer?
  private var confirmationTimer: Timer?
  package private(set) lazy var outage: OutageState = OutageState(self, members.members)
  /// The cluster of a stored copy that was made under other flags, until the proxy has chosen its own.
  private var doubtedOrigin: ClusterIdentity?

  /// - Parameter namespace: the prefixes in `settings` are relative to it.
  package init(
    _ settings: MirrorSettings, directory: String, _ link: ClusterLink, within namespace: Namespace
  ) throws {
    let members = link.members
    (loop, judging, log) = (link.loop, link.client, link.log)
    var own: ClientSettings = judging.settings
    if let both = settings.user.cut(at: ":") { (own.user, own.password) = both }
    if !settings.passwordFile.isEmpty {
      own.user = settings.user
      try own.usePassword(in: PasswordFile(path: settings.passwordFile))
    }
    own.receiveBytes = Limits.Client.receiveBytes
    self.members = MemberStates(members, own, lane: .mirror)
    own.connectWait = .init(longest: Limits.Mirror.connectWaitTime, duringOutage: .zero)
    client = Client(OwnCalls(members, own, lane: .mirror))
    do throws(DiskError) { files = try MirrorFiles(directory, log: log) } catch {
      throw ProxyFailure("the mirror cannot use \(directory): \(error)")
    }
    let relative = Coverage(prefixes: settings.mirrorsAll ? [] : settings.prefixes.map(\.bytes))
    var options = Self.options(settings, Coverage(relative.ranges.map(namespace.into)), seed: own.seed)
    options.prefixes = (settings.mirrorsAll ? ["all"] : settings.prefixes).map { text in
      (text, namespace.into(settings.mirrorsAll ? .everything : Coverage(prefixes: [text.bytes]).ranges[0]))
    }
    let kept = files.openKept(prefix: namespace.prefix, relative: relative, absolute: options.coverage)
    let origin = (kept ?? files.unused).flatMap(Mirror.origin).map {
      ClusterIdentity(cluster: $0.cluster, history: $0.history)
    }
    if let origin, !members.history.trustsStoredData(of: origin) {
      // Without these rows, no read is served from the copy until a member has answered.
      for key in [Self.confirmedAt, Self.openMark] { kept?.delete(.meta, key) }
      doubtedOrigin = origin
    }
    mirror = Mirror(options, backend: kept, age: Self.age(of: kept, loop), now: loop.now)
    if let kept, doubtedOrigin != nil, !mirror.store.isCopy { files.unused = kept }
    // Progress replies do not matter if each revision has an event.
    mirror.progressReplies = options.hasAllRevisions ? .reliable : .unknown
    // The record of a certificate user contains no secret, so it needs no consent.
    let isIssued: Bool = members.tls.certificate == .issued && options.outageStaleness > .zero
    clients.saves = (settings.cachesCredentials, settings.cachesCredentials || isIssued)
    let backend: any Backend = mirror.store.backend
    if let row = backend.get(.meta, Self.confirmedAt), let confirmedAt { outage.stamp = (row, confirmedAt) }
    if let stamp = outage.stamp, backend.get(.meta, Self.trustedMark) == stamp.row {
      mirror.trustStoredCopy()
    }
    outage.load(mirror, isOpen: (kept ?? files.unused)?.get(.meta, Self.openMark) != nil, now: now)
    guard mirror.store.isCopy else { return }
    log(.info, "the mirror continues at revision \(mirror.store.currentRevision)")
  }

  deinit { unownedSelf.cut() }

  private static func options(_ settings: MirrorSettings, _ coverage: Coverage, seed: UInt64)
    -> Mirror.Options
  {
    var options = Mirror.Options(seed: seed)
    options.coverage = coverage
    options.maxBytes = settings.maxBytes > 0 ? Int64(settings.maxBytes) : .max
    options.maxStaleness = settings.maxStaleness
    options.outageStaleness = settings.outageStaleness ?? .zero
    return options
  }

  package func start() {
    files.watch(on: loop) { [unowned self] in endTurn() }
    ticker = Timer(loop, every: Limits.Mirror.tickInterval) { [unowned self] in tick() }
    confirmationTimer = Timer(loop) { [unowned self] in tick() }
    if !mirror.options.hasAllRevisions {
      members.onStatus = { [unowned self] in
        mirror.progressReplies = $0
        if $0 == .useless, mirror.store.isCopy, mirror.store.backend.get(.meta, Self.trustedMark) != nil {
          mirror.store.backend.delete(.meta, Self.trustedMark)
        }
      }
    }
    members.start()
    reportHistory()
    performEffects()
  }

  /// A member got connected, or the members have changed.
  package func memberConnected() {
    // Not before `start`, and not after `close`.
    guard ticker != nil else { return }
    members.check()
    reportHistory()
    mirror.memberConnected(now: loop.now)
    performEffects()
  }

  private func reportHistory() {
    if let followed = members.history.decision.followed, let origin = doubtedOrigin.take(),
      origin.conflicts(with: followed)
    {
      members.history.reset(
        because: "the mirror's copy is of \(origin.name), and the proxy serves \(followed.name)")
    }
    mirror.membersReported(members.history.decision.followed?.history, now: loop.now)
  }

  /// The cluster has another history, or has revoked the proxy's certificate: drops the copy, and what is known of permissions and members.
  func dropState(setsAside: Bool = true) {
    guard !isClosed else { return }
    mirror.dropState(setsAside: setsAside, now: loop.now)
    files.discardUnused(setsAside: setsAside)
    reportHistory()
    rights.forgetAll()
    clients.removeAll()
    outage.answers?.removeAll()
    members.forgetLeader()
    previous.isFollowing = false
  }

  package func close() {
    clients.tick()
    storeAge(isLast: true)
    isClosed = true
    ticker = nil
    confirmationTimer = nil
    closeWatch()
    members.close()
    outage.logins.close()
    files.close()
  }

  package var now: Instant { loop.now }
  var clients: KnownClients { outage.clients }

  package var isReceivingChanges: Bool { mirror.isFollowing(now: now) && logged.refusal == nil }

  // MARK: Time

  private func tick() {
    // A running cluster may acquire its identity at any time.
    reportHistory()
    logRecovery()
    if !exchange(&logged.contents, with: hasCopy), hasCopy { log(.info, "the mirror has \(contents)") }
    if let since = mirror.unansweredSince, now - since > Limits.Mirror.leaderReplyTime {
      verdict.unanswered(since: since)
    }
    mirror.tick(now: loop.now)
    rights.tick(now: loop.now)
    sendProbes()
    outage.review.tick()
    outage.answers?.tick()
    storeAge()
    // The new copy needs its age and `openMark` to be served after a restart during an outage.
    if mirror.state == .following, outage.storedAt != nil || !clients.isOpen {
      files.replaceUnused(with: mirror.store.backend)
    }
    performEffects()
    let isStalled = mirror.isStalled(now: loop.now)
    if !exchange(&previous.isStalled, with: isStalled), isStalled {
      log(.warning, "the mirror's disk is slow or full; members serve its clients until it has caught up")
      onWatchEvent(.stoppedServing)
    }
    let isFollowing = isReceivingChanges
    if isFollowing { lastError = nil }
    if !exchange(&previous.isFollowing, with: isFollowing), isFollowing { onWatchEvent(.resumed) }
  }

  /// An outage has begun or ended.
  package func verdictChanged() {
    clients.tick()
    mirror.verdictChanged(isOutage: verdict.isOn, now: now)
    // Members serve the watches that require a leader while the mirror does not know of one.
    if verdict.isOn, mirror.options.outageStaleness == .zero { onWatchEvent(.lostLeader) }
  }

  /// Call it at the end of each turn of the loop.
  package func endTurn() {
    if isClosed { return }
    let hasMore = mirror.endTurn(now: loop.now)
    performEffects()
    stream?.rpc?.isPaused = mirror.isWaitingForDisk
    if mirror.isBehind { stream?.route?.connection?.expectEvents(isOverdue: true) }
    if let due = mirror.confirmationDue { confirmationTimer?.once(after: max(.zero, due - loop.now)) }
    if hasMore { loop.post {} }
  }

  /// Calls `done` with true if the mirror may show this past revision: the cluster has not compacted it, or cannot be reached.
  package func confirm(_ revision: Int64, _ done: @escaping (Bool) -> Void) {
    guard !mirror.isClusterAway else { return done(true) }
    let reader = ConfirmationCallback { [verdict] in
      $0 == .current ? done(true) : verdict.whenDecided { done(verdict.isOn) }
    }
    mirror.wait(reader, revision: revision, now: loop.now)
    performEffects()
  }

  // MARK: Effects

  package func performEffects() {
    // Some effects have their reply at once, which may have effects again.
    while true {
      let effects = mirror.removeEffects()
      if effects.isEmpty { return }
      for effect in effects { perform(effect) }
    }
  }

  private func perform(_ effect: MirrorEffect) {
    switch effect {
    case .openBackend: openBackend()
    case .discard(let backend, let keys, let setsAside):
      files.discard(backend, keys: keys, setsAside: setsAside)
      // A new copy may have taken its place.
      outage.storedAt = nil
    case .fetchPage(let range, let number): read(range, number, timeout: Limits.Mirror.pageTimeout)
    case .confirm(let range, let number): confirm(range, number)
    case .openWatch(let requests, let number): openWatch(requests, number)
    case .closeWatch(let number): if stream?.number == number { closeWatch() }
    case .requestProgress(let number):
      guard stream?.number == number else { return }
      stream?.rpc?.send(WatchRequest(requestUnion: .progressRequest(WatchProgressRequest())))
    case .endWatchers:
      previous.isFollowing = false
      onWatchEvent(.stoppedServing)
    case .historyChanged(let reason): members.history.reset(because: reason)
    case .skipsChanges(let revision):
      log(.warning, "the mirror cannot receive the changes after revision \(revision), and loads a new copy")
    case .stopped(let bytes):
      log(
        .warning,
        "the mirror has stopped, and members answer everything: the keys need \(bytes) bytes, and it may have "
          + "\(mirror.options.maxBytes). Raise --mirror-max-bytes, or mirror fewer prefixes"
      )
    }
  }

  private func openBackend() {
    do throws(BackendError) { mirror.backendReady(try files.create(), now: loop.now) } catch {
      log(.warning, "the mirror cannot create its store: \(error)")
      mirror.backendFailed(now: loop.now)
    }
  }

  private func confirm(_ range: RangeRequest, _ number: UInt64) {
    members.readAtLeader(range) { [unownedSelf] result, contact in
      guard let host = unownedSelf.target, !host.isClosed else { return }
      guard let result else { return host.read(range, number, timeout: Limits.Mirror.confirmationTimeout) }
      host.readEnded(range, number, result, contact)
    }
  }

  private func read(_ range: RangeRequest, _ number: UInt64, timeout: TimeSpan) {
    client.call(EtcdRPC.rangeOnce, range, deadline: loop.now + timeout) { [unownedSelf] in
      unownedSelf.target?.readEnded(range, number, $0)
    }
  }

  private func readEnded(
    _ range: RangeRequest, _ number: UInt64, _ result: Result<RangeResponse, RPCFailure>,
    _ contact: Contact? = nil
  ) {
    if isClosed { return }
    switch result {
    case .success(let reply) where reply.header?.staleSeconds ?? 0 > 0:
      lastError = "its endpoint is a mirror that has lost the cluster"
      verdict.unanswered()
      mirror.callFailed(.noLeader, number: number, now: loop.now)
    case .success(let reply):
      if logged.refusal.take() != nil { log(.info, "the mirror may read the keys again") }
      if !range.serializable { verdict.answered() }
      if provesOpenness { clients.noteOpen(at: reply.header?.revision ?? 0) }
      mirror.receive(reply, for: number, contactSince: contact?.since, now: loop.now)
    case .failure(let failure):
      lastError = failure.status.message
      noteRefusal(failure)
      verdict.unanswered()
      mirror.callFailed(failure.status, number: number, now: loop.now)
    }
    performEffects()
  }

  /// Clients notice nothing when the mirror lacks rights, so the log says it, once.
  private func noteRefusal(_ failure: RPCFailure) {
    guard failure.status.needsOperator else { return }
    noteAuthenticationEnabled()
    guard failure.status != logged.refusal else { return }
    logged.refusal = failure.status
    if failure.status == .proxyCertificateRevoked {
      log(.error, "the mirror drops its copy and its saved users: \(failure.status.message)")
      // An emptied cluster says the same of a certificate that it has never known, but the mirror has no copy of that cluster.
      if mirror.store.isCopy { files.setAside.remove() }
      return dropState(setsAside: false)
    }
    log(
      .warning,
      "the mirror may not read the keys, so members answer everything: \(failure). " + refusalAdvice)
  }

  private var refusalAdvice: String {
    members.certificate == .issued && client.settings.user.isEmpty
      ? "Run `etcdctl cert NAME --proxy` again, which lets the proxy's user read all keys"
      : "With authentication, --mirror-user must be NAME:PASSWORD of a user who may read all mirrored keys"
  }

  // MARK: The watch stream

  private func openWatch(_ requests: [WatchCreateRequest], _ number: UInt64) {
    closeWatch()
    guard logged.isInterrupted else { return sendWatch(requests, number) }
    // Whatever ended the last watch may call for a new token: authentication was enabled, a member restarted, or the token expired.
    stream = (number, nil, nil)
    client.signIn(deadline: loop.now + Limits.Mirror.pageTimeout, requiresLeader: true) {
      [unownedSelf] failure in
      guard let host = unownedSelf.target, host.stream?.number == number else { return }
      if let failure { return host.watchEnded(number, failure) }
      host.sendWatch(requests, number)
    }
  }

  private func sendWatch(_ requests: [WatchCreateRequest], _ number: UInt64) {
    if !client.token.isEmpty { noteAuthenticationEnabled() }
    let rpc = client.open(
      EtcdRPC.watch, RPCOptions(requiresLeader: true),
      onMessage: { [unownedSelf] in unownedSelf.target?.received($0, number) },
      onEnd: { [unownedSelf] in unownedSelf.target?.watchEnded(number, $0) })
    let route: MemberRoute? = (client.router as? OwnCalls)?.monitor(rpc) { [unownedSelf] in
      guard let host = unownedSelf.target, host.stream?.number == number else { return }
      if host.stream?.route?.isTooFar != true { host.noteInterruption("its member has stopped responding") }
      host.closeWatch()
      host.mirror.watchEnded(stream: number, now: host.loop.now)
    }
    stream = (number, rpc, route)
    for (place, var request) in requests.enumerated() {
      request.watchID = Self.firstWatchID + Int64(place)
      rpc.send(WatchRequest(requestUnion: .createRequest(request)))
    }
  }

  /// Far above the IDs that a server would choose itself.
  private static let firstWatchID: Int64 = 1 << 20

  private func closeWatch() { stream.take()?.rpc?.cancel() }

  private func received(_ message: ByteSpan, _ number: UInt64) {
    guard let reply = try? WatchResponse(decoding: message) else { return }
    if reply.canceled, reply.compactRevision == 0 {
      if reply.cancelReason == RPCStatus.userEmpty.description { noteAuthenticationEnabled() }
      noteInterruption("a member cancelled its watch: \(reply.cancelReason)")
    } else if reply.created {
      logged.isInterrupted = false
    }
    if reply.created, !reply.canceled { members.honorsWatchIDs = reply.watchID >= Self.firstWatchID }
    if !reply.events.isEmpty {
      stream?.route?.connection?.expectEvents()
      verdict.answered()
    }
    mirror.receive(reply, from: number, now: loop.now)
    // Unlike Go's, our members send an anonymous watch nothing that follows the enabling of authentication.
    if !reply.canceled, provesOpenness, stream?.route?.connection?.leadsToOwnMember == true {
      clients.noteOpen(at: mirror.store.currentRevision)
    }
  }

  private func watchEnded(_ number: UInt64, _ failure: RPCFailure?) {
    guard stream?.number == number else { return }
    stream = nil
    noteInterruption(failure?.description)
    mirror.watchEnded(stream: number, isRefusal: failure?.status.needsOperator == true, now: loop.now)
  }

  /// Logs each outage once, not each attempt.
  private func noteInterruption(_ reason: String?) {
    lastError = reason ?? lastError
    if let reason, logged.interruptedAt == nil { log(.warning, "the mirror gets no changes: \(reason)") }
    logged.isInterrupted = true
    logged.interruptedAt = loop.now
  }

  /// A watch can fail again right after it was created, for example at an event that is too large.
  private func logRecovery() {
    guard let since = logged.interruptedAt, !logged.isInterrupted,
      loop.now - since >= Limits.Mirror.recoveryTime
    else { return }
    logged.interruptedAt = nil
    log(.info, "the mirror gets changes again")
  }

  // MARK: Rights

  /// Sends the questions that `rights` has.
  func sendProbes() {
    for (number, read) in rights.removeProbes() {
      let metadata = HeaderList(
        token: String(utf8: read.token), user: read.user, certificateID: read.certificateID)
      judging.probe(KeyRange(read.key, read.rangeEnd), metadata: metadata, timeout: Limits.Mirror.rightTime) {
        [unownedSelf, stamp = clients.stamp] refusal in
        guard let host = unownedSelf.target, host.rights.awaits(number) else { return }
        host.clients.note(ReadRights.verdict(refusal), on: read, stamp)
        host.rights.replied(refusal, to: number, now: host.now)
      }
    }
  }

  /// A member serves this read, but the mirror may have to serve its client during the next outage.
  func refreshPermission(_ read: ReadRights.Read) {
    guard !isOutOfSpace, !verdict.isOn else { return }
    _ = rights.check(read, now: now, nil)
    sendProbes()
  }

  /// Calls `done` with true if the mirror knows that a client without a name may read these keys.
  package func checkRight(to keys: KeyRange, _ done: @escaping (Bool) -> Void) {
    func decide(_ found: ReadRights.Verdict) {
      guard found == .passOn else { return done(found == .allowed) }
      verdict.whenDecided { [self] in done(verdict.isOn && clients[.anonymous]?.mayRead(keys) == true) }
    }
    let read = ReadRights.Read(keys.key, keys.rangeEnd)
    let known: ReadRights.Verdict? =
      verdict.isOn ? .passOn : rights.check(read, now: now, RightsCallback(decide))
    if let known { decide(known) } else { sendProbes() }
  }

  /// Forgets what was allowed only because authentication was off. Call it on any evidence that it is on.
  func noteAuthenticationEnabled() {
    rights.noteAuthenticationEnabled()
    if clients.isOpen { clients.removeAll() }
  }

  /// The mirror's own calls are as anonymous as a client's. A proxy on the way could have served them from a cached permission.
  private var provesOpenness: Bool {
    client.settings.user.isEmpty && members.certificate != .issued
      && stream?.route?.connection?.leadsToProxy == false
  }

  // MARK: Age

  /// How old the mirror's state may be. If nobody knows, as old as the clock.
  var ageSeconds: UInt64 {
    let age = mirror.age(now: loop.now)
    return UInt64(max(0, age == .always ? loop.wallNanoseconds : age.nanoseconds)) / 1_000_000_000
  }

  /// Nil if the mirror has never been loaded, or its saved copy has no date.
  package var knownAgeSeconds: UInt64? { mirror.age(now: loop.now) == .always ? nil : ageSeconds }
  private var hasCopy: Bool { mirror.store.isCopy && !isLoading && !isOutOfSpace }

  /// The number of keys in each prefix; nil while the mirror has no complete copy.
  package var keyCounts: [(prefix: String, keys: Int?)] {
    mirror.options.prefixes.map {
      ($0.text, hasCopy ? mirror.store.count(below: $0.keys.key, $0.keys.rangeEnd) : nil)
    }
  }

  /// The same for the log.
  package var contents: String {
    keyCounts.map { prefix, keys in
      (keys.map { "\($0) key\($0 == 1 ? "" : "s")" } ?? "no copy yet")
        + (prefix == "all" ? "" : " under \(goQuoted(prefix))")
    }.joined(separator: ", ")
  }

  package var setAsidePath: String? { files.setAside.path }
  package var isLoading: Bool { mirror.state == .loading }
  package var isOutOfSpace: Bool { mirror.state == .stopped }
  package var isServingStale: Bool { staleSeconds > 0 && answersDuringOutage }

  package var answersDuringOutage: Bool {
    mirror.isReadable && mirror.options.allowsDuringOutage(age: mirror.age(now: loop.now))
      && clients.hasUsable
  }

  /// The cluster cannot be reached, and `--stale` allows the copy to be served.
  var isServingOutage: Bool {
    mirror.isClusterAway && mirror.isReadable && mirror.options.allowsDuringOutage(age: mirror.age(now: now))
  }

  /// When the cluster last confirmed the copy; nil if that is not known.
  var confirmedAt: Instant? { mirror.copyAge(now: now) == .always ? nil : now - mirror.copyAge(now: now) }

  /// The age, rounded up, for replies while the cluster cannot be reached; otherwise 0.
  var staleSeconds: UInt64 { mirror.isClusterAway ? ageSeconds + 1 : 0 }

  /// The header of the mirror's replies.
  var header: ResponseHeader {
    var header: ResponseHeader = mirror.header
    header.staleSeconds = staleSeconds
    return header
  }

  /// Tells the client that the reply may be old. The reply's own header says so too.
  func markOld(_ exchange: Exchange) { exchange.replyFields.add("etcd-stale-seconds", "\(staleSeconds)") }

  private static let confirmedAt = "confirmedAt".bytes
  /// Repeats `confirmedAt` while a copy of several ranges shows one revision.
  private static let trustedMark: Bytes = "mirrorTrustedAt".bytes
  /// There while authentication is off.
  private static let openMark = "open".bytes

  /// A process that starts during an outage serves everybody if it finds the mark, so the mark must go as soon as it is wrong.
  func removeOpenMark() {
    let backend: any Backend = mirror.store.backend
    guard !isClosed else { return }
    // The disk may be too full to remove only the mark.
    if files.unused?.get(.meta, Self.openMark) != nil { files.discardUnused() }
    guard backend.get(.meta, Self.openMark) != nil else { return }
    backend.delete(.meta, Self.openMark)
    backend.commitAndWait()
  }

  /// Something in `outage` has changed.
  func storeSoon() { outage.isChanged = true }

  /// Stores when the state was last the newest, so that a later process knows how old it is.
  private func storeAge(isLast: Bool = false) {
    defer { outage.storeChanges(mirror, isLast: isLast, now: now) }
    guard mirror.state == .following else { return }
    if let last = outage.storedAt, !isLast, loop.now - last < Limits.Mirror.ageInterval { return }
    let age = mirror.copyAge(now: loop.now)
    let isOfUse: Bool = clients.isOpen || clients.saves.certificates || isLast || outage.stamp == nil
    guard age < Limits.Mirror.ageInterval, isOfUse else { return }
    outage.storedAt = loop.now
    let backend = mirror.store.backend
    let stamp: Bytes = String(loop.wallNanoseconds - age.nanoseconds).bytes
    backend.put(.meta, Self.confirmedAt, stamp)
    if mirror.isReadable, mirror.options.coverage.ranges.count > 1 {
      backend.put(.meta, Self.trustedMark, stamp)
    }
    outage.stamp = (stamp, loop.now - age)
    if clients.isOpen { backend.put(.meta, Self.openMark, [1]) }
  }

  private static func age(of backend: (any DurableStore)?, _ loop: EventLoop) -> TimeSpan {
    guard let stored = backend?.get(.meta, confirmedAt), let time = Int64(String(utf8: stored)) else {
      return .always
    }
    return TimeSpan(nanoseconds: max(0, loop.wallNanoseconds - time))
  }
}

private final class RightsCallback: RightsCaller {
  private let done: (ReadRights.Verdict) -> Void
  init(_ done: @escaping (ReadRights.Verdict) -> Void) { self.done = done }
  func rightsReplied(_ verdict: ReadRights.Verdict) { done(verdict) }
}

/// A read as a closure.
final class ConfirmationCallback: MirrorReader {
  private let done: (MirrorOutcome) -> Void
  init(_ done: @escaping (MirrorOutcome) -> Void) { self.done = done }
  func mirrorReplied(_ outcome: MirrorOutcome) { done(outcome) }
}
