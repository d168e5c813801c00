import EtcdBase

/// Checks liveness while faults last. They have not changed for a while, and will not until the check ends.
struct SteadyFaults {
  /// The time that a cluster gets to adapt to the faults.
  static var adaptationTime: TimeSpan { .seconds(12) + world.plan.electionTimeout * 8 }

  private let caller: Caller = Caller("the liveness check", user: "root")

  /// A slow link or disk may delay requests for any time, and a membership change may need a member that is down.
  static var isDecidable: Bool {
    fabric.nameFault == nil && delay <= (isPostingMessages ? .milliseconds(100) : .milliseconds(600))
      && world.members.allSatisfy {
        $0.machine.drive.slowness == 1 && $0.machine.drive.failure == nil && !$0.isDamaged
      }
      && !world.plan.changesMembers && !world.plan.usesLeasing
      && world.plan.memberOptions["quota-backend-bytes"] == nil
  }

  /// A member posts its messages to a peer that cannot connect to it, four per round trip. On a slow link they then queue for seconds.
  private static var isPostingMessages: Bool {
    world.members.contains { member in
      world.members.contains { peer in
        let route = Route(from: peer.machine, to: member.machine, port: 2380)
        let back = Route(from: member.machine, to: peer.machine, port: 2380)
        return fabric.has(.refusal, on: route) && !fabric.has(.refusal, on: back)
      }
    }
  }

  /// The most that the faults can delay a packet which arrives.
  private static var delay: TimeSpan {
    fabric.impairments.reduce(.zero) { sum, impairment in
      switch impairment.kind {
      case .blackHole, .refusal: sum
      case .delay(let delay): sum + delay
      case .loss, .bandwidth, .resets: sum + .seconds(60)
      }
    }
  }

  func run() {
    counts.add("liveness checks")
    // Through a TCP gateway, a connection needs two round trips on each of two links.
    caller.connectTimeout = .seconds(2) + Self.delay * 8
    let dataMembers = world.members.filter { !$0.isWitness && $0.keepsRunning }
    if hasConnectedQuorum, Self.delay * 8 < world.plan.electionTimeout {
      expectOnce {
        dataMembers.contains { Probe(caller, at: $0).write() == nil }
          ? nil : "a quorum is connected, but no member accepts a write"
      }
    }
    for host in dataMembers where !world.plan.hasGoMembers {
      let probe = Probe(caller, at: host)
      expectOnce {
        probe.write() == nil
          ? (probe.renewal() ?? probe.read()).map { "\(host.name) accepts writes, but \($0)" } : nil
      }
    }
    for host in dataMembers + world.proxies as [ServerHost]
    where host.keepsRunning && host.traits.servesHTTP && host.traits.staleLimit == nil {
      let probe = Probe(caller, at: host)
      let path = chance.among("/health", "/readyz")
      expectOnce {
        probe.health(path) == nil ? probe.read().map { "\(host.name) passes \(path), but \($0)" } : nil
      }
    }
    for host in dataMembers {
      let probe = Probe(caller, at: host)
      expectOnce {
        probe.isServing() ? probe.read().map { "\(host.name) passes gRPC's health check, but \($0)" } : nil
      }
    }
    for proxy in world.proxies where proxy.keepsRunning { check(proxy) }
    caller.disconnect()
  }

  private func check(_ proxy: ProxyHost) {
    let probe = Probe(caller, at: proxy)
    if proxy.traits.servesHTTP, proxy.traits.staleLimit == nil {
      expectOnce {
        guard let gap = world.steadyWatchers[proxy.name]?.silence(for: .seconds(15)) else { return nil }
        return probe.health() == nil && probe.read() == nil
          ? "\(proxy.name) is healthy and serves reads, but \(gap)" : nil
      }
    }
    // It reaches every member, so it must find those that can serve.
    let isConnected = world.members.allSatisfy { member in
      member.keepsRunning
        && proxy.neededPorts.allSatisfy { port in
          let route = Route(from: proxy.machine, to: member.machine, port: port)
          return !fabric.impairments.contains { $0.covers(route) || $0.covers(route.reversed) }
        }
    }
    guard isConnected, hasConnectedQuorum, Self.delay == .zero, proxy.plan.upstream == nil,
      !proxy.traits.isReadOnly,
      !proxy.traits.hasTenants, proxy.machine.drive.isHealthy
    else { return }
    expectOnce {
      for _ in 0..<6 {
        if let problem = probe.write() { return "a quorum is connected, but \(proxy.name) \(problem)" }
      }
      return nil
    }
  }

  /// One request may meet an election, so only a problem that persists counts.
  private func expectOnce(_ problem: () -> String?) {
    var last: String?
    for _ in 0..<4 {
      last = problem()
      guard last != nil, truth.state.fullMembers.isEmpty else { return }
      sleep(.seconds(1))
    }
    finding("\(last ?? "")\n\(world.summary)")
  }

  /// Without pre-vote, a member with a broken link can disrupt the others. A witness cannot vote for a data member that lacks entries.
  private var hasConnectedQuorum: Bool {
    guard world.plan.memberOptions["pre-vote"] == nil || fabric.impairments.isEmpty else { return false }
    var connected: [MemberHost] = []
    for host in world.members
    where !host.isWitness && host.keepsRunning && !host.isStopping && host.replica != nil
      && host.machine.drive.isHealthy
    {
      let isLinked = connected.allSatisfy { other in
        let route = Route(from: host.machine, to: other.machine, port: 2380)
        return host.reaches(other) && !fabric.has(.refusal, on: route)
          && !fabric.has(.refusal, on: route.reversed)
      }
      if isLinked { connected.append(host) }
    }
    return connected.count > world.members.count / 2
  }
}
