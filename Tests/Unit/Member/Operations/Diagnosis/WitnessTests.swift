import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct WitnessTests {
  /// The last member is the witness.
  private func witnessed(members count: Int = 3) -> ClusterFacts {
    var cluster: ClusterFacts = healthyCluster(members: count)
    for index in cluster.members.indices {
      cluster.members[index].facts?.protocolLevel = 5
      cluster.members[index].facts?.lastTerm = 2
      cluster.members[index].facts?.lastIndex = 10_000
    }
    cluster.members[count - 1].isWitness = true
    cluster.members[count - 1].clientURLs = []
    cluster.members[count - 1].facts?.store = nil
    return cluster
  }

  @Test func `a witness may lag and have a small disk`() {
    var cluster: ClusterFacts = witnessed()
    cluster.members[2].facts?.appliedIndex = 1_000
    cluster.members[2].facts?.disk?.freeBytes = 20_000_000
    #expect(cluster.lines == [])
    #expect(cluster.summary == "2 members and the witness m3, leader m1, revision 9000, failure tolerance 1")
    cluster.members[2].facts?.disk?.freeBytes = 2_000_000
    #expect(cluster.findings().map(\.subject) == [.disk])
  }

  @Test func `a witness without space is a problem`() {
    var cluster: ClusterFacts = witnessed()
    cluster.members[2].facts?.disk?.freeBytes = 0
    #expect(cluster.findings().map(\.severity) == [.problem])
  }

  @Test func `a witness, which knows no alarms, does not hide them`() {
    var cluster: ClusterFacts = witnessed()
    for index in 0..<2 { cluster.members[index].facts?.alarms = [AlarmFacts("NOSPACE", of: MemberID(1))] }
    cluster.members[2].facts?.appliedIndex = 10_001
    #expect(cluster.findings().map(\.subject) == [.alarm])
  }

  @Test func `a leader that relies on the witness names the member that does not keep up`() {
    var cluster: ClusterFacts = witnessed()
    cluster.members[0].facts?.reliesOnWitness = true
    #expect(
      cluster.lines == ["problem m1: relies on the witness m3 in place of m2: new writes have only one copy"])
    cluster = witnessed(members: 5)
    cluster.members[0].facts?.reliesOnWitness = true
    cluster.stop(1)
    cluster.stop(3)
    #expect(
      cluster.lines[0]
        == "problem m1: relies on the witness m5 in place of m2 and m4: new writes have only 2 copies")
  }

  @Test func `a leader of Go's relies on the witness if the others are no quorum`() {
    var cluster: ClusterFacts = witnessed()
    cluster.members[0].facts?.protocolLevel = nil
    #expect(cluster.lines == [])
    cluster.stop(1)
    #expect(cluster.findings().map(\.subject) == [.witness, .reachability])
  }

  @Test func `only a member that lacks what the witness has acknowledged must wait for the other one`() {
    var cluster: ClusterFacts = witnessed()
    cluster.stop(0)
    for index in 1..<3 { cluster.members[index].facts?.leader = MemberID.none }
    #expect(cluster.findings().allSatisfy { $0.subject != .witness }, "an election is under way")
    cluster.members[2].facts?.lastIndex = 10_007
    #expect(cluster.findings().map(\.subject) == [.witness])
    #expect(cluster.findings()[0].remedy[1].text.hasSuffix("up to 7 acknowledged writes"))
    // A longer log of an older term does not help.
    cluster.members[1].facts?.lastIndex = 10_020
    cluster.members[2].facts?.lastTerm = 3
    #expect(cluster.findings().map(\.subject) == [.witness])
  }

  @Test func `one member and a witness survive no failure`() {
    let cluster: ClusterFacts = witnessed(members: 2)
    #expect(cluster.findings().map(\.subject) == [.witness])
    #expect(cluster.commands == ["etcdctl --endpoints=http://10.0.0.1:2379 member remove 2"])
  }

  @Test func `a repair is a warning for a week`() {
    var cluster: ClusterFacts = healthyCluster()
    var repair: RepairFacts = RepairFacts()
    repair.count = 1
    repair.time = .seconds(1_800_000_000)
    (repair.reason, repair.source) = ("a page is damaged", "m1")
    cluster.members[1].facts?.repair = repair
    #expect(
      cluster.lines == [
        "warning m2: repaired itself at 2027-01-15T08:00:00Z with the state of m1: a page is damaged"
      ])
    cluster.members[1].facts?.clock = .seconds(1_800_700_000)
    #expect(cluster.lines == [])
  }

  @Test func `a difference that nobody can mend is said once`() {
    var cluster: ClusterFacts = witnessed()
    for index in 0..<2 { cluster.members[index].facts?.difference = "the members differ in their users" }
    #expect(cluster.lines == ["warning : the members differ in their users"])
  }
}
