import EtcdBase
import EtcdDownstream
import EtcdForwarding
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdSettings
import EtcdTelemetry
import EtcdTenancy
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// Decides whether a request may pass: forwarding loops, readonly mode, host names and origins, and the isolation of a namespace.
///
/// `RouteTable` says what each request does, and one that it does not list counts as a write to any key.
final class Admission {
  private let members: UpstreamMembers
  private let settings: PipelineSettings
  private let status: StatusPages
  private let health: ClusterHealth
  private let log: Log
  var isReadOnly: Bool
  private let hasTenants: Bool
  private let v2Path: Bytes = "/v2/".bytes
  private var refusedWrites: UInt64 = 0

  init(
    _ members: UpstreamMembers, _ settings: PipelineSettings, _ status: StatusPages, _ health: ClusterHealth,
    log: Log
  ) {
    (self.members, self.settings, self.status, self.health, self.log) = (members, settings, status, health, log)
    (isReadOnly, hasTenants) = (settings.features.isReadOnly, settings.features.hasTenants)
  }

  /// The rules that need only the headers. If this returns false, the request has been answered.
  func admits(_ exchange: Exchange, _ head: CallHead?, _ rules: NamespaceRules) -> Bool {
    // First, because the proxy's own probe must learn that it came back, and not that it was refused.
    guard !members.via.isIn(exchange.headers) else { return refuse { members.via.refuse(exchange) } }
    guard exchange.isGRPC ? admitsGRPC(exchange, head?.route) : admitsHTTP(exchange, head?.route, rules) else {
      return false
    }
    return head.map(forbids) != true || refuse { refuseWrite(exchange) }
  }

  /// The same for a request below `/kv/`, which readonly mode and every namespace allow.
  func admitsKeyRead(_ exchange: Exchange) -> Bool {
    guard !members.via.isIn(exchange.headers) else { return refuse { members.via.refuse(exchange) } }
    guard settings.access.admits(exchange, log, usesTags: true) else { return false }
    return exchange.method == .get || exchange.method == .head
      || refuse { PlainText.methodNotAllowed(exchange, allow: "GET, HEAD") }
  }

  /// The rules whose errors are sent in the call's own encoding, such as in a message of a WebSocket.
  func refusal(of head: CallHead) -> RPCStatus? {
    head.requiresLeader && lacksLeader(for: head.route) ? .noLeader : head.namespaceRefusal
  }

  private func refuse(_ reply: () -> Void) -> Bool {
    reply()
    return false
  }

  private func admitsGRPC(_ exchange: Exchange, _ route: CallRoute?) -> Bool {
    if route == nil, LedgerRoute(exchange) != nil {
      return refuse {
        exchange.replyError(9, "etcdproxy: a proxy with tenants must connect directly to the members")
      }
    }
    if isReadOnly, route?.readOnlyVerdict ?? .refuse == .refuse { return refuse { refuseWrite(exchange) } }
    guard settings.features.handlesCalls || isReadOnly && route?.readOnlyVerdict == .inspect else {
      return true
    }
    guard exchange.method == .post else {
      return refuse {
        exchange.replyError(13, "http2Server.operateHeaders parsed a :method field which should be POST")
      }
    }
    if route?.kind == .health {
      members.probed(with: exchange.headers)
      // A proxy, gateway or load balancer in front asks whether this one can serve.
      if members.outage.isOn || !members.table.reachesLeader, route?.method.name == "Check" {
        let requiresLeader: Bool = exchange.headers.has("hasleader", "true")
        if health.servesDuringOutage, requiresLeader || settings.forwardsPages {
          return refuse { exchange.replyUnary(HealthCheckResponse(status: .serving).encoded()) }
        }
        if requiresLeader { return refuse { exchange.fail(.noLeader) } }
      }
    }
    // A later member may know an unknown method, but its keys could be outside the namespace or have an owner. Go's gRPC proxy has no
    // health service.
    if route == nil && settings.features.changesCalls || route?.kind == .health && !settings.forwardsPages {
      return refuse {
        exchange.refuseUnknownMethod { name in
          name != HealthService.name && EtcdWire.Method.all.contains { $0.service == name }
        }
      }
    }
    guard route != nil, let fault = GRPC.fault(forEncodingIn: exchange.headers) else { return true }
    return refuse { exchange.replyError(fault) }
  }

