import EtcdBase
import EtcdPlatform
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Ends all faults, and checks that everything recovers in time and that nothing is left behind.
struct Ending {
  /// From the last fault until every endpoint serves.
  private static let recoveryTime: TimeSpan = .seconds(60)
  /// From the last request until every watch has caught up and every lease has expired.
  private static let settlingTime: TimeSpan = .seconds(80)

  /// TCP takes minutes to give up a connection whose packets are dropped.
  private static let releaseTime: TimeSpan = .seconds(300)

  private let caller: Caller = Caller("the final check", user: "root")

  func run() {
    say("all faults end")
    world.nemesis.heal()
    // With a small window, a distant member may receive less than the clients write, and would never catch up.
    fabric.windowBytes = 1 << 20
    // Writes wait for the lease of a leasing proxy that has crashed, which lasts a minute.
    expectWithin(Self.recoveryTime * (world.plan.usesLeasing ? 3 : 1), "recovered", outage)
    expectWithin(Self.recoveryTime, "returned to near members") {
      world.zoneClients.lazy.compactMap(\.problem).first
    }
    // Watches that have only stopped during the faults must be seen to miss something.
    sleep(.seconds(2))
    world.hasTraffic = false
    // A witness gets entries once per heartbeat. Two tiny messages carry only a few entries each time.
    let isWitnessThrottled =
      world.plan.hasWitness && world.plan.knobs[.raftMessageBytes] == 200
      && world.plan.knobs[.inflightMessages] == 2
    expectWithin(Self.settlingTime * (isWitnessThrottled ? 3 : 1), "settled", unsettled)
    world.raft.compareLogs(of: world.members)
    world.isOver = true
    caller.disconnect()
    CredentialDrill()?.run()
    stop(world.proxies.reversed())
    expectWithin(Self.releaseTime, "released everything", leftovers)
    expectWithin(Self.settlingTime, "identical stores", difference)
    stop(world.members)
  }

  /// For a break between faults: every endpoint serves, and every member receives the writes.
  func expectOneCluster() {
    let windowBytes = exchange(&fabric.windowBytes, with: 1 << 20)
    expectWithin(Self.recoveryTime, "recovered", outage)
    caller.disconnect()
    let index = truth.index
    expectWithin(Self.settlingTime, "caught up") { lag(behind: index) }
    fabric.windowBytes = windowBytes
  }

  private func expectWithin(_ limit: TimeSpan, _ goal: String, _ problem: () -> String?) {
    var last: String?
    let isReached = poll(atMost: limit, every: .milliseconds(500)) {
      last = problem()
      return last == nil
    }
    expect(isReached, "the cluster has not \(goal) after \(limit.text): \(last ?? "")\n\(world.summary)")
  }

  private var dataMembers: [MemberHost] { world.listedMembers.filter { !$0.isWitness } }

  private var voters: [MemberHost] { dataMembers.filter { $0.replica?.isLearner != true } }

  private func outage() -> String? {
    for host in world.listedMembers { host.start() }
    for proxy in world.proxies { proxy.restartIfOutdated() }
    guard let leader = world.leader else { return "there is no leader" }
    for host in voters + world.proxies {
      // The clients may fill a small quota sooner than all endpoints can be probed.
      if !truth.state.fullMembers.isEmpty { MaintenanceOperator.reclaimSpace(with: caller, at: leader) }
      if let problem = Probe(caller, at: host).problem() { return problem }
    }
    return nil
  }

  private func unsettled() -> String? {
    for host in world.listedMembers { host.start() }
    let registrations = truth.state.pairs.filter { $0.key.contains(ProxyPlan.registry.utf8) }.map(\.lease)
    if let lease = Set(truth.state.leases.keys).subtracting(registrations).min(), !world.plan.usesLeasing {
      return "lease \(lease) does not expire"
    }
    if let lag = lag(behind: truth.index) { return lag }
    let steady = world.proxies.filter { !$0.traits.hasTenants }.compactMap { world.steadyWatchers[$0.name] }
    return (world.watchClients + steady).lazy.compactMap { $0.gap(through: truth.state.revision) }.first
  }

  private func lag(behind index: Int) -> String? {
    world.listedMembers.first { $0.replica?.node.appliedIndex ?? 0 < index }.map { "\($0.name) lags" }
  }

  private func leftovers() -> String? {
    if let open = fabric.sockets.first(where: { $0.route.port != 2380 && $0.error == 0 }) {
      return "\(open.route.from.name) keeps a connection to \(open.route.to.name)"
    }
    for host in dataMembers {
      guard let replica = host.replica else { return "\(host.name) is down" }
      if replica.hasWaitingCallers { return "\(host.name) has requests that wait" }
      caller.use(host)
      let metrics = caller.fetch("GET", "/metrics").body.split(separator: UInt8(ascii: "\n"))
      caller.disconnect()
      for name in [
        "etcd_debugging_mvcc_watcher_total", "etcd_debugging_mvcc_watch_stream_total",
        "etcd_server_proposals_pending",
      ]
      where !metrics.contains("\(name) 0".bytes[...]) { return "\(name) of \(host.name) is not 0" }
    }
    return nil
  }

  private func difference() -> String? {
    let rows = dataMembers.map(\.replicatedRows)
    for (host, own) in zip(dataMembers, rows) {
      if let row = own.symmetricDifference(rows[0]).min() {
        return "\(dataMembers[0].name) and \(host.name) differ in \(row.prefix(300))"
      }
    }
    return nil
  }

  private func stop(_ hosts: [ServerHost]) {
    for host in hosts {
      host.isRetired = true
      host.stop()
      expectWithin(.seconds(30), "stopped") { host.process == nil ? nil : "\(host.name) ignores SIGTERM" }
    }
  }
}
