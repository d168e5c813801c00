import Base
import Client
import Config
import Event
import HTTP
import Mirror
import Wire

/// What a proxy knows of its clients' gRPC calls: the cache, watches and leases that they share, and the keys that it owns.
final class GRPCProxy {
  unowned let loop: EventLoop
  let features: ProxyFeatures
  /// Where clients reach this proxy, for the list of members; empty: the list names the members.
  let advertisedURL: String
  let pool: MemberPool
  let namespace: Namespace
  let log: Log
  var cache = RangeCache()
  private(set) lazy var watches = SharedWatches(pool, namespace)
  /// Nil without `--mirror`.
  let mirror: MirrorHost?
  private lazy var invalidator = CacheInvalidator(self)
  private(set) lazy var authentication = AuthenticationMonitor(self)
  /// One for streams that require a leader, one for the others.
  private lazy var keepAliveHubs = [
    KeepAliveHub(pool, requiresLeader: false), KeepAliveHub(pool, requiresLeader: true),
  ]
  /// The highest revision in any reply.
  private(set) var newest: Int64 = 0
  private var watchStreams: [ObjectIdentifier: DownstreamWatch] = [:]
  /// nil without `--resolver-prefix`.
  let registration: Registration?
  /// nil without `--experimental-leasing-prefix`.
  private(set) lazy var leasing: LeasingHub? =
    features.leasingPrefix.isEmpty ? nil : LeasingHub(self, prefix: features.leasingPrefix.bytes)

  init(
    _ features: ProxyFeatures, _ pool: MemberPool, advertisedURL: String = "",
    registration: Registration? = nil, mirror: MirrorHost?, log: Log
  ) {
    loop = pool.loop
    self.features = features
    self.advertisedURL = advertisedURL
    self.pool = pool
    self.registration = registration
    self.mirror = mirror
    self.log = log
    namespace = Namespace(features.namespace.bytes)
    if let mirror { watches.mirrored = MirroredWatches(watches, mirror) }
    pool.onLeft = { [unowned self] channel in
      watches.leave(channel)
      for hub in keepAliveHubs { hub.leave(channel) }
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

  func close() {
    mirror?.close()
    pool.close()
  }

  // MARK: Members

  /// DNS, or the cluster's own list, names other members.
  func replaceMembers(_ endpoints: [String]) {
    do throws(ClientError) {
      try pool.replace(endpoints)
      try mirror?.replaceMembers(endpoints)
    } catch {
      log(
        .error, "the new members cannot be called", LogField("endpoints", .texts(endpoints)),
        LogField("error", "\(error)"))
    }
  }

  /// Checks a client's right to watch these keys, by a read that returns none of them. As etcd 3.4: proxy/grpcproxy/watch.go,
  /// checkPermissionForWatch.
  ///
  /// - Parameter serializable: the member's present state is enough. A linearizable read makes sure of the newest.
  func checkRight(
    to keys: RequestRange, serializable: Bool = true, _ done: @escaping (ReadRights.Verdict) -> Void
  ) {
    guard serializable, let mirror else { return askRight(to: keys, serializable: serializable, done) }
    mirror.checkRight(keys.key.bytes, keys.end.bytes) { [unowned self] verdict in
      if verdict == .passOn { askRight(to: keys, serializable: true, done) } else { done(verdict) }
    }
  }

  private func askRight(
    to keys: RequestRange, serializable: Bool, _ done: @escaping (ReadRights.Verdict) -> Void
  ) {
    var request = RangeRequest(key: keys.key.bytes, rangeEnd: keys.end.bytes)
    request.serializable = serializable
    request.countOnly = true
    namespace.into(&request)
    pool.call("/etcdserverpb.KV/Range", request, timeout: Limits.GRPCProxy.connectWaitTime) {
      result in
      if case .failure(let status) = result { done(ReadRights.verdict(status)) } else { done(.allowed) }
    }
  }

  /// A linearizable read. A refusal for lack of rights shows a healthy cluster too. As etcd 3.4: proxy/grpcproxy/health.go.
  /// A proxy that answers from its mirror during an outage stays healthy.
  func checkHealth(_ done: @escaping (Bool) -> Void) {
    if let mirror, mirror.staleSeconds > 0, mirror.answersDuringOutage { return done(true) }
    pool.call(
      "/etcdserverpb.KV/Range", RangeRequest(key: "a".bytes), timeout: Limits.Page.healthTimeout
    ) { result in
      switch result {
      case .success: done(true)
      case .failure(let status):
        done([RPCStatus.permissionDenied, .userEmpty].contains { $0.message == status.message })
      }
    }
  }

  // MARK: Cache

  /// No reply to a serializable read of this range was kept.
  func missed(_ range: RequestRange) { invalidator.missed(range) }

  /// The lowest revision that a serializable read may return; 0 where any may.
  var orderingFloor: Int64 { features.ordersReads ? newest : 0 }

  func saw(_ revision: Int64) { newest = max(newest, revision) }

  /// A client that watches from now on must not get the events of writes that it knows already.
  var revisionOfNow: Int64 { max(newest, watches.header.revision) }

  // MARK: Rights

  /// Anonymous clients get replies or events that no member has judged.
  var sharesAnything: Bool { cache.rangeCount > 0 || watches.watcherCount > 0 }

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
