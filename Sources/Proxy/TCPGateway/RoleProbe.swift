import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory
import EtcdTLS
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// Finds out whether an endpoint of the gateway is a voter, a learner or a witness, whether it is fit to serve, and which history it belongs to.
///
/// The gateway does not read its clients' bytes, so it asks the member itself: learners and witnesses refuse gRPC's health check, and
/// name their role in the error. The probe keeps its connection open, because another member can take over an address only after that
/// connection has ended. The gateway is not told which endpoints use TLS, so the probe tries both.
///
/// If the endpoint has several addresses, the probe leaves one whose member cannot serve, and so steers new clients away from it.
final class RoleProbe: OutgoingConnectionOwner, CallHandler {
  enum Finding: Equatable {
    /// An unfit member has no leader, or reports that it cannot serve.
    case role(EndpointRole, ClusterIdentity, isFit: Bool)
    /// The endpoint is down.
    case unreachable
    /// It does not answer in time, so its clients' connections may be open and yet get no replies.
    case silent
    /// It accepts connections, but not the probe: it requires a client certificate, or does not serve gRPC.
    case unknown(reason: String)

    var canServe: Bool { if case .role(.voter, _, isFit: true) = self { true } else { false } }
  }

  /// What all probes of a gateway share.
  struct Dialer {
    unowned let loop: EventLoop
    let resolver: Resolver
    /// Made when an endpoint first needs it.
    let tls: () -> TLSContext?
    let sendsProxyProtocol: Bool
  }

  let endpoint: EndpointChoice.Endpoint
  /// Nil if the probe may use any address of the endpoint.
  private let fixedAddress: SocketAddress?
  private let dialer: Dialer
  private let report: (Finding) -> Void
  private var connection: OutgoingConnection?
  /// Of the present connection; nil until it is checked.
  private var checked: IdentityProbe.Finding?
  private var identityProbe: IdentityProbe?
  private var reply: Bytes = []
  private var usesTLS: Bool = false
  /// The other choice of `usesTLS` has just failed.
  private var hasTriedOther: Bool = false
  /// Since when the member of the present connection cannot serve.
  private var uselessSince: Instant?
  /// The address at which the last attempt found a fit voter, if it found one.
  private(set) var servingAddress: SocketAddress?
  /// Runs only while an answer is awaited.
  private var timeout: Timer?
  private lazy var next: Timer = Timer(dialer.loop) { [unowned self] in start() }
  private var backoff: Backoff = Backoff(
    from: Limits.Gateway.roleInterval, upTo: Limits.Gateway.longestRoleInterval)

  /// Starts at once, and calls `report` after each attempt, but never before `init` has returned.
  init(
    _ endpoint: EndpointChoice.Endpoint, at address: SocketAddress? = nil, _ dialer: Dialer,
    report: @escaping (Finding) -> Void
  ) {
    self.endpoint = endpoint
    fixedAddress = address
    self.dialer = dialer
    self.report = report
    next.once(after: .zero)
  }

  deinit { connection?.close() }

  private func start() {
    timeout = Timer(dialer.loop, after: Limits.Gateway.roleTimeout) { [unowned self] in
      // A dead address must not hide that the others expect the other scheme.
      if connection?.rejectedAttempt != nil { usesTLS.toggle() }
      leaveAddress()
      disconnect()
      finish(.silent, nextAfter: Limits.Gateway.outageCheckInterval)
    }
    if let uselessSince, dialer.loop.now - uselessSince >= Limits.Fitness.abandonTime { leaveAddress() }
    if let connection, connection.isAvailable { return outgoingReady(connection) }
    disconnect()
    var settings: OutgoingConnection.Settings = .init(.http2, dialTimeout: Limits.Gateway.dialTimeout)
    settings.awaitsSettings = true
    if dialer.sendsProxyProtocol { settings.preface = ProxyHeader.withoutAddresses }
    let tls = usesTLS ? dialer.tls() : nil
    if let fixedAddress {
      connection = OutgoingConnection(
        to: [fixedAddress], of: endpoint.host, settings, tls: tls, loop: dialer.loop, owner: self)
    } else {
      connection = OutgoingConnection(
        to: .tcp(host: endpoint.host, port: endpoint.port), settings, tls: tls,
        loop: dialer.loop, resolver: dialer.resolver, owner: self)
    }
  }

