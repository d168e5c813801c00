import EtcdBase
import EtcdEvent

extension Nemesis {
  private var machines: [Machine] { world.servers.map(\.machine) + [world.clientProcess.machine] }

  /// Returns nil for a fault that is not one of the network.
  func beginInNetwork(_ fault: Fault, at host: ServerHost, _ member: MemberHost) -> Bool? {
    let leader = world.leader ?? member
    // Half of the links are to the leader.
    let link = ([host.machine], [chance.among(leader, member).machine])
    let (from, to) = chance.oneIn(2) ? link : (link.1, link.0)
    let port: UInt16? = chance.among(nil, nil, 2379, 2380)
    switch fault {
    case .loss: impair(both(.loss(percent: 5 + chance.below(50)), machines, machines), for: .seconds(20))
    case .slowNetwork:
      impair(
        [Impairment(.delay(chance.span(upTo: .seconds(1))), from: machines, to: machines, port: port)],
        for: .seconds(15))
    case .slowLink:
      impair(
        [
          Impairment(
            .delay(chance.span(upTo: .milliseconds(chance.among(600, 3_000)))), from: from, to: to, port: port)
        ], for: .seconds(30))
    case .narrowLink:
      impair(
        [Impairment(.bandwidth(bytesPerSecond: chance.among(5_000, 50_000)), from: from, to: to)],
        for: .seconds(20))
    case .oneWayCut: impair([Impairment(.blackHole, from: from, to: to, port: port)], for: .seconds(30))
    case .muteMember:
      // As behind a frozen sidecar: it hears its peers, and its clients reach it.
      impair([Impairment(.blackHole, from: [member.machine], to: machines, port: 2380)], for: .seconds(30))
    case .cutLink: impair(both(.blackHole, from, to, port: port), for: .seconds(30))
    case .isolatedServer: impair(isolation(of: host), for: .seconds(30))
    case .isolatedLeader: impair(isolation(of: leader), for: .seconds(20))
    case .briefOutage:
      impair(both(.blackHole, machines, machines, port: 2380), for: world.plan.electionTimeout * 2)
    case .outage: impair(both(.blackHole, machines, machines, port: 2380), for: .seconds(20))
    case .partition: partition(around: nil)
    case .bridge: partition(around: member.machine)
    case .flapping: flap(chance.among(isolation(of: host), both(.blackHole, from, to)), times: 8)
    case .cutClients: impair(both(.blackHole, [world.clientProcess.machine], [host.machine]), for: .seconds(20))
    case .slowResponses:
      let receiver = chance.pick(world.proxies)?.machine ?? world.clientProcess.machine
      let sources = chance.among(world.members, [member]).map(\.machine)
      impair(
        [Impairment(.delay(chance.span(upTo: .seconds(3))), from: sources, to: [receiver])], for: .seconds(15))
    case .refusedLink: refuse(from: from, to: to, port: port)
    case .refusedLeader: refuse(from: machines, to: [leader.machine], port: 2380)
    case .resetConnections: for socket in sockets(of: host) where chance.oneIn(2) { socket.reset() }
    case .resetStorm: resetAgainAndAgain(host, times: 60)
    case .lostResponses:
      impair(both(.resets(percent: chance.among(5, 30)), from, to, port: port), for: .seconds(15))
    case .halfOpenConnections where host is MemberHost && chance.oneIn(2): loseEntries(of: leader)
    case .halfOpenConnections: for socket in sockets(of: host) where chance.oneIn(3) { socket.silence() }
    case .exhaustedLimit:
      guard let neighbor = chance.pick(world.proxies).flatMap(Neighbor.init) else { return false }
      later(within: .seconds(30), neighbor.stop)
    case .lateNames: return breakNames(.late(chance.span(upTo: .seconds(8))))
    case .failingNames: return breakNames(.unreachable)
    case .partialNames: return breakNames(.partial)
    default: return nil
    }
    return true
  }

  private func impair(_ impairments: [Impairment], for longest: TimeSpan) {
    later(within: longest, fabric.impair(impairments))
  }

  func both(_ kind: Impairment.Kind, _ some: [Machine], _ others: [Machine], port: UInt16? = nil)
    -> [Impairment]
  {
    [
      Impairment(kind, from: some, to: others, port: port),
      Impairment(kind, from: others, to: some, port: port),
    ]
  }

  /// Clients mostly still reach the server.
  private func isolation(of host: ServerHost) -> [Impairment] {
    both(
      .blackHole, [host.machine], machines.dropLast(chance.oneIn(3) ? 0 : 1),
      port: host is MemberHost && chance.oneIn(2) ? 2380 : nil)
  }

  /// The bridge reaches both sides.
  private func partition(around bridge: Machine?) {
    var sides: [[Machine]] = [[], []]
    for machine in machines.dropLast() where machine !== bridge { sides[chance.below(2)].append(machine) }
    impair(both(.blackHole, sides[0], sides[1]), for: .seconds(30))
  }

  private func flap(_ impairments: [Impairment], times: Int) {
    guard times > 0, !isHealed else { return }
    let end = fabric.impair(impairments)
    later(within: .seconds(1)) { [self] in
      end()
      later(within: .seconds(1)) { self.flap(impairments, times: times - 1) }
    }
  }

  private func sockets(of host: ServerHost) -> [SimulatedSocket] {
    fabric.sockets.filter { $0.route.from === host.machine && $0.route.to !== world.operatorProcess.machine }
  }

  /// The leader's other messages still arrive, so its followers hear of entries that the next leader replaces.
  private func loseEntries(of leader: MemberHost) {
    fabric.silenceEntries(from: leader.machine)
    later(within: .seconds(1)) { [self] in
      leader.kill(losesPower: false, downFor: world.plan.electionTimeout * 3)
      if let successor = chance.pick(world.members.filter(\.isRunning)) { slow(successor.machine.drive) }
    }
  }

  /// As a firewall that rejects packets: connections that these machines have opened are reset too.
  private func refuse(from sources: [Machine], to targets: [Machine], port: UInt16?) {
    let refusal = Impairment(.refusal, from: sources, to: targets, port: port)
    impair([refusal], for: .seconds(20))
    guard !chance.oneIn(4) else { return }
    for socket in fabric.sockets where refusal.covers(socket.route) && socket.remote.port == socket.route.port {
      socket.reset()
    }
  }

  private func resetAgainAndAgain(_ host: ServerHost, times: Int) {
    guard times > 0, !isHealed else { return }
    for socket in sockets(of: host) where chance.oneIn(2) { socket.reset() }
    later(chance.span(upTo: .milliseconds(100))) { self.resetAgainAndAgain(host, times: times - 1) }
  }

  private func breakNames(_ fault: Fabric.NameFault) -> Bool {
    guard world.plan.usesNames || !fabric.groups.isEmpty || world.joins != nil else { return false }
    fabric.nameFault = fault
    later(within: .seconds(40)) { fabric.nameFault = nil }
    return true
  }
}
