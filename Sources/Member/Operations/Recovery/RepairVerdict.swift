import EtcdBase
import EtcdStateMachine

/// What a member does after comparing hashes with the others.
///
/// A member finds damage on its own disk by checksums. So copies that differ here are each intact, and the cause is a bug or a split
/// history. A vote can settle that only among copies that were derived independently: a copy of a wrong copy is no second opinion.
package enum RepairVerdict: Equatable, Sendable {
  case agreed
  /// This member is with the majority. The others judge themselves.
  case othersDiffer([MemberID])
  /// This member replaces its copy by that of one of these.
  case repair(from: [MemberID])
  /// The copies differ, and nothing proves which one is right. All are kept, and a person must decide.
  case keepAll(Doubt)

  package enum Doubt: String, Sendable {
    case missingHashes = "the members that would decide have not replied"
    case noMajority = "no majority tells which is right"
    case unprovenMajority =
      "the majority does not consist of independently derived copies of this member's history"
    case quarantineFull = "the quarantine has no room for another intact copy"

    /// Whether the member that has this doubt about the keys stops all writes. Where all members have it, the leader acts for them.
    package func raisesAlarm(isLeader: Bool) -> Bool { self == .noMajority ? isLeader : self != .missingHashes }
  }

  /// - Parameters:
  ///   - voters: the voters with data.
  ///   - canQuarantine: the quarantine has room for this member's copy.
  package init(_ agreement: Agreement, voters: [MemberID], _ history: HistoryKeeper, canQuarantine: () -> Bool)
  {
    switch agreement {
    case .unanimous: self = .agreed
    case .othersDiffer(let members): self = .othersDiffer(members)
    case .undecided: self = .keepAll(.missingHashes)
    case .noMajority: self = .keepAll(.noMajority)
    case .outvoted(let majority):
      let independent = majority.filter { member in
        history.statement(of: member).map {
          $0.record.isIndependent && history.record.sharesHistory(with: $0.record)
        }
          ?? false
      }
      if independent.count * 2 <= voters.count {
        self = .keepAll(.unprovenMajority)
      } else {
        invariant(
          independent.allSatisfy(voters.contains), "an intact copy is outvoted by members that have no vote")
        self = canQuarantine() ? .repair(from: independent) : .keepAll(.quarantineFull)
      }
    }
  }
}
