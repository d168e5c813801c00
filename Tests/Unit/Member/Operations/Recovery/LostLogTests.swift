import EtcdBase
import EtcdRecovery
import EtcdWire
import Testing

@Suite struct LostLogTests {
  private func obstacle(voters: [UInt64], terms: [UInt64: UInt64]) -> String? {
    LostLog.obstacle(
      to: SnapshotMetadata(confState: ConfState(voters: voters), index: 9, term: 4), own: MemberID(1),
      terms: Dictionary(uniqueKeysWithValues: terms.map { (MemberID($0), $1) }))
  }

  @Test func `the barrier is enough where it needed all other voters`() {
    #expect(
      obstacle(voters: [1, 2, 3], terms: [:]) == nil && obstacle(voters: [1, 2, 3, 4], terms: [:]) == nil)
  }

  @Test func `of five voters all others must tell a term, and none a later one`() {
    let voters: [UInt64] = [1, 2, 3, 4, 5]
    #expect(obstacle(voters: voters, terms: [2: 4, 3: 4, 4: 4, 5: 3]) == nil)
    #expect(obstacle(voters: voters, terms: [2: 4, 3: 4, 4: 4]) == "member 5 has not told its term")
    #expect(obstacle(voters: voters, terms: [2: 4, 3: 4, 4: 4, 5: 5]) != nil)
  }
}
