import EtcdBase
import EtcdEvent
import EtcdForwarding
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
  }

  private let members: UpstreamMembers
  /// Nearly all requests name the same host.
  private var lastAllowed: (authority: Bytes, until: Instant)?
  private var verdicts: [String: Verdict] = [:]
  private var checks: [String: [HeldRequest]] = [:]

  init(_ members: UpstreamMembers) { self.members = members }

  /// If this returns false, the request has been refused, or is held until a member has answered. It then begins again at `handler`.
  func admits(_ exchange: Exchange, orLater handler: any ExchangeHandler) -> Bool {
    if let last = lastAllowed, members.now < last.until, last.authority == exchange.authority { return true }
    // Members do not check requests over TLS.
    if !members.pools.isEmpty, members.pools.allSatisfy({ $0.url.scheme.isSecure }) { return true }
    let host = AccessControl.host(of: exchange.authority)
    guard host.utf8.count <= Limits.HTTPProxy.hostBytes else { return admits(exchange, host, false) }
    let known = verdicts[host]
    let until = known.map { $0.checkedAt + Limits.HTTPProxy.hostVerdictTime } ?? members.now
    if members.now >= until { startCheck(of: host, exchange.authority) }
    guard checks[host] != nil, members.now >= until, members.outage.severity != .total else {
      if known?.isAllowed == true { lastAllowed = (exchange.authority, until) }
      return admits(exchange, host, known?.isAllowed)
    }
    checks[host]?.append(HeldRequest(exchange, handler))
    return false
  }

  private func startCheck(of host: String, _ authority: Bytes) {
    guard checks[host] == nil, checks.count < Limits.HTTPProxy.checkedHosts else { return }
    checks[host] = []
    let fetch: MemberFetch = members.page("/version")
    fetch.authority = authority.isEmpty ? nil : String(utf8: authority)
    fetch.start(timeout: Limits.HTTPProxy.probeTimeout) { [self] reply in
      // A port that serves only gRPC answers 421 as well, with another text, which is no verdict.
      let isRefused: Bool =
        reply.status == 421 && String(utf8: reply.body).contains(AccessControl.vulnerability)
      // Another proxy on the way answers like this when it cannot reach a member.
      let isAnswer: Bool =
        reply.failure == nil && reply.status < 500 && ![408, 421, 429].contains(reply.status)
        && !reply.headers.contains("etcd-stale-seconds")
      finishCheck(of: host, isAllowed: isAnswer || isRefused ? !isRefused : nil)
    }
  }

  /// - Parameter isAllowed: nil if no member answered.
  private func finishCheck(of host: String, isAllowed: Bool?) {
    if verdicts[host] == nil, verdicts.count >= Limits.HTTPProxy.checkedHosts,
      let oldest = verdicts.min(by: { $0.value.checkedAt < $1.value.checkedAt })
    {
      verdicts[oldest.key] = nil
    }
    let verdict: Bool? = isAllowed ?? verdicts[host]?.isAllowed
    verdicts[host] = Verdict(isAllowed: verdict, checkedAt: members.now)
    for request in checks.removeValue(forKey: host) ?? [] { request.resume() }
  }

  /// Without a verdict, a mirror must go on serving. The proxy's own port has already refused DNS rebinding.
  private func admits(_ exchange: Exchange, _ host: String, _ isAllowed: Bool?) -> Bool {
    guard isAllowed == false else { return true }
    PlainText.reply(exchange, 421, AccessControl.refusal(of: host))
    return false
  }
}
