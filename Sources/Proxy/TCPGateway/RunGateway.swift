import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdDownstream
import EtcdEvent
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
  _ settings: GatewaySettings, log: Log, seed: UInt64, complain: (String) -> Void
) -> ProgramEnd {
  runProgram(log: log, complain: complain) { loop in
    try GatewayProgram(loop, settings, seed: seed, log: log)
  }
}

/// A gateway, its pages, and its endpoints' source.
private final class GatewayProgram: ProxyProgram {
  private let gateway: TCPGateway
  private let pages: DownstreamServer?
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
    joined?.onChange = { endpoints.replace($0.compactMap(EndpointChoice.Endpoint.init)) }
    joined?.onVouch = endpoints.vouch
    discovery?.onVouch = endpoints.vouch
    endpoints.probeRoles(tls: try Self.probeTLS(settings), sendsProxyProtocol: settings.sendsProxyProtocol)
    let gateway = TCPGateway(
      loop, endpoints, sendsProxyProtocol: settings.sendsProxyProtocol,
      threadCount: settings.threads.forProxy, log: log)
    self.gateway = gateway
    try gateway.listen(plan.listenAddress)
    pages =
      try settings.metricsAddress.isEmpty
      ? nil : Self.pages(loop, gateway, settings.metricsAddress, log)
    gateway.start()
    discovery?.onChange = { endpoints.replace($0.map { EndpointChoice.Endpoint($0) }) }
    Notify.ready()
    ProgramPages.releaseAfterStart(loop)
  }

  func drain(_ done: @escaping () -> Void) { gateway.drain(done) }
  func close() { gateway.close() }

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

  /// `--metrics-addr`.
  private static func pages(
    _ loop: EventLoop, _ gateway: TCPGateway, _ address: String, _ log: Log
  ) throws -> DownstreamServer {
    let metrics = MetricsPage(loop)
    metrics.add { gateway.appendMetrics(to: &$0) }
    let server = DownstreamServer(loop, HTTPServer(loop, log: log))
    let url: EndpointURL
    do { url = try EndpointURL(parsing: "http://" + address) } catch {
      throw ProxyFailure("failed to validate metrics address \(goQuoted(address)): it must be host:port")
    }
    let pages = StatusPages(
      metrics, health: { gateway.endpoints.checkHealth($0) },
      problem: { gateway.endpoints.history.problem })
    try server.http.listen(url, context: server.makeContext(pages), tls: nil, isReserved: true)
    loop.onTurnEnd = { server.http.flush() }
    server.start()
    return server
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
  private(set) var endpoints: [EndpointChoice.Endpoint]
  let listenAddress: SocketAddress

  /// Looks up names, and blocks until the reply.
  ///
  /// - Parameter discovered: endpoints from DNS; nil where `--endpoints` names them.
  init(_ settings: GatewaySettings, discovered: [EndpointChoice.Endpoint]?) throws {
    endpoints = try discovered ?? settings.endpoints.filter { !$0.isEmpty }.map(Self.endpoint)
    for (index, weight) in settings.preference.weights.enumerated() where index < endpoints.count {
      endpoints[index].weight = weight
    }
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
    if endpoints.isEmpty { throw ProxyFailure("no endpoints found") }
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
