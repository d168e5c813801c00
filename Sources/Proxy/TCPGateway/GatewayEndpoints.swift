import EtcdBase
import EtcdEvent
import EtcdProxyHistory
import EtcdTLS
import EtcdUpstream

/// The gateway's endpoints: their addresses, and which of them can be reached.
///
/// `EndpointChoice` decides, this class looks up names and makes the probes.
///
/// Many properties: each kind of probe keeps its own state and timer.
final class GatewayEndpoints {
  typealias Endpoint = EndpointChoice.Endpoint

  private unowned let loop: EventLoop
  private let log: Log
  private let resolver: Resolver
  private(set) var choice: EndpointChoice
  private var retryDelay: TimeSpan = .zero
  private var retryTimer: Timer?
  /// Runs while every endpoint is inactive.
  private var outageTimer: Timer?
  private var probes: [String: Connector] = [:]
  private var dialCheck: DialCheck?
  /// Nil until `probeRoles`.
  private var roleDialer: RoleProbe.Dialer?
  private var roleProbes: [String: RoleProbe] = [:]
  /// The last finding of each of them.
  private var findings: [String: RoleProbe.Finding] = [:]
  /// For a single endpoint without a role probe. It only chooses among the addresses.
  private var addressProbe: RoleProbe?
  private(set) var history: HistoryChoice<String> = HistoryChoice()
  /// What each endpoint's probe found last.
  private var identities: [String: ClusterIdentity] = [:]
  /// Former endpoints, which may still have connections. The limit is far above the size of a cluster, and only bounds memory.
  private var removed: [String] = []
  private var removalTimer: Timer?
  private static let removedLimit: Int = 256
  private lazy var historyTimer: Timer = Timer(loop) { [unowned self] in reviewHistory() }
  /// Called with the name of an endpoint whose open connections must end: they lead to another history, or to an unfit member.
  var onAbandon: (String) -> Void = { _ in }
  let addressMonitor: AddressMonitor = AddressMonitor()
  /// Failed attempts to connect, by the endpoint's name.
  private(set) var failures: [String: UInt64] = [:]
  /// The gateway listens here, so no endpoint may lead here.
  var ownAddresses: [SocketAddress] = []

  /// - Parameter retryDelay: time between probes of inactive endpoints. Zero means five minutes, as in etcd 3.4.
  init(
    _ loop: EventLoop, _ endpoints: [Endpoint], retryDelay: TimeSpan, prefersNearest: Bool = false,
    seed: UInt64,
    log: Log
  ) {
    self.loop = loop
    self.log = log
    choice = EndpointChoice(endpoints, prefersNearest: prefersNearest, seed: seed)
    resolver = Resolver(loop)
    reconfigure(retryDelay: retryDelay, prefersNearest: prefersNearest)
  }

  /// Applies reloaded settings. Endpoints keep their state.
  func reconfigure(retryDelay: TimeSpan, prefersNearest: Bool) {
    let delay: TimeSpan = retryDelay == .zero ? .seconds(300) : retryDelay
    guard delay != self.retryDelay || prefersNearest != choice.prefersNearest else { return }
    (self.retryDelay, choice.prefersNearest) = (delay, prefersNearest)
    retryTimer = Timer(loop, every: delay) { [unowned self] in
      probe(prefersNearest ? choice.endpoints : choice.inactive)
    }
    if prefersNearest { probe(choice.endpoints) }
  }

  func pick(without tried: [Endpoint]) -> Endpoint? { choice.pick(without: tried) }

  /// Installs another list. Open connections stay where they are, unless the new endpoints belong to another history.
  func replace(_ endpoints: [Endpoint]) {
    guard endpoints != choice.endpoints else { return }
    let names = Set(endpoints.map(\.name))
    removed = (removed + choice.endpoints.map(\.name)).filter { !names.contains($0) }.suffix(Self.removedLimit)
    choice.replace(with: endpoints)
    failures = failures.filter { names.contains($0.key) }
    for name in probes.keys where !names.contains(name) { probes.removeValue(forKey: name)?.cancel() }
    updateRoleProbes()
    log(.info, "endpoints changed", LogField("endpoints", .texts(choice.endpoints.map(\.name))))
  }

  /// Installs the list for `--join`. A dropped address may have led to a copy of the cluster, so its connections end after a grace period.
  func follow(_ endpoints: [Endpoint], vacancy: String?) {
    history.vacancy = vacancy
    replace(endpoints)
    removalTimer = Timer(loop, after: Limits.GRPCProxy.removedEndpointTime) { [unowned self] in
      for name in exchange(&removed, with: []) { onAbandon(name) }
    }
  }

  /// Installs the list from a reloaded file. If it has no endpoint in common with the old one, and the old cluster was never identified,
  /// the open connections may lead to another cluster, so they are closed.
  func reload(_ endpoints: [Endpoint]) {
    let isUnrelated = history.followed == nil && !endpoints.contains { choice.contains($0.name) }
    replace(endpoints)
    if isUnrelated { for name in exchange(&removed, with: []) { onAbandon(name) } }
  }

