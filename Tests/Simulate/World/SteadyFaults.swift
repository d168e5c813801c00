import EtcdBase
import EtcdReplica
import EtcdWire

/// Checks liveness while faults last. They have not changed for a while, and will not until the check ends.
struct SteadyFaults {
  /// The time that a cluster gets to adapt to the faults.
  static var adaptationTime: TimeSpan { .seconds(12) + world.plan.electionTimeout * 8 }

  private let caller: Caller = Caller("the liveness check", user: "root")

  /// A write may need several fsyncs in a row. With slower ones it can outlast the request timeout, although the disk does not count as hanging.
  private static let longestSync: TimeSpan = .milliseconds(400)

  /// False if the faults can delay a request beyond its timeout. A leasing proxy makes writes wait for the owners of their keys.
  static var isDecidable: Bool {
    fabric.nameFault == nil && delay <= (isPostingMessages ? .milliseconds(100) : .milliseconds(600))
      && world.members.allSatisfy {
        $0.machine.drive.longestSync <= longestSync && $0.machine.drive.failure == nil && !$0.isDamaged
          && $0.machine.slowApplyTime == nil
      }
      && !world.plan.usesLeasing && Neighbor.activeCount == 0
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
      case .blackHole, .refusal, .bandwidth: sum
      case .delay(let delay): sum + delay
      case .loss, .resets: sum + .seconds(60)
      }
    }
  }

  func run() {
    counts.add("liveness checks")
    // Through a TCP gateway, a connection needs two round trips on each of two links.
    caller.connectTimeout = .seconds(2) + Self.delay * 8
    let voters = world.listedMembers.filter { $0.isDataVoter && $0.keepsRunning }
    if hasConnectedQuorum, Self.delay * 8 < world.plan.electionTimeout {
      expectOnce {
        voters.contains { Probe(caller, at: $0).change() == nil } || !hasConnectedQuorum
          ? nil : "a quorum is connected, but no member accepts a write"
      }
    }
    let dataMembers = voters.filter { host in
      !hasNarrowLink || hasConnectedQuorum && !world.members.contains { isNarrow(from: host, to: $0) }
    }
    let proxies = hasNarrowLink ? [] : world.proxies.filter(\.keepsRunning)
    for host in dataMembers where !world.plan.hasGoMembers {
      let probe = Probe(caller, at: host)
      expectOnce {
        probe.change() == nil
          ? (probe.renewal() ?? probe.read()).map { "\(host.name) accepts writes, but \($0)" } : nil
      }
    }
    for host in dataMembers + proxies as [ServerHost]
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
    for proxy in proxies { check(proxy) }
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
    let isConnected = world.listedMembers.allSatisfy { member in
      member.keepsRunning
        && proxy.neededPorts.allSatisfy { port in
          let route = Route(from: proxy.machine, to: member.machine, port: port)
          return !fabric.impairments.contains { $0.covers(route) || $0.covers(route.reversed) }
        }
    }
    guard isConnected, hasConnectedQuorum, Self.delay == .zero, proxy.plan.upstream == nil, !proxy.isOutdated,
      !proxy.traits.isReadOnly,
      !proxy.traits.hasTenants, proxy.machine.drive.isHealthy
    else { return }
    expectOnce {
      for _ in 0..<6 {
        if let problem = probe.change() { return "a quorum is connected, but \(proxy.name) \(problem)" }
      }
      return nil
    }
  }

  /// One request may meet an election, so only a problem that persists counts.
  private func expectOnce(_ problem: () -> String?) {
    var last: String?
    for _ in 0..<4 {
      last = problem()
      guard last != nil else { return }
      sleep(.seconds(1))
    }
    finding("\(last ?? "")\n\(world.summary)")
  }

  /// Clients can write more than a narrow link carries, so whatever depends on one has no time limit.
  private func isNarrow(from one: ServerHost, to other: ServerHost) -> Bool {
    let route = Route(from: one.machine, to: other.machine, port: 2380)
    return fabric.impairments.contains { $0.kind.isNarrow && ($0.covers(route) || $0.covers(route.reversed)) }
  }

  private var hasNarrowLink: Bool { fabric.impairments.contains(where: \.kind.isNarrow) }

  /// Without pre-vote, a member with a broken link can disrupt the others.
  private var hasConnectedQuorum: Bool {
    guard world.plan.memberOptions["pre-vote"] == nil || fabric.impairments.isEmpty else { return false }
    // A narrow link causes no election, so the quorum must include the leader.
    let leaders = hasNarrowLink ? world.members.filter(\.isLeader) : []
    let connected = connectedMembers(among: leaders + world.listedMembers)
    guard !connected.isEmpty, leaders.allSatisfy({ leader in connected.contains { $0 === leader } }) else {
      return false
    }
    // During a change of members, some have the former voters and some the new ones.
    let ids = connected.compactMap(\.id)
    return connected.compactMap(\.replica?.confState.voters).allSatisfy {
      $0.count(where: ids.contains) > $0.count / 2
    }
  }

  /// Working voters that all reach each other. A witness does not count, because it cannot vote for a data member that lacks entries.
  private func connectedMembers(among hosts: [MemberHost]) -> [MemberHost] {
    var connected: [MemberHost] = []
    for host in hosts
    where host.isDataVoter && host.keepsRunning && !host.isStopping && host.machine.drive.isWorking {
      let isLinked = connected.allSatisfy { other in
        let route = Route(from: host.machine, to: other.machine, port: 2380)
        return host !== other && host.reaches(other) && !isNarrow(from: host, to: other)
          && !fabric.has(.refusal, on: route) && !fabric.has(.refusal, on: route.reversed)
      }
      if isLinked { connected.append(host) }
    }
    return connected
  }
}
