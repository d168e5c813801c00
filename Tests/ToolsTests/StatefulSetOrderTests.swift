import EtcdCLI
import EtcdDiagnosis
import Testing

@testable import EtcdV3Commands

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

  @Test func `every voter needs an ordinal below the size`() throws {
    try order.checkResult(["v3-etcd-0"])
    for voters in [["e-1"], ["e-10"], []] { #expect(throws: Failure.self) { try order.checkResult(voters) } }
    #expect(throws: Failure.self) { try order.checkNames(["alpha"]) }
  }
}
