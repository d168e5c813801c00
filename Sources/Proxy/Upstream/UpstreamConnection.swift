import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdTLS
import EtcdTelemetry
import EtcdTransport
import EtcdWire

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
  /// Only for `StaleConnectionCheck`, to find out whether a new connection would work.
  case trial
  /// Only for `ConnectionCheck`. These connections are renewed every second, so that a check never waits on a dead one.
  case check

  /// Its connections carry no request, so they may lead to any history.
  var isAuxiliary: Bool { self == .trial || self == .check }

  package var isHTTP2: Bool { self != .http1 && self != .pages }
}

/// A connection of a proxy to an endpoint: how many calls it carries, and how long the endpoint may be silent.
package final class UpstreamConnection: Listed, CallConnection {
  let lane: Lane
  /// Calls with a large reply under way.
  package var largeReplies = 0
  package var place = -1
  /// Over HTTP/2: whether the endpoint also answers here what is no gRPC; nil while `ConnectionPool` has not probed it.
  var servesPages: Bool?
  /// It has carried calls before.
  private(set) var isUsed = false
  /// It is connected, checked and admitted.
  private(set) var isReady = false
  /// What the check of the connection has found.
  var finding: IdentityProbe.Finding?
  private var check: ConnectionCheck?
  /// HTTP/1.1: the check's request occupies the connection.
  private var isBusyWithCheck: Bool = false
  /// It ended because nothing came for `--proxy-read-timeout`.
  package private(set) var didTimeOut = false
  /// When a call last began or ended.
  private(set) var lastChange: Instant
  /// Strong reference: once the endpoint has left the cluster, only its last connections keep the pool.
  package let pool: ConnectionPool
  private let dialer: UpstreamDialer
  private var connection: OutgoingConnection?
  private var isClosed = false
  /// Why the connection ended while its check was under way.
  private var lastFailure: String?
  /// Notices an endpoint that takes no more bytes, by looks at the connection from time to time.
  private var sending = ProgressWatch()
  /// The probe of this connection that is under way.
  private var ownProbe: ProbeCall?
  private var lastProbe: Instant = Instant(nanoseconds: 0)
  /// When the first and the last of consecutive probes were sent that the server has refused.
  private(set) var refusedProbes: (first: Instant, last: Instant)?

  /// - Parameter finding: of a check that has just used up another connection. This one is then not checked.
  init(_ lane: Lane, _ dialer: UpstreamDialer, pool: ConnectionPool, finding: IdentityProbe.Finding? = nil) {
    self.finding = finding
    self.finding?.listing = nil
    self.lane = lane
    self.dialer = dialer
    self.pool = pool
    lastChange = dialer.loop.now
    do throws(TLSError) { connection = try dialer.connect(to: pool.url, lane, owner: self) } catch {
      dialer.loop.post { [self] in close("\(error)") }
    }
  }

  deinit { connection?.close() }

  /// The time that a packet takes to the endpoint and back; nil if it is not known.
  var roundTrip: TimeSpan? { connection?.roundTrip }
  /// The error of TLS that ended the connection, with its cause. In TLS 1.3 a client learns only after the handshake that its certificate
  /// is refused, so calls may be open by then.
  var tlsFailure: String? {
    guard case .tls(let error)? = connection?.failure else { return nil }
    return dialer.tls.explained(error, lane.isHTTP2 ? .back2 : .back1)
  }
  var loop: EventLoop { dialer.loop }
  var forwardsIdentity: Bool { dialer.tls.forwardsIdentity }
  var identity: ClusterIdentity { finding?.identity ?? ClusterIdentity() }
  var address: SocketAddress? { connection?.address }
  var isAddressAvoided: Bool { connection?.isAddressAvoided ?? false }
  private var hasOtherAddresses: Bool { connection?.hasOtherAddresses ?? false }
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

  /// Opens a GET of the proxy itself.
  ///
  /// - Parameter authority: nil for the endpoint's own.
  func get(
    _ path: String, _ headers: HeaderList = HeaderList(), authority: String? = nil, _ handler: any CallHandler
  ) -> Call? {
    var request: Request = Request(
      "GET", path, authority: authority ?? pool.authority, scheme: pool.scheme, headers: headers)
    dialer.via.add(to: &request.headers)
    return open(request, handler)
  }

  /// Opens a call of the proxy itself, marked so that it cannot go round in a loop.
  func openMarked(_ method: String, _ handler: any CallHandler) -> Call? {
    var metadata: HeaderList = HeaderList()
    dialer.via.add(to: &metadata)
    return open(method, timeout: nil, metadata: metadata, handler)
  }

  // MARK: The check of the history

  private func beginCheck() {
    isBusyWithCheck = !lane.isHTTP2
    check = ConnectionCheck(self) { [self] found in
      check = nil
      pool.protocols.checked(lane, found, at: loop.now)
      guard let found else { return close(lastFailure ?? "the connection was lost before a reply came") }
      finding = found
      guard found.closesConnection || lastFailure != nil, !lane.isHTTP2 else { return submit() }
      guard !isClosed else { return }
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
    (isReady, isUsed, lastChange) = (true, false, dialer.loop.now)
    pool.connectionReady(self)
  }

  /// The connection leads to another history.
  func refuse(_ reason: String) {
    guard !isClosed else { return }
    avoidAddress()
    isClosed = true
    connection?.close()
    pool.connectionClosed(self, reason, refused: identity)
  }

  // MARK: Probes of HTTP/2 connections

  /// Opens a call that needs no permission, disk or quorum. It is not a ping, because members disconnect clients that ping often.
  ///
  /// If the endpoint has other addresses, the call also finds out whether the server at this one can serve.
  func probe(_ done: @escaping ProbeCall.Done) -> ProbeCall? {
    var metadata: HeaderList = hasOtherAddresses ? ["hasleader": "true"] : [:]
    dialer.via.add(to: &metadata)
    return ProbeCall(self, call: HealthProbe.callPath, metadata) {
      [weak self, sentAt = loop.now] call, result in
      if case .success(let body) = result { self?.noteProbe(RPCStatus(call.grpcStatus), body, sentAt: sentAt) }
      done(call, result)
    }
  }

  private func noteProbe(_ status: RPCStatus, _ body: Bytes, sentAt: Instant) {
    guard hasOtherAddresses,
      status.blamesServer || (try? HealthCheckResponse(decoding: body.dropFirst(5)))?.status == .notServing
    else { return refusedProbes = nil }
    refusedProbes = (refusedProbes?.first ?? sentAt, sentAt)
    avoidAddress()
  }

  /// Makes new connections try the endpoint's other addresses first.
  func avoidAddress() { connection?.avoidAddress() }

  /// Probes the connection if nothing has arrived for a second although a call was opened, or for the interval of health probes.
  /// With other addresses to move to, it is probed every second, because a member without a leader is not quiet.
  func probeIfQuiet(at now: Instant) {
    let patience: TimeSpan =
      lastChange > lastReceived ? Limits.HTTPProxy.slowRequestTime : Limits.HTTPProxy.probeInterval
    let isDue = hasOtherAddresses && now - lastProbe >= Limits.HTTPProxy.slowRequestTime
    guard ownProbe == nil, isDue || now - lastReceived >= patience else { return }
    lastProbe = now
    ownProbe = probe { [weak self] _, _ in self?.ownProbe = nil }
  }

  /// Since when nothing has arrived although a probe is under way; nil otherwise. While output is backed up, the connection is not read,
  /// and the write timeout or the keepalive applies instead.
  var unansweredSince: Instant? {
    connection?.hasOutput == false && ownProbe != nil ? max(lastProbe, lastReceived) : nil
  }

  // MARK: Ending

  /// Accepts no further calls, and closes when the open ones have ended.
  func drain() { connection?.drain() }

  /// Calls that are open fail.
  func close(_ reason: String = "closed") {
    guard !isClosed else { return }
    isClosed = true
    check.take()?.cancel()
    connection?.close()
    pool.connectionClosed(self, reason)
  }

  func tick(at now: Instant) {
    guard let connection else { return }
    let silence = now - max(connection.lastReceived, lastChange)
    if connection.isConnected, !connection.isReady, silence > Limits.HTTPProxy.handshakeTime {
      return close("TLS handshake timeout")
    }
    if check != nil || isBusyWithCheck, silence > Limits.HTTPProxy.handshakeTime {
      close("it does not answer which cluster it belongs to")
      // The endpoint counts as failed now, so no probe will find it hung and end the requests on its other connections.
      if dialer.standing == nil { pool.close() }
      return
    }
    connection.tick(at: now)
    if dialer.readTimeout > .zero, lane == .http1, connection.callCount > 0, silence >= dialer.readTimeout {
      didTimeOut = true
      return close("i/o timeout")
    }
    // Probes and pings watch the connections that stay.
    if dialer.writeTimeout > .zero, !dialer.keeps(lane),
      sending.isStalled(sentBytes, isExpected: connection.hasOutput, for: dialer.writeTimeout, at: now)
    {
      close("write: i/o timeout")
    }
  }
}

extension UpstreamConnection: OutgoingConnectionOwner {
  package func outgoingReady(_ connection: OutgoingConnection) {
    lastChange = dialer.loop.now
    if lane.isAuxiliary { return admit() }
    finding == nil ? beginCheck() : dialer.loop.post { [self] in submit() }
  }

  package func outgoingFreed(_ connection: OutgoingConnection) {
    lastChange = dialer.loop.now
    guard !exchange(&isBusyWithCheck, with: false) else { return dialer.loop.post { [self] in submit() } }
    pool.connectionFreed(self)
  }

  package func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
    guard !isClosed else { return }
    let reason: String =
      dialer.keeps(lane)
      ? failure.grpcText(authority: pool.url.authority, wasReady: isReady, tlsFailure: tlsFailure)
      : tlsFailure ?? failure.description
    // The check decides what follows: its reply may have announced the end.
    if check != nil {
      (lastFailure, isBusyWithCheck) = (reason, false)
      return
    }
    isClosed = true
    let isLost: Bool = if case .lost = failure { true } else { dialer.keeps(lane) }
    pool.connectionClosed(self, reason, isLost: isLost)
  }
}
