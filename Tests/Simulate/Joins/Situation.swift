import EtcdBase
import EtcdMemoryStore
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine

/// What happens to a cluster that has settled.
enum Situation: CaseIterable {
  /// One or all machines restart at other addresses, perhaps while DNS is stale.
  case move
  /// A second machine starts on a clone of a volume, perhaps while it is cut off.
  case clone
  /// A voter loses its volume, or a new machine takes its place.
  case replacement
  /// A standby becomes a learner during a long restart of a voter. The cluster grows while the learner's disk lacks space.
  case standIn
  /// The member that has acknowledged a resize loses its volume at once.
  case growth
  /// The cluster shrinks while a voter is down.
  case shrinking
  /// The cluster is to grow while a member runs Go etcd, for which the peer port is reopened.
  case goMember
  /// A removed member returns while there is no leader.
  case removal
  /// All members lose their volumes, and only a standby or the backups show that there was a cluster.
  case totalLossBesideStandby, totalLossWithBackups
  /// Enough empty machines for a bootstrap run beside the last member with data, which is down at first.
  case lostMajority
  /// A member sleeps through two recoveries.
  case twoRecoveries
  /// All members restart with `--force-new-cluster`.
  case forcedStart
  /// A second cluster bootstraps at an address that the first still records.
  case neighbor
  /// A second deployment starts on copies of all volumes, while a member of the first is down.
  case copy
}

extension Joins {
  func play(_ situation: Situation) {
    switch situation {
    case .move: restartElsewhere(chance.oneIn(3) ? [main.followers[0]] : main.hosts)
    case .clone: clone()
    case .replacement: replace()
    case .standIn: standIn()
    case .growth: growWithLoss()
    case .shrinking: shrink()
    case .goMember: growBesideGo()
    case .removal: returnAfterRemoval()
    case .totalLossBesideStandby: loseAllBesideStandby()
    case .totalLossWithBackups: loseAllWithBackups()
    case .lostMajority: loseMajority()
    case .twoRecoveries: recoverTwice()
    case .forcedStart: forceAll()
    case .neighbor: startNeighbor()
    case .copy: startCopy()
    }
  }

  func restartElsewhere(_ hosts: [JoiningHost]) {
    if chance.oneIn(2) { main.freezeDNS() }
    move(hosts)
    boot(hosts, within: .seconds(4))
    sleep(chance.span(upTo: .seconds(10)))
    main.repairDNS()
  }

  private func clone() {
    let original = main.voters.shuffled(using: &chance)[0]
    let clone = main.addHost()
    clone.cloneVolume(of: original)
    let reconnect = cut(off: chance.oneIn(3) ? [] : [clone])
    clone.boot()
    sleep(.seconds(2) + chance.span(upTo: .seconds(3)))
    reconnect()
  }

  // MARK: Changes of members

  private func replace() {
    grow(to: 3)
    let old = main.voters.shuffled(using: &chance)[0]
    if chance.oneIn(2) {
      old.loseVolume()
      return boot([old], within: .seconds(3))
    }
    main.discard([old])
    let new = main.addHost()
    if chance.oneIn(2) { new.move(to: exchange(&old.machine.ip, with: unusedAddress())) }
    new.boot()
  }

  private func standIn() {
    grow(to: 3)
    let absent = main.followers[0]
    absent.switchOff()
    let standby = main.hosts.first { $0.replica != nil && !$0.isDataVoter } ?? main.addHost()
    standby.boot()
    expectSoon("the standby does not become a learner") { standby.replica?.history.current != nil }
    sleep(.seconds(4))
    absent.boot()
    standby.machine.drive.freeBytes = 1 << 20
    standby.machine.drive.isHanging = chance.oneIn(4)
    sleep(.seconds(6))
    resize(to: main.checker.size + 1, at: main.voters[0])
    sleep(.seconds(5))
    standby.machine.drive.heal()
  }

  private func growWithLoss() {
    grow(to: 3)
    let host = main.followers[0]
    resize(to: main.checker.size + 1, at: host)
    host.loseVolume()
    boot([host, main.addHost()], within: .seconds(3))
  }

  private func shrink() {
    grow(to: 4)
    let absent = main.followers[0]
    absent.switchOff()
    sleep(.seconds(5))
    resize(to: main.checker.size - 1, at: main.voters[0])
    sleep(chance.span(upTo: .seconds(10)))
    absent.boot()
  }

  private func growBesideGo() {
    let host = main.followers[0]
    insist(["cluster", "peer-port", "open"], at: host)
    host.switchOff()
    fabric.rewrite = { route, bytes in
      if route.from === host.machine || route.to === host.machine { World.hideRelease(route, &bytes) }
    }
    host.boot()
    main.settle(after: "a downgrade")
    main.checker.hasGoMember = true
    main.addHost().boot()
    resize(to: main.checker.size + 1, at: main.voters[0])
    sleep(.seconds(4))
    host.switchOff()
    fabric.rewrite = nil
    main.checker.hasGoMember = false
    host.boot()
    main.settle(after: "an upgrade")
    insist(["cluster", "peer-port", "close"], at: host)
  }

  private func returnAfterRemoval() {
    grow(to: 3)
    let removed = main.followers[0]
    let survivor = main.followers.filter { $0 !== removed }[0]
    guard let id = removed.replica?.id else { return }
    removed.switchOff()
    main.checker.removedByOperator = id
    insist(["member", "remove", id.hex], at: survivor)
    expectSoon("the removal is not applied") { survivor.replica?.stateMachine.membership.isRemoved(id) == true }
    for host in main.hosts where host !== survivor { host.switchOff() }
    expectSoon("a single voter leads") { !survivor.isLeader }
    removed.boot()
    sleep(.seconds(3))
    boot(main.hosts, within: .seconds(2))
  }

