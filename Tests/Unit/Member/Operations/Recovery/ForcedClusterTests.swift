import EtcdBase
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire
import Testing

@testable import EtcdRecovery

/// The log of a member that goes on alone.
@Suite struct ForcedClusterTests {
  private static func changes(_ forced: ForcedCluster) -> [(ConfChangeType, UInt64)] {
    forced.appended.compactMap { entry in
      (try? ConfChange(decoding: entry.data ?? [])).map { ($0.type, $0.nodeID) }
    }
  }

  private static func entry(_ index: UInt64, _ type: ConfChangeType, _ node: UInt64) -> Entry {
    var change = ConfChange()
    change.type = type
    change.nodeID = node
    return Entry(type: .confChange, term: 3, index: index, data: change.encoded())
  }

  @Test func `the others are removed behind what the log holds, acknowledged or not`() {
    let entries = [
      Entry(term: 3, index: 11), Self.entry(12, .addNode, 9), Self.entry(13, .removeNode, 2),
      Entry(term: 3, index: 14), Entry(term: 3, index: 15),
    ]
    let forced = ForcedCluster(
      of: MemberID(1), ConfState(voters: [1, 2, 3]), entries, HardState(term: 4, vote: 2, commit: 13))
    #expect(Self.changes(forced).map(\.1) == [3, 9])
    #expect(Self.changes(forced).allSatisfy { $0.0 == .removeNode })
    #expect(forced.entries.map(\.index) == [11, 12, 13, 14, 15, 16, 17])
    #expect(forced.appended.map(\.term) == [4, 4])
    #expect(forced.state.commit == 17)
  }

  @Test func `the member of a backup enters before the others go, and takes its address after them`() throws {
    let url = "http://127.0.0.1:2380"
    let forced = ForcedCluster(
      of: MemberID(7), ConfState(voters: [1, 2]), [], HardState(term: 2, vote: 0, commit: 20), peerURLs: [url])
    #expect(Self.changes(forced).map(\.0) == [.addNode, .removeNode, .removeNode, .updateNode])
    #expect(Self.changes(forced).map(\.1) == [7, 1, 2, 7])
    // The first of the others had the same address.
    var others = ClusterMembership(clusterID: ClusterID(1), tree: V2Store(), backend: nil)
    others.add(MemberRecord(id: MemberID(1), peerURLs: [url]))
    others.add(MemberRecord(id: MemberID(2), peerURLs: ["http://127.0.0.1:1"]))
    for entry in forced.appended {
      let change = try ConfChange(decoding: entry.data ?? [])
      try others.validate(change)
      try others.apply(change)
    }
    #expect(others.members == [MemberRecord(id: MemberID(7), peerURLs: [url])])
    others = try ForcedCluster.membership(of: ClusterID(1), nil, forced.entries)
    #expect(others.ids == [MemberID(7)])
  }

  @Test func `a learner becomes a voter before the voters go`() {
    let forced = ForcedCluster(
      of: MemberID(4), ConfState(voters: [1, 2], learners: [4]), [], HardState(term: 2, vote: 0, commit: 20))
    #expect(Self.changes(forced).map(\.1) == [4, 1, 2])
    #expect(Self.changes(forced).map(\.0) == [.addNode, .removeNode, .removeNode])
    #expect(forced.appended.map(\.index) == [21, 22, 23])
  }

  @Test func `the uncommitted removal of the last other member is committed, with the entries after it`() {
    let forced = ForcedCluster(
      of: MemberID(1), ConfState(voters: [1, 2]), [Self.entry(11, .removeNode, 2), Entry(term: 3, index: 12)],
      HardState(term: 3, vote: 1, commit: 10))
    #expect(forced.appended.isEmpty && forced.state.commit == 12)
  }

  @Test func `a member that is alone stays as it is`() {
    let forced = ForcedCluster(
      of: MemberID(1), ConfState(voters: [1]), [Entry(term: 1, index: 5)],
      HardState(term: 1, vote: 1, commit: 5))
    #expect(forced.appended.isEmpty && forced.state.commit == 5)
  }
}
