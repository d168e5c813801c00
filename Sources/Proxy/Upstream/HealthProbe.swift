import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdWire

/// What a probe has found out about an endpoint.
package struct EndpointHealth: Sendable {
  var health: Director.Health
  var reason: String
  /// The time that a packet takes to the endpoint and back; nil if it is not known.
  var roundTrip: TimeSpan?
  /// Nil if the probe did not show it.
  var role: EndpointRole?
  /// The endpoint answers `/health` without a proposal, as our members and Go etcd since 3.5 do.
  var isCheap: Bool = false
  var servesOnlyGRPC: Bool = false
}

/// Checks an endpoint once, on one of the proxy's own connections. The check also finds out whether the endpoint leads back to this proxy,
/// perhaps through a load balancer.
package final class HealthProbe: UpstreamWaiter {
  enum Question {
    /// `GET /health`. If the endpoint does not serve it, a call follows.
    case health
    /// `GET /version` follows if that gets no reply in time, and needs neither disk nor quorum. An endpoint that answers it is unhealthy,
    /// any other is unreachable.
    case version
    /// A gRPC call that needs no rights and no quorum: every etcd refuses a call that requires a leader while it knows none. The call
    /// has the marks of the proxies in front of this one.
    case call(DownstreamProxies)
  }

  package static let callPath: String = "/grpc.health.v1.Health/Check"

  private let pool: ConnectionPool
  private let dialer: UpstreamDialer
  private var question: Question
  /// The result if the call that replaces `GET /health` fails too.
  private var fallback: (health: Director.Health, reason: String)?
  private var connection: UpstreamConnection?
  private var call: ProbeCall?
  private var timer: Timer?
  private var done: ((EndpointHealth) -> Void)?

  /// Calls `done` once. Keep the probe until then.
  init(
    _ pool: ConnectionPool, _ dialer: UpstreamDialer, _ question: Question,
    _ done: @escaping (EndpointHealth) -> Void
  ) {
    self.pool = pool
    self.dialer = dialer
    self.question = question
    self.done = done
    timer = Timer(dialer.loop) { [weak self] in self?.timedOut() }
    if case .health = question, pool.servesOnlyGRPC, let refused = pool.protocols.refusedHTTPAt,
      dialer.loop.now - refused < Limits.HTTPProxy.httpRetryInterval
    {
      askOverGRPC(otherwise: .unreachable, "it answers no gRPC call")
    } else {
      connect()
    }
  }

  private func askOverGRPC(otherwise health: Director.Health, _ reason: String) {
    (question, fallback, connection) = (.call(DownstreamProxies()), (health, reason), nil)
    timer?.once(after: Limits.HTTPProxy.probeTimeout)
    connect()
  }

  private func connect() {
    // The connection for calls has time limits of its own.
    if case .call = question { return pool.connect(self, .calls) }
    timer?.once(after: Limits.HTTPProxy.probeTimeout)
    pool.connect(self, .http1, isReserved: true)
  }

  private func timedOut() {
    pool.leave(self)
    switch question {
    case .health:
      question = .version
      call.take()?.cancel()
      connect()
    case .version: finish(.unreachable, "it answers nothing any more")
    case .call:
      // The reply may wait behind others. Only a connection without any input is silent.
      let rest: TimeSpan =
        connection.map { $0.lastReceived + silentTime - dialer.loop.now } ?? .zero
      if rest > .zero { timer?.once(after: rest) } else { finish(.silent, "it does not answer") }
    }
  }

  /// In place of `GET /health`, silence closes the endpoint's connections, so it gets as long as the two HTTP requests together.
  private var silentTime: TimeSpan {
    fallback == nil ? Limits.GRPCProxy.silentTime : Limits.HTTPProxy.probeTimeout * 2
  }

  private func finish(
    _ health: Director.Health, _ reason: String = "", role: EndpointRole? = nil, isCheap: Bool = false
  ) {
    timer = nil
    call.take()?.cancel()
    if health != .healthy { connection?.avoidAddress() }
    var found = EndpointHealth(
      health: health, reason: reason, roundTrip: connection?.roundTrip, role: role,
      isCheap: isCheap || fallback != nil)
    let hasReply = health != .unreachable && health != .silent
    if !hasReply, let fallback { (found.health, found.reason) = fallback }
    found.servesOnlyGRPC = hasReply && pool.protocols.refusedHTTPAt != nil && pool.acceptsCalls
    done.take()?(found)
  }

  func connected(_ connection: UpstreamConnection) {
    guard done != nil else { return }
    self.connection = connection
    let ended: ProbeCall.Done = { [weak self] in self?.ended($0, $1) }
    switch question {
    case .health: call = ProbeCall(connection, get: "/health", ended)
    case .version: call = ProbeCall(connection, get: "/version", ended)
    case .call(let downstream):
      var metadata: HeaderList = ["hasleader": "true"]
      dialer.via.add(to: &metadata)
      downstream.add(to: &metadata)
      call = ProbeCall(connection, call: Self.callPath, metadata, ended)
      timer?.once(after: silentTime)
    }
    if call == nil { finish(.unreachable, "the connection cannot be used") }
  }

  func couldNotConnect(_ reason: String) {
    guard case .health = question, pool.protocols.refusedHTTPAt != nil else {
      return finish(.unreachable, reason)
    }
    askOverGRPC(otherwise: .unreachable, reason)
  }

  func noConnection(limit: Int) { finish(.unreachable, "all \(limit) connections are in use") }

  private func ended(_ call: Call, _ result: Result<Bytes, CallFailure>) {
    switch (question, result) {
    case (.call(let downstream), .success(let body)): judge(call, body, downstream)
    case (.call, .failure(.reset)): finish(.unhealthy, "it resets the health check")
    case (_, .failure): finish(.unreachable, connection?.tlsFailure ?? CallFailure.connectionLost.text)
    case _ where call.status == 508 && dialer.via.isIn(call.headers): finish(.loop, ViaMark.refusal)
    case (.version, _): finish(.unhealthy, "no answer to GET /health in time")
    case (.health, .success(let body)):
      // Members answer 503 and `{"health":"false"}`. A proxy in between may answer 503 alone.
      let page: JSONValue? = try? JSONValue(parsing: body)
      let reason: String? = page?["reason"]?.string
      guard call.status == 503 || page?["health"]?.string == "false" else {
        if call.status == 200 { return finish(.healthy, isCheap: reason != nil) }
        return askOverGRPC(otherwise: .unhealthy, "it answers GET /health with status \(call.status)")
      }
      let appliesNothing: Bool = [
        "RAFT NO LEADER", Impairment.walHangs.healthReason, Impairment.diskFull.healthReason,
      ].contains(reason)
      finish(appliesNothing ? .leaderless : .unhealthy, "it says so itself")
    }
  }

  private func judge(_ call: Call, _ body: Bytes, _ downstream: DownstreamProxies) {
    if [call.headers, call.trailers].contains(where: { dialer.via.isIn($0) || downstream.isIn($0) }) {
      // Shared streams must not stay on it, and the next connection may reach a member. Posted: the connection is still at work.
      dialer.loop.post { [connection] in connection?.close(ViaMark.refusal) }
      return finish(.loop, ViaMark.refusal)
    }
    let status: RPCStatus = RPCStatus(call.grpcStatus)
    // Members check their role before anything else, so any other reply comes from a voter.
    if let role = EndpointRole(refusal: status.message) {
      return finish(.unhealthy, "it is a \(role)", role: role)
    }
    if status == .noLeader { return finish(.leaderless, "it has no leader", role: .voter) }
    if status.code == .unavailable, status.message.hasPrefix("etcdproxy: ") {
      return finish(.leaderless, status.message)
    }
    if status.message == GRPC.onlyHTTP { pool.protocols.refusesGRPC = true }
    guard call.status == 200, status.message != GRPC.onlyHTTP else { return finish(.unhealthy, status.message) }
    // A gRPC proxy does not have the health service, so it cannot say more than that.
    let isServing =
      status.code == .unimplemented
      || status.code == .ok && (try? HealthCheckResponse(decoding: body.dropFirst(5)))?.status == .serving
    isServing ? finish(.healthy, role: .voter) : finish(.unhealthy, "it asks for no calls")
  }
}
