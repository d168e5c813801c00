import EtcdBase
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine

/// A run about automatic membership: a bootstrap under faults, two `Situation`s, and sometimes random faults.
final class Joins {
  private(set) var deployments: [Deployment] = []
  private let flags: Deployment.Flags
  private let first: Situation
  private var addressCount: UInt8 = 0

  /// Consecutive seeds begin with each situation under a DNS name, and then with each under a list.
  init(seed: UInt64) {
    let (round, place) = seed.quotientAndRemainder(dividingBy: UInt64(Situation.allCases.count))
    first = Situation.allCases[Int(place)]
    flags = Deployment.Flags(usesList: round % 2 == 1)
  }

  /// The deployment to which the situations happen.
  var main: Deployment { deployments[0] }

  func play(for span: TimeSpan) {
    say("\(flags)")
    bootstrap(addDeployment())
    for situation in [first, chance.pick(Situation.allCases.filter { $0 != first }) ?? first] {
      main.discard(main.hosts.filter { !$0.hasData })
      say("situation: \(situation)")
      counts.add("\(situation)")
      play(situation)
      main.settle(after: "\(situation)")
    }
    if chance.oneIn(3) { strike(for: TimeSpan(nanoseconds: span.nanoseconds / 2)) }
  }

  /// Random faults, while machines move and one may lose its volume.
  private func strike(for span: TimeSpan) {
    let victim = main.checker.size > 2 && chance.oneIn(2) ? chance.pick(main.voters) : nil
    main.addHost().boot()
    let mover = world.operatorProcess.spawn { [self] in
      sleep(chance.span(upTo: span))
      victim?.loseVolume()
      restartElsewhere(main.hosts.filter { $0 === victim || chance.oneIn(2) })
    }
    world.nemesis.strike(until: now + span)
    mover.join()
    world.nemesis.heal()
    main.settle(after: "random faults")
  }

  func addDeployment() -> Deployment {
    deployments.append(Deployment(deployments.isEmpty ? "main" : "other\(deployments.count)", flags))
    return deployments[deployments.count - 1]
  }

  /// Starts more machines than the size while the network is split, and kills the first one that has data.
  private func bootstrap(_ deployment: Deployment) {
    let size = flags.initialSize
    let hosts = (0..<size + chance.among(0, 0, 1, 1, size)).map { _ in deployment.addHost() }
    let side = hosts.filter { _ in chance.oneIn(2) }
    let reconnect = cut(off: chance.oneIn(2) ? side : [])
    // Otherwise the manual requires that DNS lists all machines.
    if flags.isManual || hosts.count < 2 * size, chance.oneIn(2) {
      let isSplit = chance.oneIn(2)
      func isOnSide(_ host: JoiningHost) -> Bool { side.contains { $0 === host } }
      for host in hosts {
        host.hiddenRecords = hosts.filter { isSplit ? isOnSide($0) != isOnSide(host) : chance.oneIn(2) }
          .map(\.machine.ip)
      }
    }
    world.operatorProcess.spawn {
      guard chance.oneIn(3), poll(atMost: .seconds(20), every: .milliseconds(5), until: { hosts[0].hasData })
      else { return }
      chance.pick(hosts)?.kill(losesPower: chance.oneIn(2), downFor: chance.span(upTo: .seconds(3)))
    }
    let crashes = world.operatorProcess.spawn {
      if world.plan.securesClients { world.nemesis.interruptSecuring { deployment.leader } }
    }
    deployment.checker.mayBeginHistory = !flags.isManual
    boot(hosts, within: .seconds(3))
    sleep(chance.span(upTo: .seconds(4)))
    reconnect()
    deployment.repairDNS()
    consent(deployment)
    crashes.join()
    deployment.settle(after: "its bootstrap")
  }

  // MARK: The operator

  /// Runs `etcdctl cluster init` if it is needed.
  func consent(_ deployment: Deployment, isForced: Bool = false) {
    guard flags.isManual || isForced else { return }
    deployment.checker.mayBeginHistory = true
    insist(["cluster", "init"] + (isForced ? ["--force"] : []), at: deployment.hosts[0])
  }