  func stop() {
    retryTimer = nil
    (outageTimer, removalTimer) = (nil, nil)
    (roleDialer, roleProbes, addressProbe) = (nil, [:], nil)
    addressMonitor.stop()
  }

  /// Looks up an endpoint's addresses, without the gateway's own.
  func addresses(of endpoint: Endpoint, _ done: @escaping (Result<[SocketAddress], ProxyFailure>) -> Void) {
    resolver.addresses(of: endpoint.host, port: endpoint.port) { [weak self] result in
      guard let self else { return }
      switch result {
      case .failure(let failure): done(.failure(ProxyFailure("dial tcp: \(failure)")))
      case .success(let found):
        let others = found.filter { target in !self.ownAddresses.contains { $0.leads(to: target) } }
        done(
          others.isEmpty
            ? .failure(ProxyFailure("\(endpoint.name) is the gateway's own address")) : .success(others))
      }
    }
  }

  // MARK: Roles

  /// Keeps track of learners and witnesses from now on. Turns the loop until each endpoint has been probed once.
  func probeRoles(tls: @escaping () -> TLSContext?, sendsProxyProtocol: Bool) {
    roleDialer = RoleProbe.Dialer(
      loop: loop, resolver: resolver, tls: tls, sendsProxyProtocol: sendsProxyProtocol)
    updateRoleProbes()
    while findings.count < roleProbes.count { loop.turn(waits: true) }
  }

  /// A client has connected to one of the endpoint's addresses. Several addresses of one family are likely to be several members.
  func monitor(_ address: SocketAddress, among addresses: [SocketAddress], of endpoint: Endpoint) {
    guard addresses.count(where: { $0.family == address.family }) > 1, let roleDialer,
      choice.contains(endpoint.name)
    else { return }
    if roleProbes.isEmpty, addressProbe == nil { addressProbe = RoleProbe(endpoint, roleDialer) { _ in } }
    addressMonitor.monitor(address, of: endpoint, roleDialer) { [weak self] in
      (self?.roleProbes[endpoint.name] ?? self?.addressProbe)?.servingAddress
    }
  }

  private func updateRoleProbes() {
    guard let roleDialer else { return }
    // A single endpoint gets the connections whatever its role, so it is probed only if there is a history to compare it with, or if its
    // address may outlive the name's answer.
    let isProbed: Bool = choice.endpoints.count > 1 || history.followed != nil || history.vouchedFor != nil
    let endpoints: [Endpoint] = isProbed ? choice.endpoints : []
    if isProbed || addressProbe?.endpoint.name != choice.endpoints.first?.name { addressProbe = nil }
    roleProbes = roleProbes.filter { name, _ in endpoints.contains { $0.name == name } }
    findings = findings.filter { roleProbes[$0.key] != nil }
    identities = identities.filter { roleProbes[$0.key] != nil }
    history.replace(.endpoints, by: endpoints.map(\.name))
    reviewHistory()
    for endpoint in endpoints where roleProbes[endpoint.name] == nil {
      roleProbes[endpoint.name] = RoleProbe(endpoint, roleDialer) { [unowned self] in
        found($0, at: endpoint.name)
      }
    }
  }

  private func found(_ finding: RoleProbe.Finding, at name: String) {
    let address: LogField = LogField("address", name)
    let before: RoleProbe.Finding? = findings.updateValue(finding, forKey: name)
    if case .role(let role, let identity, _) = finding {
      identities[name] = identity
      history.report(identity, at: name)
      history.report(isVoter: role == .voter, at: name)
    } else {
      history.report(answers: false, at: name)
    }
    reviewHistory()
    switch finding {
    case .unreachable: choice.missed(name)
    case .silent:
      choice.missed(name)
      // If no endpoint has ever answered a probe, they may just speak another protocol.
      if !identities.isEmpty { review(name, isFit: false) }
    case .role(let role, _, let isFit):
      defer { review(name, isFit: isFit) }
      guard choice.found(role, at: name) else { return }
      log(.info, "endpoint changed its role; only voters get connections", address, LogField("role", "\(role)"))
      // A promoted learner may have been deactivated when the member that it replaces stopped.
      if choice.recovered(name) { log(.info, "activated", address) }
    case .unknown(let reason):
      // A member that is stopping may reject one probe, so its role is dropped only after the second.
      if case .unknown? = before {
        _ = choice.found(nil, at: name)
        identities[name] = nil
        review(name, isFit: true)
        reviewHistory()
        return
      }
      choice.missed(name)
      log(
        .warning,
        "cannot tell whether the endpoint is a learner or a witness; if members require client certificates, set --cert and --key",
        address, LogField("error", reason))
    }
  }

  // MARK: The history

  /// See `HistoryChoice.vouchedFor`.
  func vouch(for identities: Set<ClusterIdentity>?) {
    if exchange(&history.vouchedFor, with: identities) != identities { updateRoleProbes() }
  }

