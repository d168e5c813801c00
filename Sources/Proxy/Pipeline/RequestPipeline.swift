import EtcdBase
import EtcdDownstream
import EtcdForwarding
import EtcdHTTP
import EtcdMirroring
import EtcdPolicy
import EtcdServices
import EtcdSettings
import EtcdSharing
import EtcdTelemetry
import EtcdTenancy
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// Takes each request of a client through the stages of the proxy, which are the same for gRPC, JSON and WebSockets:
///
///     identify → admit → decode → rewrite keys → answer → check order → restore keys → encode
///
/// This class has the stages up to the answer, and `ProxyCall` and `ReplyReader` have the way back. A request that no stage needs to decode
/// goes from admission to the `Forwarder`, and its bytes pass as they come.
package final class RequestPipeline: ExchangeHandler, Service {
  package static let name: String = ""
  package let sources: AnswerSources
  package let pages: LocalPages
  /// Nil without tracing.
  package var traces: ProxyTraces? { didSet { sources.forwarder.traces = traces } }
  private let members: UpstreamMembers
  private let admission: Admission
  private let hostCheck: MemberHostCheck
  private let decoder: CallDispatcher
  /// By `Method.id`.
  private let routes: [CallRoute]
  /// The same by the usual spellings of their paths in the JSON gateway.
  private let gatewayRoutes: [Key: CallRoute]
  /// The namespace of all clients but tenants. Later stages take it from the call.
  private let rules: NamespaceRules
  private let tenants: Tenants?
  private let handlesCalls: Bool
  private let changesCalls: Bool
  private var decodesAllJSON: Bool
  private var normalizesPaths: Bool

  package init(_ members: UpstreamMembers, _ settings: PipelineSettings, seed: UInt64, log: Log) throws {
    let features = settings.features
    let link = ClusterLink(
      members, ordersReads: features.ordersReads,
      limits: settings.limits, seed: seed, log: log)
    self.members = members
    rules = NamespaceRules(features)
    sources = try AnswerSources(link, settings, rules.namespace)
    tenants = sources.tenants
    pages = LocalPages(link, settings, sources)
    admission = Admission(members, settings, pages.status, sources.health, log: log)
    hostCheck = MemberHostCheck(members)
    decoder = CallDispatcher(
      loop: members.loop, grpcLimit: settings.limits.grpcRequest, jsonLimit: settings.limits.jsonRequest)
    routes = EtcdWire.Method.all.map { [sources] in CallRoute($0, sources: sources.answering) }
    gatewayRoutes = Dictionary(
      uniqueKeysWithValues: routes.flatMap { route in route.method.gatewayPaths.map { (Key($0), route) } })
    (handlesCalls, changesCalls) = (features.handlesCalls, features.changesCalls)
    (decodesAllJSON, normalizesPaths) = (settings.decodesAllJSON, settings.normalizesPaths)
    pages.metrics.add { [unowned self] in appendMetrics(to: &$0) }
    if sources.mirrorHost != nil { sources.forwarder.beginAgain = { [unowned self] in beginAgain($0) } }
  }

  /// Applies readonly mode and the limits on messages.
  package func reconfigure(_ settings: PipelineSettings) {
    let (isReadOnly, limits) = (settings.features.isReadOnly, settings.limits)
    (decodesAllJSON, normalizesPaths) = (settings.decodesAllJSON, settings.normalizesPaths)
    (sources.link.limits, sources.forwarder.limits, pages.isReadOnly) = (limits, limits, isReadOnly)
    sources.memberList.hidesMembers = settings.features.advertisesSelf
    decoder.setLimits(grpc: limits.grpcRequest, json: limits.jsonRequest)
    if !exchange(&admission.isReadOnly, with: isReadOnly), isReadOnly { sources.forwarder.endWritingStreams() }
  }

  // MARK: The head of a request

  package func requestBegan(_ exchange: Exchange) {
    traces?.begin(exchange)
    if let admitted = exchange.headNote as? CallHead, tenants.map({ $0.round == admitted.tenantRound }) ?? true,
      !admission.forbids(admitted)
    {
      return begin(exchange, admitted)
    }
    if !exchange.isGRPC, let reads = sources.keyReads, KeyQuery.owns(exchange) {
      guard admission.admitsKeyRead(exchange), hostCheck.admits(exchange, orLater: self) else { return }
      return reads.begin(exchange, self)
    }
    if normalizesPaths, !exchange.isGRPC { exchange.normalizeTarget() }
    let head = identify(exchange)
    if let tenants, let head, !tenants.identify(head, exchange, orLater: self) { return }
    guard admission.admits(exchange, head, rules) else { return }
    guard let head else { return beginOther(exchange) }
    // Admission must see each health probe of another proxy.
    if exchange.isGRPC, head.route.kind != .health { exchange.headNote = head }
    begin(exchange, head)
  }

  /// For a request that has ended without a body.
  private func beginAgain(_ exchange: Exchange) {
    let held = HeldRequest(exchange, self)
    held.requestEnded(exchange)
    held.resume()
  }

  /// Nil unless the request calls a method that this release knows.
  private func identify(_ exchange: Exchange) -> CallHead? {
    guard exchange.isGRPC || exchange.isForGateway else { return nil }
    let usual = exchange.isGRPC ? nil : gatewayRoutes[Key(exchange.target)]
    guard let route = usual ?? exchange.calledMethod.map({ routes[$0.id] }) else { return nil }
    let encoding: CallHead.Encoding? =
      exchange.isGRPC ? .grpc : exchange.method == .post ? .json : exchange.opensWebSocket ? .webSocket : nil
    return encoding.map { CallHead(exchange, route, $0, rules, forwardsIdentity: members.tls.forwardsIdentity) }
  }

  private func begin(_ exchange: Exchange, _ head: CallHead) {
    let decodes = needsMessages(head)
    guard !decodes || head.encoding == .grpc || hostCheck.admits(exchange, orLater: self) else { return }
    head.route.callCount += 1
    if !head.isAnonymous { sources.forwarder.noteToken(of: head, exchange) }
    let onEnd = head.route.stateLoss.map { loss in { [sources] in sources.dropState(loss) } }
    guard decodes else { return sources.forwarder.forward(exchange, head, onEnd: onEnd) }
    guard let server = decoder.open(exchange, head.route.method, for: self, requiresLeader: head.requiresLeader)
    else { return }
    exchange.requestOwner = .decoder
    if let traces { server.trace = traces[exchange] }
    let call = ProxyCall(server, head)
    if let refusal = admission.refusal(of: head) {
      return server.fail(refusal, isUnsent: refusal.code == .unavailable)
    }
    if let onEnd { call.onEnd = onEnd }
    if server.method.kind.streamsRequests { call.passOn(ByteSpan()) }
  }

  private func needsMessages(_ head: CallHead) -> Bool {
    if head.encoding == .grpc {
      if handlesCalls { return head.route.kind != .health }
    } else if decodesAllJSON || members.servesOnlyGRPC || handlesCalls && head.requiresLeader {
      return true
    }
    return admission.inspects(head) || sources.needMessages(head)
  }

  /// An HTTP request that is no call, or a call of a method that only a later release knows.
  private func beginOther(_ exchange: Exchange) {
    if !exchange.isGRPC, pages.serve(exchange, orLater: self) { return }
    if changesCalls, exchange.isForGateway {
      // Only for the gateway's own error. A later member may know the path.
      decoder.refuseAtGateway(exchange)
    } else if let saved = sources.outage?.answers, saved.hasPage(for: exchange) {
      if hostCheck.admits(exchange, orLater: self) { saved.sendPage(exchange) }
    } else if let mirror = sources.v2Mirror, mirror.mayServe(exchange) {
      if hostCheck.admits(exchange, orLater: self) { mirror.requestBegan(exchange) }
    } else {
      sources.forwarder.forward(exchange, nil, hasNamespace: rules.hasNamespace)
    }
  }

  /// Takes one call of a `KeyRead` through the stages. Nil if it has failed, or is held and will begin again at `handler`.
  func open(
    _ method: EtcdWire.Method, on exchange: Exchange, _ collector: ReplyCollector,
    orLater handler: any ExchangeHandler
  ) -> ServerCall? {
    let head = CallHead(
      exchange, routes[method.id], .json, rules, forwardsIdentity: members.tls.forwardsIdentity)
    guard tenants?.identify(head, exchange, orLater: handler) ?? true,
      let server = decoder.open(
        exchange, method, for: self, requiresLeader: head.requiresLeader, collector: collector)
    else { return nil }
    head.route.callCount += 1
    sources.forwarder.noteToken(of: head, exchange)
    let call = ProxyCall(server, head)
    if let refusal = admission.refusal(of: head) { server.fail(refusal) }
    if method.kind.streamsRequests { call.passOn(ByteSpan()) }
    return server.isFinished ? nil : server
  }

  // MARK: The messages of a decoded call

  package func receive(_ message: ByteSpan, for server: ServerCall) throws(RPCStatus) {
    guard let call = server.proxyCall else { return }
    if admission.forbids(call.head) { throw Admission.readOnly }
    if server.method.kind.streamsRequests { return try call.rewriteKeys(message) }
    // A unary call that starts over has absolute keys already.
    if let answer = call.answer { return try answer.receive(message, for: call) }
    // The request is held until its reply, and no flow-control window bounds that. This ends the call if its connection holds too much.
    if message.count > Limits.HTTPProxy.uncountedRequestBytes { server.hold(message.count) }
    guard admission.inspects(call.head) else { return try call.rewriteKeys(message) }
    guard let checked = try admission.inspect(message, of: call) else { return }
    try checked.withSpan { message throws(RPCStatus) in
      try call.rewriteKeys(message)
    }
  }

  package func requestsEnded(_ server: ServerCall) {
    if server.method.kind.streamsRequests, let call = server.proxyCall { call.answer?.requestsEnded(call) }
  }

  package func drained(_ server: ServerCall) { if let call = server.proxyCall { call.answer?.drained(call) } }

  // MARK: Later events of a request

  @inline(__always)
  private func owner(of exchange: Exchange) -> any ExchangeHandler {
    switch exchange.requestOwner {
    case .forwarder: sources.forwarder
    case .decoder: decoder
    case .held: exchange.userData as? HeldRequest ?? pages.status
    case .keyRead: exchange.userData as? InnerCalls ?? pages.status
    case .v2Mirror: sources.v2Mirror ?? pages.status
    case .pages: pages.status
    }
  }

  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    owner(of: exchange).requestBody(exchange, bytes)
  }
  package func requestEnded(_ exchange: Exchange) { owner(of: exchange).requestEnded(exchange) }
  package func requestCancelled(_ exchange: Exchange) { owner(of: exchange).requestCancelled(exchange) }
  package func exchangeDrained(_ exchange: Exchange) { owner(of: exchange).exchangeDrained(exchange) }
  package func awaitsBody(_ exchange: Exchange) -> Bool { owner(of: exchange).awaitsBody(exchange) }
  package func waitsForEvents(_ exchange: Exchange) -> Bool {
    exchange.waitsForEvents || sources.keyReads != nil && KeyQuery.waits(exchange)
  }

  package func requestStalled(_ exchange: Exchange) {
    // A WebSocket has its HTTP response already.
    if exchange.requestOwner == .decoder, !exchange.isGRPC, exchange.didSendHead {
      return decoder.requestStalled(exchange)
    }
    requestCancelled(exchange)
    exchange.isGRPC
      ? exchange.replyError(4, "etcdproxy: the request did not arrive in time") : exchange.respond(408)
  }

  // MARK: Time and metrics

  /// Call it every second.
  package func tick(at now: Instant) {
    sources.forwarder.tick(at: now)
    tenants?.tick(at: now)
    decoder.endExpiredCalls(now: now)
    // Other proxies end a stream when they lose its member.
    guard handlesCalls else { return }
    if admission.hasLostLeader { decoder.endLeaderBoundCalls { admission.lacksLeader(for: routes[$0.id]) } }
  }

  private func appendMetrics(to text: inout MetricsText) {
    members.history.appendMetrics(to: &text)
    admission.appendMetrics(to: &text)
    guard handlesCalls else { return }
    sources.appendMetrics(to: &text)
    text.begin(
      "etcd_grpc_proxy_member_connected", .gauge, "1 if the proxy is connected to the endpoint, 0 otherwise.")
    for (pool, record) in members.endpoints {
      text.sample("endpoint=\(MetricsText.quoted(pool.label))", record.isConnected ? 1 : UInt64(0))
    }
    text.begin("etcd_grpc_proxy_calls_total", .counter, "Total number of RPCs received, by service and method.")
    for route in routes where route.kind != .health {
      text.sample(
        "grpc_service=\"\(route.method.service)\",grpc_method=\"\(route.method.name)\"", route.callCount)
    }
  }
}

extension ServerCall {
  /// Nil once the call has ended.
  @inline(__always)
  fileprivate var proxyCall: ProxyCall? { context.map { downcast($0, to: ProxyCall.self) } }
}
