import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdDownstream
import EtcdEvent
import EtcdLifecycle
import EtcdProxyHistory
import EtcdTLS
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream

/// Runs `etcd gateway start` until a signal. As etcd 3.4: etcdmain/gateway.go, startGateway.
///
/// - Parameters:
///   - seed: for the random choice of endpoints.
///   - complain: prints why the gateway cannot start.
package func runGateway(
  _ settings: GatewaySettings, _ configuration: LiveConfiguration, log: Log, seed: UInt64,
  complain: (String) -> Void
) -> ProgramEnd {
  runProgram(configuration, CertificateUses(settings), log: log, complain: complain) { loop in
    let program = try GatewayProgram(loop, settings, seed: seed, log: log)
    configuration.allowReload(of: GatewayProgram.reloadableFlags, program.reload)
    return program
  }
}

/// For `--check-config`. Throws the reason why the gateway would not start, or returns the URLs that it would bind. Discovers no members.
package func checkGateway(_ settings: GatewaySettings) throws -> [EndpointURL] {
  try JoinedEndpoints.check(settings.join)
  let usesSRV = !settings.discoveryDomain.isEmpty
  let files = [
    TLSSettings(certFile: settings.certificateFile, keyFile: settings.keyFile),
    TLSSettings(trustedCAFile: usesSRV && !settings.insecureDiscovery ? settings.trustedCAFile : ""),
  ]
  for tls in files where !tls.isEmpty || !tls.trustedCAFile.isEmpty { _ = try TLSContext(.client, tls) }
  let address = try GatewayPlan(settings, discovered: usesSRV || settings.join.target != nil ? [] : nil)
    .listenAddress
  return try [
    EndpointURL(scheme: .http, host: address.host, port: String(address.port)),
    GatewayProgram.metricsURL(settings),
  ].compactMap(\.self)
}

/// A gateway, its pages, and its endpoints' source.
private final class GatewayProgram: ProxyProgram {
  private let gateway: TCPGateway
  private var pages: DownstreamServer?
  private(set) var metrics: MetricsPage?
  /// nil where the endpoints are named by `--endpoints`.
  private let discovery: EndpointDiscovery?
  /// nil without `--join`.
  private let joined: JoinedEndpoints?

  init(_ loop: EventLoop, _ settings: GatewaySettings, seed: UInt64, log: Log) throws {
    discovery = try Self.discovery(settings, loop, log)
    let found = try discovery?.waitForFirst(serviceName: settings.discoveryServiceName)
    joined = try JoinedEndpoints(settings.join, loop, log: log)
    let plan = try GatewayPlan(
      settings,
      discovered: found?.map { EndpointChoice.Endpoint($0) }
        ?? joined?.waitForFirst().compactMap(EndpointChoice.Endpoint.init))

    let endpoints = GatewayEndpoints(
      loop, plan.endpoints, retryDelay: settings.retryDelay, prefersNearest: settings.preference.prefersNearest,
      seed: seed, log: log)
    joined?.onChange = { [weak joined] in
      endpoints.follow($0.compactMap(EndpointChoice.Endpoint.init), vacancy: joined?.vacancy)
    }
    joined?.onVouch = endpoints.vouch
    discovery?.onVouch = endpoints.vouch
    endpoints.probeRoles(tls: try Self.probeTLS(settings), sendsProxyProtocol: settings.sendsProxyProtocol)
    let gateway = TCPGateway(
      loop, endpoints, sendsProxyProtocol: settings.sendsProxyProtocol,
      threadCount: settings.threads.forProxy, log: log)
    self.gateway = gateway
    try gateway.listen(plan.listenAddress)
    discovery?.onChange = { endpoints.replace($0.map { EndpointChoice.Endpoint($0) }) }
    if let url = try Self.metricsURL(settings) { try listenForMetrics(at: url, loop, log) }
  }

