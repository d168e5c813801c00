import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import Testing

@testable import EtcdAdminCommands

@Suite struct StatefulSetOrderTests {
  private let order: StatefulSetOrder = StatefulSetOrder(size: 1)

  @Test func `a shrink may remove the last voters, fit or not`() throws {
    try order.checkShrink([.init(name: "e-10", standing: .unknown), .init(name: "e-0"), .init(name: "e-2")])
  }

  @Test func `a shrink that would keep a later voter is refused`() {
    let firsts: [StatefulSetOrder.Voter] = [
      .init(name: "e-0", standing: .unknown), .init(name: "e-0", leaderPriority: 0), .init(name: "e-1"),
    ]
    for first in firsts {
      #expect(throws: Failure.self) { try order.checkShrink([first, .init(name: "e-2")]) }
    }
  }

  /// Each character is a pod: `+` is a fit voter, `-` an unreachable one, and `_` no voter.
  @Test(arguments: [
    ("+++", 3, true), ("++-", 3, true), ("+-+", 3, false), ("-++", 3, false), ("_++", 3, false),
    ("++_", 3, true),
    ("-++", 5, false), ("-++++", 5, true), ("--+++", 5, false), ("+++--", 3, true), ("+", 3, true),
    ("++", 2, true),
  ])
  func `a rolling update must reach a broken member before the quorum is lost`(
    pods: String, size: Int, isSafe: Bool
  ) {
    let ids = (1...pods.count).map { MemberID(UInt64($0)) }
    let members = pods.enumerated().filter { $1 != "_" }.map { ordinal, state in
      var member = ClusterView.Member(
        ids[ordinal], name: "e-\(ordinal)", state == "+" ? .fit : .unfit(.unreachable))
      member.links = ids.map { PeerLink(to: $0) }
      return member
    }
    let result: Void? = try? StatefulSetOrder(size: size).checkRollingUpdate(
      ClusterView(members: members), formerSize: pods.count)
    #expect((result != nil) == isSafe)
  }

  @Test func `every voter needs an ordinal below the size`() throws {
    try order.checkResult(["v3-etcd-0"])
    for voters in [["e-1"], ["e-10"], []] { #expect(throws: Failure.self) { try order.checkResult(voters) } }
    #expect(throws: Failure.self) { try order.checkNames(["alpha"]) }
  }
}
