import EtcdBase
import EtcdInterfaces
import EtcdMonitoring
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdMemberServices
@testable import EtcdMemoryMember

@Suite struct ClusterReleasesTests {
  private static let other = MemberID(2)

  private func cluster(version: String?, beside told: String?, level: String? = nil) -> MemoryReplica {
    let replica = MemoryReplica(members: [
      MemberRecord(id: MemberID(0x8e9e_05c5_2164_694d), peerURLs: ["http://a:1"]),
      MemberRecord(id: Self.other, peerURLs: ["http://b:1"], name: "b", clientURLs: ["http://b:2"]),
    ])
    if let version = version.flatMap({ SemanticVersion($0) }) {
      replica.stateMachine.membership.setVersion(version)
    }
    if let release = MemberRelease(version: told, level: level) {
      replica.releases.note(release, of: Self.other)
    }
    return replica
  }

  /// Every request that the schema has, by its field, and every v2 request by its method and path.
  private static var entries: [String: Entry] {
    var all: [String: Entry] = [:]
    for field in 3..<2048 {
      let tag = field << 3 | 2
      let data = (tag < 128 ? [UInt8(tag)] : [UInt8(tag & 127 | 128), UInt8(tag >> 7)]) + [0]
      if (try? InternalRaftRequest(decoding: data))?.body != nil { all["\(field)"] = Entry(data: data) }
    }
    for method in ["PUT", "POST", "DELETE", "QGET", "SYNC"] {
      all[method] = Entry(data: V2Request(method: method, path: "/1/a").encoded())
    }
    all["attributes"] = Entry(data: V2Request(method: "PUT", path: MembershipPath.attributes(other)).encoded())
    all["version"] = Entry(data: V2Request.clusterVersion(.v34, isHeld: false).encoded())
    all["members"] = Entry(type: .confChange, data: ConfChange().encoded())
    all["empty"] = Entry()
    return all
  }

  @Test(arguments: [
    ("3.4.23", "1013 1300 1301 1302"), ("3.5.30", ""), ("3.6.14", "DELETE POST PUT QGET SYNC"),
    ("3.7.1", "DELETE POST PUT QGET SYNC attributes version"),
  ])
  func `every entry against every release`(version: String, unreadable: String) {
    let entries = Self.entries
    #expect(entries.count == 38)
    let releases = cluster(version: nil, beside: version).releases
    let refusals = entries.compactMapValues { releases.refusal(of: EntryKind($0)) }
    #expect(refusals.keys.sorted().joined(separator: " ") == unreadable)
    #expect(refusals.values.allSatisfy { $0.hasPrefix("member b (2) runs etcd \(version)") })
    let ours = cluster(version: nil, beside: version, level: "5").releases
    #expect(entries.values.allSatisfy { ours.refusal(of: EntryKind($0)) == nil })
    #expect(ours.allRunSwift && !releases.allRunSwift)
  }

  @Test(arguments: [("3.5.0", nil, "has not told"), ("3.6.0", "3.5.30", "downgrade enable 3.5")])
  func `the first v2 key needs certainty, later ones do not`(version: String, told: String?, text: String) {
    let replica = cluster(version: version, beside: told)
    #expect(replica.releases.refusal(of: .v2Keys)?.contains(text) == true)
    replica.propose(V2Request(method: "PUT", path: "/1/a")) { _ in }
    #expect(replica.releases.refusal(of: .v2Keys) == nil)
  }

  @Test(
    arguments: [
      (nil, "3.4.23", .v2Membership, false), ("3.4.0", "3.4.45", .v2Membership, false),
      ("3.4.0", nil, .v2Membership, false), ("3.5.0", "3.5.30", .v2Membership, true),
      ("3.5.0", "3.6.14", .since35, true), ("3.6.0", nil, .since35, true), (nil, "3.7.1", .since35, false),
    ] as [(String?, String?, EntryKind, Bool)])
  func `entries take the form that all read`(
    version: String?, told: String?, members: EntryKind, isHashOnly: Bool
  ) {
    let releases = cluster(version: version, beside: told).releases
    #expect(releases.membershipKind == members && releases.logsOnlyPasswordHash == isHashOnly)
  }

  @Test func `a peer that was last seen with an unsupported level does not count as Go etcd`() {
    let releases = cluster(version: "3.5.0", beside: "3.7.1", level: "4").releases
    #expect(releases.runsSwift(Self.other) && !releases.dropsV2Data(Self.other))
    #expect(releases.refusal(of: .v2Keys) == nil)
  }
}
