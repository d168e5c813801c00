import EtcdBase
import EtcdHTTP
import EtcdTelemetry

/// `/metrics`, `/livez` and `/readyz`, and where the proxy has them `/health` and `/debug/pprof/`. Other requests get 404.
package final class StatusPages: ExchangeHandler {
  private let metrics: MetricsPage
  private let probes: ProbePages
  /// Calls back once, now or later, with true if the cluster can be reached. nil: the page is not served here.
  private let health: ((@escaping (Bool) -> Void) -> Void)?
  /// Why the proxy refuses members that answer; nil if it does not.
  private let problem: () -> String?
  /// How old the mirror's state may be, in seconds; nil without a mirror, or if that is unknown.
  private let mirrorAge: () -> UInt64?
  /// Gets the query of a request that `health` has passed. Calls back once, with the reason if a member reports a problem.
  package var askMember: (_ query: String, @escaping (String?) -> Void) -> Void = { $1(nil) }
  private let profiles: Pages?
  /// Replies to `/metrics`, given the proxy's own page; nil where that page is the whole reply. `/proxy/metrics` is always only that page.
  package var extendMetrics: ((Exchange, Bytes) -> Void)?

  package init(
    _ metrics: MetricsPage, probes: ProbePages, health: ((@escaping (Bool) -> Void) -> Void)? = nil,
    problem: @escaping () -> String? = { nil }, mirrorAge: @escaping () -> UInt64? = { nil },
    profiles: Pages? = nil
  ) {
    self.metrics = metrics
    self.probes = probes
    self.health = health
    self.problem = problem
    self.mirrorAge = mirrorAge
    self.profiles = profiles
  }

  /// The request is for metrics or a profile.
  package func showsAllClients(_ exchange: Exchange) -> Bool {
    Self.isMetrics(exchange) || exchange.isPage(Self.ownMetricsPath) || servesProfile(exchange)
  }

  package func serves(_ exchange: Exchange) -> Bool {
    showsAllClients(exchange) || ProbePages.serves(exchange)
      || health != nil && (exchange.isPage(Self.healthPath) || exchange.isPage(Self.ownHealthPath))
  }

  package func requestBegan(_ exchange: Exchange) {
    if let extendMetrics, Self.isMetrics(exchange) { return metrics.collect { extendMetrics(exchange, $0) } }
    if Self.isMetrics(exchange) || exchange.isPage(Self.ownMetricsPath) {
      return Self.sendMetrics(exchange, metrics)
    }
    if ProbePages.serves(exchange) { return probes.serve(exchange) }
    if let health, exchange.isPage(Self.healthPath) || exchange.isPage(Self.ownHealthPath) {
      return sendHealth(exchange, health)
    }
    if let profiles { profiles.requestBegan(exchange) } else { PlainText.notFound(exchange) }
  }

  private static let metricsPath = "/metrics".bytes
  fileprivate static let healthPath = "/health".bytes
  /// The names that the gRPC proxy of etcd 3.5 has for them.
  private static let ownMetricsPath = "/proxy/metrics".bytes
  private static let ownHealthPath = "/proxy/health".bytes
  private static let profilesPath = "/debug/pprof".bytes

  package static func isMetrics(_ exchange: Exchange) -> Bool { exchange.isPage(metricsPath) }

  /// Any method gets the page, as from Go's Prometheus library.
  package static func sendMetrics(_ exchange: Exchange, _ metrics: MetricsPage) {
    metrics.collect { send($0, exchange) }
  }

  package static func send(_ metrics: Bytes, _ exchange: Exchange) {
    exchange.respond(200, ["content-type": "text/plain; version=0.0.4; charset=utf-8"], body: metrics)
  }

  /// As etcd 3.4: etcdserver/api/etcdhttp/metrics.go, NewHealthHandler. The client may be gone by the reply, which then does nothing.
  private func sendHealth(_ exchange: Exchange, _ health: (@escaping (Bool) -> Void) -> Void) {
    guard exchange.method == .get || exchange.method == .head else {
      return PlainText.methodNotAllowed(exchange, allow: "GET")
    }
    let reply: (Bool, String?) -> Void = { [mirrorAge] isHealthy, problem in
      Self.sendHealth(isHealthy, problem: problem, mirrorAge: mirrorAge(), exchange)
    }
    let query: String = String(utf8: Bytes(exchange.target.drop { $0 != UInt8(ascii: "?") }))
    health { [askMember, problem] isHealthy in
      if isHealthy { askMember(query) { reply($0 == nil, $0) } } else { reply(false, problem()) }
    }
  }

  package static func sendHealth(
    _ isHealthy: Bool, problem: String?, mirrorAge: UInt64? = nil, _ exchange: Exchange
  ) {
    let age = mirrorAge.map { ",\"mirror_age_seconds\":\"\($0)\"" } ?? ""
    if isHealthy { return exchange.respond(200, body: "{\"health\":\"true\"\(age)}".bytes) }
    let reason = problem.map { ",\"reason\":" + String(utf8: JSONValue.string($0).serialized()) } ?? ""
    PlainText.reply(exchange, 503, "{\"health\":\"false\"\(reason)\(age)}\n")
  }

  // MARK: Profiles

  package func servesProfile(_ exchange: Exchange) -> Bool {
    profiles != nil && exchange.target.starts(with: Self.profilesPath)
  }

  package func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    if let profiles {
      profiles.requestBody(exchange, bytes)
    } else {
      exchange.consumed(bytes.count)
    }
  }
  package func requestEnded(_ exchange: Exchange) { profiles?.requestEnded(exchange) }
  package func requestCancelled(_ exchange: Exchange) { profiles?.requestCancelled(exchange) }
  package func exchangeDrained(_ exchange: Exchange) { profiles?.exchangeDrained(exchange) }
}

extension Exchange {
  /// The request asks whether linearizable reads work. A learner's own `/health` passes, although it refuses those of clients.
  package var asksForClusterHealth: Bool {
    isPage(StatusPages.healthPath) && !Query((query ?? "").bytes).values("serializable").contains("true")
  }

  /// The request is for this path, with or without a query. Compares bytes, because this runs for each request.
  package func isPage(_ path: Bytes) -> Bool {
    target.starts(with: path) && (target.count == path.count || target[path.count] == UInt8(ascii: "?"))
  }
}