  // MARK: Lost majorities

  private func loseAllBesideStandby() {
    let members = main.hosts
    main.addHost().boot()
    sleep(.seconds(3))
    loseAll(members)
    consent(main, isForced: true)
  }

  private func loseAllWithBackups() {
    for host in main.hosts { host.hasBackups = true }
    loseAll(main.hosts)
    for host in main.hosts {
      host.hasBackups = false
      host.switchOff()
    }
    main.checker.mayBeginHistory = !main.flags.isManual
    boot(main.hosts, within: .seconds(1))
    consent(main)
  }

  private func loseAll(_ hosts: [JoiningHost]) {
    for host in hosts {
      host.loseVolume()
      guard host.hasBackups else { continue }
      MemoryDisk(host.machine.drive.content).put(
        JoiningHost.backupPath + "/chain/000000000000a4c1.r41203.20261201T030000123Z.db", [0])
    }
    main.checker.size = main.flags.initialSize
    main.checker.sizes = main.checker.size...main.checker.size
    boot(hosts, within: .seconds(2))
    sleep(.seconds(5))
  }

  private func loseMajority() {
    // A list of URLs has this machine too.
    let survivor = main.hosts.filter(\.isDataVoter)[0]
    let emptied = main.hosts.filter { $0 !== survivor } + [main.addHost()]
    survivor.switchOff()
    for host in emptied { host.loseVolume() }
    boot(emptied, within: .seconds(1))
    sleep(.seconds(4))
    survivor.boot()
    sleep(.seconds(4))
    recover(survivor)
  }

  private func recoverTwice() {
    grow(to: 3)
    var pair = Array(main.voters.shuffled(using: &chance).prefix(2))
    for host in main.hosts where host !== pair[0] { host.switchOff() }
    recover(pair[0])
    pair[1].boot()
    expectSoon("a former member does not rejoin") {
      pair[1].isDataVoter && pair[1].replica?.history.current?.name == main.checker.histories.last
    }
    sleep(.seconds(2))
    pair.shuffle(using: &chance)
    pair[1].switchOff()
    recover(pair[0])
    restartElsewhere(main.hosts.filter(\.isRetired))
  }

  private func forceAll() {
    // The members need a moment to store their addresses.
    sleep(.seconds(2))
    for host in main.hosts {
      host.switchOff()
      host.isForced = true
    }
    main.checker.mayBeginHistory = true
    chance.oneIn(2) ? restartElsewhere(main.hosts) : boot(main.hosts, within: .seconds(6))
    expectSoon("--force-new-cluster has no result") { !main.checker.mayBeginHistory }
    sleep(.seconds(4))
    for host in main.hosts where host.isForced {
      host.isForced = false
      insist(["cluster", "rejoin", host.memberName, "--confirm"], at: host)
    }
  }

  // MARK: Other deployments

  private func startNeighbor() {
    grow(to: 3)
    let absent = main.followers[0]
    let address = absent.machine.ip
    absent.move(to: unusedAddress())
    // See docs/join.md: a listed URL must not have led to the address within the last ten seconds.
    sleep(.seconds(main.flags.usesList ? 12 : 2))
    let other = addDeployment()
    let hosts = (0..<other.flags.initialSize).map { _ in other.addHost() }
    hosts[chance.below(hosts.count)].move(to: address)
    if !other.flags.usesList {
      // A record outlives its machine, whose address a member of the first cluster has now.
      for host in hosts { host.staleRecords = hosts.map(\.machine.ip) + [main.voters[0].machine.ip] }
    }
    other.checker.mayBeginHistory = !other.flags.isManual
    boot(hosts, within: .seconds(2))
    sleep(.seconds(2))
    other.repairDNS()
    consent(other)
    other.settle(after: "its bootstrap")
    absent.boot()
    mingle(with: other)
  }

  private func startCopy() {
    grow(to: 3)
    let absent = main.followers[0]
    absent.switchOff()
    let other = addDeployment()
    other.checker.inherit(from: main.checker)
    for host in main.hosts { other.addHost(named: host.memberName).cloneVolume(of: host) }
    other.hosts.first { $0.memberName == absent.memberName }?.boot()
    sleep(.seconds(4))
    expectIsolation(of: other)
    boot(other.hosts + [absent], within: .seconds(3))
    mingle(with: other)
  }

  /// The machines of both deployments restart, often at each other's addresses. Then the second one ends.
  private func mingle(with other: Deployment) {
    for deployment in [main, other] { deployment.settle(after: "the start of a second deployment") }
    expectIsolation(of: other)
    if !main.flags.usesList, chance.oneIn(2) { main.freezeDNS() }
    let former = Set(main.hosts.map(\.machine.ip))
    move(main.hosts + other.hosts)
    // See docs/join.md: two deployments must not get the same answer.
    if former == Set(other.hosts.map(\.machine.ip)) { main.repairDNS() }
    boot(main.hosts + other.hosts, within: .seconds(4))
    sleep(.seconds(3))
    main.repairDNS()
    for deployment in [main, other] { deployment.settle(after: "an exchange of addresses") }
    expectIsolation(of: other)
    other.discard(other.hosts)
  }
}
