import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdMirror
import EtcdPolicy
import EtcdUpstream
import EtcdWire

/// What a proxy knows of its clients' gRPC calls: the cache, watches and leases that they share, and the keys that it owns.
final class GRPCProxy {
  var loop: EventLoop { members.loop }
  let features: ProxyFeatures
  /// Where clients reach this proxy, for the list of members; empty: the list names the members.
  let advertisedURL: String
  let forwarder: Forwarder
  var members: UpstreamMembers { forwarder.members }
  /// For the proxy's own calls.
  let client: Client
  let limits: MessageLimits
  let namespace: Namespace
  let log: Log
  var cache = RangeCache()
  private(set) lazy var watches = SharedWatches(self)
  /// Nil without `--mirror`.
  let mirror: MirrorHost?
  private(set) lazy var invalidator = CacheInvalidator(self)
  private(set) lazy var authentication = AuthenticationMonitor(self)
  /// One for streams that require a leader, one for the others.
  private lazy var keepAliveHubs = [
    KeepAliveHub(self, requiresLeader: false), KeepAliveHub(self, requiresLeader: true),
  ]
  /// The highest revision in any reply.
  private(set) var newest: Int64 = 0
  /// See `sawLower`.
  private var lowerRevision: Int64?
  private var watchStreams: [ObjectIdentifier: DownstreamWatch] = [:]
  /// nil without `--resolver-prefix`.
  var registration: Registration?
  /// nil without `--experimental-leasing-prefix`.
  private(set) lazy var leasing: LeasingHub? =
    features.leasingPrefix.isEmpty ? nil : LeasingHub(self, prefix: features.leasingPrefix.bytes)

  /// - Parameter mirrorDirectory: for the copy of the keys, if `features` want one.
  init(
    _ features: ProxyFeatures, _ forwarder: Forwarder, limits: MessageLimits, advertisedURL: String = "",
    mirrorDirectory: String, seed: UInt64, log: Log
  ) throws {
    self.features = features
    self.forwarder = forwarder
    self.limits = limits
    self.advertisedURL = advertisedURL
    self.log = log
    namespace = Namespace(features.namespace.bytes, isIsolated: features.isolatesNamespace)
    var settings: ClientSettings = ClientSettings(endpoints: [])
    (settings.seed, settings.receiveBytes) = (seed, limits.receive)
    client = Client(OwnCalls(forwarder.members, settings))
    mirror =
      features.mirror.isOn
      ? try MirrorHost(
        features.mirror, directory: mirrorDirectory, forwarder.members, judging: client, namespace, log: log)
      : nil
    if let mirror { watches.mirrored = MirroredWatches(watches, mirror) }
    members.onConnected = { [unowned self] in
      watches.verifyHistory()
      leasesChanged()
      watches.leaveFormerMembers()
      for hub in keepAliveHubs { hub.leaveFormerMember() }
      mirror?.memberConnected()
    }
  }

  /// A call cannot go to a member as it came.
  var changesCalls: Bool { !namespace.isEmpty || !features.leasingPrefix.isEmpty }

  // MARK: Start and end

  func start() {
    mirror?.start()
    authentication.start()
    registration?.start()
    leasing?.start()
  }

  /// First the registration goes, so that no new clients come. Then owned keys are given back.
  func leave(_ done: @escaping () -> Void) {
    let returnKeys: () -> Void = { [self] in
      if let leasing { leasing.leave(done) } else { done() }
    }
    if let registration { registration.revoke(returnKeys) } else { returnKeys() }
  }

  // MARK: Members

  /// Checks a client's right to watch these keys, by a read that returns none of them. As etcd 3.4: proxy/grpcproxy/watch.go,
  /// checkPermissionForWatch.
  func checkRight(to keys: KeyRange, _ done: @escaping (ReadRights.Verdict) -> Void) {
    guard let mirror else { return askRight(to: keys, serializable: true, done) }
    mirror.checkRight(keys.key, keys.rangeEnd) { [unowned self] verdict in
      if verdict == .passOn { askRight(to: keys, serializable: true, done) } else { done(verdict) }
    }
  }

  /// - Parameter serializable: the member's present state is enough. A linearizable read makes sure of the newest.
  func askRight(to keys: KeyRange, serializable: Bool, _ done: @escaping (ReadRights.Verdict) -> Void) {
    var request = RangeRequest(
      key: keys.key, rangeEnd: keys.rangeEnd, serializable: serializable, countOnly: true)
    namespace.into(&request)
    client.probe(request, timeout: Limits.GRPCProxy.connectWaitTime) { done(ReadRights.verdict($0)) }
  }

