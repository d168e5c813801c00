import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdRecovery
import EtcdReplica
import EtcdWire

// Scenes of disks that lose writes, hang or are damaged.
extension Director {
  func tornWrite(_ first: MemberHost) throws {
    func walBytes() -> Int {
      first.machine.drive.content.files(suffix: ".wal").reduce(0) { $0 + $1.inode.content.count { $0 != 0 } }
    }
    let before = walBytes()
    isolate(first)
    first.machine.drive.slowness = 1_000
    // Longer than the entries that it catches up with, so that the log ends inside the remains.
    put(2, at: first, padding: 30_000)
    guard poll(atMost: .seconds(1), every: .milliseconds(10), until: { walBytes() > before + 20_000 }) else {
      throw Miss()
    }
    first.kill(losesPower: true, downFor: .seconds(3))
    first.machine.drive.heal()
    reconnect(first)
    for _ in 0..<12 {
      try until { first.replica != nil }
      sleep(.milliseconds(50) + chance.span(upTo: .milliseconds(300)))
      first.kill(losesPower: chance.oneIn(4), downFor: .milliseconds(20))
    }
  }

  func savedSnapshot() throws {
    guard let host = chance.pick(world.members),
      let oldest = host.machine.drive.content.files(suffix: ".wal").first?.path
    else { throw Miss() }
    func newestSnapshot() -> String? { host.machine.drive.content.files(suffix: ".snap").last?.path }
    put(100, at: host)
    sleep(.seconds(1))
    // No write follows the snapshot, so none brings the commit index in the WAL up to date.
    let former = newestSnapshot()
    for _ in 0..<30 where newestSnapshot() == former {
      put(1, at: host)
      sleep(.milliseconds(200))
    }
    try until(atMost: .seconds(40)) { host.machine.drive.content.inodes[oldest] == nil }
    sleep(.milliseconds(100))
    host.kill(losesPower: true, downFor: .milliseconds(300))
  }

  func slowLeaderDisk(_ first: MemberHost, _ second: MemberHost, _ third: MemberHost) throws {
    let start = first.lastIndex
    isolate(third)
    first.machine.drive.slowness = 1_000
    // Two writes: the report of the first one must not count for the second.
    put(1, at: first)
    sleep(.milliseconds(30))
    put(1, at: first)
    try until { first.stableIndex > start && second.stableIndex > first.stableIndex }
    first.kill(losesPower: true, downFor: .milliseconds(300))
    first.machine.drive.heal()
    cut(first, second)
    join(first, third)
    try until { first.isLeader || third.isLeader }
    sleep(.milliseconds(200))
  }

  func hangingDisk(_ leader: MemberHost, _ others: [MemberHost]) throws {
    let hasSuccessor = scene != .hangingDiskWithoutSuccessor
    let hanging = hasSuccessor ? chance.pick([leader, leader] + others) ?? leader : leader
    let healthy = ([leader] + others).filter { $0 !== hanging && !$0.isWitness }
    if !hasSuccessor {
      for host in others { host.machine.drive.freeBytes = 100 << 20 }
      sleep(.seconds(3))
    }
    var lease: Int64?
    var isRenewing = true
    defer { isRenewing = false }
    client(at: healthy[0]) { caller in
      lease = caller.grant(ttl: 3).value
      var stream: Stream?
      while let lease, isRenewing {
        _ = caller.renew(lease, on: &stream, timeout: .milliseconds(500))
        caller.wait(atMost: .milliseconds(200))
      }
    }
    try until { lease != nil }
    hanging.machine.drive.isHanging = true
    _ = keepWriting(at: healthy, atMost: .seconds(6)) {
      expect(
        now - truth.steps[truth.index].time <= .seconds(3),
        "writes pause for too long while the disk of \(hanging.name) hangs:\n\(world.summary)")
      return false
    }
    hanging.machine.drive.isHanging = false
    sleep(.seconds(2))
    expect(
      truth.state.leases[lease ?? 0] != nil,
      "a lease that was renewed all the time has expired while a disk hung")
  }

  func oddMember(_ leader: MemberHost, _ odd: MemberHost) throws {
    try until { world.members.allSatisfy(\.canRepair) }
    // A copy of another member's store has no vote until it has matched all others.
    guard world.members.allSatisfy({ $0.replica?.history.record.isIndependent == true }) else { throw Miss() }
    // The quarantine has room for only a few intact copies.
    guard Quarantine(MemoryDisk(odd.machine.drive.content), odd.directory).copies.isEmpty else { throw Miss() }
    odd.makeOdd()
    try until { odd.isOdd }
    for _ in 0..<2 {
      _ = keepWriting(at: [leader], atMost: .seconds(2))
      client(at: leader) { _ = $0.compact(at: truth.state.revision) }
    }
    sleep(.seconds(5))
    expect(!odd.isOdd, "\(odd.name) still serves its own version of the data after two compactions")
  }

  func lostLog(_ leader: MemberHost, _ second: MemberHost, _ third: MemberHost) throws {
    try until { world.members.allSatisfy(\.canRepair) }
    let start = leader.lastIndex
    cut(leader, third)
    put(3, at: leader)
    try until { leader.appliedIndex >= start + 3 }
    second.loseLog(sources: [MemberID(third.id ?? 0)])
    sleep(.seconds(4))
  }
}
