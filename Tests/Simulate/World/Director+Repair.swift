import EtcdBase
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

// The scenes of a member that repairs itself.

extension Director {
  func oddMember() {
    switch act {
    case 0:
      guard let leader: Host = readyLeader(), let odd: Host = world.pick(world.hosts.filter { $0 !== leader })
      else { return }
      second = odd
      world.makeOdd(odd)
      next("\(odd.name) has a role of its own")
    case 1, 2:
      guard world.now - since > 1_500 * Self.millisecond, let first else { return }
      _ = world.ask(.compact(world.truth.model.revision), client: 0, host: first.place)
      next("\(first.name) compacts")
    case 3:
      guard let odd: Host = second else { return }
      if odd.isRunning, !odd.isOdd { return over(isPlayed: true) }
      // Copies of another member's store have no vote until they have matched all others.
      guard world.hosts.allSatisfy({ $0 === odd || $0.member?.replica.history.record.isIndependent == true })
      else {
        world.stop(odd, for: Damage("odd"))
        return over(isPlayed: false)
      }
      expect(
        odd.damage != nil || !odd.isOdd || world.now - since < 2_000 * Self.millisecond,
        "\(odd.name) still serves after two compactions")
    default: settle()
    }
  }

  func lostLog() {
    switch act {
    case 0:
      guard let leader: Host = readyLeader() else { return }
      second = world.hosts.first { $0 !== leader }
      guard let third, second?.savedRecord?.history != nil, second?.peers.isEmpty == false else { return }
      cut(leader, third, by: 1)
      propose(3, at: leader)
      next("\(third.name) is cut off from \(leader.name)")
    case 1:
      guard first?.member?.node.appliedIndex ?? 0 > start, let second, let third else { return }
      world.loseLog(of: second, sources: [third.record.id])
      next("\(second.name) loses its log, and asks \(third.name)")
    case 2: if world.now - since > 4_000 * Self.millisecond { over(isPlayed: true) }
    default: settle()
    }
  }
}
