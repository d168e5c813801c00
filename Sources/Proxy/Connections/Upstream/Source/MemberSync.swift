import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdSettings
import EtcdWire

/// The stage of an `EndpointSource` that reads the member list from client ports. A reload replaces it, because a reply may then come
/// from the former cluster. As etcd 3.5: client/v3/client.go, autoSync and Sync.
final class MemberSync {
  private let members: UpstreamMembers
  private let source: ClusterSource
  private let client: Client
  /// The endpoints that the flags or DNS name at the moment.
  private let seeds: () -> [MemberEndpoint]
  private let use: ([MemberEndpoint]) -> Void
  private lazy var timer: Timer = Timer(members.loop) { [unowned self] in read() }
  private var due: Instant = Instant(nanoseconds: .max)
  private var failures: Int = 0
  /// The members without a client URL. A new one is usually about to start, but a witness stays so.
  private var unpublishedCount: Int = 0
  private lazy var unpublishedPause: Backoff = Backoff(
    from: Limits.HTTPProxy.memberListRetryInterval, upTo: source.refreshInterval)

  init(
    _ members: UpstreamMembers, _ source: ClusterSource, _ client: Client,
    seeds: @escaping () -> [MemberEndpoint], use: @escaping ([MemberEndpoint]) -> Void
  ) {
    (self.members, self.source, self.client, self.seeds, self.use) = (members, source, client, seeds, use)
    schedule(source.extendsSeeds ? Limits.Upstream.shortestProbeInterval : source.refreshInterval)
  }

  /// An endpoint has failed, or the seeds have changed.
  func doubt() { if source.extendsSeeds { schedule(Limits.HTTPProxy.memberListRetryInterval) } }

  private func schedule(_ pause: TimeSpan) {
    guard members.now + pause < due else { return }
    due = members.now + pause
    timer.once(after: pause)
  }

  private func read() {
    due = Instant(nanoseconds: .max)
    if source.extendsSeeds, !members.table.records.contains(where: { $0.state == .healthy }) { return doubt() }
    let deadline: Instant = members.now + Limits.GRPCProxy.connectWaitTime
    client.call(EtcdRPC.memberList, MemberListRequest(linearizable: true), deadline: deadline) {
      [weak self] result in
      guard let self else { return }
      schedule(source.refreshInterval)
      switch result {
      case .success(let reply): received(reply.members)
      case .failure(let failure) where source.extendsSeeds && failure.status.needsOperator: readWithoutUser()
      case .failure(let failure):
        if failures < 3 { doubt() }
        failed("\(failure)")
      }
    }
  }

  /// With authentication, only the v2 API shows the members to everyone.
  private func readWithoutUser() {
    members.page("/v2/members").start(timeout: Limits.HTTPProxy.memberListTimeout) { [weak self] reply in
      guard reply.status == 200, let listed = (try? JSONValue(parsing: reply.body))?["members"]?.array else {
        return self?.failed(
          "the members require a user for their list, and do not serve /v2/members; name all of them in --endpoints or DNS"
        ) ?? ()
      }
      self?.received(
        listed.map { json in
          ClusterMember(
            id: json["id"]?.string.flatMap { UInt64($0, radix: 16) } ?? 0, name: json["name"]?.string ?? "",
            clientURLs: json["clientURLs"]?.array?.compactMap(\.string) ?? [])
        })
    }
  }

  private func failed(_ reason: String) {
    failures += 1
    if failures == 1 { members.log.log(.warning, "Auto sync endpoints failed.", LogField("error", reason)) }
  }

  private func received(_ list: [ClusterMember]) {
    failures = 0
    let count: Int = list.count(where: \.clientURLs.isEmpty)
    if exchange(&unpublishedCount, with: count) < count { unpublishedPause.reset() }
    if count > 0 { schedule(unpublishedPause.next()) }
    // Learners serve hardly any call. A member that has not started yet has no name.
    var voters: [ClusterMember] = list.filter { !$0.isLearner && !$0.name.isEmpty }
    for index in voters.indices where source.forcesTLS() {
      voters[index].clientURLs = voters[index].clientURLs.compactMap {
        try? EndpointURL(parsing: $0).withTLS.text
      }
    }
    let found: [MemberEndpoint] = source.extendsSeeds ? extendSeeds(by: voters) : voters.flatMap(endpoints)
    // The proxy could not return from a provisional choice without the earlier endpoints.
    let earlier: Set<EndpointURL> = members.history.choice.earlierSites(in: .endpoints).subtracting(
      found.map(\.url))
    // A cluster whose members advertise nothing is still reached by the present endpoints.
    if !found.isEmpty { use(found + earlier.sorted().map { MemberEndpoint(url: $0) }) }
  }

  private func endpoints(of member: ClusterMember) -> [MemberEndpoint] {
    // A list in the flags that begins with TLS is called with TLS throughout, but SRV records each have their own scheme.
    let ignoresPlain: Bool =
      source.ignoresPlainRecords || source.query != nil && seeds().allSatisfy(\.url.scheme.isSecure)
    return member.clientURLs.filter { !ignoresPlain || !$0.hasPrefix("http:") }.compactMap {
      source.endpoint($0, name: member.name)
    }
  }

  /// A seed stays while it works: behind NAT, the advertised URLs may be out of reach.
  private func extendSeeds(by voters: [ClusterMember]) -> [MemberEndpoint] {
    func findings(_ seed: MemberEndpoint) -> [ConnectionCheck] {
      members.pools.filter { $0.url == seed.url }.flatMap(\.connections).compactMap(\.finding)
    }
    // Going around another proxy would drop its restrictions. Go's gRPC proxy lists itself, without an ID.
    let isBehindProxy: Bool = seeds().flatMap(findings).contains { $0.isFromPage && $0.member == nil }
    if isBehindProxy || voters.contains(where: { $0.id == 0 }) { return seeds() }
    let mustUseTLS: Bool = !members.settings.passesTLSThrough && seeds().allSatisfy(\.url.scheme.isSecure)
    var (result, added): ([MemberEndpoint], [MemberEndpoint]) = (seeds(), [])
    for var member in voters {
      if mustUseTLS { member.clientURLs.removeAll { $0.hasPrefix("http:") } }
      let advertised: [MemberEndpoint] = endpoints(of: member).filter { endpoint in
        !source.ownURLs.contains { $0.isReached(by: endpoint.url) }
      }
      let own: [Int] = result.indices.filter { index in
        advertised.contains { $0.url == result[index].url }
          || findings(result[index]).contains { $0.member?.rawValue == member.id }
      }
      // One name may lead to several members.
      for index in own {
        result[index].name = result[index].name.isEmpty ? member.name : result[index].url.authority
        result[index].replacedURLs += advertised.map(\.url)
      }
      if own.isEmpty { added += advertised }
    }
    // A member that SRV records do not name comes after those that they do.
    for index in added.indices { added[index].priority = result.map(\.priority).max() ?? 0 }
    let available: [EndpointURL] = members.available
    guard added.allSatisfy({ available.contains($0.url) }) else { return result + added }
    return result.filter { !$0.name.isEmpty || available.contains($0.url) } + added
  }
}
