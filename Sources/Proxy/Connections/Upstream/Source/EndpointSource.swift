import EtcdBase
import EtcdDiscovery
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdSettings
import EtcdWire

/// Tells `UpstreamMembers` which endpoints there are, in all three proxies:
///
///     flags or lookup → member list → addresses
///
/// Peer ports always lead through the member list, and client ports do so with auto-sync.
package final class EndpointSource {
  /// The domain now has the other kind of SRV records. The owner responds with `reconfigure`.
  package var onOtherRecords: () -> Void = {}
  private let members: UpstreamMembers
  private var source: ClusterSource
  /// Nil if the seeds are client ports.
  private var list: MemberListSource?
  private var lookup: EndpointLookup?
  /// The client ports that the flags or DNS name. Only these can introduce another cluster.
  private var configured: [MemberEndpoint] = []
  /// Those in use, and the addresses of their host names.
  private var endpoints: [MemberEndpoint] = []
  private var addresses: [EndpointURL: (all: Set<SocketAddress>, areSeparate: Bool)] = [:]
  private lazy var client: Client = Client(OwnCalls(members, ClientSettings(endpoints: [])))
  private var sync: MemberSync?
  private var startTimer: Timer?
  private var outageTimer: Timer?
  private lazy var reviewTimer: Timer = Timer(members.loop) { [unowned self] in review() }
  private var onStart: (((any Error)?) -> Void)?

  /// Reads the saved state. Blocks if the first start has to wait for a discovery token or for SRV records of peers.
  package init(_ source: ClusterSource, _ members: UpstreamMembers, seed: UInt64) throws {
    (self.source, self.members) = (source, members)
    try source.clusterFile?.prepare()
    try source.recordMode()
    let initial = try InitialPeers(source, seed: seed, members.log.log)
    members.history.resume(from: initial.state, doubt: initial.doubt)
    list = source.namesPeers ? MemberListSource(members, source, initial) : nil
    list?.onAttempt = { [unowned self] in use($0) }
    members.onDoubt = { [weak self] in
      self?.list?.doubt(isUrgent: $0)
      self?.sync?.doubt()
      self?.reviewTimer.once(after: .zero)
    }
  }

  /// Calls `done` once, perhaps from here: when the proxy can begin to serve, or with the reason why it cannot.
  package func start(_ done: @escaping ((any Error)?) -> Void) {
    onStart = done
    reviewTimer.once(after: Limits.Upstream.lookupInterval)
    if source.startsWithoutEndpoints, source.query?.records != nil {
      outageTimer = Timer(members.loop, after: Limits.Upstream.startLookupTime) { [unowned self] in
        onStart.take()?(nil)
      }
    }
    do { try begin() } catch { onStart.take()?(error) }
  }

  private func begin() throws {
    scheduleSync()
    if let listed = try source.listedEndpoints() { return configure(listed) }
    if let query = source.query { try follow(query) }
    // Without a confirmed cluster, the first read of the member list waits briefly for the lookup.
    let waits: Bool =
      lookup != nil
      && (members.history.choice.doubt != nil || source.joinTarget != nil || list?.hasPeers == false)
    startTimer = Timer(members.loop, after: waits ? Limits.ProxyHistory.surveyTime : .zero) { [list] in
      list?.read()
    }
  }

  /// Applies reloaded settings. Of the flags that name the cluster, only the lists and the kind of SRV records may have changed.
  package func reconfigure(_ new: ClusterSource) throws {
    let (listed, former) = (try new.listedEndpoints(), exchange(&source, with: new))
    if new.namesPeers != former.namesPeers { return try changeRecords() }
    if let list { return list.reconfigure(new) }
    let hasMoved: Bool = new.digest != former.digest
    if hasMoved { members.history.reconfigure(new, (listed ?? configured).map(\.url)) }
    if hasMoved || new.refreshInterval <= .zero { configure(listed ?? configured) }
    if hasMoved || new.refreshInterval != former.refreshInterval { scheduleSync() }
  }

  /// The endpoints stay in use until the other records have led to new ones.
  private func changeRecords() throws {
    members.log.log(.notice, "proxy: DNS now names the members' \(source.namesPeers ? "peer" : "client") ports")
    list?.close()
    configured = []
    members.history.choice.replace(.peers, by: [])
    members.history.choice.replace(.dns, by: [])
    members.history.vouch(for: nil)
    list =
      source.namesPeers
      ? MemberListSource(members, source, InitialPeers(), endpoints: endpoints.isEmpty ? nil : endpoints) : nil
    list?.onAttempt = { [unowned self] in use($0) }
    try begin()
  }

  package func close() {
    outageTimer = nil
    (lookup, sync, startTimer, onStart) = (nil, nil, nil, nil)
    reviewTimer.cancel()
    list?.close()
  }

  private func follow(_ query: EndpointQuery) throws {
    // The token has been read, at this start or an earlier one.
    if case .token = query, members.history.choice.configured?.isEmpty != true { return }
    let lookup = try EndpointLookup(
      query, members.loop, longestRetry: source.refreshInterval > .zero ? source.refreshInterval : nil,
      log: members.log.log)
    self.lookup = lookup
    // The change releases this lookup, which is still at work.
    lookup.onOtherRecords = { [unowned self, weak lookup] in
      members.loop.post { [weak self, weak lookup] in if lookup != nil { self?.onOtherRecords() } }
    }
    if let list {
      lookup.onChange = { list.remember(EndpointLookup.urls($0)) }
      lookup.onAnswer = { [unowned self, unowned lookup] in
        list.answered(lookup.answer, named: lookup.named, isGuess: lookup.isGuess)
        if startTimer?.isRunning == true { startTimer?.once(after: .zero) }
      }
      return
    }
    lookup.onFailure = { [unowned self] in foundNothing($0) }
    lookup.onChange = { [unowned self] records in
      let usable: [MemberEndpoint] = records.filter { $0.isSecure || !source.ignoresPlainRecords }.compactMap(
        endpoint)
      guard !usable.isEmpty else {
        return foundNothing(
          "the proxy uses TLS, but DNS has no _etcd-client-ssl records (--discovery-srv-records=server selects the peer records)"
        )
      }
      configure(usable)
    }
    lookup.onAnswer = { [unowned self, unowned lookup] in
      let answer: [EndpointURL] = lookup.answer.map(source.dialed)
      members.history.vouch(for: configured.allSatisfy { answer.contains($0.url) } ? nil : [])
    }
  }

  private func foundNothing(_ reason: String) {
    if !source.startsWithoutEndpoints, let done = onStart.take() { return done(ProxyFailure(reason)) }
    members.log.couldNotList(reason, hasEndpoints: !endpoints.isEmpty)
    onStart.take()?(nil)
  }

  private func endpoint(_ record: SRVEndpoints.Endpoint) -> MemberEndpoint? {
    guard var endpoint = source.endpoint(record.url) else { return nil }
    if source.followsRecordWeights { (endpoint.priority, endpoint.weight) = (record.priority, record.weight) }
    return endpoint
  }

  private func configure(_ endpoints: [MemberEndpoint]) {
    (configured, members.history.choice.configured) = (endpoints, Set(endpoints.map(\.url)))
    use(endpoints)
    sync?.doubt()
    if source.extendsSeeds { warnOfPeerPorts() }
  }

  private func review() {
    let hasFailed: Bool = members.table.records.contains { !$0.state.isAvailable }
    reviewTimer.once(
      after: hasFailed ? Limits.HTTPProxy.memberListRetryInterval : Limits.Upstream.lookupInterval)
    resolve(endpoints)
    // The endpoints from auto-sync may no longer lead to the cluster.
    let missing: [MemberEndpoint] = configured.filter { !endpoints.map(\.url).contains($0.url) }
    if !missing.isEmpty, !members.table.hasAvailable { use(endpoints + missing) }
  }

  // MARK: Auto-sync

  private func scheduleSync() {
    guard list == nil, source.refreshInterval > .zero else { return sync = nil }
    sync = MemberSync(members, source, client) { [unowned self] in
      configured
    } use: { [unowned self] in
      use($0)
    }
  }

  /// A peer port serves gRPC too, so the mistake would otherwise show only with some requests.
  private func warnOfPeerPorts() {
    for pool in members.pools {
      MemberFetch("/members", to: .pool(pool, .calls)).start(timeout: Limits.HTTPProxy.memberListTimeout) {
        [log = members.log.log] reply in
        let list = try? MemberList(body: reply.body, clusterHeader: reply.headers["x-etcd-cluster-id"])
        guard list != nil || pool.url.portNumber == 2380 && reply.status != 404 else { return }
        let wanted: String = list?.clientURLs.text ?? "usually 2379"
        log(
          .error,
          "\(pool.label) seems to be a peer port. The proxy needs client ports here (\(wanted)); peer URLs belong in --join"
        )
      }
    }
  }

  // MARK: Addresses

  private func use(_ found: [MemberEndpoint]) {
    let former: [MemberEndpoint] = exchange(&endpoints, with: found)
    addresses = addresses.filter { url, _ in found.contains { $0.url == url } }
    resolve(found.filter { addresses[$0.url] == nil })
    install()
    // Later probes know the roles better.
    for index in endpoints.indices { endpoints[index].role = nil }
    if endpoints != former, onStart == nil || source.savesPeers {
      members.log.replaced(by: members.endpoints.map(\.pool))
    }
    if !found.isEmpty || source.savesPeers { onStart.take()?(nil) }
  }

  private func resolve(_ wanted: [MemberEndpoint]) {
    for url in wanted.map(\.url) where !url.hasAddress && !url.scheme.isUnix {
      members.resolver.addresses(of: url.host, port: url.portNumber ?? 0) { [weak self] result in
        guard let self, let found = try? result.get(), !found.isEmpty, addresses[url]?.all != Set(found) else {
          return
        }
        // One address of each family is likely to be the same member.
        let areSeparate: Bool =
          Set(found.map(\.family)).count < found.count || addresses[url]?.areSeparate == true
        addresses[url] = (Set(found), areSeparate)
        install()
      }
    }
  }

  private func install() {
    var all: [MemberEndpoint] = []
    for var endpoint in endpoints {
      endpoint.resolved = addresses[endpoint.url]?.all ?? []
      guard addresses[endpoint.url]?.areSeparate == true else {
        all.append(endpoint)
        continue
      }
      for address in endpoint.resolved.sorted(by: { $0.host < $1.host }).prefix(
        Limits.Upstream.addressesPerName)
      {
        // Members of several roles may share the name.
        (endpoint.address, endpoint.role) = (address, nil)
        all.append(endpoint)
      }
    }
    members.install(all)
  }
}
