import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import Glibc

extension Nemesis {
  /// Faults of processes, disks and clocks.
  func beginAtServer(_ fault: Fault, at host: ServerHost, _ member: MemberHost) -> Bool {
    let leader = world.leader ?? member
    switch fault {
    case .kill, .powerCut: host.kill(losesPower: fault == .powerCut)
    case .killLeader, .powerCutOfLeader: leader.kill(losesPower: fault == .powerCutOfLeader)
    case .powerCutOfAll: for host in world.servers { host.kill(losesPower: true) }
    case .killDuringSync:
      poll(atMost: .seconds(1), every: .microseconds(200)) { member.machine.drive.syncsInProgress > 0 }
      member.kill(losesPower: !chance.oneIn(3))
    case .restartLoop: restartAgainAndAgain(host, times: 5)
    case .gracefulStop: chance.among(host, leader).stop()
    case .pause: pause(host)
    case .pauseLeader: pause(leader)
    case .migratedLeader:
      // As after the migration of a virtual machine, the process continues before its peers can reach it.
      let peers = world.members.map(\.machine)
      let reconnect = fabric.impair(both(.blackHole, [leader.machine], peers, port: 2380))
      pause(leader) { self.later(within: .seconds(1), reconnect) }
    case .slowProcessor:
      let machine = chance.among(member, leader).machine
      machine.slowApplyTime = chance.span(upTo: .milliseconds(100))
      later(within: .seconds(30)) { machine.slowApplyTime = nil }
    case .reload: return chance.pick(world.proxies)?.reload() != nil
    case .emptiedProxy:
      guard let proxy = chance.pick(world.proxies) else { return false }
      proxy.kill(losesPower: true)
      proxy.machine.drive.content = DiskContent(directories: ["/var"])
    case .drift:
      host.machine.drift(by: Machine.largestDrift * Double(chance.below(21) - 10) / 10)
    case .wallClockJump:
      host.machine.wallError = host.machine.wallError + chance.span(upTo: .seconds(7_200)) - .seconds(3_600)
    default: return beginAtDisk(fault, of: chance.among(host, leader), member)
    }
    return true
  }

  /// Kills a member while it creates one of its directories. A later power failure shows whether the next start has made it durable.
  func interruptFirstStart() {
    guard let member = chance.pick(world.members) else { return }
    let directory = chance.among(member.directory.path, member.directory.wal)
    poll(atMost: .seconds(1), every: .microseconds(100)) {
      member.machine.drive.content.inodes[directory] != nil
    }
    sleep(chance.span(upTo: .milliseconds(chance.among(0, 0, 30))))
    member.kill(losesPower: chance.oneIn(4), downFor: .milliseconds(100))
    later(within: .seconds(10)) {
      member.kill(losesPower: true, downFor: .milliseconds(100))
    }
  }

  private func beginAtDisk(_ fault: Fault, of host: ServerHost, _ member: MemberHost) -> Bool {
    let drive = host.machine.drive
    switch fault {
    case .slowDisk: slow(drive)
    case .slowDisks: for member in world.members { slow(member.machine.drive) }
    case .hangingDisk:
      drive.isHanging = true
      later(within: .seconds(20)) { drive.isHanging = false }
    case .fullDisk:
      drive.isFull = true
      later(within: .seconds(20)) { drive.isFull = false }
    case .ioError:
      drive.failure = (after: chance.below(6), code: EIO)
      // Only a power failure shows whether the restarted process has relied on pages that were never written.
      if chance.oneIn(2) { later(.seconds(1) + chance.span(upTo: .seconds(3))) { host.kill(losesPower: true) } }
    case .ioErrorAtStart:
      host.kill(losesPower: chance.oneIn(2))
      drive.failure = (after: chance.below(20), code: EIO)
    case .bitRot: return BitRot(host: member).strike()
    case .lostLog where canSpare(member): member.loseLog()
    case .damagedStore where canSpare(member) && !member.isWitness: member.damageStore()
    default: return false
    }
    return true
  }

  func slow(_ drive: Drive) {
    drive.slowness = Int64(20 + chance.below(300))
    later(within: .seconds(20)) { drive.slowness = 1 }
  }

  private func pause(_ host: ServerHost, then resumed: @escaping () -> Void = {}) {
    guard let process = host.process else { return resumed() }
    if chance.oneIn(2) { process.pause() } else { process.pausesInTurn = true }
    later(within: .seconds(chance.among(1, 4, 4, 30))) {
      process.resume()
      resumed()
    }
  }

  private func restartAgainAndAgain(_ host: ServerHost, times: Int) {
    guard times > 0, !isHealed else { return }
    host.kill(losesPower: chance.oneIn(2), downFor: .milliseconds(10))
    later(within: .seconds(chance.among(0, 2))) { self.restartAgainAndAgain(host, times: times - 1) }
  }

  /// A repair ends only if the other members can elect a leader without this one.
  private func canSpare(_ member: MemberHost) -> Bool {
    !world.plan.hasGoMembers && !world.plan.changesMembers
      && world.members.allSatisfy { $0.canRepair && !$0.isDamaged }
      && world.members.count { $0 !== member && !$0.isWitness } > world.members.count / 2
  }
}
