import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdTelemetry
import EtcdWire

/// A request of the proxy itself, and its reply. It keeps itself alive until it ends or is canceled.
package final class MemberFetch: RoutedRequest, UpstreamWaiter, CallHandler {
  package enum Target {
    case connection(UpstreamConnection)
    case pool(ConnectionPool, Lane)
    /// Any member, with the same failover as a client's request.
    case route(MemberRoute)
  }

  /// The `Host` of the request; nil for the member's own.
  package var authority: String?
  /// The rest of a longer reply is dropped.
  package var bodyLimit: Int = Limits.Page.bodyBytes
  /// Called after the head of the reply, and after each piece of its body, which it may remove.
  package var onProgress: ((MemberFetch) -> Void)?
  /// Called with each complete reply on a route. If it returns true, another member gets the request.
  var passesOver: ((MemberFetch) -> Bool)?
  var onlyReads: Bool = true
  /// The request has `Via`, so that it cannot go round in a loop.
  var isMarked: Bool = true
  /// The request needs no disk or quorum, so it fails if its connection stays silent.
  var expectsPromptReply: Bool = false

  /// The reply. Its status is 0 until the head has arrived.
  package private(set) var status: Int = 0
  package private(set) var headers: HeaderList = HeaderList()
  package var body: Bytes = []
  /// Of a gRPC call that has ended, or found no member.
  private(set) var callStatus: RPCStatus?
  /// Why the reply is missing or incomplete.
  package private(set) var failure: EndpointHealth?
  private(set) var connection: UpstreamConnection?
  /// From the request until the head of the reply.
  private(set) var responseTime: TimeSpan = .zero

  private let request: (path: String, fields: HeaderList, message: Bytes?, needsVoter: Bool)
  private let target: Target
  private var call: Call?
  private var sentAt: Instant = Instant(nanoseconds: 0)
  private var timer: Timer?
  private var done: (() -> Void)?

  /// - Parameters:
  ///   - message: of a gRPC call; nil for a GET.
  ///   - needsVoter: a learner has the page too, but its reply would not count.
  package init(
    _ path: String, _ fields: HeaderList = HeaderList(), message: Bytes? = nil, needsVoter: Bool = false,
    to target: Target
  ) {
    request = (path, fields, message, needsVoter)
    self.target = target
  }

  /// Calls `done` once, after this method has returned and outside the work of any connection.
  ///
  /// - Parameter timeout: for the whole request; nil for none.
  package func start(timeout: TimeSpan? = nil, _ done: @escaping (MemberFetch) -> Void) {
    self.done = { done(self) }
    timer = Timer(loop) { [weak self] in self?.timedOut() }
    if let timeout { timer?.once(after: timeout) }
    switch target {
    case .connection(let connection): connected(connection)
    case .pool(let pool, let lane): pool.connect(self, lane, isOwn: true)
    case .route(let route): route.send(self)
    }
  }

  /// Ends the request with as much of the reply as has arrived.
  package func finish(_ failure: EndpointHealth? = nil) {
    guard timer.take() != nil else { return }
    self.failure = failure
    route?.end()
    if case .pool(let pool, _) = target { pool.leave(self) }
    call.take()?.cancel()
    loop.post { [self] in done.take()?() }
  }

  /// `done` is not called.
  package func cancel() {
    finish()
    done = nil
  }

  private var route: MemberRoute? { if case .route(let route) = target { route } else { nil } }

  private var loop: EventLoop {
    switch target {
    case .connection(let connection): connection.pool.dialer.loop
    case .pool(let pool, _): pool.dialer.loop
    case .route(let route): route.members.loop
    }
  }

  private func timedOut() {
    if expectsPromptReply, let connection {
      // The reply may wait behind others.
      let rest: TimeSpan = connection.lastReceived + connection.silentTime - loop.now
      guard rest <= .zero else { return timer?.once(after: rest) ?? () }
      connection.challenge(since: loop.now - connection.silentTime)
    }
    route?.probeIfLate(at: loop.now)
    var silence = EndpointHealth(.silent, "it does not answer")
    silence.wasEstablished = connection != nil
    finish(silence)
  }

  // MARK: The request

  package var lane: Lane { request.message == nil ? .pages : .calls }
  package var isServedByLearner: Bool { request.message == nil && !request.needsVoter }
  package var expectedReply: ExpectedReply? { .other }
  package var mitigation: Mitigation? {
    onlyReads ? .move(bodyLimit > Limits.Page.bodyBytes ? .lastingStall : .stall) : nil
  }

  package func move() {
    call.take()?.cancel()
    route?.restart()
  }

  package func open(on connection: UpstreamConnection) -> Bool {
    (self.connection, status, body, sentAt) = (connection, 0, [], loop.now)
    var fields: HeaderList = request.fields
    let pool: ConnectionPool = connection.pool
    if isMarked { pool.dialer.via.add(to: &fields) }
    if expectsPromptReply { timer?.once(after: connection.silentTime) }
    if let message = request.message {
      call = connection.open(request.path, timeout: nil, metadata: fields, self)
      call?.sendMessage(message)
      call?.finish()
    } else {
      let host: String = authority ?? pool.authority
      call = connection.open(
        Request("GET", request.path, authority: host, scheme: pool.scheme, headers: fields), self)
    }
    return call != nil
  }

  func connected(_ connection: UpstreamConnection) {
    if !open(on: connection) { finish(connection.health(after: "the connection cannot be used")) }
  }

  func couldNotConnect(_ health: EndpointHealth) { finish(health) }
  func noConnection(limit: Int) { refused(.noConnection(limit: limit)) }

  package func refused(_ refusal: MemberRoute.Refusal) {
    callStatus = refusal.status
    finish(EndpointHealth(.unreachable, refusal.status.message))
  }

  // MARK: The reply

  package func callBegan(_ call: Call) {
    guard call === self.call else { return }
    if let route, !route.accepts(call) {
      self.call.take()?.cancel()
      return route.cameBack(isWhole: true)
    }
    responseTime = loop.now - sentAt
    connection?.noteReply(after: responseTime)
    if [HealthProbe.callPath, History.path].contains(request.path) {
      connection?.pool.pace.challengeAnswered(sentAt: sentAt, at: loop.now)
    }
    (status, headers) = (call.status, call.headers)
    onProgress?(self)
  }

  package func callBody(_ call: Call, _ bytes: ByteSpan) {
    call.consumed(bytes.count)
    guard call === self.call else { return }
    body.append(contentsOf: bytes.prefix(max(0, bodyLimit - body.count)))
    onProgress?(self)
  }

  package func callEnded(_ call: Call) {
    guard call === self.call else { return }
    self.call = nil
    headers.append(call.trailers)
    if request.message != nil { callStatus = RPCStatus(call.grpcStatus) }
    guard let route, passesOver?(self) == true else { return finish() }
    route.passOver()
    route.send(self)
  }

  package func callFailed(_ call: Call, _ failure: CallFailure) {
    guard call === self.call else { return }
    self.call = nil
    if let route, status == 0 || onProgress == nil {
      return route.callFailed(failure, isWhole: true, onlyReads: onlyReads)
    }
    guard case .reset = failure else { return finish(connection?.health(after: failure.text)) }
    finish(EndpointHealth(.unhealthy, failure.text))
  }

  /// The first message of a gRPC reply, once it is complete.
  var message: Bytes? { body.firstFrameLength.map { Bytes(body[5..<$0]) } }
}

extension RandomAccessCollection<UInt8> {
  /// The length of the first gRPC message with its prefix; nil until it is complete.
  @inlinable package var firstFrameLength: Int? {
    let length: Int = 5 + prefix(5).dropFirst().reduce(0) { $0 << 8 | Int($1) }
    return count >= length ? length : nil
  }
}
