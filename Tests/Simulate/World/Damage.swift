import EtcdBackend
import EtcdBase
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

extension Damage {
  /// The name of a role that no entry has made. No simulated client notices it.
  static let oddRole: Bytes = "odd".bytes
}

extension World {
  /// Ends a member, which then repairs itself.
  func stop(_ host: Host, for damage: Damage) {
    say("\(host.name) is damaged\(damage.isLogLost ? ", its log lost" : "")")
    host.damage = damage
    kill(
      host, losesPower: random.below(4) == 0,
      downFor: Int64(random.below(random.below(2) == 0 ? 3_000_000_000 : 1_000_000)))
  }

  /// Gives a member a role that no entry has made. Its checksums stay valid, as after a bug.
  func makeOdd(_ host: Host) {
    kill(host, losesPower: false, downFor: 1_000_000)
    host.backend.put(.authRoles, Damage.oddRole, AuthRole(name: Damage.oddRole).encoded())
    host.backend.commitAndWait()
    hasOddMember = true
  }

  /// The member either knows that its log is lost, or finds the files unreadable.
  func loseLog(of host: Host, sources: [MemberID] = []) {
    let isKnown: Bool = random.below(2) == 0
    stop(host, for: Damage("lost log", isLogLost: isKnown, sources: sources))
    if isKnown { return }
    for file in host.disk.files(suffix: ".wal") {
      file.inode.content = Bytes(repeating: 0x55, count: file.inode.content.count)
      file.inode.durable = file.inode.content
    }
  }

  /// Whether a call from one host gets an answer from the other.
  func reaches(_ host: Host, _ other: Host) -> Bool {
    other.isRunning && !network.isCut(host.place, other.place) && !network.isCut(other.place, host.place)
  }

  /// Whether the others can elect a leader without this member, once all other faults have stopped. No repair ends otherwise.
  func canSpare(_ host: Host) -> Bool {
    guard let member: SimulatedMember = host.member, member.isPublished, !member.isRemoved, !plan.hasGoMembers,
      !host.peers.isEmpty, host.savedRecord?.history != nil, hosts.allSatisfy({ $0.damage == nil }),
      !plan.changesMembers || admin.isAtRest
    else { return false }
    let voters: [UInt64] = member.replica.confState.voters
    let quorum: Int = voters.count / 2 + 1
    let others: [Host] = hosts.filter { $0 !== host && voters.contains($0.record.id.rawValue) }
    if others.count(where: { !$0.isWitness }) >= quorum { return true }
    guard others.count >= quorum, let witness: Host = others.first(where: \.isWitness) else { return false }
    // A witness with an empty directory does not vote until the data members have elected a leader (docs/history.md).
    guard witness.savedRecord?.history != nil else { return false }
    // The witness votes only for a member that has all its entries.
    return others.contains { other in
      guard !other.isWitness, let node: Node = other.member?.node else { return false }
      return LogEnd(term: node.log.term(at: node.stableIndex), index: node.stableIndex) >= witness.offered
    }
  }
}
