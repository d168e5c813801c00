import EtcdBase
import EtcdDownstream
import EtcdHTTP
import EtcdInternalClient
import EtcdPolicy
import EtcdServices
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// Sends requests to members: the decoded calls that no other source has answered, and all requests that pass as they come.
package final class Forwarder: AnswerSource, ExchangeHandler {
  let members: UpstreamMembers
  let outage: OutageMonitor
  /// Takes a request without a body through the proxy's stages again. Nil unless the proxy has a mirror.
  package var beginAgain: ((Exchange) -> Void)?
  let order: RevisionOrder
  package var limits: MessageLimits
  let headers: ForwardedHeaders
  let buffers: ReplyBuffers
  /// How long a gRPC call waits for a connected member. If it waits at all, it also fails as those of gRPC's own clients do.
  let connectWait: ClientSettings.ConnectWait?
  /// Nil where the proxy does not export them.
  var metrics: ForwarderMetrics?
  /// Nil without tracing.
  package var traces: ProxyTraces?
  private let tokens: TokenRefresher
  /// As etcd's package `proxy/httpproxy`.
  private let log: Log
  /// When a reply last counted as large.
  var lastLargeReply: Instant?
  /// Open requests, in no order.
  private var requests: [ForwardedRequest] = []

  package init(_ link: ClusterLink, hasMetrics: Bool) {
    (members, order, limits) = (link.members, link.order, link.limits)
    outage = members.outage
    connectWait = members.settings.connectWait
    headers = ForwardedHeaders(members.via, members.tls)
    metrics = hasMetrics ? ForwarderMetrics() : nil
    tokens = TokenRefresher(members)
    log = link.log.named("proxy/httpproxy")
    buffers = ReplyBuffers(members.loop, log)
  }

  // MARK: Decoded calls

  package func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    let request = ForwardedRequest(call.exchange, call.head, call, self)
    var frame = call.server.method.kind.streamsRequests ? nil : Bytes(framing: message)
    switch call.kind {
    case .range:
      request.expectation =
        try EncodedRange.isSerializable(message)
        ? .serializable(lowest: call.lowestRevision) : .linearizable(order.newest)
    case .put, .deleteRange: request.expectation = .linearizable(order.newest)
    case .txn:
      let txn = try call.txn(message)
      request.isKnownToRead = ReadOnlyRules.onlyReads(txn)
      request.expectation = request.isKnownToRead ? .serializable(lowest: call.lowestRevision) : .anyRevision
    case .rangeStream where order.floor > 0:
      // The revision comes with the last chunk, too late to try another member. A linearizable read is never older, and one that names
      // its revision needs no order.
      var range = try message.decoded(RangeRequest.self)
      if range.revision <= 0 { range.serializable = false }
      frame = range.encoded().withSpan { Bytes(framing: $0) }
    case .other where call.head.route.readOnlyVerdict == .inspect:
      request.isKnownToRead = try ReadOnlyRules.onlyReads(call.server.method, Bytes(message)) != nil
    default: break
    }
    call.answer = request
    request.start(frame: frame)
    return true
  }

  /// Keeps the caller's token valid at all members, whoever answers the call.
  package func noteToken(of head: CallHead, _ exchange: Exchange) {
    guard !head.isAnonymous, head.tokenRound != tokens.round, let token = head.token else { return }
    head.tokenRound = tokens.round
    tokens.noteUse(of: token, by: exchange.clientAddress)
  }

  // MARK: Requests that pass as they come

  /// - Parameter head: nil unless the request is a call of a known method.
  package func forward(
    _ exchange: Exchange, _ head: CallHead?, hasNamespace: Bool = false, onEnd: (() -> Void)? = nil
  ) {
    let request = ForwardedRequest(exchange, head, nil, self)
    (request.hasNamespace, request.onEnd) = (hasNamespace, onEnd)
    (exchange.userData, exchange.requestOwner) = (request, .forwarder)
    request.start(frame: nil)
  }

  private func request(of exchange: Exchange) -> ForwardedRequest? {
    exchange.userData.map { downcast($0, to: ForwardedRequest.self) }
  }

  package func requestBegan(_ exchange: Exchange) { forward(exchange, nil) }
  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    request(of: exchange)?.received(bytes)
  }
  package func requestEnded(_ exchange: Exchange) { request(of: exchange)?.requestEnded() }
  package func requestCancelled(_ exchange: Exchange) { request(of: exchange)?.cancel() }
  package func exchangeDrained(_ exchange: Exchange) { request(of: exchange)?.clientDrained() }
  package func awaitsBody(_ exchange: Exchange) -> Bool { request(of: exchange)?.awaitsBody ?? false }

  // MARK: Open requests

  func add(_ request: ForwardedRequest) {
    metrics?.received(request.exchange.method)
    requests.add(request)
  }

  func remove(_ request: ForwardedRequest) { requests.remove(request) }

  /// To be called every second.
  package func tick(at now: Instant) {
    for request in requests { request.tick(at: now) }
    followOutage()
  }

  /// In an outage, lets the mirror answer the open reads, and ends the requests that wait at an unresponsive member.
  package func followOutage() {
    guard outage.isOn else { return }
    for request in requests { request.followOutage() }
  }

  package func drain(_ done: @escaping () -> Void) {
    for request in requests where request.exchange.waitsForEvents {
      // After an upgrade, the client can ask here again. Otherwise an error sends it to another endpoint, while that is still possible.
      let endsCleanly: Bool = request.exchange.didSendHead || !ProbePages.reportsShutdown
      if !endsCleanly || !request.endLongPoll() { request.fail(503, "the proxy is stopping") }
    }
    done()
  }

  /// Ends the open streams through which a client could still write. Other writes in progress finish.
  package func endWritingStreams() {
    for request in requests {
      let exchange = request.exchange
      let mayWrite =
        request.head.map { $0.route.readOnlyVerdict != .pass } ?? (exchange.isGRPC || exchange.opensWebSocket)
      if mayWrite, request.head == nil || exchange.waitsForEvents || exchange.opensWebSocket {
        request.fail(503, "the proxy is now readonly")
      }
    }
  }

  package func appendMetrics(to text: inout MetricsText, clientCount: Int) {
    metrics?.append(to: &text, members, clientCount: clientCount)
    text.counter(
      "etcd_proxy_hedged_requests_total", "Total number of late reads that were also sent to a second member.",
      members.hedgeCount)
  }

  // MARK: Failures

  func attemptFailed(_ request: ForwardedRequest, _ reason: String) {
    metrics?.dropped(request.exchange.method, .failedSendingRequest)
    if !request.waitsForMember { log.paced()?(.info, "failed to direct request to an endpoint: \(reason)") }
  }

  /// No member's reply will come.
  func refuse(_ request: ForwardedRequest, _ reason: MemberRoute.Refusal, isUnsent: Bool) {
    let exchange = request.exchange
    let lacksHTTP = !request.isGRPC && members.servesOnlyGRPC
    if lacksHTTP, exchange.path == "/health" {
      request.cancel()
      return members.checkHealth { StatusPages.sendHealth($0 == nil, problem: $0, exchange) }
    }
    let (dropped, status, text): (ForwarderMetrics.DropReason, Int, String) =
      switch reason {
      case _ where members.history.decision.problem != nil:
        (.zeroEndpoints, 503, members.history.decision.problem ?? "")
      case _ where lacksHTTP: (.failedGettingResponse, 502, Self.adviceWithoutHTTP)
      case .noEndpoints, .unreachable: (.zeroEndpoints, 503, "zero endpoints currently available")
      case .allFailed(let count):
        (.failedGettingResponse, 502, "unable to get response from \(count) endpoint(s)")
      case .notListed(let text): (.failedSendingRequest, 502, text)
      case .loop: (.failedGettingResponse, 508, ViaMark.refusal)
      case .noConnection(let limit):
        (.failedSendingRequest, 503, "all \(limit) connections to the cluster are in use")
      }
    metrics?.dropped(exchange.method, dropped)
    // Clients would retry the usual code, and hide the text.
    if case .notListed = reason, request.isGRPC { return request.fail(reason.status, isUnsent: isUnsent) }
    if request.waitsForMember { return request.fail(reason.status, isUnsent: isUnsent) }
    log.paced(by: text)?(.info, "httpproxy: \(text)")
    request.fail(status, text, isUnsent: isUnsent)
  }

  private static let adviceWithoutHTTP: String =
    "the members' client URLs serve only gRPC; send this request to a member's --listen-client-http-urls, "
    + "or remove that flag from the members"
}
