import EtcdBase
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdWire

// The scenes of two members with data and a witness. In a third of them the members with data behave as Go's.

extension Director {
  /// An election and an election timeout until the witness counts, with a second try.
  private static let recoveryTime: Int64 = 6_000 * millisecond

  func lostMachine() {
    switch act {
    case 0:
      guard readyPair() else { return }
      if scene == .returningMember, let second { isolate(second, by: 1) }
      next("\(first?.name ?? "") leads")
    case 1:
      if scene == .returningMember, let second {
        guard commitsWithWitness() else { return }
        isolate(second, by: -1)
      }
      next("all are connected")
    case 2:
      guard readyPair(), second?.member?.node.stableIndex == start else { return }
      // A member that has repaired itself can have the whole log while the leader is still sending it a snapshot, and no entries.
      if first?.member?.node.progress.contains(where: { $0.state == .snapshot }) == true { return }
      // The witness learns from its next trial that a leader of Go's no longer needs it.
      span = Int64((world.plan.hasGoMembers ? 7_000 : 200) + world.random.below(300)) * Self.millisecond
      next("both keep up")
    case 3:
      guard let first, let second, first.member?.isLeader == true else { return over(isPlayed: false) }
      keepWriting(at: first)
      guard world.now - since > span else { return }
      let isSilent: Bool = scene == .lostMachine && world.random.below(2) == 0
      if isSilent { cut(first, second, by: 1) }
      span = Int64(world.random.below(isSilent ? 600_000_000 : Int(3 * world.plan.latency)))
      propose(3, at: first)
      next(isSilent ? "\(second.name) is silent for a moment" : "entries are on their way")
    case 4: if world.now - since >= span { loseEither() }
    case 5: expectSurvivorToLead()
    default: settle()
    }
  }

  /// Afterwards `first` is the lost member. It may restart, but reaches nobody.
  private func loseEither() {
    if world.random.below(3) == 0 { swap(&first, &second) }
    guard let lost: Host = first else { return }
    isolate(lost, by: 1)
    if world.random.below(2) == 0 { world.kill(lost, losesPower: true) }
    start = world.truth.index
    tail = second?.member?.node.log.lastIndex ?? start
    next("\(lost.name) is lost")
  }

  private func expectSurvivorToLead() {
    guard let lost: Host = first, let survivor: Host = second, let member: SimulatedMember = survivor.member
    else { return }
    if member.isLeader { keepWriting(at: survivor) }
    guard member.isLeader, member.node.appliedIndex > tail else {
      return expect(
        world.now - since <= Self.recoveryTime,
        "\(survivor.name) commits nothing after the loss of \(lost.name):\n\(world.state)")
    }
    expect(tail >= start, "\(survivor.name) leads without the writes from \(tail + 1) to \(start)")
    if !world.plan.hasGoMembers, lost.isUp, lost.savedRecord?.history != nil, !lost.peers.isEmpty,
      world.random.below(2) == 0
    {
      world.loseLog(of: lost)
    }
    over(isPlayed: true)
  }

  func staleMember() {
    switch act {
    case 0: isolateFollower()
    case 1:
      guard commitsWithWitness(), let first, let second else { return }
      isolate(first, by: 1)
      isolate(second, by: -1)
      next("\(first.name) is cut off, \(second.name) reaches the witness")
    case 2: if world.now - since > 4_000 * Self.millisecond { over(isPlayed: true) }
    default: settle()
    }
  }

  func slowWitnessDisk() {
    guard let witness: Host = world.hosts.first(where: \.isWitness) else { return }
    switch act {
    case 0: isolateFollower()
    case 1:
      guard commitsWithWitness(), let first else { return }
      witness.diskSlowness = 1_000
      propose(1, at: first)
      tail = first.member?.node.log.lastIndex ?? start
      next("the witness writes slowly")
    case 2:
      guard witness.member?.node.log.lastIndex ?? 0 >= tail else { return }
      next("the witness has \(tail) in memory")
    case 3:
      guard world.now - since > 10 * Self.millisecond else { return }
      witness.diskSlowness = 1
      world.kill(witness, losesPower: true, downFor: 100 * Self.millisecond)
      next("the witness loses power")
    case 4: if witness.isRunning { over(isPlayed: true) }
    default: settle()
    }
  }

  /// Makes the leader `first`, and the other member with data `second`.
  private func readyPair() -> Bool {
    guard let leader: Host = readyLeader() else { return false }
    second = world.dataHosts.first { $0 !== leader }
    return true
  }

  private func isolateFollower() {
    guard readyPair(), let second else { return }
    isolate(second, by: 1)
    next("\(second.name) is cut off")
  }

  /// While `second` is cut off: whether `first` has committed entries without it.
  private func commitsWithWitness() -> Bool {
    guard let first, let member: SimulatedMember = first.member else { return false }
    keepWriting(at: first)
    if member.node.appliedIndex > start { return true }
    expect(world.now - since <= Self.recoveryTime, "\(first.name) commits nothing with the witness")
    return false
  }

  private func keepWriting(at host: Host) {
    guard world.now - proposedAt > 100 * Self.millisecond else { return }
    proposedAt = world.now
    propose(1, at: host)
  }
}
