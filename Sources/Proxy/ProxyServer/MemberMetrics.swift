import EtcdBase
import EtcdDownstream
import EtcdHTTP
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream

/// Serves a member's metrics along with the proxy's own, at `/metrics` of `--metrics-addr`.
/// As etcd 3.5: proxy/grpcproxy/metrics.go, HandleMetrics.
///
/// Both pages have `process_*`, and a page must not repeat a metric. Usually the proxy's own are kept. But OpenShift points the proxy at
/// a member's metrics port, only to put TLS in front of it. Then the scrape is about the member: its `process_*` are kept, and the
/// scrape fails when the member does not answer.
final class MemberMetrics {
  private let members: UpstreamMembers
  /// The scrapes that share the fetch under way, each with the proxy's own page.
  private var waiting: [(exchange: Exchange, own: Bytes)] = []
  private var fetch: PeerFetch?
  /// The endpoint that answered last serves `/metrics` but not `/version`.
  private var isMetricsPort: Bool = false

  init(_ members: UpstreamMembers) { self.members = members }

  func reply(_ exchange: Exchange, own page: Bytes) {
    guard waiting.count < Limits.GRPCProxy.waitingScrapes else {
      return PlainText.reply(exchange, 503, "too many requests\n")
    }
    waiting.append((exchange, page))
    guard waiting.count == 1 else { return }
    // Always the first endpoint that is available, so that counters do not jump between members.
    guard let url = members.available.first ?? members.pools.first?.url else {
      return finish(.noAnswer("no endpoint is known"))
    }
    get("/metrics", from: url) { [unowned self] page in
      guard case .answered = page else { return finish(page) }
      get("/version", from: url) { [unowned self] version in
        switch version {
        case .answered, .refused: isMetricsPort = false
        case .notUnderstood: isMetricsPort = true
        case .noAnswer: break
        }
        finish(page)
      }
    }
  }

  private func get(_ path: String, from url: EndpointURL, _ done: @escaping (CallOutcome<Bytes>) -> Void) {
    do {
      let dialer = PeerCall.Dialer(
        loop: members.loop, resolver: members.resolver,
        tls: url.scheme.isSecure ? try members.tls.context(.metrics) : nil,
        dialTimeout: Limits.GRPCProxy.scrapeTimeout)
      fetch = PeerFetch(
        dialer, url,
        Request("GET", path, authority: url.authority, scheme: url.scheme.isSecure ? "https" : "http"),
        timeout: Limits.GRPCProxy.scrapeTimeout, limit: Limits.GRPCProxy.scrapeBytes
      ) { done($0.outcome) }
    } catch { done(.noAnswer("\(error)")) }
  }

  private func finish(_ outcome: CallOutcome<Bytes>) {
    for (exchange, own) in Swift.exchange(&waiting, with: []) {
      switch outcome {
      case .answered(let member):
        let own: Bytes = own + Self.success(true)
        StatusPages.send(isMetricsPort ? MetricsUnion.of(member, own) : MetricsUnion.of(own, member), exchange)
      case .refused(_, let reason), .noAnswer(let reason), .notUnderstood(let reason):
        isMetricsPort
          ? PlainText.reply(exchange, 502, "cannot fetch the member's metrics: \(reason)\n")
          : StatusPages.send(own + Self.success(false), exchange)
      }
    }
  }

  private static func success(_ isIncluded: Bool) -> Bytes {
    var text: MetricsText = MetricsText(capacity: 256)
    text.gauge(
      "etcd_grpc_proxy_member_scrape_success",
      "1 if this scrape includes a member's metrics, 0 otherwise.",
      isIncluded ? 1 : 0)
    return text.bytes
  }
}
