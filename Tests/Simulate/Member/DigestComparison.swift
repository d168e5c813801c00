import Base
import MemoryStore
import Raft
import Replica
import StateMachine
import V2Tree
import Wire

/// Takes a member's digests and compares them with the others', as `Server/Repair/DigestCheck` does.
final class DigestComparison {
  let hashes: CompactionHashes
  private unowned let member: SimulatedMember
  private let digests: StateDigests
  /// Compactions that this member applied without damage, until `Truth` has their digests.
  private var unreported: [UInt64] = []
  /// The newest compaction, until all have told their digests or the rounds are over.
  private var open: (index: UInt64, rounds: Int)?

  init(_ member: SimulatedMember) {
    self.member = member
    hashes = CompactionHashes(store: member.stateMachine.store, isEnabled: true, log: .silent)
    digests = StateDigests(
      member.stateMachine, hashes,
      replayedThrough: min(member.backend.consistentIndex, member.node.log.lastIndex)
    ) { [unowned member] tree, done in member.delay(below: 20_000_000) { done(tree.digest) } }
  }

  func applied(_ compaction: AppliedEntry) {
    digests.applied(compaction.entry, compaction.applied.result)
    open = (compaction.entry.index, 0)
    if !member.host.isOdd { unreported.append(compaction.entry.index) }
  }

  /// May end the process.
  func step() {
    guard let (index, rounds) = open else { return }
    unreported.removeAll { index in
      guard let digest: StateDigest = digests.digest(at: index) else { return false }
      if member.world.truth.digested(digest, by: member.name) { member.world.count(.digestCompared) }
      return true
    }
    open = (index, rounds + 1)
    let isDone: Bool = digests.digest(at: index).map(compare) ?? false
    if isDone || rounds >= Limits.Repair.rounds { (open, unreported) = (nil, []) }
  }

  /// Returns true if no further round is needed.
  private func compare(_ digest: StateDigest) -> Bool {
    let world: World = member.world
    let voters: [MemberID] = member.replica.releases.dataVoters
    var told: [MemberID: [StateDigest.Part: UInt64]] = [:]
    for other in world.hosts
    where other !== member.host && voters.contains(other.record.id) && world.reaches(member.host, other) {
      told[other.record.id] = other.member?.comparison.digests.digest(at: digest.index)?.parts
    }
    for case (_, .outvoted(let majority)) in digest.compared(with: told, own: member.id, voters: voters) {
      world.stop(member.host, for: Damage(sources: majority))
      return true
    }
    return voters.allSatisfy { $0 == member.id || told[$0] != nil }
  }
}
