import EtcdBase
import EtcdStateMachine

/// Compares a member's newest digest with those of the others, in rounds. The owner asks the questions and reports the answers.
package final class DigestComparison {
  package typealias Parts = [StateDigest.Part: UInt64]

  package enum Question: Equatable {
    case digest(MemberID, index: UInt64)
    /// For members without digests. They may have to compute the hash, so they are asked only to break a tie.
    case keyHash(MemberID, revision: Int64)
  }

  /// The end of a comparison.
  package struct Outcome {
    package var index: UInt64
    fileprivate var generation: Int
    /// Only the parts that differ.
    package var differences: [(part: StateDigest.Part, verdict: RepairVerdict)]

    /// No majority confirms this member's copy.
    package var questionsOwnCopy: Bool {
      differences.contains { if case .othersDiffer = $0.verdict { false } else { true } }
    }
  }

  private let own: MemberID
  private let digests: StateDigests
  private let releases: ClusterReleases
  private let history: HistoryKeeper
  /// The digest that is being compared, and what the others have told so far.
  private var current: (digest: StateDigest, others: [MemberID: Parts], rounds: Int)?
  private var comparedIndex: UInt64 = 0
  /// Of the store that `current` describes.
  private var generation: Int = 0

  package init(own: MemberID, _ digests: StateDigests, _ releases: ClusterReleases, _ history: HistoryKeeper) {
    self.own = own
    self.digests = digests
    self.releases = releases
    self.history = history
  }

  /// Nil if there is nothing to compare. Otherwise call `endRound` when all questions are answered or have failed.
  package func beginRound() -> [Question]? {
    forgetReplacedStore()
    if current == nil, let newest = digests.newest, newest.index > comparedIndex {
      (current, comparedIndex) = ((newest, [:], 0), newest.index)
    }
    guard let (digest, told, _) = current else { return nil }
    let isTied = digest.keysMatchHashKV && agreements.contains { $0 == (.keys, .undecided) }
    return others.filter { told[$0] == nil }.compactMap { member in
      if releases.repairs(member) { return .digest(member, index: digest.index) }
      return isTied ? .keyHash(member, revision: digest.compactRevision) : nil
    }
  }

  package func note(_ parts: Parts, of member: MemberID) { current?.others[member] = parts }

  /// Nil if another round is needed.
  package func endRound(canQuarantine: () -> Bool) -> Outcome? {
    forgetReplacedStore()
    guard let (digest, told, rounds) = current else { return nil }
    let agreements = agreements
    let differences = agreements.filter { $0.agreement != .unanimous }.map { part, agreement in
      (
        part: part,
        verdict: RepairVerdict(agreement, voters: releases.dataVoters, history, canQuarantine: canQuarantine)
      )
    }
    let isRepaired = differences.contains { if case .repair = $0.verdict { true } else { false } }
    let isUndecided = agreements.contains { $0.agreement == .undecided }
    let isOpen = isUndecided || others.contains { releases.repairs($0) && told[$0] == nil }
    // A member that is down must not keep the others from comparing later digests.
    let isWorthWaiting = digests.newest?.index == digest.index || isUndecided || told.isEmpty
    if !isRepaired, isOpen, isWorthWaiting, rounds < Limits.Repair.rounds {
      current = (digest, told, rounds + 1)
      return nil
    }
    current = nil
    let isComplete = StateDigest.Part.allCases.allSatisfy { part in
      digest.parts[part] != nil && others.allSatisfy { told[$0]?[part] != nil }
    }
    if differences.isEmpty, isComplete { history.matchedAllCopies(at: digest.index) }
    return Outcome(index: digest.index, generation: generation, differences: differences)
  }

  /// False once a leader's snapshot has replaced the store that was compared.
  package func isCurrent(_ outcome: Outcome) -> Bool { outcome.generation == digests.generation }

  private func forgetReplacedStore() {
    if generation != digests.generation { (current, generation) = (nil, digests.generation) }
  }

  /// Members of another history have no say.
  private var others: [MemberID] { releases.dataVoters.filter { $0 != own && history.disputes[$0] == nil } }

  private var agreements: [(part: StateDigest.Part, agreement: Agreement)] {
    guard let current else { return [] }
    return current.digest.compared(with: current.others, own: own, voters: releases.dataVoters)
  }
}
