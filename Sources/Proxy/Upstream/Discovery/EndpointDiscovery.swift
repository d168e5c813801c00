import EtcdBase
import EtcdDiscovery
import EtcdEvent
import EtcdPlatform
import EtcdProxyHistory
import EtcdTLS
import EtcdTransport

/// Follows the client endpoints that DNS names, for the gateway and the gRPC proxy.
package final class EndpointDiscovery {
  package typealias Endpoint = SRVEndpoints.Endpoint

  private let loop: EventLoop
  private let resolver: Resolver
  private let log: Log
  private let domain: String
  private let tls: TLSContext?
  private var state: DiscoveredEndpoints
  private var watcher: SRVWatcher?
  private let replies: Mailbox<SRVWatcher.LookupResult>
  private let wake = Wake()
  private var watch: WakeWatch?
  private var checks: [String: EndpointCheck] = [:]
  private var recheckTimer: Timer?
  private var first: ((Result<[Endpoint], ProxyFailure>) -> Void)?
  /// Called with the endpoints when they change after the start.
  package var onChange: (([Endpoint]) -> Void)?
  /// Called with a value for `HistoryChoice.vouchedFor`: no cluster while endpoints are in use that the last answer did not list.
  package var onVouch: (Set<ClusterIdentity>?) -> Void = { _ in }
  /// The URLs in the last answer.
  private var listed: Set<String> = []

  /// - Parameter tls: for the checks of certificates; nil if insecure records are accepted.
  package init(_ loop: EventLoop, domain: String, tls: TLSSettings?, log: Log) throws(TLSError) {
    self.loop = loop
    self.domain = domain
    self.log = log
    resolver = Resolver(loop)
    if let tls { self.tls = try TLSContext(.client, tls) } else { self.tls = nil }
    self.tls?.logTrustChanges(to: log)
    state = DiscoveredEndpoints(acceptsInsecure: tls == nil)
    replies = Mailbox { [wake] in wake.signal() }
    watch = wake.watch(on: loop) { [unowned self] in
      for reply in replies.takeAll() {
        listed = Set((try? reply.get())?.endpoints.map(\.url) ?? [])
        perform(state.resolved(reply))
      }
    }
  }

  /// How to check certificates of endpoints that DNS names.
  ///
  /// With an authority of the cluster's own, a certificate may name the host or the domain. With the system's authorities it must name the
  /// domain: whoever can change the records can also get a certificate for a host of his own. As etcd 3.4: etcdmain/util.go, which always
  /// checks the domain.
  package static func settings(_ files: TLSSettings, domain: String) -> TLSSettings {
    var tls = files
    if tls.trustedCAFile.isEmpty { tls.serverName = domain } else { tls.alternativeName = domain }
    return tls
  }

  /// Runs the loop until the first endpoints are found, or the reason why there are none. Nothing else runs on it yet.
  package func waitForFirst(serviceName: String) throws(ProxyFailure) -> [Endpoint] {
    var found: Result<[Endpoint], ProxyFailure>?
    first = { [loop] in
      found = $0
      loop.stop()
    }
    watcher = SRVWatcher(.clients, domain: domain, serviceName: serviceName) { [replies] in replies.post($0) }
    loop.run()
    guard let found else { throw ProxyFailure("no endpoints found") }
    return try found.get()
  }

  private func perform(_ effects: [DiscoveredEndpoints.Effect]) {
    for effect in effects {
      switch effect {
      case .check(let endpoint): check(endpoint)
      case .use(let endpoints):
        if let first = first.take() { first(.success(endpoints)) } else { onChange?(endpoints) }
      case .refuse(let reason): first.take()?(.failure(ProxyFailure(reason)))
      case .log(let level, let text, let endpoints, let error): write(level, text, endpoints, error)
      }
    }
    onVouch(state.used.allSatisfy { listed.contains($0.url) } ? nil : [])
    if state.hasBad, recheckTimer == nil {
      recheckTimer = Timer(loop, after: Limits.Discovery.endpointCheckInterval) { [unowned self] in
        recheckTimer = nil
        perform(state.recheck())
      }
    }
  }

  private func write(_ level: LogLevel, _ text: String, _ endpoints: [String], _ error: String) {
    let fields = (LogField("srv-server", domain), LogField("endpoints", .texts(endpoints)))
    if error.isEmpty {
      log(level, text, fields.0, fields.1)
    } else {
      log(level, text, fields.0, fields.1, LogField("error", error))
    }
  }

  private func check(_ endpoint: Endpoint) {
    guard let tls else { return }
    checks[endpoint.url] = EndpointCheck(loop, resolver, tls, host: endpoint.host, port: endpoint.port) {
      [unowned self] problem in
      // Posted: the check is still at work.
      loop.post { [self] in
        checks[endpoint.url] = nil
        perform(state.checked(endpoint, problem))
      }
    }
  }
}
