import EtcdBase
import EtcdWire

/// When a member that has lost its log may take part again, under its old ID, from another member's snapshot.
///
/// It has forgotten what it acknowledged and for whom it voted. So the snapshot must have all that it may have acknowledged: it includes a
/// *barrier*, an entry that was proposed after the member stopped, and committed without it. And the member must not have voted in a later
/// term than the snapshot's. Its candidate would know that term, so no other voter may have a later one.
package enum LostLog {
  /// Changes nothing, also on Go members.
  package static let barrier: InternalRaftRequest.Body = .alarm(AlarmRequest(action: .get))

  /// The members that must tell their term, at any time after the member stopped. None where the barrier needed them all.
  package static func votersToAsk(_ voters: [MemberID], own: MemberID) -> [MemberID] {
    let others: [MemberID] = voters.filter { $0 != own }
    return others.count > voters.count / 2 + 1 ? others : []
  }

  /// Why a snapshot that includes a barrier is not enough; nil if it is.
  package static func obstacle(to snapshot: SnapshotMetadata, own: MemberID, terms: [MemberID: UInt64])
    -> String?
  {
    for voter in votersToAsk(snapshot.confState.voters.map { MemberID($0) }, own: own) {
      guard let term: UInt64 = terms[voter] else { return "member \(voter.hex) has not told its term" }
      if term > snapshot.term { return "member \(voter.hex) is in a later term than the snapshot" }
    }
    return nil
  }
}