  var servesDuringOutage: Bool { false }
  func prepare(_ done: @escaping ((any Error)?) -> Void) { done(nil) }
  func reopenLogs() {}
  func close() { gateway.close() }

  func start() {
    pages?.start()
    gateway.start()
  }

  func checkCluster(_ done: @escaping (String?) -> Void) {
    gateway.endpoints.checkHealth { [gateway] in
      done($0 ? nil : gateway.endpoints.history.problem ?? "no endpoint is reachable and fit to serve")
    }
  }

  func drain(isHandover: Bool, _ done: @escaping () -> Void) {
    // During a shutdown, the metrics port keeps reporting it.
    guard isHandover, let pages else { return gateway.drain(done) }
    pages.http.drain()
    gateway.drain { pages.drain(done) }
  }

  static let reloadableFlags: Set<String> = [
    "endpoints", "endpoint-weights", "nearest-first", "retry-delay", "drain-timeout", "drain-delay",
  ]

  func reload(_ new: GatewaySettings, _ done: () -> Void) throws {
    if discovery == nil, joined == nil { gateway.endpoints.reload(try GatewayPlan.configuredEndpoints(new)) }
    gateway.endpoints.reconfigure(retryDelay: new.retryDelay, prefersNearest: new.preference.prefersNearest)
    done()
  }

  private static func discovery(
    _ settings: GatewaySettings, _ loop: EventLoop, _ log: Log
  ) throws -> EndpointDiscovery? {
    guard !settings.discoveryDomain.isEmpty else { return nil }
    let files = TLSSettings(trustedCAFile: settings.trustedCAFile)
    return try EndpointDiscovery(
      loop, domain: settings.discoveryDomain,
      tls: settings.insecureDiscovery
        ? nil : EndpointDiscovery.settings(files, domain: settings.discoveryDomain), log: log)
  }

  /// The TLS context of the probes for roles. They do not verify the member: they send nothing secret, and clients verify it themselves.
  private static func probeTLS(_ settings: GatewaySettings) throws -> () -> TLSContext? {
    var tls: TLSSettings = TLSSettings(certFile: settings.certificateFile, keyFile: settings.keyFile)
    (tls.insecureSkipVerify, tls.protocols) = (true, ["h2"])
    // Files are read now, so that a mistake stops the start.
    var context: TLSContext? = tls.isEmpty ? nil : try TLSContext(.client, tls)
    return {
      context = context ?? (try? TLSContext(.client, tls))
      return context
    }
  }

  static func metricsURL(_ settings: GatewaySettings) throws -> EndpointURL? {
    if settings.metricsAddress.isEmpty { return nil }
    do { return try EndpointURL(parsing: "http://" + settings.metricsAddress) } catch {
      throw ProxyFailure(
        "failed to validate metrics address \(goQuoted(settings.metricsAddress)): it must be host:port")
    }
  }

  private func listenForMetrics(at url: EndpointURL, _ loop: EventLoop, _ log: Log) throws {
    let (page, server) = (MetricsPage(loop), DownstreamServer(loop, HTTPServer(loop, log: log)))
    page.add(gateway.appendMetrics)
    let status = StatusPages(
      page, probes: ProbePages(readiness: [("endpoints", checkCluster)]), health: gateway.endpoints.checkHealth,
      problem: { [gateway] in gateway.endpoints.history.problem })
    try server.http.listen(url, context: server.makeContext(status), tls: nil, isReserved: true)
    loop.onTurnEnd = { server.http.flush() }
    (metrics, pages) = (page, server)
  }
}

extension EndpointChoice.Endpoint {
  fileprivate init?(url: EndpointURL) {
    guard !url.scheme.isUnix, let port = url.portNumber else { return nil }
    self.init(host: url.host, port: port)
  }

  fileprivate init(_ found: SRVEndpoints.Endpoint) {
    self.init(host: found.host, port: found.port, priority: found.priority, weight: found.weight)
  }
}

