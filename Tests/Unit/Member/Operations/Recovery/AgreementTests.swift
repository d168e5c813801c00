import EtcdBase
import EtcdRecovery
import Testing

@Suite struct AgreementTests {
  /// The verdict of member 1. Members are numbered from 1; nil has told no hash.
  private func verdict(_ hashes: [UInt64?], learners: Int = 0) -> Agreement {
    let ids = hashes.indices.map { MemberID(UInt64($0 + 1)) }
    return Agreement(
      of: ids[0], Dictionary(uniqueKeysWithValues: zip(ids, hashes)).compactMapValues { $0 },
      voters: Array(ids.dropFirst(learners)))
  }

  @Test func `a majority decides`() {
    #expect(verdict([7, 7, 7]) == .unanimous && verdict([7, nil, nil]) == .unanimous)
    #expect(verdict([7, 8, 8]) == .outvoted(by: [MemberID(2), MemberID(3)]))
    #expect(verdict([7, 7, 8]) == .othersDiffer([MemberID(3)]))
  }

  @Test func `silent members count against a majority`() {
    #expect(verdict([7, 8, nil]) == .undecided)
    #expect(verdict([7, 8, 8, nil, nil]) == .undecided)
  }

  @Test(arguments: [[7, 8], [7, 8, 9], [7, 7, 8, 8]] as [[UInt64?]])
  func `without a majority nobody is right`(hashes: [UInt64?]) { #expect(verdict(hashes) == .noMajority) }

  @Test func `a learner is judged, and does not judge`() {
    #expect(verdict([7, 8], learners: 1) == .outvoted(by: [MemberID(2)]))
    #expect(verdict([7, 7, 8], learners: 1) == .noMajority)
  }
}
