import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory
import EtcdTelemetry

/// Waits for a connection to an endpoint.
protocol UpstreamWaiter: AnyObject {
  func connected(_ connection: UpstreamConnection)
  func couldNotConnect(_ reason: String)
  /// All connections that the proxy may have are in use.
  func noConnection(limit: Int)
}

/// The connections to one endpoint. HTTP/1.1 needs one for each open request. Requests over HTTP/2 share as few as possible.
///
/// Requests that are no gRPC share HTTP/2 connections too, where the endpoint answers them there. Members of this project do, and Go's
/// with TLS; Go's without TLS know only gRPC there. Each connection is probed for this, since another program may take an endpoint's place.
///
/// Many properties: each kind of check keeps its state beside the connections that it concerns.
package final class ConnectionPool {
  package let id: Director.ID
  package let url: EndpointURL
  /// `:authority` and `:scheme` of the proxy's own requests.
  package let authority: String
  package let scheme: String
  /// The endpoint as the operator wrote it, for logs and metrics.
  package private(set) var label: String = ""
  /// The member's name where the proxy knows it, else its host and port. Fit for the value of a header field.
  package private(set) var memberName: String = ""
  /// Names the member that answered, in replies to clients.
  package static let memberField: String = "x-etcd-member"
  /// The usual head of a gRPC reply with that field, made once.
  package private(set) var grpcReplyFields: HeaderList = HeaderList()
  /// When the endpoint left the cluster.
  package private(set) var retiredAt: Instant?
  /// Why the last request or probe failed; empty if the endpoint has answered since.
  package internal(set) var lastError: String = ""
  var protocols: EndpointProtocols = EndpointProtocols()
  /// The probe under way.
  var healthProbe: HealthProbe?
  /// The identity for which the last new connection was refused; nil if it was admitted, or failed for another reason.
  private(set) var refusedIdentity: ClusterIdentity?
  /// The repeated check of the endpoint's identity while one is under way, and when the next one is due.
  private var recheck: (check: ConnectionCheck?, due: Instant) = (nil, Instant(nanoseconds: 0))
  private let dialer: UpstreamDialer
  /// Called when the endpoint ends a connection that was usable.
  private let onLost: (_ lane: Lane, _ reason: String) -> Void
  private var connections: [UpstreamConnection] = []
  /// Free HTTP/1.1 connections, the most recently used last.
  private var idle: [UpstreamConnection] = []
  /// HTTP/2 connections.
  private var shared: [UpstreamConnection] = []
  private var waiting: [Lane: [any UpstreamWaiter]] = [:]
  /// HTTP/1.1 connections that are not ready yet. One is spare if its request got a freed connection first, or has left.
  private var openingCount: Int = 0
  private var pageProbe: ProbeCall?
  /// No further connection is probed for pages before this.
  private var nextPageProbe = Instant(nanoseconds: 0)
  private lazy var staleCheck: StaleConnectionCheck = StaleConnectionCheck(self, dialer)

  init(
    _ id: Director.ID, _ url: EndpointURL, _ dialer: UpstreamDialer, onLost: @escaping (Lane, String) -> Void
  ) {
    self.id = id
    self.url = url
    self.dialer = dialer
    self.onLost = onLost
    authority = url.scheme.isUnix ? "localhost" : url.authority
    scheme = url.scheme.isSecure ? "https" : "http"
  }

  func describe(as endpoint: MemberEndpoint) {
    label = endpoint.label ?? url.text
    // Members accept any name, also one with a line end.
    let isPlain: Bool = !endpoint.name.isEmpty && endpoint.name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    memberName = isPlain ? endpoint.name : url.authority
    grpcReplyFields = ["content-type": "application/grpc", Self.memberField: memberName]
  }

  var connectionCount: Int { connections.count }
  var hasCalls: Bool { shared.contains(where: \.hasCalls) }
  var acceptsCalls: Bool { shared.contains { $0.lane == .calls && $0.isAvailable } }
  /// A process that is exiting closes new connections too, so a refusal counts only while calls work.
  package var servesOnlyGRPC: Bool {
    protocols.isKnownAsGRPCOnly || protocols.refusedHTTPAt != nil && acceptsCalls
  }
  func refuses(_ lane: Lane) -> Bool { lane.isHTTP2 ? protocols.refusesGRPC : servesOnlyGRPC }
  private var isRetired: Bool { retiredAt != nil }

  /// Gives the waiter a connection, now or later: `connected` may be called from here.
  ///
  /// - Parameter isReserved: the limit of HTTP/1.1 connections does not hold for it.
  func connect(_ waiter: any UpstreamWaiter, _ lane: Lane, isReserved: Bool = false) {
    if lane == .pages, let connection = sharedForPages() { return waiter.connected(connection) }
    guard lane.isHTTP2 else { return connectHTTP1(waiter, isReserved) }
    if let connection = shared.first(where: { $0.lane == lane && $0.hasRoom }) {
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
  private func sharedForPages() -> UpstreamConnection? {
    // `--proxy-read-timeout` concerns one request, so each needs a connection of its own.
    guard dialer.readTimeout <= .zero else { return nil }
    if let connection = shared.first(where: { $0.servesPages == true && $0.hasRoom }) { return connection }
    guard !isRetired, pageProbe == nil, dialer.loop.now >= nextPageProbe else { return nil }
    if let connection = shared.first(where: { $0.servesPages == nil && $0.lane == .calls && $0.hasRoom }) {
      probePages(connection)
    } else {
      openShared(.calls)
    }
    return nil
  }

  /// Sends `GET /version`, which needs neither disk nor quorum.
  private func probePages(_ connection: UpstreamConnection) {
    pageProbe = ProbeCall(connection, get: "/version") { [unowned self, unowned connection] call, result in
      pageProbe = nil
      switch result {
      case .success(let body) where Self.isVersionPage(status: call.status, body): connection.servesPages = true
      case .success, .failure(.reset):
        connection.servesPages = false
        nextPageProbe = dialer.loop.now + Limits.HTTPProxy.http2RetryInterval
      // The connection ended before a reply, which proves nothing.
      case .failure: nextPageProbe = dialer.loop.now + Limits.HTTPProxy.http2FailureInterval
      }
    }
  }

  /// Go's gRPC server answers requests that are no gRPC with texts of its own.
  static func isVersionPage(status: Int, _ body: Bytes) -> Bool {
    status == 200 && (try? JSONValue(parsing: body))?["etcdserver"]?.string != nil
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
    if !connection.lane.isAuxiliary { refusedIdentity = nil }
    guard connection.lane.isHTTP2 else {
      openingCount -= 1
      return connectionFreed(connection)
    }
    // Where all probes are gRPC calls, only the check of an HTTP/1.1 connection shows whether a Go member serves JSON on this port.
    if dialer.standing != nil, connection.lane == .calls, connection.finding?.isFromPage == false,
      connections.count == 1,
      !servesOnlyGRPC, dialer.http1Count < dialer.http1Limit
    {
      openHTTP1()
    }
    while connection.hasRoom, let waiter = nextWaiter(connection.lane) { waiter.connected(connection) }
    if waiting[connection.lane]?.isEmpty == false { openShared(connection.lane) }
  }

  func connectionFreed(_ connection: UpstreamConnection) {
    if let waiter = nextWaiter(.http1) { return waiter.connected(connection) }
    if isRetired || idle.count >= Limits.HTTPProxy.idleConnections { return connection.close() }
    idle.append(connection)
  }

  /// The endpoint closes each HTTP/1.1 connection after one reply, so the check has used this one up. The next one inherits its result.
  func replace(_ connection: UpstreamConnection, finding: IdentityProbe.Finding) {
    connections.remove(connection)
    connections.add(UpstreamConnection(.http1, dialer, pool: self, finding: finding))
  }

  /// - Parameters:
  ///   - isLost: the endpoint ended the connection.
  ///   - refused: the identity for which the proxy ended it.
  func connectionClosed(
    _ connection: UpstreamConnection, _ reason: String, isLost: Bool = false, refused: ClusterIdentity? = nil
  ) {
    if !connection.isReady, !connection.lane.isAuxiliary { refusedIdentity = refused }
    connections.remove(connection)
    var wasFree = connection.isReady
    if connection.lane.isHTTP2 {
      shared.removeAll { $0 === connection }
      // The member may come back with other flags.
      if connection.lane == .calls, connection.isReady { protocols = EndpointProtocols() }
      if !connection.isReady {
        nextPageProbe = max(nextPageProbe, dialer.loop.now + Limits.HTTPProxy.http2FailureInterval)
      }
    } else {
      dialer.http1Count -= 1
      if !connection.isReady { openingCount -= 1 }
      let index = idle.lastIndex { $0 === connection }
      if let index { idle.remove(at: index) }
      wasFree = index != nil
    }
    // The endpoint's process may be gone.
    if isLost, wasFree, !isRetired, connection.lane != .check { onLost(connection.lane, reason) }
    guard !connection.isReady else { return }
    // The endpoint refused a connection. All requests that wait in this lane try another endpoint.
    for waiter in waiting.removeValue(forKey: connection.lane) ?? [] { waiter.couldNotConnect(reason) }
  }

  // MARK: The history

  /// Closes the connections that the proxy's present choice of a history does not admit.
  func closeForeignConnections() {
    for connection in Array(connections) where connection.isReady {
      if case .refuse(let reason) = dialer.history.verdict(on: connection.identity) { lose(connection, reason) }
    }
  }

  private func lose(_ connection: UpstreamConnection, _ reason: String) {
    connection.close(reason)
    if !isRetired { onLost(connection.lane, reason) }
  }

  /// A proxy can move to another history while its connections stay open, and a member can acquire its first one.
  private func recheckIfDue(at now: Instant) {
    guard recheck.check == nil, now >= recheck.due, !isRetired,
      connections.contains(where: { $0.isReady && $0.finding?.mayChange == true })
    else { return }
    recheck.due = now + Limits.ProxyHistory.recheckInterval
    recheck.check = ConnectionCheck(again: self) { [weak self] found in
      guard let self else { return }
      recheck.check = nil
      guard let found, found.identity.isKnown else { return }
      for connection in connections where connection.finding?.mayChange == true {
        var renewed = found
        renewed.listing = connection.finding?.listing
        connection.finding = renewed
      }
      dialer.history.choice.report(found.identity, at: url)
      closeForeignConnections()
      dialer.history.review()
    }
  }

  // MARK: Time and end

  func tick(at now: Instant) {
    for connection in Array(connections) { connection.tick(at: now) }
    staleCheck.tick(connections, at: now)
    recheckIfDue(at: now)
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

  func close(_ lane: Lane) { for connection in shared where connection.lane == lane { connection.close() } }

  func close() { for connection in Array(connections) { connection.close() } }
}
