import EtcdBase
import EtcdDownstream
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdTelemetry
import EtcdUpstream
import EtcdWire

/// Handles gRPC calls where clients share them, where keys have a name space or an owner, or where the proxy has a mirror.
final class GRPCProxyDispatcher: ProxyPart {
  private unowned let proxy: GRPCProxy
  /// Nil where the proxy forwards no pages.
  private let forwarder: Forwarder?
  private var routes: [Key: EtcdWire.Method] = [:]
  /// Calls by `EtcdWire.Method.id`.
  private var counts = Array(repeating: UInt64(0), count: EtcdWire.Method.all.count)

  /// As etcd 3.4: etcdmain/grpc_proxy.go, newGRPCProxyServer.
  private static let services: Set<String> = [
    "etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Cluster", "etcdserverpb.Lease",
    "etcdserverpb.Maintenance", "etcdserverpb.Auth", "v3electionpb.Election", "v3lockpb.Lock",
  ]

  /// `--host-whitelist` covers the proxy's own pages too. The HTTP proxy serves its `/metrics` under any name.
  private let checksOwnPages: Bool
  private let status: ProxyStatus
  private let mirrored: MirrorServices?
  /// Gets the calls that the mirror may answer, and those in JSON, which go on as gRPC calls. Nil where JSON goes to members as it comes.
  private var json: CallDispatcher?

  /// - Parameter pages: gets the requests that are no calls.
  init(_ proxy: GRPCProxy, _ parts: ProxyEngine.Parts, _ pages: StatusPages) {
    self.proxy = proxy
    forwarder = parts.forwardsPages ? parts.forwarder : nil
    for method in EtcdWire.Method.all where Self.services.contains(method.service) {
      routes[Key(method.path)] = method
    }
    checksOwnPages = parts.hasHealthPage
    status = ProxyStatus(proxy.mirror)
    mirrored = proxy.mirror.map { [status] in MirrorServices($0, status, loop: proxy.loop) }
    super.init()
    parts.forwarder.metricsPage.add { [unowned self] text in
      proxy.appendMetrics(to: &text, calls: routes.values.sorted { $0.id < $1.id }.map { ($0, counts[$0.id]) })
    }
    let servesPages: Bool = forwarder != nil || parts.forwarder.hasConsole
    if mirrored != nil || servesPages && proxy.changesCalls { json = makeDispatcher(pages) }
    next = json ?? pages
  }

  private func makeDispatcher(_ pages: StatusPages) -> CallDispatcher {
    let forwarding = MirrorForwarding(proxy) { [unowned self] exchange, method, message in
      guard let call = kvCall(exchange, method) else { broken("the mirror passed on \(method.path)") }
      exchange.userData = call
      call.begin(with: message)
    }
    let limit: Int = Limits.Client.sendBytes
    return CallDispatcher(
      services: mirrored.map { [$0.makeKV(forwarding: forwarding)] } ?? [], others: forwarding, pages: pages,
      gateway: Gateway(messageLimit: limit), status: status, rights: nil, deferral: nil, metrics: CallMetrics(),
      loop: proxy.loop, options: .init(messageLimit: limit))
  }

  /// Call it at the end of each turn of the loop, before the output is sent.
  func endTurn() {
    guard let mirrored else { return }
    proxy.mirror?.endTurn()
    proxy.watches.mirrored?.deliver()
    mirrored.endTurn()
  }

  func tick(now: Instant) { json?.endExpiredCalls(now: now) }

  override func requestBegan(_ exchange: Exchange) {
    guard exchange.isGRPC else { return beginOther(exchange) }
    if proxy.members.via.isIn(exchange.headers) { return proxy.members.via.refuse(exchange) }
    if let method = mirrored?.methodID(at: exchange.target), let json {
      counts[method] += 1
      return json.requestBegan(exchange)
    }
    guard exchange.method == .post else {
      return exchange.replyError(13, "http2Server.operateHeaders parsed a :method field which should be POST")
    }
    guard let method = routes[Key(exchange.target)] else { return beginUnknown(exchange) }
    if let fault = GRPC.fault(forEncodingIn: exchange.headers) { return exchange.replyError(fault) }
    counts[method.id] += 1
    if let refusal = proxy.forwarder.namespaceRules.refusal(of: method) { return exchange.fail(refusal) }
    exchange.userData = pendingRequest(exchange, method)
  }

  /// A later member may know the call. But it could name keys outside the name space, or change keys that have an owner.
  private func beginUnknown(_ exchange: Exchange) {
    if exchange.path == HealthProbe.callPath { proxy.members.probed(with: exchange.headers) }
    let isHealth: Bool = EtcdWire.Method.at(exchange.path)?.service == HealthService.name
    if let forwarder, isHealth || !proxy.changesCalls { return forwarder.requestBegan(exchange) }
    if isHealth || proxy.changesCalls { return exchange.refuseUnknownMethod { Self.services.contains($0) } }
    exchange.userData = forward(exchange, nil)
  }

