import EtcdBase
import EtcdJoin

// What an operator does to a cluster that has settled. The other namespaces keep running.

extension Namespace {
  private var members: [Machine] { served.map { $0.seats.compactMap($0.follower) } ?? [] }

  /// `etcdctl cluster recover`, once or twice. Afterwards, the former members return.
  func recoverFromLostQuorum() {
    recover()
    if world.chance(60) {
      world.pick(machines.filter { $0.process == nil })?.startsAt = world.now
      if world.run(for: .seconds(30), until: { served?.voters.count ?? 0 > 1 }) {
        recover()
        world.counts["second recoveries", default: 0] += 1
      }
    }
    world.run(for: world.span(upTo: 10))
    if world.chance(50) { delayDNS() }
    world.move(machines.filter { $0.process == nil })
    world.run(for: world.span(upTo: 10))
  }

  private func recover() {
    guard let survivor = world.pick(members.filter { $0.volume.record.cluster?.history != nil }) else { return }
    for machine in machines where machine !== survivor && machine.volume.data != nil {
      machine.kill(for: .seconds(3_600))
    }
    let isAllowed = world.run(for: .seconds(30)) { survivor.roll.map { $0.refusalToRecover == nil } ?? false }
    world.expect(isAllowed, "\(survivor.title) refuses to recover: \(survivor.roll?.refusalToRecover ?? state)")
    world.note("\(survivor.title) is recovered", counting: "recoveries")
    survivor.expectOwn(survivor.roll?.others ?? [], "offers to recover")
    survivor.volume.record.supersedeOwnHistory()
    survivor.formOwnCluster(PeerRoutes())
  }

  /// `--force-new-cluster` in the command line of all members. DNS is late while they move, or down while they keep their addresses.
  func forceAllMembers() {
    let former = served!
    // The members need a moment to store the addresses.
    world.run(for: .seconds(2))
    if world.chance(25) {
      for machine in machines { machine.dns.failsUntil = world.now + .seconds(120) }
    } else {
      if world.chance(60) { delayDNS() }
      world.move(machines)
    }
    for machine in machines {
      machine.kill(for: world.span(upTo: 8))
      machine.mayForce = machine.volume.data != nil
    }
    let haveDecided = world.run(for: .seconds(150)) { !machines.contains(where: \.mayForce) }
    world.expect(haveDecided && former.isReplaced, "--force-new-cluster has no result: \(state)")
    let term = former.term
    world.run(for: .seconds(5))
    world.expect(former.term == term, "the former members run beside the forced cluster")
    // Their message asks the operator for `etcdctl cluster rejoin`.
    for machine in machines where machine.volume.data?.cluster === former { machine.setDataAside() }
  }
}
