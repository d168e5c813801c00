import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdRecovery
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdWire

// MemberPages: the HTTP pages of a member: health, metrics, version, diagnosis, the console.
//
// `MemberPages` lists the pages of each port. A page only reads: it gets its figures from `Monitoring`, from the other members, or from a
// closure of `Server`. The v2 API installs its own pages.

/// The pages of each port, and the parts of the member that they show.
package struct MemberPages {
  private let member: MemberContext
  private let replica: Replica
  private let costs: CostLog
  private let transport: PeerTransport
  private let authorizer: Authorizer
  private let hashes: HashQueue
  /// Nil at a witness, which holds no names of keys or users.
  private let events: EventPages?
  private let survey: ClusterSurvey
  private let metricsSnapshot: () -> MetricsSnapshot

  package init(
    _ member: MemberContext, _ replica: Replica, _ costs: CostLog, _ transport: PeerTransport,
    _ authorizer: Authorizer,
    _ hashes: HashQueue, _ events: EventLog?, _ survey: ClusterSurvey,
    metricsSnapshot: @escaping () -> MetricsSnapshot
  ) {
    self.member = member
    self.replica = replica
    self.costs = costs
    self.transport = transport
    self.authorizer = authorizer
    self.hashes = hashes
    self.events = events.map { EventPages($0, member, transport) }
    self.survey = survey
    self.metricsSnapshot = metricsSnapshot
  }

  private var log: Log { member.log.named("etcdserver/api/etcdhttp") }
  private var console: ConsolePages? {
    member.settings.clientPorts.enableConsole ? ConsolePages(member, costs, transport, authorizer) : nil
  }

  /// The client port. As etcd 3.4: embed/etcd.go, serveClients, and etcdhttp.HandleBasic.
  package func client(_ v2API: V2API?, with more: [String: Route] = [:]) -> Pages {
    let settings: Settings = member.settings
    var table: PageTable = monitoring
    table["/version"] = .get { version($0) }
    table[History.path] = .get { history($0) }
    for (path, route) in more { table[path] = route }
    DiagnosisPages(authorizer: authorizer, survey: survey, events: events).install(in: &table)
    events?.install(in: &table, authorizer)
    let debug: DebugPages = DebugPages(calls: member.metrics.calls, replica: replica, hashes: hashes)
    table["/debug/vars"] = .get { debug.variables($0) }
    table["/config/local/log"] = Route(
      method: .put,
      answer: .form(limit: Limits.Page.bodyBytes) { request, body in
        authorizer.requireRoot(request) { LogLevelPage(log: log).handle(request, body) }
      })
    if settings.enableProfiling || settings.logging.debug {
      ProfilePages(member.loop).install(in: &table)
      let top: TopPrefixesPage = TopPrefixesPage(prefixes: costs.topPrefixes, loop: member.loop)
      table["/debug/top"] = authorizer.rootPage(top.handle)
    }
    if settings.logging.debug {
      table["/debug/requests"] = .any { debug.requests($0) }
      table["/debug/events"] = .any { debug.events($0) }
    }
    if settings.isWitness {
      let refusal: Route = .any {
        PlainText.reply($0.exchange, 503, RPCStatus.notSupportedForWitness.message + "\n")
      }
      table.root = refusal
      table["/v2/"] = refusal
      // Only root may change the log level, and a witness knows no users.
      table["/config/local/log"] = refusal
    } else {
      console?.install(in: &table)
    }
    guard let v2API else { return Pages(table, access: AccessControl(settings.clientPorts), log: log) }
    v2API.install(in: &table)
    let v2Log: Log = log.named("etcdserver/api/v2http")
    return Pages(
      table, access: AccessControl(settings.clientPorts), log: log, note: { Self.logRequest($0, to: v2Log) })
  }

  /// Logs each HTTP request to the client port, when the v2 API is on. As etcd 3.4: v2http/http.go, requestLogger.
  private static func logRequest(_ exchange: Exchange, to log: Log) {
    guard log.sink.accepts(.debug, package: log.package) else { return }
    let method = String(utf8: exchange.methodText)
    let target = String(utf8: exchange.target)
    let client = (exchange.connection?.owner as? Connection).map { "\($0.socket.peer)" } ?? ""
    let line: ZapLine = ZapLine(
      .debug, "handling HTTP request", LogField("method", method), LogField("request-uri", target),
      LogField("remote-addr", client))
    log(.debug, "[\(method)] \(target) remote:\(client)", zap: line)
  }

  /// `--listen-metrics-urls`. As etcd 3.4: embed/etcd.go, serveMetrics; with health checks since 3.4.29.
  package func metrics() -> Pages { Pages(monitoring, access: nil, log: log) }

  /// The peer port. `PeerPortHandler` handles the streams, messages and snapshots of other members itself.
  /// As etcd 3.4: etcdserver/api/etcdhttp/peer.go.
  package func peers(with more: [String: Route] = [:]) -> Pages {
    let pages: PeerPages = PeerPages(
      membership: member.stateMachine.membership, releases: replica.releases, loop: member.loop)
    var table: PageTable = PageTable()
    table["/version"] = .get { version($0, server: pages.serverVersion, PeerVersion.header) }
    table["/downgrade/enabled"] = .get {
      pages.downgradeEnabled($0, awaitReadIndex: member.proposer.awaitReadIndex)
    }
    table["/members"] = .get { pages.members($0) }
    table["/diagnosis"] = .get(survey.respondToPeer)
    table[MemberStatus.path] = status
    table["/raft/probing"] = .any { pages.probing($0) }
    for (path, route) in more { table[path] = route }
    console?.installForPeers(in: &table)
    events?.installForPeers(in: &table)
    return Pages(table, access: nil, log: log)
  }

  /// `/version`: the versions of this server, of the cluster and of the store. As etcd 3.6: etcdserver/api/etcdhttp/version.go.
  private func version(
    _ request: PageRequest, server: String = etcdVersion, _ headers: HeaderList = HeaderList()
  ) {
    let cluster: String? = member.stateMachine.membership.version?.text
    let body: String =
      #"{"etcdserver":"\#(server)","etcdcluster":"\#(cluster ?? "not_decided")","storage":"\#(cluster ?? "unknown")"}"#
    var headers: HeaderList = headers
    headers.add("content-type", "application/json")
    request.exchange.respond(200, headers, body: body.bytes)
  }

  /// `/history` of the client port. The peer port has the member's whole statement there.
  private func history(_ request: PageRequest) {
    // A proxy asks before it gives up a silent member. Only the leader expects a message from everyone at each heartbeat.
    let tellsLost: Bool =
      member.status.leaderID == member.status.id.rawValue
      && request.exchange.headers.contains(History.checkField)
    let lost: [MemberID] = tellsLost ? transport.members(silentFor: member.settings.electionTimeout) : []
    let json = JSONValue([
      "cluster": .string(member.status.clusterID.hex), "member": .string(member.status.id.hex),
      "history": member.history.current?.json,
      "lost": lost.isEmpty ? nil : .array(lost.map { .string($0.hex) }),
    ])
    var headers: HeaderList = authorizer.certificateUsers.listingFields(for: request.exchange)
    headers.add("content-type", "application/json")
    request.exchange.respond(200, headers, body: json.serialized() + "\n".bytes)
  }

  /// Metrics and health, which the client port and the metrics port have in common.
  private var monitoring: PageTable {
    var table: PageTable = PageTable()
    // For any method, as promhttp.
    table["/metrics"] = .any { request in
      member.metrics.scrapes += 1
      // A scrape must not wait for the disk. The next one has the result.
      replica.probeDisk()
      request.exchange.respond(
        200, ["content-type": "text/plain; version=0.0.4; charset=utf-8"],
        body: MetricFamily.page(of: metricsSnapshot()))
    }
    let health: HealthPages = HealthPages(member, log: log) { [replica] isPassive, done in
      if isPassive { done(replica.impairment) } else { replica.checkFitness(done) }
    }
    health.install(in: &table)
    table[MemberStatus.path] = status
    return table
  }

  private var status: Route { .get { DiagnosisPages.reply($0, survey.status().json) } }
}
