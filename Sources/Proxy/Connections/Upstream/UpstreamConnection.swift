import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdSettings
import EtcdTLS
import EtcdTelemetry
import EtcdTransport
import EtcdWire
import Glibc

/// The kind of connection that a request needs.
package enum Lane: CaseIterable {
  /// An HTTP/1.1 connection, which carries one request at a time.
  case http1
  /// For requests that are no gRPC: a connection of `calls` where the endpoint answers them there, else one of `http1`.
  case pages
  /// HTTP/2, like the following.
  case calls
  /// For calls that are long in coming, and may never come in full. There they hold up no short call.
  case uploads
  /// For the mirror, so that large replies to clients never delay it.
  case mirror
  /// Only for checks. These connections are renewed every second, so that a check never waits on a dead one.
  case check

  package var isHTTP2: Bool { self != .http1 && self != .pages }
}

/// A connection of a proxy to an endpoint: how many calls it carries, and how long the endpoint may be silent.
package final class UpstreamConnection: Listed, CallConnection {
  let lane: Lane
  /// Calls with a large reply under way.
  package var largeReplies: Int = 0 { didSet { assert(largeReplies >= 0, "a large reply has ended twice") } }
  package var place = -1
  /// Over HTTP/2: whether the endpoint also answers here what is no gRPC.
  private(set) var servesPages: Bool = false
  /// It has carried calls before.
  private(set) var isUsed = false
  /// Since when it is connected, checked and admitted.
  private(set) var readySince: Instant?
  var isReady: Bool { readySince != nil }
  /// What the check of the connection has found.
  var finding: ConnectionCheck?
  private var isChecking: Bool = false
  /// HTTP/1.1: the check's request occupies the connection.
  private var isBusyWithCheck: Bool = false
  /// When a call last began or ended.
  private(set) var lastChange: Instant
  /// Strong reference: once the endpoint has left the cluster, only its last connections keep the pool.
  package let pool: ConnectionPool
  private let dialer: UpstreamDialer
  private var connection: OutgoingConnection?
  /// `UpstreamTLS.issuedVersion` at the handshake.
  private let issuedVersion: Int
  private var isClosed = false
  /// Why the connection ended while its check was under way.
  private var lastFailure: EndpointHealth?
  /// Notices an endpoint that takes no more bytes, by looks at the connection from time to time.
  private var sending = ProgressWatch()
  /// The shortest time that a request of the proxy itself has taken.
  private var fastestReply: TimeSpan?
  /// Since when the connection owes a reply, and the bytes that had left at the last tick.
  private var challenged: (since: Instant, sentBytes: UInt64)?
  private(set) var lastEvent: Instant?

  /// - Parameter finding: of a check that has just used up another connection. This one is then not checked.
  init(_ lane: Lane, _ dialer: UpstreamDialer, pool: ConnectionPool, finding: ConnectionCheck? = nil) {
    self.finding = finding
    self.finding?.listing = nil
    self.lane = lane
    self.dialer = dialer
    self.pool = pool
    issuedVersion = dialer.tls.issuedVersion
    lastChange = dialer.loop.now
    if let rejection = pool.currentRejection() {
      dialer.loop.post { [self] in close(rejection) }
      return
    }
    do throws(TLSError) { connection = try dialer.connect(pool, lane, owner: self) } catch {
      dialer.loop.post { [self] in close("\(error)") }
    }
  }

  deinit { connection?.close() }

  /// The time that a packet takes to the endpoint and back; nil if it is not known.
  var roundTrip: TimeSpan? { connection?.roundTrip }
  var loop: EventLoop { dialer.loop }
  var forwardsIdentity: Bool { dialer.tls.forwardsIdentity }
  var certificate: ProxyCertificate { dialer.tls.certificate }
  var identity: ClusterIdentity { finding?.identity ?? ClusterIdentity() }
  var address: SocketAddress? { connection?.address }
  var sentBytes: UInt64 { connection?.sentBytes ?? 0 }
  var lastReceived: Instant { connection?.lastReceived ?? lastChange }
  var hasCalls: Bool { connection?.callCount ?? 0 > 0 }
  var isAvailable: Bool { isReady && connection?.isAvailable == true }
  /// It accepts another call, which will not be one in a crowd.
  var hasRoom: Bool {
    guard isAvailable, let connection else { return false }
    let limit = lane == .uploads ? Limits.HTTPProxy.uploadsPerConnection : Limits.HTTPProxy.streamsPerConnection
    return connection.callCount < min(limit, connection.callLimit)
      && largeReplies < Limits.HTTPProxy.largeRepliesPerConnection
  }

  /// Opens a request that the proxy has composed.
  package func open(_ request: Request, _ handler: any CallHandler) -> Call? {
    forward(dialer.tls.needsListing ? markedAsOwn(request) : request, handler)
  }

  /// Opens a client's request.
  package func forward(_ request: Request, _ handler: any CallHandler) -> Call? {
    guard let call = connection?.open(request, handler) else { return nil }
    isUsed = true
    lastChange = dialer.loop.now
    return call
  }

  package func open(_ method: String, timeout: TimeSpan?, metadata: HeaderList, _ handler: any CallHandler)
    -> Call?
  {
    open(
      .grpc(method, authority: pool.authority, scheme: pool.scheme, timeout: timeout, metadata: metadata),
      handler)
  }

  /// A request for a certificate user may only go to a member that lists this proxy. A standby also serves clusters without TLS, whose
  /// members ignore the user while authentication is off.
  func admits(_ request: any RoutedRequest) -> Bool {
    !forwardsIdentity || isListed || !request.namesUser || certificate == .standby && !pool.url.scheme.isSecure
  }

  /// The waiter that got this connection opens no call on it.
  func returnUnused() {
    // Posted, because the next waiter may do the same.
    if !lane.isHTTP2 { loop.post { [self] in if isAvailable { pool.connectionFreed(self) } } }
  }

  // MARK: The check of the history

  private func beginCheck() {
    (isChecking, isBusyWithCheck) = (true, !lane.isHTTP2)
    ConnectionCheck.run(on: self) { [self] found in
      guard !isClosed else { return }
      isChecking = false
      pool.protocols.checked(lane, found, at: loop.now)
      guard let found else { return close(lastFailure ?? health(after: CallFailure.connectionLost.text)) }
      if found.expectsTLS { return close(UpstreamTLS.plainRefusal) }
      (finding, servesPages) = (found, found.servesPages && lane == .calls)
      guard found.closesConnection || lastFailure != nil, !lane.isHTTP2 else { return submit() }
      isClosed = true
      connection?.close()
      pool.replace(self, finding: found)
    }
  }

  private func submit() {
    guard !isClosed, !isReady, finding != nil, !isBusyWithCheck else { return }
    if let lastFailure { return close(lastFailure) }
    dialer.history.checked(self)
  }

  /// The connection may carry requests from now on.
  func admit() {
    guard !isClosed, !isReady else { return }
    readySince = dialer.loop.now
    isUsed = false
    lastChange = dialer.loop.now
    pool.connectionReady(self)
  }

  // MARK: Silence

  var silentTime: TimeSpan { Limits.Upstream.silentTime + (fastestReply ?? .zero) }
  func noteReply(after time: TimeSpan) { fastestReply = min(time, fastestReply ?? time) }

  /// Nothing has arrived for a while since a call was opened.
  var isLate: Bool { lastChange > lastReceived && loop.now - lastChange >= Limits.Upstream.silentTime }
  var canBeChallenged: Bool { lane.isHTTP2 && lane != .check && isAvailable }

  /// Opens a call that needs no permission, disk or quorum. It is not a ping, because members disconnect clients that ping often.
  func challenge(since: Instant) {
    guard challenged == nil, canBeChallenged else { return }
    challenged = (since, sentBytes)
    dialer.review(loop.now)
    MemberFetch(HealthProbe.callPath, message: [], to: .connection(self)).start { [self] _ in
      challenged = nil
      dialer.review(loop.now)
      if isAvailable { pool.connectionResponds(self) }
    }
  }

  /// A watch on this connection is active, so the connection is challenged soon if nothing more arrives.
  ///
  /// - Parameter isOverdue: an event is known to be missing. Repeating this does not postpone the challenge.
  package func expectEvents(isOverdue: Bool = false) {
    if isOverdue, let lastEvent, lastEvent >= lastReceived, loop.now - lastEvent < Limits.Lateness.attentionTime
    {
      return
    }
    lastEvent = loop.now
    dialer.review(loop.now + Limits.Upstream.shortestProbeInterval)
  }

  /// Since when nothing has arrived during a handshake or a challenge.
  var unansweredSince: Instant? { isReady ? challenged.map { max($0.since, lastReceived) } : lastReceived }

  /// Nil unless the connection has failed a challenge. When a machine disappears or a firewall drops a flow, nothing closes it.
  package var silentSince: Instant? {
    guard let since = challenged.map({ max($0.since, lastReceived) + silentTime }) else {
      return nil
    }
    return since <= loop.now ? since : nil
  }

  func tick(isDoubted: Bool, at now: Instant) {
    guard let connection, !isClosed else { return }
    let (silence, settings) = (now - max(connection.lastReceived, lastChange), dialer.settings)
    if connection.isConnected, !connection.isReady || isChecking || isBusyWithCheck,
      silence > Limits.HTTPProxy.handshakeTime
    {
      var health = health(
        after: connection.isReady ? "it does not answer which cluster it belongs to" : "handshake timeout")
      health.state = .silent
      return close(health)
    }
    // Members keep the connection of a revoked certificate open, so new files would otherwise have no effect.
    if isAvailable, issuedVersion != dialer.tls.issuedVersion { return drain() }
    connection.tick(at: now)
    if settings.readTimeout > .zero, lane == .http1, hasCalls, silence >= settings.readTimeout {
      return close("i/o timeout")
    }
    let writeTimeout: TimeSpan = (lane.isHTTP2 ? settings.sharedWriteTimeout : nil) ?? settings.writeTimeout
    if writeTimeout > .zero,
      sending.isStalled(sentBytes, isExpected: connection.hasOutput, for: writeTimeout, at: now)
    {
      return close("write: i/o timeout")
    }
    // While output is backed up, the connection is not read. The endpoint is alive as long as it takes bytes.
    if let before = challenged {
      challenged = (connection.hasOutput && sentBytes != before.sentBytes ? now : before.since, sentBytes)
    }
    let patience: TimeSpan =
      isDoubted || lastChange > lastReceived
      ? Limits.Upstream.silentTime : hasCalls ? Limits.Upstream.quietTime : Limits.Upstream.unusedTime
    if now - lastReceived >= patience, isDoubted || hasCalls || silence >= patience { challenge(since: now) }
  }

  // MARK: Ending

  /// Accepts no further calls, and closes when the open ones have ended.
  func drain() { connection?.drain() }

  func close(_ reason: String = "closed") { close(EndpointHealth(.unreachable, reason)) }
  func giveUp() { close(EndpointHealth(.unreachable, "the proxy has given up the connection"), isLost: true) }

  /// Calls that are open fail.
  func close(_ health: EndpointHealth, isLost: Bool = false) {
    guard !isClosed else { return }
    isClosed = true
    if health.state == .foreign { connection?.avoidAddress() }
    connection?.close()
    pool.connectionClosed(self, health, isLost: isLost)
  }

  /// What a failure of this connection, or of a call on it, says about the endpoint.
  func health(after reason: String) -> EndpointHealth {
    var health = EndpointHealth(.unreachable, reason)
    health.wasAccepted = connection?.isConnected == true
    switch connection?.failure {
    // In TLS 1.3, a client learns only after the handshake that its certificate is refused, so calls may be open by then.
    case .tls(let error)?:
      health.reason = dialer.tls.explained(error, lane.isHTTP2 ? .back2 : .back1)
      health.isRejection = error.cause != .other && error.cause != .notTLS
    case .notConnected(let error)? where error.errno == ETIMEDOUT: health.state = .silent
    case .expectsTLS?: health.reason = UpstreamTLS.plainRefusal
    case .notServing?: health.wasAccepted = false
    default: break
    }
    health.grpcReason = connection?.failure?.grpcText(
      authority: pool.url.authority, wasReady: isReady, tlsFailure: health.reason)
    return health
  }
}

extension UpstreamConnection: OutgoingConnectionOwner {
  package func outgoingReady(_ connection: OutgoingConnection) {
    lastChange = dialer.loop.now
    if lane == .check { return admit() }
    // It cannot be challenged, and may carry a watch.
    if !lane.isHTTP2 { connection.hastenKeepalive() }
    finding == nil ? beginCheck() : dialer.loop.post { [self] in submit() }
  }

  package func outgoingFreed(_ connection: OutgoingConnection) {
    lastChange = dialer.loop.now
    guard !exchange(&isBusyWithCheck, with: false) else { return dialer.loop.post { [self] in submit() } }
    pool.connectionFreed(self)
  }

  package func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
    guard !isClosed else { return }
    let health: EndpointHealth = health(after: failure.description)
    // The check decides what follows: its reply may have announced the end.
    if isChecking { return (lastFailure, isBusyWithCheck) = (health, false) }
    isClosed = true
    let isLost: Bool = if case .lost = failure { true } else { lane.isHTTP2 }
    pool.connectionClosed(self, health, isLost: isLost)
  }
}
