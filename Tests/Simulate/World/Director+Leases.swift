import EtcdBase
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine
import EtcdWire

// The scenes around the deadline of a lease with the shortest TTL. `term` holds its ID.

extension Director {
  /// The fault begins this long after the grant, and ends after the deadline but before any member could start an election.
  private static let faultStart: Int64 = World.minimumTTL * 1_000 * millisecond - 500 * millisecond
  private static let faultTime: Int64 = 700 * millisecond

  func leaseInOutage() {
    switch act {
    case 0: requestLease()
    case 1: if let first, hasLease(first) { next("the lease is granted") }
    case 2:
      guard let first, world.now - since > Self.faultStart else { return }
      isolate(first, by: 1)
      next("\(first.name) is cut off")
    case 3:
      guard let first, world.now - since > Self.faultTime else { return }
      isolate(first, by: -1)
      next("\(first.name) is back")
    case 4:
      guard let first, world.now - since > 100 * Self.millisecond else { return }
      _ = world.ask(.keepAlive(Int64(term)), client: 0, host: first.place)
      next("the lease is renewed")
    case 5: expectLease("a lease has expired because the leader had no quorum")
    default: settle()
    }
  }

  func leaseGrantedAgain() {
    switch act {
    case 0: requestLease()
    case 1: if let first, hasLease(first) { next("the lease is granted") }
    case 2:
      guard let first, world.now - since > Self.faultStart else { return }
      for host in world.hosts where host !== first { host.isDiskHanging = true }
      _ = world.ask(.revoke(Int64(term)), client: 0, host: first.place)
      next("the followers' disks hang, and the lease is revoked")
    case 3:
      guard let first, world.now - since > 10 * Self.millisecond else { return }
      _ = world.ask(.grant(LeaseGrantRequest(ttl: 10, id: Int64(term))), client: 0, host: first.place)
      next("its ID is granted again")
    case 4:
      guard world.now - since > Self.faultTime else { return }
      for host in world.hosts { host.isDiskHanging = false }
      next("the disks work again")
    case 5: expectLease("the expiry of a lease has revoked a new one with its ID")
    default: settle()
    }
  }

  func requestLease() {
    guard let leader: Host = readyLeader() else { return }
    term = 1 << 60 + UInt64(world.now)
    _ = world.ask(
      .grant(LeaseGrantRequest(ttl: World.minimumTTL, id: Int64(term))), client: 0, host: leader.place)
    next("a lease is requested")
  }

  func hasLease(_ host: Host) -> Bool { host.member?.stateMachine.lessor.exists(LeaseID(Int64(term))) == true }

  private func expectLease(_ problem: String) {
    guard world.now - since > 1_000 * Self.millisecond else { return }
    expect(world.truth.model.leases[Int64(term)] != nil, problem)
    over(isPlayed: true)
  }
}