  /// Repeats a command until it succeeds.
  func insist(_ words: [String], at host: JoiningHost) {
    var text = ""
    let hasSucceeded = poll(atMost: .seconds(60), every: .seconds(1)) {
      let result = Etcdctl(words, at: host)
      text = result.text
      return result.code == 0
    }
    expect(hasSucceeded, "etcdctl \(words.joined(separator: " ")) keeps failing: \(text)\n\(world.summary)")
  }

  func resize(to size: Int, at host: JoiningHost) {
    let checker = main.checker
    checker.sizes = min(size, checker.sizes.lowerBound)...max(size, checker.sizes.upperBound)
    insist(["cluster", "resize", "\(size)", "--wait=0s"], at: host)
    checker.size = size
  }

  func grow(to size: Int) {
    guard main.checker.size < size else { return }
    while main.hosts.count < size { main.addHost().boot() }
    resize(to: size, at: main.voters[0])
    main.settle(after: "its growth")
  }

  /// Confirms the plan of `etcdctl cluster recover`, with `--force` if it asks for that.
  func recover(_ survivor: JoiningHost) {
    var shown: Etcdctl?
    let isPlanned = poll(atMost: .seconds(30), every: .seconds(1)) {
      let force = shown?.contains("--force") == true ? ["--force"] : []
      shown = Etcdctl(["cluster", "recover", survivor.memberName] + force, at: survivor)
      return shown?.confirmation != nil
    }
    expect(isPlanned, "\(survivor.name) cannot be recovered: \(shown?.text ?? "")")
    main.checker.mayBeginHistory = true
    insist((shown?.confirmation ?? []) + ["--wait=30s"], at: survivor)
    expectSoon("\(survivor.name) does not lead") { !main.checker.mayBeginHistory }
  }

  func expectSoon(_ failure: String, _ isDone: () -> Bool) {
    expect(poll(atMost: .seconds(60), until: isDone), "\(failure):\n\(world.summary)")
  }

  // MARK: Machines

  func boot(_ hosts: [JoiningHost], within span: TimeSpan) {
    for host in hosts.shuffled(using: &chance) {
      sleep(chance.span(upTo: TimeSpan(nanoseconds: span.nanoseconds / Int64(hosts.count))))
      host.boot()
    }
  }

  /// Returns a function that ends the partition.
  func cut(off side: [JoiningHost]) -> () -> Void {
    let rest = world.members.filter { host in !side.contains { $0 === host } }
    return fabric.impair(world.nemesis.both(.blackHole, side.map(\.machine), rest.map(\.machine)))
  }

  func unusedAddress() -> Bytes {
    addressCount += 1
    return [10, 0, 1, addressCount]
  }

  /// Switches the machines off, and gives most of them an address that one of them had.
  func move(_ hosts: [JoiningHost]) {
    var released = hosts.map(\.machine.ip)
    for host in hosts.shuffled(using: &chance) {
      // See docs/join.md: a copy at an address of its original looks like a restart.
      let twins = world.members.compactMap { $0 as? JoiningHost }.filter {
        $0.deployment !== host.deployment && $0.volume == host.volume
      }
      let barred = twins.flatMap { $0.formerAddresses + [$0.machine.ip] }
      let reused = chance.oneIn(4) ? nil : chance.pick(released.filter { !barred.contains($0) })
      released.removeAll { $0 == reused }
      host.move(to: reused ?? unusedAddress())
    }
  }

  /// Checks that the main deployment and the newest one have none of each other's writes.
  func expectIsolation(of other: Deployment) {
    for (one, writer) in [(main, other), (other, main)] {
      for host in one.hosts {
        guard let store = host.replica?.stateMachine.store else { continue }
        expect(
          store.row(of: writer.key(among: deployments.count), at: store.currentRevision) == nil,
          "\(host.name) has a write of the deployment \(writer.name)")
      }
    }
  }
}
