import EtcdBase
import EtcdJoin

extension World {
  func strike() {
    let machine = machines[random.below(machines.count)]
    switch random.below(served == nil ? 10 : 19) {
    case 0: machine.kill(for: span(upTo: chance(70) ? 5 : 90))
    case 1: machine.pausedUntil = now + span(upTo: chance(70) ? 5 : 50)
    case 2: partition()
    case 3...5: for machine in machines { (machine.side, machine.isEarlierRelease) = (0, false) }
    case 6: disturbDNS()
    case 7: for machine in machines { machine.hiddenAddresses = [] }
    case 8, 10: wipe(machine)
    case 9: move(chance(50) ? [machine] : machines)
    case 11, 12: replace(machine)
    case 13 where machines.count < 7 && mayAddNewVolume: addMachine()
    case 14 where machines.count < 7 && machine.volume.data != nil:
      addMachine().volume = machine.volume
      note("\(machine.name) is cloned", counting: "clones")
    case 15: served?.resize(to: [2, 3, 3, 4, 5][random.below(5)], at: machine)
    case 16: machine.isEarlierRelease = true
    // As by a member that was forced into a cluster of its own.
    case 17 where machine.view != nil: machine.start(wasRemoved: true)
    case 18 where chance(15): for machine in machines { wipe(machine, mayLoseQuorum: true) }
    case 18 where assumption == .completeDNS: wipeAllButStandbys()
    default: break
    }
  }

  func partition() {
    for machine in machines { machine.side = random.below(2) }
    note(
      "partition \(machines.map { "\($0.name):\($0.side)" })",
      counting: served == nil ? "partitions during a bootstrap" : "partitions")
  }

  /// Answers become late, partial, or split along the partition.
  func disturbDNS() {
    let isSplit = chance(50)
    for machine in machines {
      machine.dnsFailsUntil = chance(30) ? now + span(upTo: 15) : now
      guard assumption != .completeDNS else { continue }
      machine.hiddenAddresses = machines.filter { isSplit ? $0.side != machine.side : chance(50) }.map(
        \.address)
    }
    note("DNS is disturbed", counting: "DNS faults")
  }

  private var mayAddNewVolume: Bool {
    guard assumption == .fewNewVolumes || assumption == .backups && served == nil else { return true }
    let new = machines.count { !$0.volume.hasSeenData }
    // A candidate that is wiped may already have given its pledge.
    return served != nil ? new + 1 < size : machines.count + counts["lost volumes", default: 0] + 1 < 2 * size
  }

  private func mayLose(_ machine: Machine, mayLoseQuorum: Bool) -> Bool {
    guard mayAddNewVolume else { return false }
    guard let cluster = served else { return true }
    let voters = cluster.seats.filter(\.isDataVoter)
    let left = voters.count { seat in machines.contains { $0 !== machine && $0.volume.data?.id == seat.id } }
    return mayLoseQuorum ? left > 0 || assumption != .completeDNS : left > voters.count / 2
  }

  private func wipe(_ machine: Machine, mayLoseQuorum: Bool = false) {
    guard mayLose(machine, mayLoseQuorum: mayLoseQuorum) else { return }
    machine.kill(for: span(upTo: 3))
    machine.volume = Volume()
    note("\(machine.name) loses its volume", counting: "lost volumes")
  }

  /// Only the memory of a standby then prevents a second cluster.
  private func wipeAllButStandbys() {
    guard machines.contains(where: { $0.volume.data == nil && !$0.volume.record.addresses.isEmpty }) else {
      return
    }
    for machine in machines where machine.volume.data != nil {
      machine.kill(for: span(upTo: 3))
      machine.volume = Volume()
    }
    note("all members lose their volumes", counting: "total losses")
  }

  private func replace(_ machine: Machine) {
    guard mayLose(machine, mayLoseQuorum: false) else { return }
    machine.kill(for: .zero)
    machines.removeAll { $0 === machine }
    let new = addMachine()
    if chance(30) { new.address = machine.address }
    note("\(new.name) replaces the machine \(machine.name)", counting: "replaced machines")
  }

  /// The machines get new addresses, or each other's.
  private func move(_ moved: [Machine]) {
    let addresses = moved.map { chance(50) ? $0.address : newAddress() }.shuffled(using: &random)
    for (machine, address) in zip(moved, addresses) {
      machine.kill(for: span(upTo: 3))
      machine.address = address
    }
    note("\(moved.map(\.name)) move to \(addresses)", counting: "moves")
  }

  func heal() {
    isHealed = true
    note("the faults end")
    for machine in machines {
      (machine.side, machine.hiddenAddresses, machine.isEarlierRelease) = (0, [], false)
      (machine.pausedUntil, machine.dnsFailsUntil, machine.startsAt) = (now, now, now)
      // Its message asks the operator for a restart.
      if machine.presence?.stage == .sidelined { machine.kill(for: .zero) }
    }
  }
}
