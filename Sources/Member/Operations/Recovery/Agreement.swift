import EtcdBase
import EtcdStateMachine

/// What the members' hashes of the same state say about this member's copy.
package enum Agreement: Equatable, Sendable {
  /// All who have told a hash agree.
  case unanimous
  /// This member is with the majority, and these are not.
  case othersDiffer([MemberID])
  /// These members are a majority, and this one differs from them.
  case outvoted(by: [MemberID])
  /// Hashes differ, and the missing ones decide.
  case undecided
  /// All have told a hash, and no majority has the same.
  case noMajority

  /// - Parameters:
  ///   - hashes: by member, with that of `own`.
  ///   - voters: the voters with data. A majority is more than half of them, whether they have told a hash or not.
  package init(of own: MemberID, _ hashes: [MemberID: UInt64], voters: [MemberID]) {
    let groups: [UInt64?: [MemberID]] = Dictionary(grouping: voters) { hashes[$0] }
    if Set(hashes.values).count <= 1 {
      self = .unanimous
    } else if let (hash, majority) = groups.first(where: { $0.key != nil && $0.value.count * 2 > voters.count })
    {
      self =
        hashes[own] == hash
        ? .othersDiffer(hashes.filter { $0.value != hash }.keys.sorted()) : .outvoted(by: majority)
    } else {
      self = voters.allSatisfy { hashes[$0] != nil } ? .noMajority : .undecided
    }
  }
}

extension StateDigest {
  /// The verdict on each part that this digest has.
  package func compared(with others: [MemberID: [Part: UInt64]], own: MemberID, voters: [MemberID]) -> [(
    part: Part, agreement: Agreement
  )] {
    Part.allCases.filter { parts[$0] != nil }.map { part in
      var hashes: [MemberID: UInt64] = others.compactMapValues { $0[part] }
      hashes[own] = parts[part]
      return (part, Agreement(of: own, hashes, voters: voters))
    }
  }
}
