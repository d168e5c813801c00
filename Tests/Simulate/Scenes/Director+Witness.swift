import EtcdBase
import EtcdRaft
import EtcdReplica

// Scenes of two data members and a witness. In a third of them, the witness takes the others for Go members.
extension Director {
  /// An election, and an election timeout until the witness counts, with a second attempt.
  private static let recoveryTime: TimeSpan = .seconds(6)

  func lostMachine(_ leader: MemberHost, _ follower: MemberHost) throws {
    if scene == .returningMember {
      commitWithWitness(leader, without: follower)
      reconnect(follower)
    }
    try until {
      follower.stableIndex == leader.lastIndex
        && leader.replica?.node.progress.allSatisfy { $0.state == .replicate } == true
    }
    // The witness learns from its next trial that a Go leader no longer needs it.
    _ = keepWriting(
      at: [leader],
      atMost: .milliseconds(world.plan.hasGoMembers ? 7_000 : 200) + chance.span(upTo: .milliseconds(300)))
    guard leader.isLeader else { throw Miss() }
    let isSilent = scene == .lostMachine && chance.oneIn(2)
    if isSilent { cut(leader, follower) }
    put(3, at: leader)
    sleep(chance.span(upTo: isSilent ? .milliseconds(600) : fabric.latency * 12))
    let (lost, survivor) = chance.oneIn(3) ? (follower, leader) : (leader, follower)
    isolate(lost)
    if chance.oneIn(2) { lost.kill(losesPower: true, downFor: .seconds(1)) }
    expectWrites(at: survivor, "after the loss of \(lost.name)")
  }

  func staleMember(_ leader: MemberHost, _ follower: MemberHost) throws {
    commitWithWitness(leader, without: follower)
    reconnect(follower)
    isolate(leader)
    sleep(.seconds(4))
  }

  func slowWitnessDisk(_ leader: MemberHost, _ follower: MemberHost, witness: MemberHost) throws {
    commitWithWitness(leader, without: follower)
    let start = leader.lastIndex
    witness.machine.drive.slowness = 1_000
    put(1, at: leader)
    try until { witness.lastIndex > start }
    sleep(.milliseconds(10))
    witness.kill(losesPower: true, downFor: .milliseconds(100))
    witness.machine.drive.heal()
    try until { witness.replica != nil }
  }

  private func commitWithWitness(_ leader: MemberHost, without follower: MemberHost) {
    isolate(follower)
    expectWrites(at: leader, "with the witness")
  }

  private func expectWrites(at host: MemberHost, _ circumstance: String) {
    let last = host.lastIndex
    let isCommitting = keepWriting(at: [host], atMost: Self.recoveryTime) {
      host.isLeader && host.appliedIndex > last
    }
    expect(isCommitting, "\(host.name) commits nothing \(circumstance):\n\(world.summary)")
  }
}
