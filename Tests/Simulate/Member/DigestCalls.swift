import EtcdBase
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

/// Takes a member's digests, and answers the questions of its `DigestComparison` from the other members.
final class DigestCalls {
  let hashes: CompactionHashes
  private unowned let member: SimulatedMember
  private let digests: StateDigests
  private let comparison: DigestComparison
  /// Compactions that this member applied without damage, until `Truth` has their digests.
  private var unreported: [UInt64] = []

  init(_ member: SimulatedMember) {
    self.member = member
    hashes = CompactionHashes(store: member.stateMachine.store, isEnabled: true, log: .silent)
    digests = StateDigests(
      member.stateMachine, hashes,
      replayedThrough: min(member.backend.consistentIndex, member.node.log.lastIndex)
    ) { [unowned member] tree, done in member.delay(below: 20_000_000) { done(tree.digest) } }
    comparison = DigestComparison(own: member.id, digests, member.replica.releases, member.replica.history)
  }

  func applied(_ compaction: AppliedEntry) {
    digests.applied(compaction.entry, compaction.applied.result)
    guard !member.host.isOdd, member.world.hasOneHistory else { return }
    unreported = unreported.suffix(Limits.Repair.rounds) + [compaction.entry.index]
  }

  /// May end the process.
  func step() {
    let world = member.world
    unreported.removeAll { index in
      guard let digest = digests.digest(at: index) else { return false }
      if world.truth.digested(digest, by: member.name) { world.count(.digestCompared) }
      return true
    }
    guard let questions = comparison.beginRound() else { return }
    for case .digest(let id, let index) in questions {
      // The real member calls a peer only while their link is not refused.
      guard let other = world.host(of: id), world.reaches(member.host, other), let peer = other.member,
        member.isLinked(with: peer), let digest = peer.comparison.digests.digest(at: index)
      else { continue }
      comparison.note(digest.parts, of: id)
    }
    for case (_, .repair(let majority)) in comparison.endRound(canQuarantine: { true })?.differences ?? [] {
      expect(
        member.host.isOdd || world.hasOddConsensus,
        "\(member.name) is intact and right, and is repaired by a vote")
      return world.stop(member.host, for: Damage("outvoted", sources: majority))
    }
  }
}
