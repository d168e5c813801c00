import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory
import EtcdSettings
import EtcdTLS
import EtcdTelemetry

/// Waits for a connection to an endpoint.
protocol UpstreamWaiter: AnyObject {
  func connected(_ connection: UpstreamConnection)
  func couldNotConnect(_ health: EndpointHealth)
  /// All connections that the proxy may have are in use.
  func noConnection(limit: Int)
}

/// The connections to one endpoint. HTTP/1.1 needs one for each open request. Requests over HTTP/2 share as few as possible.
///
/// Requests that are no gRPC share HTTP/2 connections too, where the endpoint answers them there. Members of this project do, and Go's
/// with TLS; Go's without TLS know only gRPC there. Each connection is checked for this, since another program may take an endpoint's place.
///
/// Many properties: each request reads the endpoint's names and times, and a second object would cost it a retain for each.
package final class ConnectionPool {
  package let id: EndpointTable.ID
  package let url: EndpointURL
  package internal(set) var endpoint: MemberEndpoint { didSet { describe(after: oldValue) } }
  /// `:authority` of the proxy's own requests.
  package let authority: String
  /// The TCP gateway has to guess it.
  var usesTLS: Bool
  /// The member's name where the proxy knows it, else its host and port. Fit for the value of a header field.
  package private(set) var memberName: String = ""
  /// Names the member that answered, in replies to clients.
  package static let memberField: String = "x-etcd-member"
  /// The usual head of a gRPC reply with that field, made once.
  package private(set) var grpcReplyFields: HeaderList = HeaderList()
  /// When the endpoint was removed, or when another one last stood in for it.
  package internal(set) var retiredAt: Instant?
  var protocols: EndpointProtocols = EndpointProtocols()
  /// A certificate was refused, so no connection is attempted until the pause ends or the proxy's own files change.
  var rejection: (health: EndpointHealth, backoff: Backoff, files: TLSFileWatch)?
  /// A client of the TCP gateway could not be connected, so a probe must also pass a new connection.
  var hasFailedTunnel: Bool = false
  package internal(set) var pace: EndpointPace = EndpointPace()
  private var lastRecheck: Instant
  let dialer: UpstreamDialer
  /// Called when a connection that was usable has ended.
  private let onLost: (ConnectionPool, Lane, EndpointHealth) -> Void
  private(set) var connections: [UpstreamConnection] = []
  /// Free HTTP/1.1 connections, the most recently used last.
  private var idle: [UpstreamConnection] = []
  /// HTTP/2 connections.
  private(set) var shared: [UpstreamConnection] = []
  private var waiting: [Lane: [any UpstreamWaiter]] = [:]
  /// HTTP/1.1 connections that are not ready yet. One is spare if its request got a freed connection first, or has left.
  private var openingCount: Int = 0
  /// No HTTP/2 connection is opened for pages before this.
  private var nextPageAttempt: Instant = Instant(nanoseconds: 0)

  init(
    _ id: EndpointTable.ID, _ endpoint: MemberEndpoint, _ dialer: UpstreamDialer,
    onLost: @escaping (ConnectionPool, Lane, EndpointHealth) -> Void
  ) {
    (self.id, self.endpoint, url, self.dialer, self.onLost) = (id, endpoint, endpoint.url, dialer, onLost)
    authority = url.scheme.isUnix ? "localhost" : url.authority
    (usesTLS, lastRecheck) = (url.scheme.isSecure, dialer.loop.now)
  }

  private func describe(after former: MemberEndpoint) {
    // Members accept any name, also one with a line end.
    let isPlain: Bool = !endpoint.name.isEmpty && endpoint.name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    memberName = isPlain ? endpoint.name : url.authority
    grpcReplyFields = ["content-type": "application/grpc", Self.memberField: memberName]
    guard endpoint.resolved != former.resolved else { return }
    // The member has moved, and passes every probe at its new address. Nothing else would end a long poll at the old one.
    for connection in connections
    where !connection.lane.isHTTP2 && connection.address.map(endpoint.resolved.contains) == false
      && dialer.loop.now - connection.lastReceived >= Limits.Upstream.silentTime
    {
      connection.giveUp()
    }
  }

  package var scheme: String { usesTLS ? "https" : "http" }
  /// The endpoint as the operator wrote it, for logs and metrics.
  package var label: String { endpoint.label ?? url.text }
  var acceptsCalls: Bool { shared.contains { $0.lane == .calls && $0.isAvailable } }
  /// A process that is exiting closes new connections too, so a refusal counts only while calls work.
  package var servesOnlyGRPC: Bool {
    protocols.isKnownAsGRPCOnly || protocols.refusedHTTPAt != nil && acceptsCalls
  }
  func refuses(_ lane: Lane) -> Bool { lane.isHTTP2 ? protocols.refusesGRPC : servesOnlyGRPC }
  private var isRetired: Bool { retiredAt != nil }

  /// Gives the waiter a connection, now or later: `connected` may be called from here.
  ///
  /// - Parameter isOwn: it gets no silent connection, and the limit of HTTP/1.1 connections does not hold for it.
  func connect(_ waiter: any UpstreamWaiter, _ lane: Lane, isOwn: Bool = false) {
    if isOwn, isRetired, lane != .check {
      return waiter.couldNotConnect(EndpointHealth(.unreachable, "it has been removed"))
    }
    if lane == .pages, let connection = sharedForPages(isOwn) { return waiter.connected(connection) }
    guard lane.isHTTP2 else { return connectHTTP1(waiter, isOwn) }
    if let connection = shared.first(where: {
      $0.lane == lane && $0.hasRoom && (!isOwn || $0.silentSince == nil)
    }) {
      return waiter.connected(connection)
    }
    waiting[lane, default: []].append(waiter)
    openShared(lane)
  }

  private func connectHTTP1(_ waiter: any UpstreamWaiter, _ isReserved: Bool) {
    while let connection = idle.popLast() {
      if connection.isAvailable { return waiter.connected(connection) }
    }
    if openingCount > waiting[.http1]?.count ?? 0 { return waiting[.http1, default: []].append(waiter) }
    guard dialer.http1Count < dialer.http1Limit || isReserved else {
      return dialer.loop.post { [weak waiter, limit = dialer.http1Limit] in waiter?.noConnection(limit: limit) }
    }
    waiting[.http1, default: []].append(waiter)
    openHTTP1()
  }

  private func openHTTP1() {
    dialer.http1Count += 1
    openingCount += 1
    connections.add(UpstreamConnection(.http1, dialer, pool: self))
  }

  /// Opens an HTTP/2 connection, unless one of its lane is being opened.
  private func openShared(_ lane: Lane) {
    if shared.contains(where: { !$0.isReady && $0.lane == lane }) { return }
    let connection: UpstreamConnection = UpstreamConnection(lane, dialer, pool: self)
    connections.add(connection)
    shared.append(connection)
  }

  /// An HTTP/2 connection for a request that is no gRPC. Where there is none, it starts to prepare one for later requests.
  private func sharedForPages(_ isOwn: Bool) -> UpstreamConnection? {
    // `--proxy-read-timeout` concerns one request, so each needs a connection of its own.
    let mayShare: Bool = dialer.settings.readTimeout <= .zero
    if mayShare,
      let connection = shared.first(where: {
        $0.servesPages && $0.hasRoom && (!isOwn || $0.silentSince == nil)
      })
    {
      return connection
    }
    // One that carries no pages is still of use for challenges.
    let servesNoPages: Bool = shared.contains {
      $0.lane == .calls && $0.isReady && !(mayShare && $0.servesPages)
    }
    if !isOwn, !servesNoPages, dialer.loop.now >= nextPageAttempt { openShared(.calls) }
    return nil
  }

  /// Why no connection may be attempted now, if there is a reason.
  func currentRejection() -> EndpointHealth? {
    if rejection?.files.takeChange() == true { rejection = nil }
    return rejection?.backoff.isPausing(at: dialer.loop.now) == true ? rejection?.health : nil
  }

  /// The waiter needs no connection any more.
  func leave(_ waiter: any UpstreamWaiter) {
    for lane in Lane.allCases { waiting[lane]?.removeAll { $0 === waiter } }
  }

  private func nextWaiter(_ lane: Lane) -> (any UpstreamWaiter)? {
    guard let first = waiting[lane]?.first else { return nil }
    waiting[lane]?.removeFirst()
    if waiting[lane]?.isEmpty == true { waiting[lane] = nil }
    return first
  }

  // MARK: Events of connections

  func connectionReady(_ connection: UpstreamConnection) {
    rejection = nil
    guard connection.lane.isHTTP2 else {
      openingCount -= 1
      return connectionFreed(connection)
    }
    // Where all probes are gRPC calls, only the check of an HTTP/1.1 connection shows whether a Go member serves JSON on this port.
    if !dialer.settings.probesPage, connection.lane == .calls, connection.finding?.isFromPage == false,
      connections.count == 1,
      !servesOnlyGRPC, dialer.http1Count < dialer.http1Limit
    {
      openHTTP1()
    }
    connectionResponds(connection)
  }

  /// An HTTP/2 connection is new, or no longer silent.
  func connectionResponds(_ connection: UpstreamConnection) {
    shared = shared.filter { $0.silentSince == nil } + shared.filter { $0.silentSince != nil }
    while connection.hasRoom, let waiter = nextWaiter(connection.lane) { waiter.connected(connection) }
    if waiting[connection.lane]?.isEmpty == false { openShared(connection.lane) }
  }

  func connectionFreed(_ connection: UpstreamConnection) {
    if let waiter = nextWaiter(.http1) { return waiter.connected(connection) }
    if isRetired || idle.count >= Limits.HTTPProxy.idleConnections { return connection.close() }
    idle.append(connection)
  }

  /// The endpoint closes each HTTP/1.1 connection after one reply, so the check has used this one up. The next one inherits its result.
  func replace(_ connection: UpstreamConnection, finding: ConnectionCheck) {
    connections.remove(connection)
    connections.add(UpstreamConnection(.http1, dialer, pool: self, finding: finding))
  }

  /// - Parameter isLost: the proxy would have kept the connection.
  func connectionClosed(_ connection: UpstreamConnection, _ health: EndpointHealth, isLost: Bool) {
    if health.isRejection, !dialer.settings.passesTLSThrough, currentRejection() == nil {
      rejection = (health, rejection?.backoff ?? Backoff(), TLSFileWatch(dialer.settings.endpointTLS))
      rejection?.backoff.failed(at: dialer.loop.now, isRefusal: true)
    }
    connections.remove(connection)
    var wasFree = connection.isReady
    if connection.lane.isHTTP2 {
      shared.removeAll { $0 === connection }
      // The member may come back with other flags.
      if connection.lane == .calls, connection.isReady { protocols = EndpointProtocols() }
      if !connection.isReady {
        nextPageAttempt = max(nextPageAttempt, dialer.loop.now + Limits.HTTPProxy.http2FailureInterval)
      }
    } else {
      dialer.http1Count -= 1
      if !connection.isReady { openingCount -= 1 }
      let index = idle.lastIndex { $0 === connection }
      if let index { idle.remove(at: index) }
      wasFree = index != nil
    }
    // The endpoint's process may be gone.
    if isLost, wasFree || health.state == .foreign, !isRetired, connection.lane != .check {
      onLost(self, connection.lane, health)
    }
    guard !connection.isReady else { return }
    // The endpoint refused a connection. All requests that wait in this lane try another endpoint.
    for waiter in waiting.removeValue(forKey: connection.lane) ?? [] { waiter.couldNotConnect(health) }
  }

  // MARK: The history

  /// Closes the connections that the proxy's present choice of a history does not admit.
  func closeForeignConnections() {
    for connection in Array(connections) where connection.isReady {
      guard case .refuse(let reason) = dialer.history.verdict(on: connection.identity) else { continue }
      connection.close(EndpointHealth(.foreign, reason), isLost: true)
    }
  }

  /// A proxy can move to another history while its connections stay open, and a member can acquire its first one.
  private func recheckIfDue(isBusy: Bool, at now: Instant) {
    let interval: TimeSpan =
      isBusy ? Limits.ProxyHistory.recheckInterval : Limits.ProxyHistory.idleRecheckInterval
    guard now - lastRecheck >= interval,
      let asked = connections.first(where: { $0.isReady && $0.finding?.mayChange == true })
    else { return }
    lastRecheck = now
    ConnectionCheck.askForPage(.pool(self, asked.lane), timeout: Limits.HTTPProxy.handshakeTime) {
      [self] found in
      guard let found, found.identity.isKnown else { return }
      for connection in connections where connection.finding?.mayChange == true {
        var renewed = found
        (renewed.listing, renewed.member) = (connection.finding?.listing, connection.finding?.member)
        connection.finding = renewed
      }
      dialer.history.choice.report(found.identity, at: url)
      closeForeignConnections()
      dialer.history.review()
    }
  }

  // MARK: Time and end

  /// - Parameter record: nil once the endpoint has been removed.
  func tick(_ record: EndpointTable.Record?, at now: Instant) {
    assert(
      openingCount == connections.count { !$0.lane.isHTTP2 && !$0.isReady },
      "opening connections are miscounted")
    assert(
      shared.count == connections.count(where: \.lane.isHTTP2) && !idle.contains(where: \.hasCalls),
      "a connection is misfiled")
    assert(
      waiting.allSatisfy { lane, all in all.isEmpty || connections.contains { $0.lane == lane } },
      "a request waits for nothing")
    recheckIfDue(isBusy: record?.isBusy == true || connections.contains(where: \.hasCalls), at: now)
    let isDoubted: Bool = record?.silentSince != nil || record?.state.isAvailable == false
    for connection in Array(connections) { connection.tick(isDoubted: isDoubted, at: now) }
    // A firewall that has dropped one HTTP/1.1 connection has also dropped those that have been idle for longer.
    let unanswered: Instant? = connections.filter { !$0.lane.isHTTP2 && $0.hasCalls && $0.isLate }.map(
      \.lastChange
    ).max()
    for connection in idle where unanswered.map({ connection.lastReceived < $0 }) == true { connection.close() }
    for connection in shared where connection.lane == .check && connection.isAvailable { connection.drain() }
    // The least recently used come first.
    while let oldest = idle.first, now - oldest.lastChange >= Limits.HTTPProxy.idleTime { oldest.close() }
  }

  /// The endpoint gets no new requests. Free connections end now, the others with their requests.
  func retire() {
    retiredAt = dialer.loop.now
    for connection in idle { connection.close() }
    for connection in shared { connection.drain() }
  }

  func close() { for connection in Array(connections) { connection.close() } }
}
