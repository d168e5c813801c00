import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdStateMachine
import EtcdTelemetry
import EtcdTracing
import EtcdTransport
import EtcdWire

/// Receives all requests of a listener. Dispatches gRPC and gateway calls to their services, keeps deadlines and counts; every
/// other request goes to the HTTP pages.
package final class CallDispatcher: ExchangeHandler, CallOwner {
  /// The requests that a port serves. With `--listen-client-http-urls`, gRPC and all else have ports of their own.
  package enum Requests { case all, grpc, http }

  package struct Options {
    /// Longest request message: `--max-request-bytes` and gRPC's overhead.
    var messageLimit: Int
    /// `--metrics=extensive`: measures how long calls take.
    var measuresCalls = false
    var certificateUsers: CertificateUsers
    var slowCalls: SlowCallLog?
    var requests = Requests.all
    /// Nil without tracing, and at a proxy, whose spans begin before its calls are decoded.
    var tracer: Tracer?

    package init(
      messageLimit: Int, measuresCalls: Bool = false, certificateUsers: CertificateUsers = CertificateUsers(),
      slowCalls: SlowCallLog? = nil, requests: Requests = .all, tracer: Tracer? = nil
    ) {
      self.messageLimit = messageLimit
      self.measuresCalls = measuresCalls
      self.certificateUsers = certificateUsers
      self.slowCalls = slowCalls
      self.requests = requests
      self.tracer = tracer
    }
  }

  /// Nil at a proxy, as are the metrics.
  private unowned let status: (any ServerStatus)?
  let loop: EventLoop
  private let metrics: CallMetrics?
  private let rights: CallerRights?
  private let deferral: (any MessageDeferral)?
  private let pages: any ExchangeHandler
  /// Applies `--cors` and `--host-whitelist` to the gateway; the pages apply them to themselves.
  private let accessRules: Pages?
  private var gateway: Gateway?
  private var options: Options
  private var routes: [Key: Route] = [:]
  /// By name on the wire.
  private let services: [String: any Service]
  /// Calls with a deadline. Bounded by the streams of all connections.
  private var timedCalls: [ServerCall] = []
  /// Streams whose clients want them to end while there is no leader. Bounded as all streams are.
  private var leaderBoundCalls: ObjectTable<ServerCall> = ObjectTable()

  private struct Route {
    let method: EtcdWire.Method
    let service: any Service
  }

  /// What a head says about its call. Clients repeat their heads, so this is found out once for many calls.
  private final class KnownHead {
    unowned let dispatcher: CallDispatcher
    let method: EtcdWire.Method
    let service: any Service
    let origin: CallMetrics.Count?
    /// The client wants a stream to end while there is no leader.
    let requiresLeader: Bool

    init(_ dispatcher: CallDispatcher, _ route: Route, _ headers: HeaderList) {
      self.dispatcher = dispatcher
      method = route.method
      service = route.service
      let isUnary = method.kind == .unary
      origin = dispatcher.metrics?.count(
        isUnary ? "unary" : "stream", version: headers["client-api-version"] ?? "unknown")
      requiresLeader = !isUnary && headers.has("hasleader", "true")
    }
  }

  /// - Parameters:
  ///   - deferral: nil on a server without users.
  ///   - gateway: nil on the peer port and without `--enable-grpc-gateway`.
  package init(
    services: [any Service], pages: any ExchangeHandler, gateway: Gateway?,
    status: (any ServerStatus)?, rights: CallerRights?, deferral: (any MessageDeferral)?, metrics: CallMetrics?,
    loop: EventLoop, options: Options
  ) {
    self.status = status
    self.loop = loop
    self.metrics = metrics
    self.rights = rights
    self.deferral = deferral
    self.pages = pages
    accessRules = pages as? Pages
    self.gateway = gateway
    self.options = options
    self.services = Dictionary(uniqueKeysWithValues: services.map { (type(of: $0).name, $0) })
    for method in EtcdWire.Method.all {
      if let service = self.services[method.service] {
        routes[Key(method.path)] = Route(method: method, service: service)
      }
    }
  }

  /// For a proxy, which routes and admits requests itself, and then calls `open`.
  package convenience init(loop: EventLoop, grpcLimit: Int, jsonLimit: Int) {
    self.init(
      services: [], pages: Pages(PageTable(), access: nil, log: .silent),
      gateway: Gateway(messageLimit: jsonLimit), status: nil, rights: nil, deferral: nil,
      metrics: nil, loop: loop, options: Options(messageLimit: grpcLimit))
  }

  /// For a proxy. Open calls keep their limits.
  package func setLimits(grpc: Int, json: Int) {
    (options.messageLimit, gateway) = (grpc, Gateway(messageLimit: json))
  }

  private var isAuthenticationOn: Bool { rights?.enforced != nil }
  var certificateUsers: CertificateUsers { options.certificateUsers }

  // MARK: Requests

  package func requestBegan(_ exchange: Exchange) {
    if certificateUsers.isEnabled { certificateUsers.noteForwardedUser(of: exchange) }
    guard exchange.isGRPC else {
      if options.requests == .grpc {
        return PlainText.reply(exchange, 421, GRPC.onlyGRPC, certificateUsers.listingFields(for: exchange))
      }
      return beginOther(exchange)
    }
    if let known = exchange.headNote as? KnownHead, known.dispatcher === self {
      return open(exchange, known, json: nil)
    }
    if options.requests == .http { return exchange.replyError(12, GRPC.onlyHTTP) }
    guard exchange.method == .post else {
      return exchange.replyError(13, "http2Server.operateHeaders parsed a :method field which should be POST")
    }
    guard let route = routes[Key(exchange.target)] else { return refuseUnknown(exchange) }
    if let fault = GRPC.fault(forEncodingIn: exchange.headers) { return exchange.replyError(fault) }
    let known = KnownHead(self, route, exchange.headers)
    exchange.headNote = known
    open(exchange, known, json: nil)
  }

  private enum Timeout {
    case none
    case until(Instant)
    case malformed(String)
  }

  private func timeout(of exchange: Exchange) -> Timeout {
    // Under HTTP/1.1, the gateway's clients send it like any other field.
    let sent =
      exchange.timeoutText
      ?? (exchange.isHTTP2 ? nil : exchange.headers.withValue("grpc-timeout") { Bytes($0) })
    guard let sent else { return .none }
    guard let span = sent.withSpan({ GRPC.timeout($0) }) else { return .malformed(String(utf8: sent)) }
    // Not `loop.now`, which may be long past: clientv3 resends even a write that gets DEADLINE_EXCEEDED before its own deadline.
    return span.nanoseconds > Limits.Request.deadlineTime.nanoseconds ? .none : .until(loop.clock + span)
  }

  private func open(_ exchange: Exchange, _ head: KnownHead, json: JSONTranscoder?) {
    guard
      let call = makeCall(exchange, head.method, head.service, requiresLeader: head.requiresLeader, json: json)
    else {
      return
    }
    head.origin?.value += 1
    if let refusal = status?.refusal(of: exchange, head.method) { call.fail(refusal, isUnsent: true) }
  }

  /// Opens a call over gRPC, JSON or a WebSocket. Nil if the request is invalid, and has been answered.
  package func open(
    _ exchange: Exchange, _ method: EtcdWire.Method, for service: any Service, requiresLeader: Bool
  )
    -> ServerCall?
  {
    if exchange.isGRPC { return makeCall(exchange, method, service, requiresLeader: requiresLeader, json: nil) }
    guard let gateway, let (method, json) = beginJSON(exchange, method, gateway) else { return nil }
    let call = makeCall(exchange, method, service, requiresLeader: requiresLeader, json: json)
    return call?.isFinished == false ? call : nil
  }

  /// Opens one of several calls that serve an HTTP request in turn. Its headers count as those of a call in JSON.
  package func open(
    _ exchange: Exchange, _ method: EtcdWire.Method, for service: any Service, requiresLeader: Bool,
    collector: ReplyCollector
  ) -> ServerCall? {
    guard let gateway else { return nil }
    exchange.replaceHeaders(Gateway.metadata(of: exchange, isSocket: false))
    let json = JSONTranscoder(gateway, isSocket: false, collector: collector)
    let call = makeCall(exchange, method, service, requiresLeader: requiresLeader, json: json)
    return call?.isFinished == false ? call : nil
  }

  /// Answers a request below the gateway's path that is no call.
  package func refuseAtGateway(_ exchange: Exchange) {
    if let gateway, beginJSON(exchange, nil, gateway) != nil { PlainText.notFound(exchange) }
  }

  @inline(__always)
  private func makeCall(
    _ exchange: Exchange, _ method: EtcdWire.Method, _ service: any Service, requiresLeader: Bool,
    json: JSONTranscoder?
  ) -> ServerCall? {
    var deadline: Instant?
    var malformedTimeout: String?
    switch timeout(of: exchange) {
    case .none: break
    case .until(let end): deadline = end
    case .malformed(let text): malformedTimeout = text
    }
    if let malformedTimeout, json == nil {
      exchange.replyError(13, "malformed time-out: \(malformedTimeout)")
      return nil
    }
    let call = ServerCall(
      exchange: exchange, method: method, service: service, began: loop.now, deadline: deadline,
      messageLimit: options.messageLimit, json: json, owner: self)
    exchange.userData = call
    if let tracer = options.tracer { call.trace = tracer.begin(exchange, method, on: loop) }
    if deadline != nil { timedCalls.add(call) }
    if requiresLeader { leaderBoundCalls[ObjectIdentifier(call)] = call }
    metrics?.lines[method.id].started += 1
    if let json, let malformedTimeout {
      json.refuse(RPCStatus(.invalidArgument, "invalid grpc-timeout: \(malformedTimeout)"), call)
    }
    return call
  }

  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    guard let call = exchange.userData as? ServerCall else { return pages.requestBody(exchange, bytes) }
    guard !call.isFinished else { return exchange.consumed(bytes.count) }
    if let json = call.json {
      json.receive(bytes, for: call)
      return returnWindow(call, bytes.count)
    }
    do throws(GRPC.Fault) {
      try call.deframer.receive(bytes) { message in dispatch(message, call) }
    } catch {
      refuse(call, RPCStatus(StatusCode(rawValue: UInt32(error.code)), error.message))
    }
    returnWindow(call, bytes.count)
  }

  func returnWindow(_ call: ServerCall, _ count: Int) {
    let gathered = call.json?.gatheredCount ?? call.deframer.partialCount
    if let paused = call.pausedBytes {
      call.pausedBytes = paused + count
      return call.exchange.noteGathered(gathered)
    }
    if gathered == 0 || call.isFinished { return call.exchange.releaseRequest(count) }
    let whole = call.json.map { min($0.expectedCount, call.exchange.declaredLength ?? .max) }
    call.exchange.keepRequest(count, gathered: gathered, of: whole ?? call.deframer.wholeCount)
  }

  package func awaitsBody(_ exchange: Exchange) -> Bool {
    guard let call = exchange.userData as? ServerCall else { return pages.awaitsBody(exchange) }
    if call.isFinished || call.pausedBytes != nil { return false }
    if let json = call.json { return !json.didReceiveRequest }
    return call.method.kind.streamsRequests ? call.deframer.isMidMessage : !call.didReceiveMessage
  }

  package func waitsForEvents(_ exchange: Exchange) -> Bool { exchange.waitsForEvents }

  package func requestStalled(_ exchange: Exchange) {
    guard let call = exchange.userData as? ServerCall else { return pages.requestStalled(exchange) }
    end(call, .bodyStalled)
  }

  func dispatch(_ message: ByteSpan, _ call: ServerCall) {
    guard !call.isFinished else { return }
    if call.didReceiveMessage {
      guard call.method.kind.streamsRequests else { return }
      call.exchange.noteMessage()
    }
    call.didReceiveMessage = true
    if let metrics {
      metrics.lines[call.method.id].received += 1
      metrics.receivedBytes += UInt64(message.count)
      call.trace?.received(message, call.method)
    }
    if let waiting = call.deferred { call.enqueue(message, in: waiting) } else { deliver(message, call) }
  }

  func deliver(_ message: ByteSpan, _ call: ServerCall) {
    if rights?.users.hasRoot == true, deferral?.deferUntilUsersAreCurrent(message, call) == true { return }
    do throws(RPCStatus) { try call.service.receive(message, for: call) } catch {
      if deferral?.retryWhenCaughtUp(message, call, after: error) != true { refuse(call, error) }
    }
  }

  func refuse(_ call: ServerCall, _ status: RPCStatus) {
    guard call.method.kind.streamsRequests else { return call.fail(status) }
    metrics?.countStreamFailure(call.method)
    // Earlier messages of the stream may have created watchers, which the service must remove.
    end(call, status)
  }

  package func requestEnded(_ exchange: Exchange) {
    guard let call = exchange.userData as? ServerCall else { return pages.requestEnded(exchange) }
    guard !call.isFinished else { return }
    if let json = call.json { return json.bodyEnded(call) }
    if !call.method.kind.streamsRequests, !call.didReceiveMessage {
      // As grpc-go: the stream ended before its message, an error without a code of its own.
      call.fail(.unmapped(call.deframer.wholeCount > 0 ? "unexpected EOF" : "EOF"))
      return
    }
    call.endRequests()
  }

  package func requestCancelled(_ exchange: Exchange) {
    guard let call = exchange.userData as? ServerCall else { return pages.requestCancelled(exchange) }
    call.service.cancelled(call)
    call.cancel()
  }

  package func exchangeDrained(_ exchange: Exchange) {
    guard let call = exchange.userData as? ServerCall else { return pages.exchangeDrained(exchange) }
    if !call.isFinished, !call.hasBacklog { call.service.drained(call) }
  }

  // MARK: Requests other than gRPC

  private func beginOther(_ exchange: Exchange) {
    guard let gateway, Gateway.owns(exchange.target) else { return beginPage(exchange) }
    guard accessRules?.admits(exchange) ?? true else { return }
    if ignoresCertificate(of: exchange) { return PlainText.reply(exchange, 400, Self.certificateIsIgnored) }
    guard let (method, json) = beginJSON(exchange, nil, gateway) else { return }
    let route = Route(method: method, service: services[method.service] ?? UnknownService())
    open(exchange, KnownHead(self, route, exchange.headers), json: json)
  }

  /// Completes the handshake of a WebSocket, and finds the method unless it is `known`. Nil if the request has been refused.
  private func beginJSON(_ exchange: Exchange, _ known: EtcdWire.Method?, _ gateway: Gateway) -> (
    EtcdWire.Method, JSONTranscoder
  )? {
    var method: EtcdWire.Method?
    var isSocket = false
    switch WebSocket.handshake(exchange) {
    case .notRequested: method = known ?? gateway.method(of: exchange)
    case .refused(let status): gateway.refuseSocket(exchange, status)
    case .accepted where accessRules?.isForeign(exchange) ?? false:
      // Browsers open WebSockets to any origin without a preflight request, so `--cors` is enforced here.
      gateway.refuseSocket(exchange, 403)
    case .accepted(let head):
      guard gateway.openSocket(exchange, head) else { return nil }
      (method, isSocket) = (known ?? gateway.socketMethod(of: exchange), true)
      if method == nil { gateway.endUnknownSocket(exchange) }
    }
    guard let method else { return nil }
    exchange.replaceHeaders(Gateway.metadata(of: exchange, isSocket: isSocket))
    return (method, JSONTranscoder(gateway, isSocket: isSocket))
  }

  /// A client expects to be the user that its certificate names. Where the gateway ignores the certificate, such a client is
  /// refused. As etcd 3.4: embed/serve.go, accessController, which also refuses clients with a password or a token.
  private func ignoresCertificate(of exchange: Exchange) -> Bool {
    isAuthenticationOn && certificateUsers.ignoresCertificate(ofJSON: exchange)
  }

  private static let certificateIsIgnored =
    "CommonName of client sending a request against gateway will be ignored and not used as expected\n"

  /// A request for a gRPC method with another content type gets a gRPC error; all else is for the pages.
  /// As grpc-go 1.38: internal/transport/http2_server.go, operateHeaders; earlier versions close the connection.
  private func beginPage(_ exchange: Exchange) {
    guard exchange.isHTTP2, exchange.method == .post, routes[Key(exchange.target)] != nil else {
      return pages.requestBegan(exchange)
    }
    let type = exchange.headers["content-type"] ?? ""
    exchange.respond(
      415,
      [
        "content-type": "application/grpc", "grpc-status": "13",
        "grpc-message": String(
          utf8: PercentEncoding.grpcMessage("invalid gRPC request content-type \"\(type)\"")),
      ])
  }

  private func refuseUnknown(_ exchange: Exchange) {
    if LedgerRoute(exchange) != nil, let accessRules { return accessRules.requestBegan(exchange) }
    exchange.refuseUnknownMethod { service in
      EtcdWire.Method.all.contains { $0.service == service && routes[Key($0.path)] != nil }
    }
  }

  // MARK: Events of calls

  /// As etcd 3.4, bytes are counted without gRPC's five-byte prefix: api/v3rpc/codec.go.
  func sent(_ call: ServerCall, bytes: Int) {
    guard let metrics else { return }
    metrics.sentBytes += UInt64(bytes)
    metrics.lines[call.method.id].sent += 1
    if let trace = call.trace, call.method.kind == .bidi { trace.endOperation() }
  }

  func finished(_ call: ServerCall, _ code: StatusCode, sent bytes: Int?) {
    if call.deadline != nil { timedCalls.remove(call) }
    if call.method.kind != .unary, !leaderBoundCalls.isEmpty { leaderBoundCalls[ObjectIdentifier(call)] = nil }
    guard let metrics else { return }
    if let bytes { sent(call, bytes: bytes) }
    // A proxy has returned above: `ProxyTraces` ends its spans.
    if call.trace != nil { call.trace.take()?.end(code) }
    let line = call.method.id
    let index = Int(code.rawValue)
    metrics.lines[line].handled[(0...16).contains(index) ? index : 2] += 1
    // Not `loop.now`: a call may begin and end in one turn, with a sync between.
    let now: Instant = loop.clock
    options.slowCalls?.record(call, at: now)
    let took: TimeSpan = now - call.began
    if options.measuresCalls { metrics.lines[line].handling.observe(took) }
    guard call.method.kind == .unary else { return }
    metrics.times.add(took)
    if call.isReadOnlyTxn { return metrics.readOnlyTxns.observe(took, isSuccess: code == .ok) }
    metrics.lines[line].durations.observe(took, isSuccess: code == .ok)
  }

  // MARK: Calls that the server ends

  /// Call it with every tick.
  package func endExpiredCalls(now: Instant) {
    guard !timedCalls.isEmpty else { return }
    for call in timedCalls where (call.deadline ?? now) < now { end(call, .contextDeadlineExceeded) }
  }

  /// Ends the streams with `hasleader` whose method lacks a leader. Their clients then look for another member.
  /// As etcd 3.4: api/v3rpc/interceptor.go, monitorLeader.
  package func endLeaderBoundCalls(where lacksLeader: (EtcdWire.Method) -> Bool) {
    for call in leaderBoundCalls.values where lacksLeader(call.method) { end(call, .noLeader) }
  }

  private func end(_ call: ServerCall, _ status: RPCStatus) {
    call.service.cancelled(call)
    call.fail(status)
  }
}

extension RPCStatus {
  fileprivate static let bodyStalled = RPCStatus(
    .deadlineExceeded, "etcdserver: the request did not arrive in time")
}

extension Exchange {
  /// Refuses a gRPC call of a method that is not served. The texts are those of grpc-go: server.go, handleStream.
  package func refuseUnknownMethod(isKnownService: (String) -> Bool) {
    guard let slash = path.lastIndex(of: "/"), slash != path.startIndex, path.first == "/" else {
      return replyError(12, "malformed method name: \"\(path)\"")
    }
    let service = String(path[path.index(after: path.startIndex)..<slash])
    let method = String(path[path.index(after: slash)...])
    replyError(
      12,
      isKnownService(service) ? "unknown method \(method) for service \(service)" : "unknown service \(service)"
    )
  }
}