  private func beginOther(_ exchange: Exchange) {
    exchange.normalizeTarget()
    // The other parts check requests of browsers themselves.
    guard let json, exchange.isForGateway else {
      if !checksOwnPages || proxy.forwarder.access.admitsHost(exchange, proxy.log) {
        super.requestBegan(exchange)
      }
      return
    }
    if proxy.forwarder.admits(exchange) {
      proxy.forwarder.hostCheck.pass(exchange, to: json) { json.requestBegan(exchange) }
    }
  }

  override func requestBegan(_ exchange: Exchange, body: Bytes) {
    // The forwarder must get the body with the request. Otherwise it takes a complete request for one without a body.
    if !exchange.isGRPC, json == nil,
      forwarder != nil || proxy.forwarder.hasConsole && ConsoleForwarding.isWanted(exchange)
    {
      return proxy.forwarder.requestBegan(exchange, body: body)
    }
    guard exchange.isGRPC, let method = routes[Key(exchange.target)], method.service != KVService.name else {
      return super.requestBegan(exchange, body: body)
    }
    counts[method.id] += 1
    if let refusal = proxy.forwarder.namespaceRules.refusal(of: method) { return exchange.fail(refusal) }
    let call: ForwardedCall = ForwardedCall(exchange, proxy, method)
    exchange.userData = call
    call.isKnownToRead = true
    call.start(with: .bytes(body))
  }

  private func pendingRequest(_ exchange: Exchange, _ method: EtcdWire.Method) -> PendingRequest {
    if let call = kvCall(exchange, method) { return call }
    switch method.path {
    case "/etcdserverpb.Cluster/MemberList" where !proxy.advertisedURL.isEmpty:
      return MemberListCall(exchange, proxy)
    // Streams with a token are not shared: the member judges each by its user's rights.
    case "/etcdserverpb.Watch/Watch" where !exchange.headers.namesCaller:
      return DownstreamWatch(exchange, proxy)
    case "/etcdserverpb.Lease/LeaseKeepAlive" where !exchange.headers.namesCaller:
      return DownstreamKeepAlive(
        exchange, proxy, proxy.keepAlives(requiresLeader: exchange.headers.has("hasleader", "true")))
    default: return forward(exchange, method)
    }
  }

  /// Nil if the method neither reads nor writes keys.
  private func kvCall(_ exchange: Exchange, _ method: EtcdWire.Method) -> KVCall? {
    let kind: KVCall.Kind
    switch method.path {
    case "/etcdserverpb.KV/Range": kind = .range
    case "/etcdserverpb.KV/RangeStream": kind = .rangeStream
    case "/etcdserverpb.KV/Put": kind = .put
    case "/etcdserverpb.KV/DeleteRange": kind = .deleteRange
    case "/etcdserverpb.KV/Txn": kind = .txn
    default: return nil
    }
    if let leasing = proxy.leasing { return LeasingCall(exchange, proxy, leasing, method, kind) }
    return KVCall(exchange, proxy, method, kind)
  }

  private func forward(_ exchange: Exchange, _ method: EtcdWire.Method?) -> ForwardedCall {
    let call: ForwardedCall = ForwardedCall(exchange, proxy, method)
    if let method, method.service == "etcdserverpb.Auth", RouteTable.calls[method.path]?.effect == .writes {
      call.onEnd = { [proxy] in proxy.rightsChanged() }
    } else if method?.name == "LeaseRevoke" || method?.name == "LeaseGrant" {
      call.onEnd = { [proxy] in proxy.leasesChanged() }
    }
    call.start()
    return call
  }
}

/// Answers `MemberList` with the proxies instead of the members, so that clients that follow the list stay with the proxies.
/// As etcd 3.4: proxy/grpcproxy/cluster.go, MemberList.
private final class MemberListCall: PendingRequest {
  private unowned let proxy: GRPCProxy

  init(_ exchange: Exchange, _ proxy: GRPCProxy) {
    self.proxy = proxy
    super.init(exchange)
  }

  override var awaitsBody: Bool { !exchange.didReceiveAll }

  override func requestEnded() {
    var proxies: [Registration.Proxy] = proxy.registration?.proxies ?? []
    if proxies.isEmpty { proxies = [Registration.Proxy(address: proxy.advertisedURL, name: hostName())] }
    let members: [ClusterMember] = proxies.map { ClusterMember(name: $0.name, clientURLs: [$0.address]) }
    exchange.replyUnary(MemberListResponse(members: members).encoded())
  }
}
