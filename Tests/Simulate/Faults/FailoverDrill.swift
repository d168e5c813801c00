import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Two failures in a row, in a cluster that has no other fault. After an election has delayed many reads, a proxy must still move lease
/// renewals away from a follower that freezes or loses its peers.
struct FailoverDrill {
  /// A lease of three seconds is renewed with two seconds left. The next member may be two round trips between zones away.
  private static var renewalTime: TimeSpan {
    .seconds(1) + (world.plan.hasZones ? fabric.zoneDelay * 4 : .zero)
  }

  private let caller: Caller = Caller("the failover drill", user: "root")

  private static var proxies: [ProxyHost] { world.proxies.filter(\.movesRenewals) }

  static var isPossible: Bool {
    !world.hasManyHistories && !proxies.isEmpty && world.members.count >= 3 && !world.plan.hasWitness
      && !world.plan.hasPriorities && !world.plan.changesMembers
      && !world.plan.faults.isEmpty && SteadyFaults.isDecidable && isCalm
  }

  private static var isCalm: Bool {
    world.nemesis.isIdle && world.isUndisturbed(for: .seconds(3)) && world.servers.allSatisfy(\.keepsRunning)
      && !fabric.sockets.contains(where: \.isSilenced)
  }

  func run() {
    guard let proxy = chance.pick(Self.proxies), let leader = world.leader?.process else { return }
    say("a failover drill begins at \(proxy.name)")
    caller.use(proxy)
    defer { caller.disconnect() }
    leader.pause()
    world.noteDisturbance()
    let request = RangeRequest(
      key: caller.local(Keys.key(0)), rangeEnd: caller.local(Keys.key(1)), countOnly: true)
    let reads = (0..<60).map { _ in caller.start("KV/Range", request, timeout: .seconds(10)) }
    caller.wait(atMost: world.plan.electionTimeout * 2)
    leader.resume()
    caller.wait(atMost: .seconds(10)) { reads.allSatisfy(\.isOver) }
    guard poll(atMost: .seconds(10), every: .milliseconds(100), until: { Self.isCalm }) else { return }
    let stream = caller.open("Lease/LeaseKeepAlive")
    defer { stream.cancel() }
    guard let follower = caller.answerer(on: stream).flatMap(world.member), follower !== world.leader,
      Self.isCalm
    else {
      return
    }
    failUnderRenewals(follower, on: stream)
  }

  private func failUnderRenewals(_ follower: MemberHost, on stream: Stream) {
    let peers = world.members.map(\.machine)
    let reconnect = fabric.impair(world.nemesis.both(.blackHole, [follower.machine], peers, port: 2380))
    if chance.oneIn(2) { follower.process?.pause() }
    let start = now
    let term = world.leader?.replica?.node.term
    _ = caller.answerer(on: stream)
    expect(
      now - start < Self.renewalTime || world.leader?.replica?.node.term != term
        || !Self.isCalm(besides: follower),
      "a renewal at \(caller.endpoint.name) takes \((now - start).text) after \(follower.name) has failed")
    counts.add("failover drills")
    follower.process?.resume()
    reconnect()
    world.noteDisturbance()
  }

  private static func isCalm(besides failed: MemberHost) -> Bool {
    !world.isOperatorActive && world.servers.allSatisfy { $0 === failed || $0.keepsRunning }
  }
}
