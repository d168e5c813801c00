import EtcdBase
import EtcdEvent
import EtcdSettings

/// Finds the peer URLs that `--join` stands for. Blocks its thread.
package struct JoinLookup: Sendable {
  /// What a process writes to a discovery service, which takes the place of DNS records.
  package struct Registration: Sendable {
    let text: String
    let hasData: Bool

    package init(name: String, urls: [EndpointURL], hasData: Bool) {
      (text, self.hasData) = (
        InitialCluster.text(name: String(name.filter { $0 != "," && $0 != "=" }), urls: urls), hasData
      )
    }
  }

  private let target: JoinTarget
  private let proxy: String
  private let registration: Registration?

  /// - Parameter proxy: `--discovery-proxy`.
  package init(_ target: JoinTarget, proxy: String = "", registration: Registration? = nil) {
    (self.target, self.proxy, self.registration) = (target, proxy, registration)
  }

  /// A failure is reported as `partialFailure`, so that an `SRVWatcher` does not back off while the first records are about to appear.
  package func run(_ memory: inout SRVMemory) -> SRVEndpoints {
    var result = SRVEndpoints(endpoints: [], timeToLive: Limits.Join.lookupInterval)
    do {
      switch target {
      case .urls(let urls): result.endpoints = urls.compactMap(Self.endpoint)
      case .name(let name, let port, let isSecure, let triesSRV):
        if triesSRV { try addServices(of: name, isSecure: isSecure, to: &result, &memory) }
        if result.endpoints.isEmpty {
          result.endpoints = try addresses(of: name, port: port, isSecure: isSecure)
        }
      case .discoveryURL(let url):
        result.timeToLive = Limits.Join.registrationInterval
        result.endpoints = try registered(at: DiscoveryURL(parsing: url)).compactMap(Self.endpoint)
      }
    } catch {
      result.partialFailure = "--join cannot be resolved: \(error)"
      result.isAbsent = (error as? Resolver.Failure)?.isTemporary == false
    }
    return result
  }

  private static func endpoint(_ url: EndpointURL) -> SRVEndpoints.Endpoint? {
    url.portNumber.map { .init(isSecure: url.scheme.isSecure, host: url.host, port: $0) }
  }

  /// A failed query does not make the address records of a name count if it had SRV records. Some name servers fail every SRV query, so
  /// those records do count until the first answer.
  private func addServices(
    of domain: String, isSecure: Bool, to result: inout SRVEndpoints, _ memory: inout SRVMemory
  ) throws {
    let name = SRVName(
      service: SRVEndpoints.Service.members.rawValue, isSecure: isSecure, suffix: "", domain: domain)
    switch memory.lookUp([name]) {
    case .success(let found): result.endpoints = found.endpoints
    case .failure(let failure):
      if memory.hasRecords(of: .members) { throw failure }
      result.isGuess = !memory.isUnused(name)
    }
  }

  private func addresses(of name: String, port: UInt16, isSecure: Bool) throws -> [SRVEndpoints.Endpoint] {
    try Set(Resolver.lookUp(name, String(port)).get().map(\.host)).sorted().map {
      .init(isSecure: isSecure, host: $0, port: port)
    }
  }

  // MARK: A discovery service

  /// Registers before it lists, so that of two processes that start together at least one finds the other.
  private func registered(at token: DiscoveryURL) throws -> [EndpointURL] {
    let fetch = try CurlFetch(proxy: DiscoveryClient.proxyURL(proxy))
    @discardableResult func request(_ key: String, form: String? = nil) throws(DiscoveryFailure) -> RegistryNode
    {
      let request = FetchRequest(
        method: form == nil ? "GET" : "PUT", url: token.service + token.path + key, body: form,
        timeout: Limits.Discovery.requestTimeout)
      switch fetch.send(request).reply(of: token.shownService) {
      case .node(let node, _, _): return node
      case .error(_, let text), .unavailable(let text), .foreign(let text): throw .refused(text)
      case .empty: throw .refused("the discovery service sent an empty reply")
      }
    }
    if let registration {
      // A write would create a mistyped token.
      try request("/_config/size")
      let value = "value=" + registration.text.utf8.map { "%" + hex([$0]) }.joined()
      try request(
        "/" + hex16(SHA1.prefix64(registration.text.bytes)),
        form: value + "&ttl=\(Limits.Join.registrationSeconds)")
      // This key never expires. While the whole cluster is down, it is the address that keeps new machines from bootstrapping another.
      if registration.hasData { try request("/member", form: value) }
    }
    let entries = try request("?quorum=true").children.compactMap { try? InitialCluster(parsing: $0.value) }
    return Set(entries.flatMap { $0.members.values.joined() }).sorted()
  }
}
