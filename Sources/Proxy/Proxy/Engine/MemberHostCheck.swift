import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTelemetry
import EtcdUpstream

/// Applies the members' `--host-whitelist` to HTTP requests that no member will see as HTTP.
///
/// A member checks the `Host` of HTTP requests to prevent DNS rebinding, but not that of gRPC calls. A proxy that translates JSON into
/// gRPC, or answers from its mirror, would bypass that check. So it sends a member `GET /version` with the client's `Host`, and
/// remembers for a short time whether the member refused it. This works with Go members too.
final class MemberHostCheck {
  private struct Verdict {
    /// Nil if no member has ever answered for this host.
    var isAllowed: Bool?
    var checkedAt: Instant
    /// No member answered the last check. Requests then do not wait for the next one.
    var isOutage: Bool
  }

  private let members: UpstreamMembers
  private let access: AccessControl
  private var verdicts: [String: Verdict] = [:]
  private var checks: [String: (fetch: MemberFetch, waiting: [HeldRequest])] = [:]

  init(_ members: UpstreamMembers, _ access: AccessControl) {
    self.members = members
    self.access = access
  }

  /// Calls `begin` now or later, or refuses the request. What has arrived of the request by then goes to `next`.
  func pass(_ exchange: Exchange, to next: any ExchangeHandler, begin: @escaping () -> Void) {
    // Members do not check requests over TLS.
    if !members.pools.isEmpty, members.pools.allSatisfy(\.url.scheme.isSecure) { return begin() }
    let host: String = AccessControl.host(of: exchange.authority)
    guard host.utf8.count <= Limits.HTTPProxy.hostBytes else { return refuse(exchange, host) }
    let known: Verdict? = verdicts[host]
    let isCurrent: Bool = known.map { members.now - $0.checkedAt < Limits.HTTPProxy.hostVerdictTime } ?? false
    if !isCurrent { startCheck(of: host, exchange.authority) }
    guard checks[host] != nil, !isCurrent, known?.isOutage != true else {
      if admits(exchange, host, known?.isAllowed) { begin() }
      return
    }
    let request: HeldRequest = HeldRequest(exchange, next, begin)
    exchange.userData = request
    checks[host]?.waiting.append(request)
  }

  private func startCheck(of host: String, _ authority: Bytes) {
    guard checks[host] == nil, checks.count < Limits.HTTPProxy.checkedHosts else { return }
    var status: Int?
    var body: Bytes = []
    let fetch: MemberFetch = MemberFetch(
      members, "/version", HeaderList(), authority: authority.isEmpty ? nil : String(utf8: authority),
      timeout: Limits.HTTPProxy.probeTimeout
    ) { [weak self] event in
      switch event {
      case .began(let found, _): status = found
      case .body(let bytes): if body.count < Limits.Page.bodyBytes { body += bytes }
      case .ended(let isComplete):
        // A port that serves only gRPC answers 421 as well, with another text.
        let isRefused: Bool = status == 421 && String(utf8: body).contains(AccessControl.vulnerability)
        // Another proxy on the way answers like this when it cannot reach a member.
        let isAnswer: Bool = isComplete && status.map { $0 < 500 && $0 != 408 && $0 != 429 } == true
        self?.finishCheck(of: host, isAllowed: isAnswer ? !isRefused : nil)
      }
    }
    checks[host] = (fetch, [])
  }

  /// - Parameter isAllowed: nil if no member answered.
  private func finishCheck(of host: String, isAllowed: Bool?) {
    if verdicts[host] == nil, verdicts.count >= Limits.HTTPProxy.checkedHosts,
      let oldest = verdicts.min(by: { $0.value.checkedAt < $1.value.checkedAt })
    {
      verdicts[oldest.key] = nil
    }
    let verdict: Bool? = isAllowed ?? verdicts[host]?.isAllowed
    verdicts[host] = Verdict(isAllowed: verdict, checkedAt: members.now, isOutage: isAllowed == nil)
    for request in checks.removeValue(forKey: host)?.waiting ?? [] where !request.isCancelled {
      request.exchange.userData = nil
      if admits(request.exchange, host, verdict) { request.resume() }
    }
  }

  /// Without a verdict, a mirror must go on serving. Only a request that could be DNS rebinding is refused then: one from a browser,
  /// without TLS, under a name that the proxy's own `--host-whitelist` does not vouch for.
  private func admits(_ exchange: Exchange, _ host: String, _ isAllowed: Bool?) -> Bool {
    if let isAllowed {
      if !isAllowed { refuse(exchange, host) }
      return isAllowed
    }
    let isAddress: Bool = host == "localhost" || SocketAddress(literal: host, port: 0) != nil
    if isAddress || !access.allowsAnyHost || exchange.connection?.isSecure == true { return true }
    guard AccessControl.isBrowser(exchange) else { return true }
    PlainText.reply(
      exchange, 503,
      "No member is reachable to confirm that the host name \(goQuoted(host)) is allowed. To serve browsers under this name "
        + "regardless, add it to the proxy's --host-whitelist.\n")
    return false
  }

  private func refuse(_ exchange: Exchange, _ host: String) {
    PlainText.reply(exchange, 421, AccessControl.refusal(of: host))
  }
}

/// A request that waits before its handler sees it. Its flow-control window stays closed, which bounds the body that is held.
private final class HeldRequest: PendingRequest {
  private(set) var isCancelled: Bool = false
  private let next: any ExchangeHandler
  private let begin: () -> Void
  private var body: Bytes = []
  private var hasEnded: Bool = false

  init(_ exchange: Exchange, _ next: any ExchangeHandler, _ begin: @escaping () -> Void) {
    self.next = next
    self.begin = begin
    super.init(exchange)
  }

  override var awaitsBody: Bool { false }
  override func requestEnded() { hasEnded = true }
  override func cancel() { (isCancelled, body) = (true, []) }

  override func received(_ bytes: UnsafeRawBufferPointer) {
    body += bytes
    exchange.noteGathered(body.count)
  }

  func resume() {
    exchange.noteGathered(0)
    begin()
    if !body.isEmpty, !exchange.isClosed { body.withUnsafeBytes { next.requestBody(exchange, $0) } }
    // An accepted WebSocket has opened the request again.
    if hasEnded, exchange.didReceiveAll, !exchange.isClosed { next.requestEnded(exchange) }
  }
}
