import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdHTTP
import EtcdPolicy
import EtcdTelemetry
import EtcdUpstream
import EtcdWire

/// Lets only requests pass that read. `RouteTable` knows them; those that may read or write are read whole and checked.
final class ReadOnlyGate: ProxyPart {
  private let guarded: ProxyPart
  private let members: UpstreamMembers
  /// The proxy has a name space or owns keys, so a write straight to a member would miss its key or its owner.
  private let changesWrites: Bool
  private let access: AccessControl
  /// `/debug/pprof/` is the proxy's own page, and costs no member anything.
  private let servesProfiles: Bool
  /// The longest message that members accept.
  private let messageLimit: Int
  private let log: Log
  private var refusedCount: UInt64 = 0

  /// - Parameter guarded: the next part.
  init(_ guarded: ProxyPart, _ parts: ProxyEngine.Parts, log: Log) {
    self.guarded = guarded
    members = parts.forwarder.members
    changesWrites =
      parts.calls.map { !$0.features.namespace.isEmpty || !$0.features.leasingPrefix.isEmpty } ?? false
    access = parts.forwarder.access
    servesProfiles = parts.profiles != nil
    messageLimit = parts.messageLimit
    self.log = log
    super.init()
    next = guarded
    parts.forwarder.metricsPage.add { [unowned self] text in
      text.counter(
        "etcd_proxy_readonly_refused_total", "Total number of requests rejected because the proxy is readonly.",
        refusedCount
      )
    }
  }

  /// As etcd 3.4: proxy/httpproxy/proxy.go, readonlyHandlerFunc. There every GET passes, here only GETs of pages that read. Reading calls of
  /// the JSON gateway are POSTs and pass too. The proxy itself answers OPTIONS.
  override func requestBegan(_ exchange: Exchange) {
    // The proxy's own probe must learn that it came back, and not that it was refused.
    if members.via.isIn(exchange.headers) { return members.via.refuse(exchange) }
    if exchange.isGRPC { return decide(ReadOnlyRules.verdict(call: exchange.path), exchange) }
    exchange.normalizeTarget()
    if exchange.method == .options || StatusPages.isMetrics(exchange) || isReadingPage(exchange) {
      return guarded.requestBegan(exchange)
    }
    let isSocket: Bool = exchange.opensWebSocket
    guard exchange.method == .post || isSocket, let verdict = ReadOnlyRules.verdict(gateway: exchange.path)
    else {
      refusedCount += 1
      guard exchange.mayShowAdvice else { return exchange.respond(501) }
      return ProxyReplies.message(exchange, 501, "\(ReadOnlyRules.refusal); \(hint)")
    }
    // The messages of a WebSocket are not inspected.
    if verdict == .pass || access.admits(exchange, log) {
      decide(isSocket && verdict == .inspect ? .refuse : verdict, exchange)
    }
  }

  private func isReadingPage(_ exchange: Exchange) -> Bool {
    guard exchange.method == .get || exchange.method == .head else { return false }
    return ReadOnlyRules.isReading(page: exchange.target) || servesProfiles && StatusPages.isProfile(exchange)
  }

  private func decide(_ verdict: ReadOnlyRules.Verdict, _ exchange: Exchange) {
    switch verdict {
    case .pass: guarded.requestBegan(exchange)
    case .inspect: inspect(exchange)
    case .refuse: refuse(exchange)
    }
  }

  private func inspect(_ exchange: Exchange) {
    guard let method = exchange.calledMethod else { return refuse(exchange) }
    exchange.userData = RequestInspection(exchange, method, limit: messageLimit) { [unowned self] outcome in
      exchange.userData = nil
      switch outcome {
      case .passes(let body): guarded.requestBegan(exchange, body: body)
      case .refused: refuse(exchange)
      case .fault(let fault): ProxyReplies.fault(exchange, fault)
      }
    }
  }

  private func refuse(_ exchange: Exchange) {
    refusedCount += 1
    ProxyReplies.fault(exchange, RPCStatus(.permissionDenied, ReadOnlyRules.refusal), hint: hint)
  }

  /// Says where to write. The URLs are fit for `--endpoints`.
  private var hint: String {
    if changesWrites { return "write through a proxy with the same settings that is not readonly" }
    let available: [EndpointURL] = members.available
    let urls: [String] = (available.isEmpty ? members.pools.map(\.url) : available).map(\.text)
    return "write to a member" + (urls.isEmpty ? "" : ": " + urls.joined(separator: ","))
  }
}