/// The gateway's endpoints and its own address, checked as by etcd 3.4 and with its texts.
struct GatewayPlan {
  let endpoints: [EndpointChoice.Endpoint]
  let listenAddress: SocketAddress

  /// Looks up names, and blocks until the reply.
  ///
  /// - Parameter discovered: endpoints from DNS; nil where `--endpoints` names them.
  init(_ settings: GatewaySettings, discovered: [EndpointChoice.Endpoint]?) throws {
    endpoints = try discovered ?? Self.configuredEndpoints(settings)
    guard let (host, portText) = splitHostPort(settings.listenAddress), let port = UInt16(portText) else {
      throw ProxyFailure("failed to validate listen address: \(settings.listenAddress)")
    }
    // Go listens on the first address of a name.
    let own = Resolver.addressesNow(of: host, port: port)
    guard let first = own.first else { throw ProxyFailure("failed to resolve listen host: \(host)") }
    listenAddress = first
    var unknown: [String] = []
    for endpoint in endpoints {
      let found = Resolver.addressesNow(of: endpoint.host, port: endpoint.port)
      if found.isEmpty { unknown.append(endpoint.host) }
      if let loop = found.first(where: { address in own.contains { $0.leads(to: address) } }) {
        throw ProxyFailure(
          "SRV or endpoint (\(endpoint.name)->\(loop)) should not resolve to the gateway listen addr "
            + "(\(settings.listenAddress))")
      }
    }
    // One unknown host in DNS must not keep the others from serving. In `--endpoints` it is a typing error.
    if let host = unknown.first, discovered == nil || unknown.count == endpoints.count {
      throw ProxyFailure("failed to resolve endpoint host: \(host)")
    }
  }

  static func configuredEndpoints(_ settings: GatewaySettings) throws -> [EndpointChoice.Endpoint] {
    var endpoints = try settings.endpoints.filter { !$0.isEmpty }.map(endpoint)
    for (index, weight) in zip(endpoints.indices, settings.preference.weights) {
      endpoints[index].weight = weight
    }
    if endpoints.isEmpty { throw ProxyFailure("no endpoints found") }
    return endpoints
  }

  private static func endpoint(_ text: String) throws -> EndpointChoice.Endpoint {
    var rest = Substring(text)
    if let mark = rest.firstRange(of: "://") { rest = rest[mark.upperBound...].prefix { $0 != "/" } }
    guard let (host, port) = splitHostPort(String(rest)), let number = UInt16(port) else {
      throw ProxyFailure("error parsing endpoint \(goQuoted(text))")
    }
    return EndpointChoice.Endpoint(host: host, port: number)
  }
}

extension TCPGateway {
  func appendMetrics(to text: inout MetricsText) {
    text.gauge("etcd_gateway_connections", "Number of open client connections.", connectionCount)
    text.counter(
      "etcd_gateway_accepted_connections_total", "Total number of client connections accepted.", counts.accepted
    )
    text.counter(
      "etcd_gateway_refused_connections_total",
      "Total number of connections closed because no endpoint was active.",
      counts.refused)
    text.begin("etcd_gateway_bytes_total", .counter, "Total number of bytes forwarded, by direction.")
    text.sample("direction=\"to_member\"", UInt64(bytesUpstream))
    text.sample("direction=\"to_client\"", UInt64(bytesDownstream))
    let names: [String] = endpoints.choice.endpoints.map(\.name)
    text.begin(
      "etcd_gateway_endpoint_active", .gauge, "1 if the endpoint is eligible for new connections, 0 otherwise.")
    for name in names {
      text.sample(
        "endpoint=\(MetricsText.quoted(name))", endpoints.choice.getsConnections(name) ? 1 : UInt64(0))
    }
    text.begin(
      "etcd_gateway_dial_failures_total", .counter, "Failed attempts to connect to an endpoint.")
    for name in names { text.sample("endpoint=\(MetricsText.quoted(name))", endpoints.failures[name] ?? 0) }
    endpoints.history.appendMetrics(to: &text)
  }
}
