import EtcdBase
import Testing

@testable import EtcdDiagnosis

struct WordingTests {
  @Test func `a small store is not blamed for the space that the WAL needs`() {
    var cluster: ClusterFacts = healthyCluster()
    cluster.members[0].facts?.disk?.freeBytes = 100_000_000
    #expect(cluster.lines.first?.hasSuffix("the WAL may need 500 MB") == true)
  }

  @Test func `a finding for people names its member once`() {
    let finding = Finding(.problem, .history, member: "m1", "member m1 holds another history")
    #expect(ClusterFacts().merged([Symptom(reported: finding)]).map(\.text) == ["holds another history"])
  }

  @Test func `an undelete from encrypted backups asks for the key`() {
    var cluster: ClusterFacts = healthyCluster()
    cluster.members[0].facts?.compactRevision = 9
    cluster.members[0].facts?.backupTarget = "/backups"
    cluster.members[0].facts?.backup = BackupFacts()
    cluster.members[0].facts?.backup?.key = "1"
    cluster.events = [ClusterEvent(.deletion, "1", index: 1, time: .seconds(1_800_000_000), "")]
    cluster.events[0].deletion = ClusterEvent.Deletion()
    cluster.events[0].deletion?.key = "a".bytes
    #expect(cluster.findings().last?.line.contains("--encryption-key-file") == true)
  }
}
