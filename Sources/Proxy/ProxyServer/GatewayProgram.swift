import EtcdBase
import EtcdDownstream
import EtcdEvent
import EtcdPipeline
import EtcdSettings
import EtcdTCPGateway
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream

/// A running TCP gateway: its endpoints, its port and its pages.
final class GatewayProgram: ReloadableProxy {
  let gateway: TCPGateway
  let members: UpstreamMembers
  let metrics: MetricsPage?
  private let configuration: ProxyConfiguration
  let source: EndpointSource?
  private var pages: DownstreamServer?
  private var startTimer: Timer?
  private let log: Log

  init(_ loop: EventLoop, _ configuration: ProxyConfiguration, seed: UInt64, log: Log)
    throws
  {
    self.configuration = configuration
    self.log = log
    let tls = try UpstreamTLS(configuration.upstream, configuration.pipeline.features, log)
    members = UpstreamMembers(loop, configuration.upstream, tls: tls, connectionLimit: 0, seed: seed, log: log)
    source = try EndpointSource(configuration.source, members, seed: seed)
    gateway = TCPGateway(members, threadCount: configuration.ports.threads.forProxy, log: log)
    metrics = configuration.metricsURLs.isEmpty ? nil : MetricsPage(loop)
    metrics?.add(gateway.appendMetrics)
    loop.onTurnEnd = { [unowned self] in
      while members.flush() {}
      pages?.http.flush()
    }
  }

  var servesDuringOutage: Bool { false }
  func checkCluster(_ done: @escaping (String?) -> Void) { members.checkHealth(done) }
  func reopenLogs() {}

  /// Waits briefly for the first probes, so that no client is sent to a learner.
  func prepare(_ done: @escaping ((any Error)?) -> Void) {
    source?.start { [self] failure in
      if let failure { return done(failure) }
      do {
        if configuration.settings.endpoints.isEmpty {
          try configuration.checkHosts(of: members.endpoints.map(\.pool.url))
        }
      } catch { return done(error) }
      let deadline: Instant = members.now + Limits.Gateway.startTime
      startTimer = Timer(members.loop, every: .milliseconds(5)) { [unowned self] in
        let states: [EndpointHealth.State] = members.table.records.map(\.state)
        guard states.count == 1 || !states.contains(.untested) || members.now >= deadline else { return }
        startTimer?.cancel()
        do { try listen() } catch { return done(error) }
        done(nil)
      }
    }
  }

  private func listen() throws {
    for address in configuration.listenAddresses { try gateway.listen(address) }
    guard let url = configuration.metricsURLs.first, let metrics else { return }
    let server = DownstreamServer(members.loop, HTTPServer(members.loop, log: log))
    let status = StatusPages(
      metrics, probes: ProbePages(readiness: [("endpoints", members.checkHealth)]),
      health: { [members] done in members.checkHealth { done($0 == nil) } },
      problem: { [members] in members.history.decision.problem })
    try server.http.listen(url, context: server.makeContext(status), tls: nil, isReserved: true)
    pages = server
  }

  func start() {
    pages?.start()
    gateway.start()
    log(.notice, configuration.summary(members))
  }

  func reload(_ new: ProxyConfiguration, _ done: @escaping () -> Void) throws {
    let (former, isIdentified) = (Set(members.pools.map(\.url)), members.history.decision.followed != nil)
    try source?.reconfigure(new.source)
    members.reconfigure(new.upstream)
    // Nothing shows that the open connections lead to the same cluster.
    if !isIdentified, former.isDisjoint(with: members.pools.map(\.url)) { gateway.leaveFormerEndpoints() }
    done()
  }

  func drain(isHandover: Bool, _ done: @escaping () -> Void) {
    // During a shutdown, the metrics port keeps reporting it.
    guard isHandover, let pages else { return gateway.drain(done) }
    pages.http.drain()
    gateway.drain { pages.drain(done) }
  }

  func close() {
    gateway.close()
    members.close()
    source?.close()
  }
}
