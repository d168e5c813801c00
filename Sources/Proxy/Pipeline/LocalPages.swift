import EtcdBase
import EtcdConsole
import EtcdDiagnosis
import EtcdDownstream
import EtcdForwarding
import EtcdHTTP
import EtcdMirroring
import EtcdSettings
import EtcdTelemetry
import EtcdTenancy
import EtcdUpstream
import EtcdWire

/// The HTTP endpoints that a proxy answers itself.
package final class LocalPages {
  package let metrics: MetricsPage
  /// On the clients' port.
  let status: StatusPages
  /// For a port that serves nothing else.
  package let metricsPort: StatusPages
  private let members: UpstreamMembers
  private let memberList: ProxyMemberList
  private let tenants: Tenants?
  private let mirror: MirrorHost?
  private let features: ProxyFeatures
  /// The proxy has the page itself, so that it can say that no member answers.
  private let console: ConsolePage
  private let hasConsole: Bool
  var isReadOnly: Bool

  init(_ link: ClusterLink, _ settings: PipelineSettings, _ sources: AnswerSources) {
    (members, memberList, tenants) = (link.members, sources.memberList, sources.tenants)
    (hasConsole, isReadOnly) = (settings.hasConsole, settings.features.isReadOnly)
    mirror = sources.mirrorHost
    features = settings.features
    console = ConsolePage(isOn: hasConsole)
    metrics = MetricsPage(link.loop)
    status = Self.status(
      link, metrics, sources, hasOwnHealth: settings.hasOwnHealth,
      profiles: settings.hasProfiles ? Self.profiles(link) : nil)
    metricsPort = Self.status(
      link, metrics, sources, hasOwnHealth: settings.hasOwnHealth, profiles: nil)
  }

  /// Returns false if the request is for a member. A request that has to wait begins again at `handler`.
  func serve(_ exchange: Exchange, orLater handler: any ExchangeHandler) -> Bool {
    if let tenants, tenants.serve(exchange, showsAllClients: status.showsAllClients(exchange), orLater: handler)
    {
      return true
    }
    if status.serves(exchange) {
      status.requestBegan(exchange)
    } else if exchange.asksForClusterHealth, members.table.lacksVoter {
      StatusPages.sendHealth(false, problem: "no endpoint is a voter", exchange)
    } else if exchange.isPage(Self.configPath) {
      sendConfig(exchange)
    } else if hasConsole, exchange.isPage(Self.statePath) {
      sendState(exchange)
    } else {
      return members.history.answerCheck(exchange) || console.serve(exchange) || memberList.serveV2(exchange)
    }
    return true
  }

  /// As etcd 3.4: etcdmain/grpc_proxy.go, mustHTTPListener: profiles are on the clients' port, not on that of `--metrics-addr`.
  private static func profiles(_ link: ClusterLink) -> Pages {
    var table = PageTable()
    ProfilePages(link.loop).install(in: &table)
    return Pages(table, access: nil, log: link.log)
  }

  // MARK: Health

  private static func status(
    _ link: ClusterLink, _ metrics: MetricsPage, _ sources: AnswerSources, hasOwnHealth: Bool, profiles: Pages?
  ) -> StatusPages {
    let (health, mirror) = (sources.health, sources.mirrorHost)
    let pages = StatusPages(
      metrics, probes: health.probes(sources.tenants),
      health: hasOwnHealth || mirror != nil ? { done in health.checkReads { done($0 == nil) } } : nil,
      problem: { link.members.history.decision.problem }, mirrorAge: { mirror?.knownAgeSeconds },
      profiles: profiles)
    // The HTTP proxy reports a member's health, also with a mirror, unless that is serving through an outage.
    pages.askMember = { query, done in
      if hasOwnHealth || mirror?.isServingStale == true { return done(nil) }
      link.members.fetchHealth(query: query, done)
    }
    return pages
  }

  // MARK: The endpoints

  private static let configPath: Bytes = "/v2/config/local/proxy".bytes

  /// As etcd 3.4: proxy/httpproxy/proxy.go, configHandler.
  private func sendConfig(_ exchange: Exchange) {
    guard exchange.method == .get else { return PlainText.methodNotAllowed(exchange, allow: "GET") }
    let urls = JSONValue(strings: members.available.map(\.text))
    let body = JSONValue(["endpoints": urls]).serialized()
    exchange.respond(200, ["content-type": "text/plain; charset=utf-8"], body: body + [0x0A])
  }

  private static let statePath: Bytes = "/console/proxy".bytes

  /// What the console and the doctor show about the proxy, also when no member answers.
  private func sendState(_ exchange: Exchange) {
    guard exchange.method == .get else { return PlainText.methodNotAllowed(exchange, allow: "GET") }
    let endpoints: [JSONValue] = members.endpoints.map { pool, record in
      JSONValue([
        "name": .string(pool.memberName), "url": .string(pool.url.text), "error": .string(record.reason),
      ])
    }
    // The details would show confined clients the load of the others. A proxy with a namespace in front of this one sets the header.
    let isConfined: Bool =
      features.hasTenants || features.isolatesNamespace || exchange.headers["x-etcd-namespace"] != nil
    // The doctor must not call such a proxy healthy either.
    let warnsWithoutDetails: Bool = isConfined && mirror?.unpreparedClients ?? 0 > 0
    let state: JSONValue = JSONValue([
      "findings": warnsWithoutDetails ? [ProxyFacts.unpreparedClients(count: nil)].json : nil,
      "isReadOnly": .bool(isReadOnly), "endpoints": .array(endpoints),
      "details": isConfined
        ? nil
        : ProxyFacts(members, features, isReadOnly: isReadOnly, mirror: mirror).json,
    ])
    exchange.respond(
      200, ["content-type": "application/json", "cache-control": "no-store"], body: state.serialized())
  }
}
