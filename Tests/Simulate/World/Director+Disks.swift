import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

// The scenes in which disks stop answering while their processes go on.

extension Director {
  /// An election timeout until the hang is noticed, and another one until a new leader relies on the witness.
  private static let longestPause: Int64 = 3_000 * millisecond
  private static let hangTime: Int64 = 6_000 * millisecond

  /// `term` holds the ID of the lease, `start` the newest applied index that was seen, and `span` the time of that.
  func hangingDisk() {
    switch act {
    case 0: requestLease()
    case 1:
      guard let first, hasLease(first) else { return }
      let hasSuccessor: Bool = scene != .hangingDiskWithoutSuccessor
      let hanging: Host = hasSuccessor && world.random.below(2) == 0 ? world.pick(world.hosts) ?? first : first
      hanging.isDiskHanging = true
      for host in world.hosts where !hasSuccessor && host !== hanging {
        host.member?.replica.setSpace(isLow: true, isExhausted: false)
      }
      (start, span) = (world.truth.index, world.now)
      next("the disk of \(hanging.name) hangs")
    case 2:
      writeAndRenew()
      if world.truth.index > start { (start, span) = (world.truth.index, world.now) }
      expect(
        world.now - span <= Self.longestPause,
        "writes pause for too long while a disk hangs:\n\(world.state)")
      guard world.now - since > Self.hangTime else { return }
      for host in world.hosts { host.isDiskHanging = false }
      next("the disk works again")
    case 3:
      writeAndRenew()
      guard world.now - since > 2_000 * Self.millisecond, let leader: Host = world.leader else { return }
      expect(hasLease(leader), "a lease that was renewed all the time has expired while a disk hung")
      over(isPlayed: true)
    default: settle()
    }
  }

  private func writeAndRenew() {
    guard world.now - proposedAt > 100 * Self.millisecond, let leader: Host = world.leader else { return }
    proposedAt = world.now
    // A leader that has no successor stays, and refuses its own clients so that they move to a follower.
    let follower = scene == .hangingDiskWithoutSuccessor ? world.hosts.first { $0 !== leader } : nil
    propose(1, at: follower ?? leader)
    _ = world.ask(.keepAlive(Int64(term)), client: 0, host: leader.place)
  }
}
