import EtcdBase
import EtcdConfig
import EtcdConsole
import EtcdDownstream
import EtcdHTTP
import EtcdPolicy
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// Forwards requests to members as they come, over HTTP/1.1 and HTTP/2. It is the last part of a proxy, and knows all requests
/// that are on their way to a member.
final class Forwarder: ProxyPart {
  let members: UpstreamMembers
  let headers: ForwardedHeaders
  /// `--enable-console`.
  let hasConsole: Bool
  var metrics: ForwarderMetrics = ForwarderMetrics()
  /// Rules for requests from browsers.
  let access: AccessControl
  /// For the parts that answer an HTTP request without forwarding it.
  let hostCheck: MemberHostCheck
  let namespaceRules: NamespaceRules
  let metricsPage: MetricsPage
  private let console: ConsolePage
  private let isReadOnly: Bool
  private let log: Log
  /// As etcd's package `proxy/httpproxy`.
  private let proxyLog: Log
  /// Open requests, in no order.
  private var requests: [ForwardedRequest] = []

  init(_ members: UpstreamMembers, access: AccessControl, hasConsole: Bool, _ features: ProxyFeatures, log: Log)
  {
    self.members = members
    self.access = access
    self.hasConsole = hasConsole
    self.log = log
    headers = ForwardedHeaders(members.via, members.tls, hasNamespace: !features.namespace.isEmpty)
    metricsPage = MetricsPage(members.loop)
    console = ConsolePage(isOn: hasConsole)
    hostCheck = MemberHostCheck(members, access)
    namespaceRules = NamespaceRules(features)
    isReadOnly = features.isReadOnly
    proxyLog = log.named("proxy/httpproxy")
  }

  override func requestBegan(_ exchange: Exchange) {
    if members.via.isIn(exchange.headers) { return members.via.refuse(exchange) }
    if exchange.isGRPC {
      // A method that this proxy does not know may be a newer member's stream.
      return forward(exchange, isStream: EtcdWire.Method.at(exchange.path)?.kind.streamsRequests ?? true)
        .start()
    }
    if StatusPages.isMetrics(exchange) { return StatusPages.sendMetrics(exchange, metricsPage) }
    guard admits(exchange), namespaceRules.admits(exchange), !members.history.answerCheck(exchange) else {
      return
    }
    if exchange.isPage(Self.configPath) { return sendConfig(exchange) }
    // The proxy has the page itself, so that it can say that no member answers.
    if console.serve(exchange) { return }
    if hasConsole, exchange.isPage(Self.statePath) { return sendState(exchange) }
    let request: ForwardedRequest = forward(exchange, isStream: isStream(exchange))
    request.opensWebSocket = exchange.opensWebSocket
    request.start()
  }

  /// Applies `--host-whitelist` and `--cors`. If it returns false, the request has been answered.
  func admits(_ exchange: Exchange) -> Bool {
    guard access.admits(exchange, log) else { return false }
    // Browsers open WebSockets to any origin without a preflight request, and members do not see the origin.
    guard exchange.opensWebSocket, access.isForeign(exchange) else { return true }
    PlainText.reply(exchange, 403, "Forbidden\n", ["sec-websocket-version": "13"])
    return false
  }

  /// `ReadOnlyGate` has checked the request, and let browsers in.
  override func requestBegan(_ exchange: Exchange, body: Bytes) {
    let request: ForwardedRequest = forward(exchange, isStream: false)
    request.isKnownToRead = true
    exchange.noteHeld(requestBytes: body.count)
    if exchange.isClosed { return }
    request.start(with: .bytes(body))
  }

  /// A call of the JSON gateway with a stream of messages.
  private func isStream(_ exchange: Exchange) -> Bool {
    !exchange.didReceiveAll && exchange.isForGateway && exchange.calledMethod?.kind.streamsRequests == true
  }

  // MARK: Open requests

  private func forward(_ exchange: Exchange, isStream: Bool) -> ForwardedRequest {
    metrics.received(exchange.method)
    let request: ForwardedRequest = ForwardedRequest(exchange, self, isStream: isStream)
    exchange.userData = request
    return request
  }

  func add(_ request: ForwardedRequest) { requests.add(request) }

  func remove(_ request: ForwardedRequest) {
    guard request.place >= 0 else { return }
    requests.remove(request)
    request.place = -1
  }

  /// To be called every second.
  func tick(at now: Instant) { for request in requests { request.tick(at: now) } }

  /// Ends the requests that wait for events, so that clients send them elsewhere.
  func endWaitingRequests() {
    for request in requests where request.exchange.waitsForEvents {
      request.cancel()
      let exchange = request.exchange
      if exchange.isGRPC {
        exchange.replyError(14, "etcdproxy: the proxy is stopping")
      } else if exchange.didSendHead {
        exchange.reset(.cancel)
      } else {
        ProxyReplies.message(exchange, 503, "httpproxy: the proxy is stopping")
      }
    }
  }

  private static let configPath = "/v2/config/local/proxy".bytes

  /// As etcd 3.4: proxy/httpproxy/proxy.go, configHandler.
  private func sendConfig(_ exchange: Exchange) {
    guard exchange.method == .get else { return PlainText.methodNotAllowed(exchange, allow: "GET") }
    let urls = JSONValue(strings: members.available.map(\.text))
    let body = JSONValue(["endpoints": urls]).serialized()
    exchange.respond(200, ["content-type": "text/plain; charset=utf-8"], body: body + [0x0A])
  }

  private static let statePath: Bytes = "/console/proxy".bytes

  /// What the console shows when no member answers, and whether it offers changes.
  private func sendState(_ exchange: Exchange) {
    guard exchange.method == .get else { return PlainText.methodNotAllowed(exchange, allow: "GET") }
    let endpoints: [JSONValue] = members.pools.map {
      JSONValue(["name": .string($0.memberName), "url": .string($0.url.text), "error": .string($0.lastError)])
    }
    let state: JSONValue = JSONValue(["isReadOnly": .bool(isReadOnly), "endpoints": .array(endpoints)])
    exchange.respond(
      200, ["content-type": "application/json", "cache-control": "no-store"], body: state.serialized())
  }

  // MARK: Failures

  func attemptFailed(_ exchange: Exchange, _ reason: String) {
    metrics.dropped(exchange.method, .failedSendingRequest)
    proxyLog(.info, "failed to direct request to an endpoint: \(reason)")
  }

  /// No member's reply will come.
  func refuse(_ exchange: Exchange, _ reason: MemberRoute.Refusal) {
    let (dropped, status, text): (ForwarderMetrics.DropReason, Int, String) =
      switch reason {
      case _ where members.history.decision.problem != nil:
        (.zeroEndpoints, 503, members.history.decision.problem ?? "")
      case .noEndpoints, .unreachable: (.zeroEndpoints, 503, "zero endpoints currently available")
      case .allFailed(let count):
        (.failedGettingResponse, 502, "unable to get response from \(count) endpoint(s)")
      case .loop: (.failedGettingResponse, 508, ViaMark.refusal)
      case .noConnection(let limit):
        (.failedSendingRequest, 503, "all \(limit) connections to the cluster are in use")
      }
    metrics.dropped(exchange.method, dropped)
    proxyLog(.info, "httpproxy: \(text)")
    if exchange.isGRPC {
      exchange.replyError(14, "etcdproxy: \(text)")
    } else {
      ProxyReplies.message(exchange, status, "httpproxy: \(text)")
    }
  }
}
