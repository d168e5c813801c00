import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdTelemetry
import EtcdTransport

/// The HTTP endpoints of a process that does not serve yet: it is live, it is not ready, and it reports why.
///
/// The lobby of `--join`, a member that opens its data and one that catches up all use them.
package struct WaitingPages {
  package static let joinPath: String = "/join"
  /// Tells the reply of a process that may have data from that of a load balancer without a server.
  package static let busyField: String = "x-join-busy"

  private let usesJoin: Bool
  private let access: AccessControl
  private let status: () -> MemberStatus
  /// All metrics of a member. Nil before it has opened its data.
  package var memberMetrics: (() -> Bytes)?
  /// The process waits only because its cluster has enough members.
  package var isStandby: () -> Bool = { false }
  /// Endpoints for the client ports that work without a cluster.
  package var recoveryPages: [String: Route] = [:]

  package init(_ settings: Settings, status: @escaping () -> MemberStatus) {
    (usesJoin, self.status) = (settings.join.isOn, status)
    access = AccessControl(settings.clientPorts)
  }

  private var reason: String { status().activity ?? "the member is starting" }

  /// For the client and metrics ports.
  ///
  /// - Parameters:
  ///   - patience: for this long, only the status and liveness are reported. All other requests wait, so that an ordinary restart fails none.
  ///   - others: what happens afterwards to requests that only a serving member can handle.
  package func clientStandIn(patience: TimeSpan, then others: StandIn.Treatment, _ loop: EventLoop, log: Log)
    -> StandIn
  {
    let (table, deadline) = (clientTable, loop.clock + patience)
    let pages = Pages(table, access: access, log: log)
    // As at a serving member, the metrics port has no access control. Access control also answers every OPTIONS request with status 200,
    // which a load balancer would take for readiness.
    pages.isExempt = {
      !$0.isOnClientPort || $0.isOptionsProbe && ["/readyz", "/health"].contains(where: $0.path.hasPrefix)
    }
    return StandIn(pages) { [loop] head in
      if head.path == MemberStatus.path || head.path == "/livez" || recoveryPages[head.path] != nil {
        return .answer
      }
      // These would not be found after the wait either.
      if !usesJoin, ["/cluster", "/cluster/init"].contains(head.path) { return .answer }
      if loop.clock < deadline { return .hold }
      // A proxy uses a member that responds as unhealthy when no other one is healthy.
      return table[head.path] != nil && !head.isProxyCheck ? .answer : others
    }
  }

  /// For the peer port. Peers must see a member that is down, because an error response would suggest Go etcd or another configuration.
  package func peerStandIn(_ others: StandIn.Treatment, log: Log) -> StandIn {
    StandIn(Pages(peerTable, access: nil, log: log)) { head in
      if head.path == MemberStatus.path || head.path == "/diagnosis" || usesJoin && head.path == Self.joinPath {
        return .answer
      }
      // Links are the exception: they take a closed TLS connection for a rejected certificate, and back off.
      return others == .refuse && head.path.hasPrefix("/raft") ? .answer : others
    }
  }

  package var peerTable: PageTable {
    var table = PageTable()
    table[MemberStatus.path] = .get { $0.reply(200, status().json) }
    table["/diagnosis"] = table[MemberStatus.path]
    if usesJoin { table[Self.joinPath] = .any { Self.replyBusy($0.exchange) } }
    table["/"] = .any { PlainText.reply($0.exchange, 503, "this process is not a member yet\n") }
    return table
  }

  package static func replyBusy(_ exchange: Exchange) {
    PlainText.reply(exchange, 503, "it is restarting\n", [busyField: "true"])
  }

  private var clientTable: PageTable {
    var table = PageTable()
    table[MemberStatus.path] = .get { $0.reply(200, status().json) }
    table["/livez"] = .get { PlainText.page($0.exchange, "ok\n") }
    table["/livez/"] = table["/livez"]
    table["/readyz"] = .get {
      PlainText.reply($0.exchange, 503, "[-]\(usesJoin ? "join" : "start") failed: \(reason)\n\n")
    }
    table["/readyz/"] = table["/readyz"]
    table["/health"] = .get(health)
    table["/metrics"] = .get {
      $0.exchange.respond(200, ["content-type": "text/plain; version=0.0.4; charset=utf-8"], body: metrics)
    }
    if usesJoin {
      table["/cluster"] = .get(cluster)
      // Only the lobby can bootstrap, and it has a route of its own.
      table["/cluster/init"] = .command(cluster)
    }
    for (path, route) in recoveryPages { table[path] = route }
    return table
  }

  /// With `--join`, liveness probes use `serializable=true`. Without it, success means that serializable reads work, as in Go etcd.
  private func health(_ request: PageRequest) {
    let isLive = usesJoin && request.query["serializable"] == "true"
    request.reply(
      isLive ? 200 : 503, JSONValue(["health": .string("\(isLive)"), "reason": .string("WAITING: " + reason)]))
  }

  private func cluster(_ request: PageRequest) { request.reply(200, JSONValue(["waiting": .string(reason)])) }

  private var metrics: Bytes {
    // The scrape succeeds, so alerting rules written for Go etcd see the outage only by the missing leader. A standby has none either.
    let common = memberMetrics?() ?? MetricFamily.page(ofProcess: status(), reportsNoLeader: !usesJoin)
    guard usesJoin else { return common }
    var text = MetricsText()
    text.begin("etcd_join_waiting", .gauge, "1 while the process waits to become a member or for a leader.")
    text.sample(UInt64(1))
    text.begin(
      "etcd_join_standby", .gauge,
      "1 if the process waits only because the cluster has enough members, 0 otherwise.")
    text.sample(UInt64(isStandby() ? 1 : 0))
    return text.bytes + common
  }
}

extension Exchange {
  package var isOnClientPort: Bool { (connection?.owner as? Connection)?.isOnClientPort == true }
}
