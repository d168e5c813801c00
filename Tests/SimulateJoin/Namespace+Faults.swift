import EtcdBase
import EtcdJoin

extension Namespace {
  func strike() {
    let machine = machines[world.random.below(machines.count)]
    switch world.random.below(served == nil ? 10 : world.namespaces.count > 1 ? 24 : 20) {
    case 0: machine.kill(for: world.span(upTo: world.chance(70) ? 5 : 90))
    case 1: machine.pausedUntil = world.now + world.span(upTo: world.chance(70) ? 5 : 50)
    case 2: partition()
    case 3...5:
      for machine in machines {
        machine.side = 0
        machine.runsGoEtcd = false
      }
    case 6: disturbDNS()
    case 7: for machine in machines { machine.dns.hidden = [] }
    case 8, 10: wipe(machine)
    case 9, 20...:
      if world.chance(50) { delayDNS() }
      world.move(world.chance(50) ? [machine] : machines)
    case 11, 12: replace(machine)
    case 13 where machines.count < 7 && mayAddNewVolume: addMachine()
    case 14 where machines.count < 7 && machine.volume.data != nil:
      addMachine().volume = machine.volume
      world.note("\(machine.title) is cloned", counting: "clones")
    case 15: served?.resize(to: [2, 3, 3, 4, 5][world.random.below(5)], at: machine)
    case 16: machine.runsGoEtcd = true
    // As by a member that was forced into a cluster of its own.
    case 17 where machine.view != nil: machine.start(wasRemoved: true)
    case 18 where world.chance(15): for machine in machines { wipe(machine, mayLoseQuorum: true) }
    case 18 where world.assumption == .completeDNS: wipeAllButStandbys()
    case 19: machine.kill(for: world.span(upTo: 3))
    default: break
    }
  }

  func partition() {
    for machine in machines { machine.side = world.random.below(2) }
    world.note(
      "partition of \(name) \(machines.map { "\($0.name):\($0.side)" })",
      counting: served == nil ? "partitions during a bootstrap" : "partitions")
  }

  /// Answers become late, partial, or split along the partition.
  func disturbDNS() {
    let isSplit = world.chance(50)
    for machine in machines {
      machine.dns.failsUntil = world.chance(30) ? world.now + world.span(upTo: 15) : world.now
      guard world.assumption != .completeDNS else { continue }
      machine.dns.hidden = machines.filter { isSplit ? $0.side != machine.side : world.chance(50) }.map(
        \.address)
    }
    world.note("the DNS of \(name) is disturbed", counting: "DNS faults")
  }

  /// Caches keep the present answer, or a negative one, for up to 30 seconds.
  func delayDNS() {
    for machine in machines where world.chance(80) {
      if world.assumption == .completeDNS || world.chance(20) {
        machine.dns.failsUntil = world.now + world.span(upTo: 30)
      } else {
        machine.dns.cache = (machines.map(\.address), world.now + world.span(upTo: 30))
      }
    }
    world.note("the DNS of \(name) is stale", counting: "DNS faults")
  }

  private var mayAddNewVolume: Bool {
    guard world.assumption == .fewNewVolumes || world.assumption == .backups && served == nil else {
      return true
    }
    let new = machines.count { !$0.volume.hasSeenData }
    // A candidate that is wiped may already have given its pledge.
    return served != nil ? new + 1 < world.size : machines.count + lostVolumes + 1 < 2 * world.size
  }

  private func mayLose(_ machine: Machine, mayLoseQuorum: Bool) -> Bool {
    guard mayAddNewVolume else { return false }
    guard let cluster = served else { return true }
    let voters = cluster.seats.filter(\.isDataVoter)
    let left = voters.count { seat in machines.contains { $0 !== machine && $0.volume.data?.id == seat.id } }
    return mayLoseQuorum ? left > 0 || world.assumption != .completeDNS : left > voters.count / 2
  }

  private func wipe(_ machine: Machine, mayLoseQuorum: Bool = false) {
    guard mayLose(machine, mayLoseQuorum: mayLoseQuorum) else { return }
    machine.kill(for: world.span(upTo: 3))
    machine.volume = Volume()
    lostVolumes += 1
    world.note("\(machine.title) loses its volume", counting: "lost volumes")
  }

  /// Only the memory of a standby then prevents a second cluster.
  private func wipeAllButStandbys() {
    guard machines.contains(where: { $0.volume.data == nil && !$0.volume.record.addresses.isEmpty }) else {
      return
    }
    for machine in machines where machine.volume.data != nil {
      machine.kill(for: world.span(upTo: 3))
      machine.volume = Volume()
    }
    world.note("all members lose their volumes", counting: "total losses")
  }

  private func replace(_ machine: Machine) {
    guard mayLose(machine, mayLoseQuorum: false) else { return }
    machine.kill(for: .zero)
    world.pool.release(addressOf: machine)
    let new = addMachine()
    // It takes over the host name.
    machines.swapAt(machines.firstIndex { $0 === machine }!, machines.count - 1)
    machines.removeLast()
    world.note("\(new.name) replaces the machine \(machine.title)", counting: "replaced machines")
  }

  func heal() {
    for machine in machines {
      machine.side = 0
      machine.dns = DNSFaults()
      machine.runsGoEtcd = false
      (machine.pausedUntil, machine.startsAt) = (world.now, world.now)
      // Its message asks the operator for a restart.
      if machine.presence?.stage == .sidelined { machine.kill(for: .zero) }
    }
  }
}