  private func admitsHTTP(_ exchange: Exchange, _ route: CallRoute?, _ rules: NamespaceRules) -> Bool {
    let isForGateway = route != nil || exchange.isForGateway
    let isCall = isForGateway && (exchange.method == .post || exchange.opensWebSocket)
    // The lookup would be a seventh of the work for a v2 request.
    if !isForGateway, !exchange.target.starts(with: v2Path),
      ReadOnlyRules.effect(ofPage: exchange.target) == .recovers
    {
      return refuse {
        PlainText.reply(exchange, 403, "etcdproxy: recovery commands must go directly to a member\n")
      }
    }
    if isReadOnly, !isCall, !isReadingPage(exchange) { return refuse { refusePage(exchange) } }
    if !isForGateway, status.serves(exchange) {
      if ProbePages.serves(exchange), let fields = settings.access.fields(for: exchange) {
        exchange.replyFields = fields
      }
      return settings.access.admitsHost(exchange, log)
    }
    guard settings.forwardsPages || isServedWithoutPages(exchange) else {
      return refuse { if settings.access.admitsHost(exchange, log) { PlainText.notFound(exchange) } }
    }
    guard settings.access.admits(exchange, log) else { return false }
    guard isForGateway else { return rules.admits(exchange) }
    // Browsers open WebSockets to any origin without a preflight request, and members do not see the origin.
    if exchange.opensWebSocket, settings.access.isForeign(exchange) {
      return refuse { PlainText.reply(exchange, 403, "Forbidden\n", ["sec-websocket-version": "13"]) }
    }
    return !isReadOnly || route?.readOnlyVerdict ?? .refuse != .refuse || refuse { refuseWrite(exchange) }
  }

  /// What a gRPC proxy serves without `--forward-pages`.
  private func isServedWithoutPages(_ exchange: Exchange) -> Bool {
    if exchange.isForGateway {
      let isCall = exchange.method == .post || exchange.opensWebSocket
      return settings.features.mirror.isOn || settings.hasConsole && (isCall || settings.features.changesCalls)
    }
    let path = exchange.path
    if path == "/version" || path == History.path { return true }
    if settings.features.hasTenants, exchange.isPage(Tenants.path) { return true }
    guard settings.hasConsole, exchange.method == .get || exchange.method == .head else { return false }
    return path.hasPrefix("/console/")
      || ["/", "/status/cluster", "/diagnosis/cluster", "/diagnosis/events", "/diagnosis/revision"].contains(
        path)
  }

  // MARK: Readonly mode

  /// As etcd 3.4: proxy/httpproxy/proxy.go, readonlyHandlerFunc. There every GET passes, and here only one that reads. The proxy itself
  /// answers OPTIONS.
  private func isReadingPage(_ exchange: Exchange) -> Bool {
    if exchange.method == .options || StatusPages.isMetrics(exchange) { return true }
    guard exchange.method == .get || exchange.method == .head else { return false }
    return ReadOnlyRules.isReading(page: exchange.target) || status.servesProfile(exchange)
  }

  /// True for a write of a readonly tenant, and for one that was admitted before a reload made the proxy readonly.
  @inline(__always)
  func forbids(_ head: CallHead) -> Bool {
    if onlyReads(head), case .refuse = head.route.readOnlyVerdict { true } else { false }
  }

  /// The call may read or write, so its message decides.
  @inline(__always)
  func inspects(_ head: CallHead) -> Bool {
    if onlyReads(head), case .inspect = head.route.readOnlyVerdict { true } else { false }
  }

  @inline(__always)
  private func onlyReads(_ head: CallHead) -> Bool { isReadOnly || hasTenants && head.rules.forbidsWrites }

  /// Returns the message encoded anew, so that a member cannot read it differently. Nil if it writes, and the call has been refused.
  func inspect(_ message: ByteSpan, of call: ProxyCall) throws(RPCStatus) -> Bytes? {
    if let request = try ReadOnlyRules.onlyReads(call.server.method, Bytes(message)) {
      return request.encoded()
    }
    guard call.head.encoding != .webSocket else {
      refusedWrites += 1
      throw Self.readOnly
    }
    refuseWrite(call.exchange)
    call.server.noteAnswered()
    return nil
  }

  static let readOnly: RPCStatus = RPCStatus(.permissionDenied, ReadOnlyRules.refusal)

  private func refuseWrite(_ exchange: Exchange) {
    refusedWrites += 1
    ProxyReplies.fault(exchange, Self.readOnly, hint: hint)
  }

  private func refusePage(_ exchange: Exchange) {
    refusedWrites += 1
    exchange.mayShowAdvice
      ? ProxyReplies.message(exchange, 501, "\(ReadOnlyRules.refusal); \(hint)") : exchange.respond(501)
  }

  /// Says where to write. The URLs are fit for `--endpoints`.
  private var hint: String {
    guard isReadOnly else { return "the caller's tenant is readonly; write as a user of another tenant" }
    if settings.features.changesCalls {
      return "write through a proxy with the same settings that is not readonly"
    }
    let available = members.available
    let urls = (available.isEmpty ? members.endpoints.map(\.pool.url) : available).map(\.text)
    return "write to a member" + (urls.isEmpty ? "" : ": " + urls.joined(separator: ","))
  }

  func appendMetrics(to text: inout MetricsText) {
    guard isReadOnly else { return }
    text.counter(
      "etcd_proxy_readonly_refused_total", "Total number of requests rejected because the proxy is readonly.",
      refusedWrites)
  }

  // MARK: Streams that require a leader

  /// A proxy that cannot reach any member also counts as having no leader.
  var hasLostLeader: Bool { members.outage.hasLasted(Limits.HTTPProxy.leaderlessTime) }

  /// Members that are only busy count as leaderless, but still renew leases. As long as one responds, it decides about renewals itself.
  func lacksLeader(for route: CallRoute) -> Bool {
    hasLostLeader && !(route.kind == .keepAlive && members.table.hasResponding)
  }
}
