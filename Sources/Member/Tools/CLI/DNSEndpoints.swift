import EtcdBase
import EtcdDiscovery
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform

/// Finds the endpoints for `--discovery-srv`. As etcd 3.4: etcdctl/ctlv3/command/global.go, endpointsFromFlagValue.
package final class DNSEndpoints {
  private let domain: String
  private let serviceName: String
  /// Becomes false once the records have named only TLS endpoints, so that no later answer leads to plain text.
  private var acceptsInsecure: Bool
  /// Replaces the endpoints if the records name only ones that are not accepted.
  private let fallback: Result<[String], Failure>
  private var memory: SRVMemory = SRVMemory()
  private var ignored: Set<String> = []
  private var hasEndpoints: Bool = false
  /// When the records must be looked up again; nil while a lookup runs.
  private var dueAt: Instant?
  private var timeToLive: TimeSpan = .zero
  private var timer: Timer?
  private var watch: WakeWatch?

  /// Without `acceptsInsecure`, http endpoints are left out, with a warning for each.
  package init(
    domain: String, serviceName: String, acceptsInsecure: Bool,
    fallback: Result<[String], Failure> = .success([])
  ) {
    self.domain = domain
    self.serviceName = serviceName
    self.acceptsInsecure = acceptsInsecure
    self.fallback = fallback
  }

  /// Returns URLs, those with TLS first. Blocks until the name servers have replied.
  package func find() throws(Failure) -> [String] {
    try endpoints(from: memory.lookUp(.clients, domain: domain, serviceName: serviceName))
  }

  func endpoints(from result: SRVWatcher.LookupResult) throws(Failure) -> [String] {
    timeToLive = Limits.Etcdctl.lookupPause
    let found: SRVEndpoints = try Failure.describing { try result.get() }
    let insecure: [String] = found.endpoints.filter { !$0.isSecure }.map(\.url)
    if insecure.isEmpty, !found.endpoints.isEmpty { acceptsInsecure = false }
    let refused: [String] = acceptsInsecure ? [] : insecure
    for url in refused where !ignored.contains(url) {
      Output.errorLine("ignoring discovered insecure endpoint \(goQuoted(url))")
    }
    ignored = Set(refused)
    let accepted: [String] = found.endpoints.map(\.url).filter { !ignored.contains($0) }
    let urls: [String] = accepted.isEmpty && !hasEndpoints ? try fallback.get() : accepted
    hasEndpoints = true
    timeToLive = found.timeToLive
    return urls
  }

  /// Keeps the balancer's endpoints current. The balancer then retains this object. The records are looked up on a thread, when they expire and
  /// soon after an endpoint has failed. A lookup without a usable result changes nothing.
  func follow(for balancer: Balancer) {
    let loop: EventLoop = balancer.loop
    let replies = Inbox<(SRVMemory, SRVWatcher.LookupResult)>()
    watch = replies.watch(on: loop) { [unowned self, weak balancer] learnt, result in
      guard let balancer else { return }
      memory = learnt
      do throws(Failure) { balancer.use(try endpoints(from: result)) } catch {
        balancer.lookupFailure = EndpointFailure(endpoint: domain, cause: .unknownHost, reason: error.text)
      }
      lookUp(after: timeToLive, on: loop)
    }
    timer = Timer(loop) { [unowned self] in
      dueAt = nil
      _ = Thread(name: "srv") { [memory, domain, serviceName] in
        var memory: SRVMemory = memory
        let result = memory.lookUp(.clients, domain: domain, serviceName: serviceName)
        replies.post((memory, result))
      }
    }
    balancer.onEndpointFailure = { [self] in
      guard let dueAt, dueAt > loop.now + Limits.Etcdctl.lookupPause else { return }
      lookUp(after: Limits.Etcdctl.lookupPause, on: loop)
    }
    lookUp(after: timeToLive, on: loop)
  }

  private func lookUp(after pause: TimeSpan, on loop: EventLoop) {
    dueAt = loop.now + pause
    timer?.once(after: pause)
  }
}