  /// A linearizable read. A refusal for lack of rights shows a healthy cluster too. As etcd 3.4: proxy/grpcproxy/health.go.
  /// A proxy that answers from its mirror during an outage stays healthy.
  func checkHealth(_ done: @escaping (Bool) -> Void) {
    if mirror?.isServingStale == true { return done(true) }
    client.probe(RangeRequest(key: "a".bytes), timeout: Limits.Page.healthTimeout) { [weak mirror] failure in
      if failure?.isLackOfRights ?? true { return done(true) }
      guard let mirror, mirror.answersDuringOutage else { return done(false) }
      // The mirror may not have noticed the outage yet.
      mirror.confirm(0, done)
    }
  }

  // MARK: The history

  /// The cluster has another history, so nothing that the proxy remembers is true any more.
  func dropState() {
    newest = 0
    mirror?.dropState()
    // First, so that the keys are not given back one by one to a cluster in which others may own them.
    leasing?.session.end("the cluster has another history", isGone: false)
    for stream in watchStreams.values { stream.historyChanged() }
    watches.dropState()
    cache.clear()
    leasesChanged()
    authentication.forget()
    registration?.followAgain()
    mirror?.performEffects()
  }

  /// The last change was compared with the cluster, after a reconnection or a reply with a lower revision.
  func resumed(_ outcome: ResumeCheck.Outcome) {
    switch outcome {
    case .verified: break
    case .contradicted(let reason): return members.history.reset(because: reason)
    case .unverifiable:
      // These are cheap to rebuild. Watches go on, as they would at a member.
      leasing?.session.end("the owned keys cannot be verified after a reconnection", isGone: false)
      cache.clear()
      newest = min(newest, lowerRevision ?? newest)
    }
    lowerRevision = nil
    watches.resumeWatches()
  }

  /// A linearizable reply has a lower revision than one before its request. Another proxy on the way can cause that too.
  func sawLower(_ revision: Int64) {
    lowerRevision = revision
    if !watches.resumeCheck.isPending { watches.verifyHistory() }
  }

  // MARK: Cache

  /// The lowest revision that a serializable read may return; 0 where any may.
  var orderingFloor: Int64 { features.ordersReads ? newest : 0 }

  func saw(_ revision: Int64) { newest = max(newest, revision) }

  /// A client that watches from now on must not get the events of writes that it knows already.
  var revisionOfNow: Int64 { max(newest, watches.header.revision) }

  // MARK: Rights

  /// Anonymous clients get replies or events that no member has judged.
  var sharesAnything: Bool { cache.rangeCount > 0 || watches.table.watcherCount > 0 }

  /// Users, roles or authentication itself may have been changed through this proxy.
  func rightsChanged() {
    cache.clear()
    authentication.check()
  }

  /// Members refuse anonymous clients now, so everything that these share ends. A member refuses them when they come again.
  func endShared(_ refusal: RPCStatus) {
    cache.clear()
    leasesChanged()
    watches.endAll(refusal)
  }

  // MARK: Streams

  func joined(_ stream: DownstreamWatch) { watchStreams[ObjectIdentifier(stream)] = stream }
  func left(_ stream: DownstreamWatch) { watchStreams[ObjectIdentifier(stream)] = nil }

  /// Ends the streams that have no end of their own, so that clients open them elsewhere.
  func endStreams() {
    for stream in watchStreams.values { stream.watchStreamFailed(.stopped) }
    for hub in keepAliveHubs { hub.endAll(.stopped) }
  }

  func keepAlives(requiresLeader: Bool) -> KeepAliveHub { keepAliveHubs[requiresLeader ? 1 : 0] }
  var sharedKeepAlives: UInt64 { keepAliveHubs.reduce(0) { $0 + $1.sharedCount } }

  /// Leases may have been granted or revoked through this proxy.
  func leasesChanged() {
    for hub in keepAliveHubs { hub.invalidate() }
  }
}

extension Client {
  /// Makes a unary call of the proxy itself, once: anonymous, or with the token in a client's `metadata`. Calls `done` once, after
  /// this method has returned.
  func callOnce(
    _ path: String, _ message: some WireMessage, metadata: HeaderList = HeaderList(), timeout: TimeSpan,
    _ done: @escaping (Result<Bytes, RPCStatus>) -> Void
  ) {
    attempt(EtcdRPC.method(path), message.encoded(), RPCOptions(deadline: now + timeout, metadata: metadata)) {
      done($0.mapError(\.status))
    }
  }

  /// Reads once, and calls `done` with the reason of a failure; with nil after a success.
  func probe(
    _ range: RangeRequest, metadata: HeaderList = [:], timeout: TimeSpan, _ done: @escaping (RPCStatus?) -> Void
  ) {
    callOnce("/etcdserverpb.KV/Range", range, metadata: metadata, timeout: timeout) {
      if case .failure(let status) = $0 { done(status) } else { done(nil) }
    }
  }
}

extension RPCStatus {
  var isLackOfRights: Bool { [Self.permissionDenied, .userEmpty].contains { $0.message == message } }
}