  private func disconnect() {
    identityProbe.take()?.cancel()
    (checked, uselessSince) = (nil, nil)
    connection.take()?.close()
  }

  private func finish(_ finding: Finding, nextAfter pause: TimeSpan) {
    timeout = nil
    hasTriedOther = false
    servingAddress = finding.canServe ? connection?.address : nil
    next.once(after: pause)
    report(finding)
  }

  private func leaveAddress() { if connection?.avoidAddress() == true { disconnect() } }

  // MARK: Events of the connection

  func outgoingReady(_ connection: OutgoingConnection) {
    guard checked?.mayChange != false else { return askForRole(connection) }
    let (authority, scheme): (String, String) = (endpoint.name, usesTLS ? "https" : "http")
    let open: IdentityProbe.Open = { [unowned connection] method, fields, handler in
      let page: Request = Request("GET", History.path, authority: authority, scheme: scheme, headers: fields)
      return connection.open(method.map { .grpc($0, authority: authority, scheme: scheme) } ?? page, handler)
    }
    identityProbe = IdentityProbe(open: open) { [unowned self, unowned connection] found in
      // Without a finding, `outgoingClosed` or the timeout follows.
      checked = found
      if found != nil { askForRole(connection) }
    }
  }

  private func askForRole(_ connection: OutgoingConnection) {
    var request: Request = .grpc(
      HealthProbe.callPath, authority: endpoint.name, scheme: usesTLS ? "https" : "http")
    request.headers.add("hasleader", "true")
    reply = []
    let call: Call? = connection.open(request, self)
    call?.sendMessage([])
    call?.finish()
  }

  func outgoingFreed(_ connection: OutgoingConnection) {}

  func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
    // The connection is still at work, so it is released in a later turn.
    dialer.loop.post { withExtendedLifetime(connection) {} }
    self.connection = nil
    // A connection that has answered before has ended: the member may have stopped.
    guard timeout != nil else { return finish(.unreachable, nextAfter: .zero) }
    guard connection.isConnected else {
      return finish(.unreachable, nextAfter: Limits.Gateway.roleRetryInterval)
    }
    if case .notServing = failure { return finish(.silent, nextAfter: Limits.Gateway.outageCheckInterval) }
    usesTLS.toggle()
    guard hasTriedOther else {
      hasTriedOther = true
      return start()
    }
    // Members log each connection that they reject.
    finish(.unknown(reason: failure.description), nextAfter: backoff.next())
  }

  func callBody(_ call: Call, _ bytes: UnsafeRawBufferPointer) {
    if reply.count + bytes.count <= Limits.Page.bodyBytes { reply.append(contentsOf: bytes) }
    call.consumed(bytes.count)
  }

  func callEnded(_ call: Call) {
    let role: EndpointRole = EndpointRole(refusal: call.grpcStatus.message) ?? .voter
    backoff.reset()
    let isFit: Bool =
      call.grpcStatus.message != RPCStatus.noLeader.message
      && (try? HealthCheckResponse(decoding: reply.dropFirst(5)))?.status != .notServing
    let finding = Finding.role(role, checked?.identity ?? ClusterIdentity(), isFit: isFit)
    uselessSince = finding.canServe ? nil : uselessSince ?? dialer.loop.now
    // A learner may be promoted at any time, and a voter may become unfit.
    finish(
      finding, nextAfter: role == .witness ? Limits.Gateway.roleInterval : Limits.Gateway.roleRetryInterval)
  }

  /// `outgoingClosed` or the timeout follows.
  func callFailed(_ call: Call, _ failure: CallFailure) {}
}
