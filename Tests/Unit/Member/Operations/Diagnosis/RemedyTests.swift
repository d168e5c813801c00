import EtcdBase
import Testing

@testable import EtcdDiagnosis

@Suite struct RemedyTests {
  private var cluster: ClusterFacts = healthyCluster()
  private var replacements: [String] { cluster.commands.filter { $0.contains("member replace") } }

  @Test mutating func `a slow leader hands over to a fast member before it gets a new disk`() {
    cluster.members[0].facts?.disk?.newestSyncMedian = .milliseconds(300)
    cluster.members[1].facts?.disk?.sync99thPercentile = .milliseconds(300)
    #expect(cluster.commands == ["etcdctl --endpoints=http://10.0.0.1:2379 move-leader 3"])
    #expect(
      cluster.findings()[0].remedy.map { $0.text.prefix(25) } == [
        "transfer leadership to m3", "put --wal-dir on a faster",
      ])
    cluster.members[2].isWitness = true
    #expect(!cluster.commands.contains { $0.contains("move-leader") })
  }

  @Test mutating func `without a quorum no command of etcdctl is proposed`() {
    cluster.stop(0)
    cluster.stop(1)
    cluster.members[2].facts?.leader = .none
    cluster.members[2].facts?.alarms = [AlarmFacts("NOSPACE", of: MemberID(3))]
    #expect(!cluster.commands.contains { $0.contains("etcdctl") })
    #expect(cluster.findings()[0].remedy[1].text.contains("start m3 once with --force-new-cluster"))
  }

  @Test mutating func `a member is not replaced while another is cut off`() {
    cluster.stop(2)
    cluster.members[1].facts?.leader = .none
    #expect(replacements == [])
  }

  @Test(arguments: [false, true])
  mutating func `a member whose data differs is not replaced while histories conflict`(usesJoin: Bool) {
    for index in 0..<3 {
      cluster.members[index].hash = ClusterFacts.KeyHash(hash: index == 1 ? 5 : 7, revision: 9_000)
      cluster.members[index].facts?.usesJoin = usesJoin
    }
    func advice() -> String? { cluster.findings().first { $0.subject == .hash }?.remedy.first?.line }
    #expect(advice()?.contains(usesJoin ? "cluster rejoin" : "member replace") == true)
    if usesJoin {
      cluster.members[0].facts?.joinPlan = [Finding(.problem, .history, "the cluster has split")]
    } else {
      cluster.members[0].facts?.conflicts = [Finding(.problem, .history, member: "m2", "holds another history")]
    }
    #expect(advice()?.hasPrefix("first resolve the conflict") == true)
  }

  @Test(arguments: [MemberID(2), .none])
  mutating func `differing data without a common leader is reported as a split`(otherLeader: MemberID) {
    for index in 0..<3 {
      cluster.members[index].hash = ClusterFacts.KeyHash(hash: index == 1 ? 5 : 7, revision: 9_000)
    }
    cluster.members[1].facts?.leader = otherLeader
    cluster.members[0].isStuck = true
    #expect(cluster.findings().first { $0.subject == .hash }?.text.contains("m1 and m3 against m2") == true)
    #expect(replacements == [])
    #expect(!cluster.findings().contains { $0.subject == .lag })
  }

  @Test mutating func `a lost quorum beside a member of another cluster has a way out`() {
    cluster.stop(1)
    cluster.stop(2, "cluster ID mismatch")
    cluster.members[0].facts?.leader = .none
    cluster.members[0].facts?.conflicts = [Finding(.problem, .history, member: "m3", "holds another history")]
    let steps = cluster.findings().flatMap(\.remedy).map(\.text)
    #expect(steps.contains("bring back m2"))
    #expect(steps.contains { $0.contains("stop m3 and run the doctor again") })
    #expect(!steps.contains { $0.contains("first resolve the conflict") || $0.contains("--force-new-cluster") })
  }

  @Test mutating func `a healthy member is not replaced while the quorum needs it, and the only one never`() {
    cluster.members[1].facts?.repair = RepairFacts()
    cluster.members[1].facts?.repair?.directory = "/data/member/snap"
    cluster.members[1].facts?.repair?.time = .seconds(1_800_000_000)
    #expect(replacements.count == 1)
    cluster.stop(2)
    #expect(replacements.map { $0.suffix(10) } == ["replace m3"])
    cluster.members = [cluster.members[1]]
    #expect(cluster.findings().last?.remedy.last?.text.contains("restore a backup") == true)
  }

  @Test mutating func `of two members with one name, the ID says which to replace`() {
    cluster.stop(2)
    cluster.members[2].name = "m1"
    #expect(replacements.map { $0.suffix(9) } == ["replace 3"])
  }

  @Test mutating func `a recent deletion is a note, and is undone from the backups after a compaction`() {
    var event: ClusterEvent = ClusterEvent(
      .deletion, "9", index: 9, time: .seconds(1_799_999_000), "keys were deleted")
    event.deletion = ClusterEvent.Deletion()
    event.deletion?.revision = 8_000
    event.deletion?.key = "/a".bytes
    event.deletion?.rangeEnd = "/b".bytes
    cluster.events = [event]
    #expect(cluster.lines == ["note : keys were deleted"])
    #expect(
      cluster.commands == ["etcdctl --endpoints=http://10.0.0.1:2379 undelete /a --deletion 8000"])
    cluster.members[0].facts?.compactRevision = 8_000
    #expect(cluster.commands == [])
    cluster.members[1].facts?.backupTarget = "s3://b/c"
    cluster.members[1].facts?.backup = BackupFacts(
      json: JSONValue(["restorableSeconds": .integer(1_800_000_000)]))
    #expect(cluster.commands.first?.hasSuffix(" undelete --from=s3://b/c /a --deletion 8000") == true)
    cluster.events[0].time = .seconds(1_799_990_000)
    #expect(cluster.lines == [] && cluster.recentEvents == [])
  }

  @Test mutating func `findings that differ in the member and its figures are one, and keep every command`() {
    cluster = healthyCluster(members: 5)
    cluster.stop(3, "dial 10.0.0.4:2379: refused")
    cluster.stop(4, "dial 10.0.0.5:2379: refused")
    let merged: [Finding] = cluster.merged(cluster.symptoms())
    #expect(merged.map(\.member) == ["m4 and m5"])
    #expect(merged[0].text.hasPrefix("do not reply: dial 10.0.0.4:2379: refused; dial 10.0.0.5:2379: refused"))
    #expect(Set(merged[0].remedy.map(\.command)).isSuperset(of: cluster.commands))
  }
}