  private func reviewHistory() {
    let before: String? = history.problem
    while let change = history.decide(at: loop.now) {
      guard case .moved(let former) = change else { continue }
      log(
        .warning, "the gateway follows another history", LogField("from", former.name),
        LogField("to", history.followed?.name ?? ""))
      for name in exchange(&removed, with: []) { onAbandon(name) }
    }
    if let problem = history.problem, problem != before {
      log(.warning, "refusing connections", LogField("error", problem))
    }
    if let deadline = history.deadline { historyTimer.once(after: max(.milliseconds(1), deadline - loop.now)) }
    for name in choice.endpoints.map(\.name) {
      let verdict = history.verdict(on: identities[name] ?? ClusterIdentity())
      guard choice.set(name, isForeign: verdict != .admit), case .refuse(let reason) = verdict else { continue }
      log(.warning, "endpoint gets no connections", LogField("address", name), LogField("error", reason))
      onAbandon(name)
    }
  }

  // MARK: Health

  /// Calls back with whether a client would be served now. An endpoint stays active until a client fails to reach it, so that alone
  /// proves nothing.
  func checkHealth(_ done: @escaping (Bool) -> Void) {
    guard choice.hasActive else { return done(false) }
    var unprobed: [Endpoint] = []
    for endpoint in choice.eligible {
      switch findings[endpoint.name] {
      case .role(_, _, isFit: true)?: return done(true)
      case .role?, .unreachable?: continue
      case .silent? where !identities.isEmpty: continue
      case .silent?, .unknown?, nil: unprobed.append(endpoint)
      }
    }
    if dialCheck == nil || dialCheck?.result != nil { dialCheck = DialCheck(unprobed, of: self, loop) }
    dialCheck?.wait(done)
  }

  private func review(_ name: String, isFit: Bool) {
    guard choice.found(isFit: isFit, at: name, now: loop.now) else { return }
    log(
      .warning, "closing the connections to a member that cannot serve, while another one can",
      LogField("address", name))
    onAbandon(name)
  }

  func failed(_ endpoint: Endpoint, _ reason: String) {
    guard choice.contains(endpoint.name) else { return }
    failures[endpoint.name, default: 0] += 1
    guard choice.failed(endpoint.name) else { return }
    log(
      .warning, "deactivated endpoint", LogField("address", endpoint.name),
      LogField("interval", retryDelay), LogField("error", reason))
    watchOutage()
  }

  /// A connection to the endpoint was made.
  func reached(_ endpoint: Endpoint, _ socket: Socket) {
    if choice.prefersNearest, let roundTrip = socket.roundTrip { choice.measured(endpoint.name, roundTrip) }
    guard choice.hasInactive, choice.recovered(endpoint.name) else { return }
    log(.info, "activated", LogField("address", endpoint.name))
  }

  /// Probes more often while every endpoint is inactive: `/health` fails then, and may keep clients away.
  private func watchOutage() {
    guard outageTimer == nil, !choice.hasActive else { return }
    outageTimer = Timer(loop, after: min(retryDelay, Limits.Gateway.outageCheckInterval)) { [unowned self] in
      outageTimer = nil
      guard !choice.hasActive else { return }
      probe(choice.inactive, logsFailures: false)
      watchOutage()
    }
  }

  private func probe(_ endpoints: [Endpoint], logsFailures: Bool = true) {
    for endpoint in endpoints where probes[endpoint.name] == nil {
      addresses(of: endpoint) { [weak self] result in
        guard let self, choice.contains(endpoint.name) else { return }
        switch result {
        case .failure(let failure): stillFails(endpoint, failure.description, logsFailures: logsFailures)
        case .success(let found): probe(endpoint, found, logsFailures: logsFailures)
        }
      }
    }
  }

  private func probe(_ endpoint: Endpoint, _ addresses: [SocketAddress], logsFailures: Bool) {
    probes[endpoint.name] = Connector(loop, to: addresses, timeout: Limits.Gateway.dialTimeout) {
      [weak self] outcome in
      guard let self else { return }
      probes[endpoint.name] = nil
      switch outcome {
      case .connected(let socket):
        reached(endpoint, socket)
        socket.close()
      case .failed(let error): stillFails(endpoint, error.description, logsFailures: logsFailures)
      }
    }
  }

  private func stillFails(_ endpoint: Endpoint, _ reason: String, logsFailures: Bool) {
    // Only measured, and so far thought to be active.
    if choice.isActive(endpoint.name) { return failed(endpoint, reason) }
    guard logsFailures else { return }
    log(
      .warning, "failed to activate endpoint (stay inactive for another interval)",
      LogField("address", endpoint.name), LogField("interval", retryDelay), LogField("error", reason))
  }
}

extension SocketAddress {
  /// A connection to `target` arrives at a listener that is bound to this address.
  func leads(to target: SocketAddress) -> Bool {
    guard case .ip(let own, target.port, _) = kind, case .ip(let other, _, _) = target.kind else {
      return false
    }
    return own == other || isWildcard && target.isLoopback
  }
}
